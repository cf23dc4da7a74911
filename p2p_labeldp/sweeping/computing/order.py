"""Orders the runs of a sweep so that they can share their work, and divides them among workers.

``experiment.shared_work`` keeps only the latest rows and clusters, so the runs that have the same ones must follow each
other. The order of the runs has no effect on their rows, or on the order of these in the result.
"""

import itertools
import math
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from p2p_labeldp.config.grid import Grid, Point
from p2p_labeldp.engines import table as engines
from p2p_labeldp.sweeping.computing.plan import SweepPlan

_OF_CLUSTERS = ("data.", "clusters.")
"""Beginnings of the keys that decide the rows and the clusters."""
_SLOWEST_FIRST = (*_OF_CLUSTERS, "mechanism.kind", "mechanism.target_epsilon", "exchange.adversary")
"""The last three can change the suggested number of clusters."""
_LARGEST_BATCH = 8
"""A worker returns its batch as a whole, so an interruption loses up to this many of its runs."""
_DASK_WORKERS = 4
"""Number of workers that a small sweep is divided for. The real number can change while the sweep runs."""


class Task(NamedTuple):
    """One run: a point, the digest of that point, and a seed."""

    point: Point
    digest: str
    seed: int


def tasks(grid: Grid, digests: Mapping[Point, str]) -> list[Task]:
    """Returns all runs, in the order in which they are to start.

    The seed changes most slowly. So an interrupted sweep has the first trials of every point, and the first runs show
    how long the rest will take.
    """
    keys = sorted(grid.varied, key=_rank)
    points = []
    for values in itertools.product(*(grid.varied[key] for key in keys)):
        settings = dict(zip(keys, values, strict=True))
        points.append(tuple(settings[key] for key in grid.varied))
    return [Task(point, digests[point], seed) for seed in grid.seeds for point in points]


def _rank(key: str) -> int:
    return next((rank for rank, start in enumerate(_SLOWEST_FIRST) if key.startswith(start)), len(_SLOWEST_FIRST))


def batches(plan: SweepPlan, missing: Sequence[Task], *, jobs: int, dask: str | None) -> list[list[Task]]:
    """Divides the runs into batches with the same clusters. On a worker, only the runs of one batch share their work.

    Without workers, all runs share it anyway, and each is a batch of its own, so that it is saved at once. So is a
    round of real peers, because it takes much longer than the work that it could share.
    """
    workers = jobs if dask is None else _DASK_WORKERS
    largest = min(_LARGEST_BATCH, math.ceil(len(missing) / workers))
    if workers == 1 or engines.named(plan.engine).has_peers:
        largest = 1
    divided = []
    for _, same_clusters in itertools.groupby(missing, key=lambda task: _decides_clusters(plan.grid, task)):
        while batch := list(itertools.islice(same_clusters, largest)):
            divided.append(batch)
    return divided


def _decides_clusters(grid: Grid, task: Task) -> tuple[int, list[Any]]:
    settings = zip(grid.varied, task.point, strict=True)
    return task.seed, [value for key, value in settings if key.startswith(_OF_CLUSTERS)]
