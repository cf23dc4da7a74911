"""The exact delta of a two-class roster whose members agree on no pool. ``roster_cases`` defines it.

Its sum over the number r of reports is not evaluated for all r. delta_{r,p} grows with r, because leaving out reports
is post-processing, and it is at most the local delta [1 - f - e^eps f]_+. So the delta of every other r lies between
two known values.
"""

from collections.abc import Iterable

import numpy as np

from p2p_labeldp.accounting.distributions.binomial import Floats, pmf
from p2p_labeldp.accounting.distributions.exact_loss import local_delta
from p2p_labeldp.accounting.distributions.flipped_ones import Pool
from p2p_labeldp.accounting.distributions.reported_ones import ROUNDING, deltas_by_count

TAIL = 1e-24  # mass that is truncated from each distribution and added to delta
CLOSED = 1 + 1e-10  # bounds whose ratio is below this count as equal


def worst_delta(size: int, needed: int, sizes: Iterable[int], known: int, flip: float, epsilon: float) -> float:
    """Returns the largest delta if any of ``sizes`` members answer. Refines only bounds that can be largest.

    Args:
        needed: Number of requests that must get an answer, or else nobody reports.
        known: Number of members whose flipped labels the learner knows.
    """
    pools = [_answering_pool(size, needed, pool, known, flip, epsilon) for pool in sizes]
    pools[0].refine()
    worst = pools[0].lower
    for pool in pools:  # first refine each pool that could be the worst once
        if pool.upper > worst and pool.lower == 0:
            pool.refine()
    for pool in sorted(pools, key=lambda pool: -pool.lower):
        while pool.upper > max(worst, CLOSED * pool.lower):
            if not pool.refine():
                break
        worst = max(worst, pool.upper)
    return worst


class _PoolDelta:
    """Lower and upper bound on the delta of one pool. ``refine`` tightens them.

    Args:
        unknown: Number of members whose flipped labels the learner does not know. The victim is one of them.
        first: Smallest number of reports from these members.
        weights: Probabilities of ``first``, ``first`` + 1, ... such reports.
    """

    def __init__(self, unknown: int, first: int, weights: Floats, flip: float, epsilon: float) -> None:
        self._pool = Pool(unknown, flip, TAIL)
        self._epsilon = epsilon
        self._first = first
        self._weights = weights
        self._known: dict[int, Floats] = {}  # the deltas for each label count, by number of reports
        self._local = local_delta(flip, epsilon)
        self.upper = float(self._weights.sum()) * self._local * (1 + ROUNDING)
        self.lower = 0.0

    def refine(self) -> bool:
        """Tightens the bounds by computing delta for one more number of reports. Returns False if none would help."""
        reports = self._widest_gap()
        if reports is None:
            return False
        deltas = deltas_by_count(self._pool, reports, self._epsilon) if reports else np.zeros(self._pool.size)
        self._known[reports] = deltas
        self.lower, self.upper = self._bounds()
        return True

    def _unevaluated_ranges(self) -> Iterable[tuple[int, int, Floats, Floats]]:
        """Yields each range of report counts not yet evaluated: (first, last, lower bounds on delta, upper bounds)."""
        last = self._first + self._weights.size - 1
        below = np.zeros(self._pool.size)
        start = self._first
        local = np.full(self._pool.size, self._local)
        for known in [*sorted(self._known), last + 1]:
            above = self._known.get(known, local)
            yield start, known - 1, below, above
            below = above
            start = known + 1

    def _widest_gap(self) -> int | None:
        if not self._known:
            return self._first + self._weights.size - 1  # the largest r bounds all others
        best = None
        widest = 0.0
        for start, stop, below, above in self._unevaluated_ranges():
            weights = self._weights[start - self._first : stop + 1 - self._first]
            gap = float(weights.sum()) * float((above - below).max())
            if gap > widest:
                widest = gap
                # Half of the run's probability goes to either side.
                best = start + int((weights.cumsum() < weights.sum() / 2).sum())
        return best

    def _bounds(self) -> tuple[float, float]:
        lower = np.zeros(self._pool.size)
        upper = np.zeros(self._pool.size)
        for reports, deltas in self._known.items():
            exact = float(self._weights[reports - self._first]) * deltas
            lower += exact
            upper += exact
        for start, stop, below, above in self._unevaluated_ranges():
            mass = float(self._weights[start - self._first : stop + 1 - self._first].sum())
            lower += mass * below
            upper += mass * above
        return float(lower.max()), float(upper.max()) * (1 + ROUNDING)


def _answering_pool(size: int, holding: int, pool: int, known: int, flip: float, epsilon: float) -> _PoolDelta:
    """Returns the bounds if exactly ``pool`` members answer."""
    unknown = max(1, pool - known)
    weights = pmf(size, pool / size, holding, size)
    if unknown == pool:
        return _PoolDelta(unknown, holding, weights, flip, epsilon)
    thinned = np.zeros(size + 1)
    for reports, weight in enumerate(weights, start=holding):
        thinned[: reports + 1] += weight * pmf(reports, unknown / pool, 0, reports)
    return _PoolDelta(unknown, 0, thinned, flip, epsilon)
