"""Data for an audit: whole rounds as arrays, and samples of T, the number of ones among a round's reports.

``Rounds`` contains what the observer could see. A simulator shows everything. The events of a run show selected
members and reports, and so the flipped labels of all members that were selected. Unknown values are -1; an array of
which nothing is known is None.
"""

from dataclasses import dataclass, fields
from typing import Any, Protocol

import numpy as np
import numpy.typing as npt

from p2p_labeldp.errors import ConfigurationError, check_integer

Array = npt.NDArray[np.integer[Any]]
Reals = npt.NDArray[np.float64]
Flags = npt.NDArray[np.bool_]

UNSEEN = -1


@dataclass(frozen=True, slots=True, kw_only=True)
class Rounds:
    """Rounds of clusters of one size. Each row is a cluster, and column i is member i of its roster.

    All arrays have shape (rows, cluster_size). The rows have all clusters of the first round, then all clusters of the
    second round in the same order, and so on.

    Args:
        labels: True labels, 0 .. classes - 1. Known only if the data is synthetic or public.
        flipped: Flipped labels.
        mates: Position of the selected member in the roster, 0 .. cluster_size - 1.
        reports: Labels in the accepted reports.
        clusters: Number of clusters in a round. The number of rows is a multiple of it. With 1, each row is another
            round of the same cluster.
    """

    labels: Array | None = None
    flipped: Array | None = None
    mates: Array | None = None
    reports: Array | None = None
    clusters: int = 1
    classes: int = 2

    def __post_init__(self) -> None:
        check_integer(self.clusters, "clusters", least=1)
        check_integer(self.classes, "classes", least=2)
        columns = {field.name: getattr(self, field.name) for field in fields(self)[:4]}
        observed = {name: array for name, array in columns.items() if array is not None}
        if not observed:
            raise ConfigurationError("nothing observed; give labels, flipped, mates or reports", field="rounds")
        shape = next(iter(observed.values())).shape
        for name, array in observed.items():
            if array.ndim != 2 or array.shape != shape or array.size == 0:
                raise ConfigurationError(
                    f"shape {array.shape} given; all arrays need the shape (rows, cluster size)", field=name
                )
            if array.dtype.kind not in "iu":
                raise ConfigurationError(f"dtype {array.dtype} given; whole numbers are needed", field=name)
            largest_value = (shape[1] if name == "mates" else self.classes) - 1
            if int(array.min()) < UNSEEN or int(array.max()) > largest_value:
                raise ConfigurationError(
                    f"values outside 0 to {largest_value} given; use -1 for a value that was not observed", field=name
                )
        if shape[0] % self.clusters:
            raise ConfigurationError(
                f"{shape[0]} rows given; a multiple of {self.clusters}, the number of clusters, is needed",
                field="clusters",
            )

    @property
    def shape(self) -> tuple[int, int]:
        """Shape of the arrays: (rows, cluster_size)."""
        array = next(column for column in (self.reports, self.mates, self.flipped, self.labels) if column is not None)
        return (array.shape[0], array.shape[1])

    @property
    def cluster_size(self) -> int:
        return self.shape[1]


@dataclass(frozen=True, slots=True, kw_only=True)
class OnesSample:
    """Number T of reported ones in independent rounds, in which ``ones`` members have label 1 and all reported.

    ``counts`` has T of each round, shape (rounds,).
    """

    cluster_size: int
    ones: int
    counts: Array

    def __post_init__(self) -> None:
        check_integer(self.cluster_size, "cluster_size", least=1)
        check_integer(self.ones, "ones", least=0, most=self.cluster_size)
        if self.counts.ndim != 1 or self.counts.dtype.kind not in "iu" or self.counts.size == 0:
            raise ConfigurationError("whole numbers of shape (rounds,) are needed", field="counts")
        if int(self.counts.min()) < 0 or int(self.counts.max()) > self.cluster_size:
            raise ConfigurationError(f"values outside 0 to {self.cluster_size}", field="counts")

    @property
    def histogram(self) -> Array:
        """Returns how many rounds had 0, 1, ... reports with label 1, shape (cluster_size + 1,)."""
        return np.bincount(self.counts, minlength=self.cluster_size + 1)


class DrawsOnes(Protocol):
    """Function that runs rounds and returns only the number of reports with label 1 in each, which is fast."""

    def __call__(self, *, ones: int, rounds: int) -> Array:
        """Runs new independent rounds in which ``ones`` members have label 1.

        Returns each round's number of reports with label 1, shape (rounds,). Two calls never share random numbers.
        """
        ...


class DrawsRounds(Protocol):
    """Function that runs whole rounds and returns their details."""

    def __call__(self, *, labels: Array) -> Rounds:
        """Runs one new independent round of a cluster for each row of ``labels``, shape (rows, cluster_size)."""
        ...
