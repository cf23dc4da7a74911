"""The means of the runs at each point of a sweep. Tables and figures read these, and not the rows."""

import math
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, fields
from statistics import fmean
from typing import Any

from p2p_labeldp.series.confidence_interval import half_width
from p2p_labeldp.sweeping.row import METHOD


@dataclass(frozen=True, slots=True)
class Average:
    """The mean of the ``runs`` that have a figure, with Student's 95 % interval for all seeds on the same data."""

    mean: float | None = None
    low: float | None = None
    high: float | None = None
    runs: list[float] = field(default_factory=list)


@dataclass(frozen=True, slots=True, kw_only=True)
class PointMeans:
    """The runs that have the same varied ``settings``. Their guarantee is the weakest, because a mean would be none.

    Every field of the type ``Average`` becomes four keys of ``Sweep.means``, in this order.
    """

    settings: dict[str, Any]
    reported_share: Average
    messages_per_peer: Average
    accuracy: Average
    auc: Average
    round_seconds: Average
    accuracy_non_private: Average
    accuracy_majority: Average
    auc_non_private: Average
    mean_flip_probability: Average
    heterogeneity: Average
    excess_risk: Average
    epsilon: float | None
    delta: float | None
    local_epsilon: float | None
    epsilon_proved: bool | None
    peers: list[int]
    """The number of peers in each run."""
    errors: list[str]
    """The reason of each run that could not start."""
    single_cluster_runs: int
    """Number of runs that resampled within a single cluster. Flipping alone, which has no delta, does not count."""
    exposes_labels: bool
    """Whether some party could see true labels in any run."""
    learner_method: str | None
    """How the models were trained; None unless the mechanism is varied, and a run gave a model."""


def of_point(settings: dict[str, Any], rows: Sequence[dict[str, Any]]) -> PointMeans:
    """Returns the means of the rows of one point. A run that could not start is left out."""
    finished = [row for row in rows if row["error"] is None]
    rostered = [row for row in finished if row["epsilon"] is not None]

    def column(name: str) -> list[float | None]:
        return [row.get(name) for row in finished]  # the rows of an earlier version lack some columns

    def weakest(name: str) -> float | None:
        return max((row[name] for row in rostered if row[name] is not None), default=None)

    return PointMeans(
        settings=settings,
        reported_share=_of_shares(row["reported"] / row["peers"] for row in finished),
        messages_per_peer=_of_costs(row["messages"] and row["messages"] / row["peers"] for row in finished),
        accuracy=_of_shares(column("accuracy")),
        auc=_of_shares(column("auc")),
        round_seconds=_of_costs(column("round_seconds")),
        accuracy_non_private=_of_shares(column("accuracy_non_private")),
        accuracy_majority=_of_shares(column("accuracy_majority")),
        auc_non_private=_of_shares(column("auc_non_private")),
        mean_flip_probability=_of_shares(column("mean_flip_probability")),
        heterogeneity=_between(0.0, 2.0, column("heterogeneity")),
        excess_risk=_between(-1.0, 1.0, column("excess_risk")),
        epsilon=weakest("epsilon"),
        delta=weakest("delta"),
        local_epsilon=weakest("local_epsilon"),
        epsilon_proved=min((row["epsilon_proved"] for row in rostered), default=None),
        peers=[row["peers"] for row in finished],
        errors=[row["error"] for row in rows if row["error"] is not None],
        single_cluster_runs=sum(row["clusters"] == 1 and bool(row["delta"]) for row in finished),
        exposes_labels=math.inf in column("local_epsilon"),
        learner_method=next((row[METHOD] for row in finished if row.get(METHOD)), None),
    )


def plain(point: PointMeans) -> dict[str, Any]:
    """Returns an entry of ``Sweep.means``: the settings, four keys for each average, and the guarantee."""
    entry = dict(point.settings)
    for name in (one.name for one in fields(point)):
        if isinstance(average := getattr(point, name), Average):
            entry[name] = average.mean
            entry |= {f"{name}_low": average.low, f"{name}_high": average.high, f"{name}_runs": list(average.runs)}
    entry |= {"epsilon": point.epsilon, "delta": point.delta, "local_epsilon": point.local_epsilon}
    entry["epsilon_proved"] = point.epsilon_proved
    return entry | ({METHOD: point.learner_method} if "mechanism.kind" in point.settings else {})


def _of_shares(values: Iterable[float | None]) -> Average:
    return _between(0.0, 1.0, values)


def _between(least: float, most: float, values: Iterable[float | None]) -> Average:
    """Averages figures that have this range. A run that lacks the figure has None."""
    runs = [value for value in values if value is not None]
    if len(runs) < 2:
        return Average(fmean(runs) if runs else None, runs=runs)
    mean = fmean(runs)
    half = _half_width(runs)
    return Average(mean, max(least, mean - half), min(most, mean + half), runs)


def _of_costs(values: Iterable[float | None]) -> Average:
    """Averages times or counts. These are skewed, so the interval is that of the mean's logarithm."""
    runs = [value for value in values if value is not None]
    if len(runs) < 2 or not any(runs):
        return _of_shares(runs)
    mean = fmean(runs)
    half = _half_width(runs)
    return Average(mean, mean * math.exp(-half / mean), mean * math.exp(half / mean), runs)


def _half_width(runs: Sequence[float]) -> float:
    return half_width(runs, held_out=0, trained_on=1)  # on given data, the seeds are independent
