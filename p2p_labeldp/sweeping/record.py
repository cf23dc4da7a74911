"""All that the output needs of a sweep."""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any, TypedDict

from p2p_labeldp.sweeping import means
from p2p_labeldp.sweeping.means import PointMeans

NOT_PRIVATE = "A sweep uses seeds and the true labels, so its results are not private."
LOST_CLUSTERS = "lost-clusters"
"""The ``code`` of the advice after clusters have sent no report."""


class AdviceEntry(TypedDict):
    """An entry of ``Sweep.advice``. Each of its ``points`` has the values of the varied settings."""

    code: str
    points: list[dict[str, Any]]
    problem: str
    remedy: str
    settings: dict[str, Any]


@dataclass(frozen=True, repr=False)
class SweepRecord:
    """The fields of ``Sweep``, whose docstring explains them."""

    data: str
    engine: str
    clock: str
    varied: dict[str, list[Any]]
    trials: int
    changing_defaults: dict[str, list[Any]]
    rows: list[dict[str, Any]]
    advice: Sequence[AdviceEntry] = ()
    learner_method: str | None = None

    @cached_property
    def _points(self) -> list[PointMeans]:
        points = []
        for start in range(0, len(self.rows), self.trials):
            rows = self.rows[start : start + self.trials]
            points.append(means.of_point({key: rows[0][key] for key in self.varied}, rows))
        return points

    def __getstate__(self) -> dict[str, Any]:
        """Leaves the cached points out of a pickle, so that their class stays internal."""
        return {name: value for name, value in vars(self).items() if name != "_points"}


def points_of(sweep: SweepRecord) -> list[PointMeans]:
    """Returns ``Sweep.means`` as typed objects."""
    return sweep._points
