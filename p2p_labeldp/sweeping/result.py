"""The result of a sweep: its rows, and their means at each point."""

import math
from collections.abc import Sequence
from dataclasses import dataclass, fields
from functools import cached_property
from statistics import fmean
from typing import Any

from p2p_labeldp.reports.terminal import layout
from p2p_labeldp.series.confidence_interval import half_width
from p2p_labeldp.sweeping.output import figures as sweep_plot
from p2p_labeldp.sweeping.output import printed_answer as sweep_answer
from p2p_labeldp.user_io.remedies import for_python
from p2p_labeldp.user_io.tabular import Tabular

_AVERAGED_COLUMNS = (
    "accuracy",
    "auc",
    "round_seconds",
    "accuracy_non_private",
    "accuracy_majority",
    "auc_non_private",
    "mean_flip_probability",
)


@dataclass(frozen=True, repr=False)
class Sweep(Tabular):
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

    data: str
    engine: str
    clock: str
    varied: dict[str, list[Any]]
    trials: int
    changing_defaults: dict[str, list[Any]]
    rows: list[dict[str, Any]]
    advice: Sequence[dict[str, Any]] = ()
    learner_method: str | None = None

    @cached_property
    def means(self) -> list[dict[str, Any]]:
        """One dictionary for each point, with its settings, its means and its weakest guarantee, as in ``--json``.

        The mean of a score has only the runs that gave a model, and is None if no run did.
        """
        means = []
        for start in range(0, len(self.rows), self.trials):
            point = {key: self.rows[start][key] for key in self.varied}
            rows = [row for row in self.rows[start : start + self.trials] if row["error"] is None]
            for name, values in _averaged(rows).items():
                point |= _estimate(name, [value for value in values if value is not None])
            rostered = [row for row in rows if row["epsilon"] is not None]
            for name in sweep_answer.GUARANTEES:  # a mean of bounds would be no guarantee
                point[name] = max((row[name] for row in rostered if row[name] is not None), default=None)
            point["epsilon_proved"] = min((row["epsilon_proved"] for row in rostered), default=None)
            means.append(point)
        return means

    def figure(self) -> Any:
        """Returns the Matplotlib figure that the command saves."""
        return sweep_plot.figure(plain(self))

    def _rows(self) -> list[dict[str, Any]]:
        return self.rows

    def __setstate__(self, state: dict[str, Any]) -> None:
        """Restores a pickled sweep without its cached means, because an earlier version computed others."""
        vars(self).update({name: value for name, value in state.items() if name != "means"})

    def __repr__(self) -> str:
        return layout.as_text(sweep_answer.sections(plain(self), reader=for_python), width=80)


def plain(done: Sweep) -> dict[str, Any]:
    """Returns a sweep as a dictionary for JSON output. Infinities are still floats."""
    values = {field.name: getattr(done, field.name) for field in fields(done)}
    return {"warning": sweep_answer.NOT_PRIVATE, **values, "means": done.means}


def _averaged(rows: Sequence[dict[str, Any]]) -> dict[str, list[float | None]]:
    """Returns the values behind each mean. A run that lacks a figure has None, as have rows of an earlier version."""
    return {
        "reported_share": [row["reported"] / row["peers"] for row in rows],
        "messages_per_peer": [row["messages"] and row["messages"] / row["peers"] for row in rows],
        **{name: [row.get(name) for row in rows] for name in _AVERAGED_COLUMNS},
    }


def _estimate(name: str, values: list[float]) -> dict[str, Any]:
    """Returns the mean of some runs, with Student's 95 % interval for the mean of all seeds on the same data."""
    mean = fmean(values) if values else None
    low = high = None
    if mean is not None and len(values) > 1:
        half = half_width(values, held_out=0, trained_on=1)  # on given data, the seeds are independent
        low, high = max(0.0, mean - half), min(1.0, mean + half)
        if name in sweep_plot.COSTS and mean > 0:  # these are skewed, so the interval is that of the mean's logarithm
            low, high = mean * math.exp(-half / mean), mean * math.exp(half / mean)
    return {name: mean, f"{name}_low": low, f"{name}_high": high, f"{name}_runs": values}
