"""What ``sweep`` returns: its rows, and their means at each point."""

from dataclasses import dataclass, fields
from functools import cached_property
from typing import Any

from p2p_labeldp.sweeping import means
from p2p_labeldp.sweeping.output import figures, printed_answer
from p2p_labeldp.sweeping.record import NOT_PRIVATE, SweepRecord, points_of
from p2p_labeldp.user_io.tabular import Tabular


@dataclass(frozen=True, repr=False)
class Sweep(SweepRecord, Tabular):
    """Result of ``sweep``. ``frame()`` has a row for each run, and ``figure()`` draws the means.

    Args:
        data: Name of the data.
        engine: The engine of all runs.
        clock: Whether their seconds are ``simulated`` or ``real``.
        varied: The values of each varied setting, by its key.
        trials: Number of seeds at each point.
        changing_defaults: The values of each setting that was not given, but differs between the points.
        rows: One dictionary for each run, with the columns of ``runs.csv``.
        advice: What ``run`` would advise, once for all runs. Each dictionary has a ``code``, the ``points`` that it
            applies to, the ``problem`` and the ``remedy`` in words, and the ``settings`` that would help.
        learner_method: How the models were trained, if a fixed setting says so.

    Example:
        >>> from p2p_labeldp import sweep
        >>> sweep("iris", vary={"epsilon": [2]}, trials=1).means[0]["reported_share"]
        1.0
    """

    @cached_property
    def means(self) -> list[dict[str, Any]]:
        """One dictionary for each point, with its settings, its means and its weakest guarantee, as in ``--json``.

        The mean of a score has only the runs that gave a model, and is None if no run did.
        """
        return [means.plain(point) for point in points_of(self)]

    def figure(self) -> Any:
        """Returns the Matplotlib figure that the command saves."""
        return figures.figure(self)

    def _rows(self) -> list[dict[str, Any]]:
        return self.rows

    def __setstate__(self, state: dict[str, Any]) -> None:
        """Restores a pickled sweep without its cached means, because an earlier version computed others."""
        vars(self).update({name: value for name, value in state.items() if name != "means"})

    def __repr__(self) -> str:
        return printed_answer.for_python(self)


def plain(done: Sweep) -> dict[str, Any]:
    """Returns a sweep as a dictionary for JSON output. Infinities are still floats."""
    values = {field.name: getattr(done, field.name) for field in fields(done)}
    return {"warning": NOT_PRIVATE, **values, "means": done.means}
