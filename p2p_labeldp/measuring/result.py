"""What ``measure`` returns: a result that a notebook shows as a table."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any

from p2p_labeldp.measuring import Row
from p2p_labeldp.measuring.output import figures, printed_tables
from p2p_labeldp.measuring.output import printed_answer as short_answer
from p2p_labeldp.measuring.row import columns
from p2p_labeldp.reports.html.text_sections import html_of
from p2p_labeldp.reports.terminal.layout import TextSection
from p2p_labeldp.user_io.added_fields import fills_added_fields
from p2p_labeldp.user_io.tabular import Tabular


@fills_added_fields
@dataclass(frozen=True, slots=True, kw_only=True, repr=False)
class MeasureResult(Tabular):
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

    rows: tuple[Row, ...]
    data: str = field(default="", compare=False)
    fixed_epsilon: float | None = field(default=None, compare=False)

    def _rows(self) -> list[dict[str, Any]]:
        return [columns(row) for row in self.rows]

    def plot(self, ax: Any = None) -> Any:
        """Draws the calculated and the measured epsilon against the cluster size, and returns the Matplotlib axes.

        Args:
            ax: Axes to draw on, which keep your style. Default: those of a new figure of ``pyplot``.
        """
        return figures.epsilon_panel(self.rows, note="\n".join(self._about_fixed_epsilon), axes=ax)

    def figure(self) -> Any:
        """Returns the Matplotlib figure that the command ``measure`` saves."""
        return figures.detailed(self.rows, self.data)

    @property
    def _resamples(self) -> bool:
        return self.rows[0].flip_probability is not None

    @property
    def _about_fixed_epsilon(self) -> list[str]:
        """Sentences that say why epsilon is the same at all sizes; none if it is not."""
        if self.fixed_epsilon is None:
            return []
        return [
            f"Epsilon is fixed at {self.fixed_epsilon:g}, so only delta and the flips depend on the size.",
            "To see epsilon fall instead, give flip_probability=0.1.",
        ]

    def _repr_html_(self) -> str:
        methods = "plot() draws epsilon, and figure() the whole result. frame() has all columns, and print() all notes."
        sections = short_answer.sections(self.rows, resamples=self._resamples, data=self.data)
        return html_of([*sections, TextSection("Next", [" ".join([*self._about_fixed_epsilon, methods])])])

    def __repr__(self) -> str:
        has_models = any(row.accuracy for row in self.rows)
        notes = [f"- the models were trained on {self.data}"] if self.data and has_models else []
        if self._about_fixed_epsilon:
            notes += ["", *self._about_fixed_epsilon]
        return "\n".join([printed_tables.text(self.rows, resamples=self._resamples), *notes])
