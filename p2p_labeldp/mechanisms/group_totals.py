"""What a mechanism's output says about the number of ones in each group of rows, for two classes.

The models of risks and the effects are both fitted to these totals. This module needs only NumPy, because ``verify``
repeats the fit of the effects, and has to start quickly.
"""

from dataclasses import dataclass
from typing import Any

import numpy as np
import numpy.typing as npt

Floats = npt.NDArray[np.float64]
Integers = npt.NDArray[np.integer[Any]]


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class GroupTotals:
    """Unbiased estimates of the number of ones in C disjoint groups.

    Args:
        groups: Group of each row, from 0 to C - 1, shape (n,).
        sizes: Number of rows of each group, shape (C,).
        totals: The estimates, shape (C,).
        variance: Variance of the noise of each total, apart from that of resampling.
        flips: Flip probability of each group, if its members report each other's labels.
    """

    groups: Integers
    sizes: Integers
    totals: Floats
    variance: Floats | float
    flips: Floats | None = None

    @classmethod
    def of_reports(cls, clusters: Integers, labels: Integers, flips: Floats | float) -> GroupTotals:
        """Describes resampled reports, with one flip probability for each or for all. A row that reports its own
        label is a cluster of one."""
        _, first, groups, sizes = np.unique(clusters, return_index=True, return_inverse=True, return_counts=True)
        flip = np.minimum(np.broadcast_to(flips, len(labels))[first], 0.4999)  # at 1/2, the variance is infinite
        return cls(
            groups=groups,
            sizes=sizes,
            totals=(np.bincount(groups, labels) - sizes * flip) / (1 - 2 * flip),
            variance=sizes * flip * (1 - flip) / (1 - 2 * flip) ** 2,
            flips=flip,
        )

    @classmethod
    def of_counts(cls, clusters: Integers, counts: Integers, variance: Floats | float) -> GroupTotals:
        """Describes noisy counts of all classes, shape (C, 2). Not every counted member needs to have a row."""
        present, groups, sizes = np.unique(clusters, return_inverse=True, return_counts=True)
        share = sizes / np.maximum(counts[present].sum(axis=1), sizes)
        return cls(groups=groups, sizes=sizes, totals=share * counts[present, 1], variance=variance)

    def sum_of(self, values: Floats) -> Floats:
        """Adds up one value of each row, shape (n,), within the groups."""
        return np.asarray(np.bincount(self.groups, values))

    def sums_of(self, terms: Floats, weights: Floats | float = 1.0) -> Floats:
        """Like ``sum_of``, for each column of shape (n, t), with a weight for each row. Returns shape (C, t)."""
        return np.array([self.sum_of(term * weights) for term in terms.T]).T


def resampling_variance(
    sizes: Integers | Floats, flips: Floats, expected: Floats, reporting: Floats | float = 1.0
) -> Floats:
    """Returns what the random selections add to the variance of totals with these ``expected`` values.

    ``reporting`` is the share of each group's pool that has a row. With a larger pool, fewer reports share one member's
    flipped label.
    """
    kept = 1 - 2 * flips
    reported = flips + kept * expected / sizes
    return np.asarray((sizes - 1) * reporting * reported * (1 - reported) / kept**2)
