"""What ``measure`` returns: a result that a notebook shows as a table."""

from dataclasses import dataclass, replace
from typing import Any

from p2p_labeldp.measuring.output import figures, printed_answer
from p2p_labeldp.measuring.record import MeasureRecord
from p2p_labeldp.measuring.row import columns, with_verdict
from p2p_labeldp.user_io.added_fields import fills_added_fields
from p2p_labeldp.user_io.tabular import Tabular


@fills_added_fields
@dataclass(frozen=True, slots=True, kw_only=True, repr=False)
class MeasureResult(MeasureRecord, Tabular):
    """Result of ``measure``. Printing it shows a table, and ``frame()`` has a row for each cluster size.

    Args:
        rows: One for each size, in the order of the sizes that were given.
        data: Name of the data on which the accuracy was measured.
        fixed_epsilon: The target that the flip probability of each size was planned for, if there is one.

    Example:
        >>> from p2p_labeldp import measure
        >>> found = measure(data="breast-cancer", sizes=[64], trials=500, steps=0)
        >>> len(found.rows), found.rows[0].verdict
        (1, 'pass')
    """

    def _shown(self) -> MeasureRecord:
        """Returns the record with today's verdicts, which a pickle of an earlier version lacks."""
        return replace(self, rows=tuple(map(with_verdict, self.rows)))

    def _rows(self) -> list[dict[str, Any]]:
        return [columns(row) for row in self._shown().rows]

    def plot(self, ax: Any = None) -> Any:
        """Draws the calculated and the measured epsilon against the cluster size, and returns the Matplotlib axes.

        Args:
            ax: Axes to draw on, which keep your style. Default: those of a new figure of ``pyplot``.
        """
        return figures.epsilon_panel(self._shown(), axes=ax)

    def figure(self) -> Any:
        """Returns the Matplotlib figure that the command ``measure`` saves."""
        return figures.detailed(self._shown().rows, self.data)

    def _repr_html_(self) -> str:
        return printed_answer.for_notebook(self._shown())

    def __repr__(self) -> str:
        return printed_answer.for_python(self._shown())
