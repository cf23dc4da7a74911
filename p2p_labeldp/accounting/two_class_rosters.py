"""Delta of a two-class roster, whichever members fail to answer: exact values and fast checks.

``planning`` defines delta as a sum over the number r of reports, maximised over the *pool*, the number p of members
that answer. ``TwoClassRoster.delta`` evaluates this sum for every pool that may be the worst. ``fits`` compares delta
with a limit by the bounds of ``roster_blocks``, which takes some milliseconds.

The sum is not evaluated for all r. delta_{r,p} grows with r, because leaving out reports is post-processing, and it is
at most the local delta [1 - f - e^eps f]_+. So the delta of every other r lies between two known values.

Above ``LARGEST_BLOCKS`` members, rounding errors would use up too much of the allowed delta. There the exact
calculation of one cluster bounds all pools (``TwoClassRoster.bound``), and a plan has more flips than necessary: at
epsilon 1, up to four times as many with an agreed pool, and a third more without one.
"""

import heapq
import math
from collections.abc import Iterable, Sequence

import numpy as np

from p2p_labeldp.accounting.added_delta import added_delta, bias_exponent, needs_bias_factor
from p2p_labeldp.accounting.distributions import roster_blocks
from p2p_labeldp.accounting.distributions.binomial import Floats, half_width, pmf
from p2p_labeldp.accounting.distributions.branch_and_bound import Cluster
from p2p_labeldp.accounting.distributions.exact_loss import local_delta, loss_at_epsilon
from p2p_labeldp.accounting.distributions.flipped_ones import Pool
from p2p_labeldp.accounting.distributions.reported_ones import ROUNDING, deltas_by_count
from p2p_labeldp.accounting.ranges import usual_delta
from p2p_labeldp.accounting.roster_cases import Case
from p2p_labeldp.accounting.roster_colluders import remainder
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.mechanisms.log_odds import MAX_EXPONENT
from p2p_labeldp.mechanisms.resampling import INDEX_BIAS

TAIL = 1e-24  # mass that is truncated from each distribution and added to delta
CLOSED = 1 + 1e-10  # bounds whose ratio is below this count as equal
_SPLIT_BELOW_RATIO = 1.5  # a range of pools is halved once the ratio of its bounds is below this
PRECISE = 0.2  # fraction of the allowed delta up to which rounding in ``roster_blocks`` is accepted
EXACT_SIZE = 1000  # members; in larger rosters, exact sums take too long
LARGEST_BLOCKS = 20_000  # members; above it, rounding in ``roster_blocks`` takes more than a fifth of 1/s^2
RARE = 1e-3  # fraction of the allowed delta that ``bound`` spends on each of its two rare events
LEAST_DELTA = 1e-300


class TwoClassRoster:
    """Computes the delta of one roster with two classes, in one case."""

    def __init__(self, size: int, holding: int, colluders: int, case: Case, rule: Rule) -> None:
        self.size = size
        self.holding = holding
        self.case = case
        rest = remainder(size, holding, colluders, case, rule)
        self.members = rest.members
        self.least = rest.least
        self.known = rest.known
        self.hit = rest.hit
        """Probability that colluders reveal the victim's flipped label."""

    def fits(self, flip_probability: float, epsilon: float, delta: float) -> bool:
        """Returns whether delta at ``epsilon`` is at most ``delta``."""
        return fit_together([self], [flip_probability], epsilon, [delta])[0]

    def delta(self, flip_probability: float, epsilon: float) -> float:
        """Returns an upper bound on the roster's delta at ``epsilon``.

        Above ``EXACT_SIZE`` members it is up to 1% too large. Above ``LARGEST_BLOCKS`` it comes from ``bound``.
        """
        local = local_delta(flip_probability, epsilon)
        if local == 0:
            return 0.0
        if self.size > LARGEST_BLOCKS:
            return self.bound(flip_probability, epsilon, RARE / self.size**2)
        if self.size > EXACT_SIZE:
            return self._search_min_delta(flip_probability, epsilon, local)
        worst = self.worst_pool(flip_probability, epsilon)
        added = added_delta(self.size, self.holding, flip_probability, epsilon, case=self.case)
        return min(local, self.hit * local + (1 - self.hit) * worst + added)

    def _search_min_delta(self, flip_probability: float, epsilon: float, local: float) -> float:
        usual = usual_delta(self.size)
        low, high = (0.0, usual) if self.fits(flip_probability, epsilon, usual) else (usual, local)
        low = max(low, LEAST_DELTA)
        while high > 1.01 * low:
            middle = math.sqrt(low * high)
            low, high = (low, middle) if self.fits(flip_probability, epsilon, middle) else (middle, high)
        return high

    def bound(self, flip_probability: float, epsilon: float, rare: float) -> float:
        """Returns an upper bound on the delta of a large roster, from the exact delta of a single smaller cluster.

        Choose p0 so that, if fewer than p0 of the s members answer, peers report with probability at most ``rare``. If
        more answer, let the learner see the flipped labels of all but p0 members, and which reports are theirs. This
        leaves N ~ Bin(s, p0/s) reports. Delta grows with N, so N is replaced by a number that it exceeds with
        probability at most ``rare``.

        Each member is drawn with probability at most (1 + s/2^64)/s. Over s draws this bias is a factor of 1 + x, with
        x = s^2/2^64. To cover it, delta is evaluated at epsilon - 2x and multiplied by 1 + x. The bias of the
        flips is added to delta, unless it would take much of it; then it becomes part of the factor too.
        """
        local = local_delta(flip_probability, epsilon)
        lowest = self.least
        if self.case not in (Case.LATE, Case.POOL):
            lowest = int(roster_blocks.lowest_pools(np.array([self.size]), np.array([lowest]), np.array([rare]))[0])
        unknown = max(1, lowest - self.known)
        variance = unknown * (1 - unknown / self.members)
        reports = min(self.members, math.ceil(unknown + half_width(variance, rare)))
        cluster = Cluster(pool=unknown, reports=reports, flip_probability=flip_probability)
        added = added_delta(self.size, self.holding, flip_probability, epsilon, draws=0, case=self.case)
        if self.needs_bias_factor(added, flip_probability, epsilon, rare / RARE):
            exponent = bias_exponent(self.size, flip_probability)
            lowered_epsilon = epsilon - 2 * exponent
            worst = loss_at_epsilon(cluster, lowered_epsilon).delta + 2 * rare
            unbiased = self.hit * local_delta(flip_probability, lowered_epsilon) + (1 - self.hit) * worst
            return min(local, math.exp(exponent) * unbiased)
        bias = self.size**2 * INDEX_BIAS
        worst = loss_at_epsilon(cluster, max(0.0, epsilon - 2 * bias)).delta * (1 + bias) + 2 * rare
        return min(local, self.hit * local + (1 - self.hit) * worst + added)

    def bound_fits(self, flip_probability: float, epsilon: float, delta: float) -> bool:
        """Returns whether ``bound`` shows that delta at ``epsilon`` is at most ``delta``."""
        return delta > 0 and self.bound(flip_probability, epsilon, RARE * delta) <= delta

    def is_delta_tiny(self, delta: float, added: float, flip_probability: float, epsilon: float) -> bool:
        """Returns whether ``bound`` can be better than ``roster_blocks``, whose allowances take much of ``delta``."""
        if self.needs_bias_factor(added, flip_probability, epsilon, delta):
            return True
        if self.case is not Case.POOL or self.size <= EXACT_SIZE or delta >= usual_delta(self.size):
            return False
        return bool(roster_blocks.rounding(np.array([self.size]))[0] > PRECISE * delta)

    def needs_bias_factor(self, added: float, flip_probability: float, epsilon: float, delta: float) -> bool:
        """Returns whether the ``added`` term takes too much of ``delta``. Only an agreed pool has a factor."""
        exponent = bias_exponent(self.size, flip_probability)
        return self.case is Case.POOL and delta > 0 and needs_bias_factor(added, exponent, epsilon, delta)

    def worst_pool(self, flip_probability: float, epsilon: float) -> float:
        """Returns the largest delta over all numbers of answering members. Refines only bounds that can be largest."""
        if self.case is Case.POOL:
            return self._worst_agreed_pool(flip_probability, epsilon)
        needed, sizes = (0, [self.holding]) if self.case is Case.LATE else (self.holding, range(self.size, 0, -1))
        pools = [_answering_pool(self.size, needed, pool, self.known, flip_probability, epsilon) for pool in sizes]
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

    def _worst_agreed_pool(self, flip_probability: float, epsilon: float) -> float:
        """Returns the largest delta of an agreed pool, by always refining or halving the range with the largest bound.

        The smallest pool of a range, with as many reporting peers as the largest, bounds all pools of the range.
        """
        evaluated: dict[int, dict[int, Floats]] = {}  # shared by ranges that begin with the same pool

        def entry(first: int, last: int, upper: float) -> tuple[float, int, int, _PoolDelta]:
            unknown = max(1, first - self.known)
            weights = np.zeros(self.members + 1)
            weights[: last + 1] = pmf(last, unknown / self.members, 0, last)
            pool = _PoolDelta(unknown, 0, weights, flip_probability, epsilon, evaluated.setdefault(first, {}))
            return -min(upper, pool.upper), first, last, pool

        ranges = [entry(self.least, self.members, math.inf)]
        while True:
            bound, first, last, pool = heapq.heappop(ranges)
            if -bound > (CLOSED if first == last else _SPLIT_BELOW_RATIO) * pool.lower and pool.refine():
                heapq.heappush(ranges, (max(bound, -pool.upper), first, last, pool))
            elif first == last:
                return -bound
            else:
                middle = (first + last) // 2
                heapq.heappush(ranges, entry(first, middle, -bound))
                heapq.heappush(ranges, entry(middle + 1, last, -bound))


def fit_together(
    rosters: Sequence[TwoClassRoster], flips: Sequence[float], epsilon: float, deltas: Sequence[float]
) -> list[bool]:
    """Returns whether each roster meets ``epsilon`` at its delta. All need the same case."""
    fits = [False] * len(rosters)
    allowed = [0.0] * len(rosters)
    by_known: dict[int, list[int]] = {}  # a batch has one number of known members
    for i, (roster, flip, delta) in enumerate(zip(rosters, flips, deltas, strict=True)):
        local = local_delta(flip, epsilon)
        added = added_delta(roster.size, roster.holding, flip, epsilon, case=roster.case)
        allowed[i] = (delta - added - roster.hit * local) / (1 - roster.hit)
        if local <= delta:
            fits[i] = True
        elif roster.size > LARGEST_BLOCKS:
            fits[i] = roster.bound_fits(flip, epsilon, delta)
        elif roster.is_delta_tiny(delta, added, flip, epsilon) and roster.bound_fits(flip, epsilon, delta):
            fits[i] = True
        elif allowed[i] > 0:
            imprecise = roster_blocks.rounding(np.array([roster.size]))[0] > PRECISE * allowed[i]
            if imprecise and roster.size <= EXACT_SIZE:
                fits[i] = roster.worst_pool(flip, epsilon) <= allowed[i]
            else:
                by_known.setdefault(roster.known, []).append(i)
    for known, blocks in by_known.items():
        batch = roster_blocks.Rosters(
            size=np.array([rosters[i].members for i in blocks]),
            holding=np.array([rosters[i].least for i in blocks]),
            flip=np.array([flips[i] for i in blocks]),
            room=np.array([allowed[i] for i in blocks]),
            epsilon=min(epsilon, MAX_EXPONENT),
            known=known,
            late=rosters[0].case is Case.LATE,
            agreed=rosters[0].case is Case.POOL,
        )
        for i, pool in zip(blocks, roster_blocks.first_failures(batch)[0].tolist(), strict=True):
            fits[i] = pool == 0
    return fits


class _PoolDelta:
    """Lower and upper bound on the delta of one pool. ``refine`` tightens them.

    Args:
        unknown: Number of members whose flipped labels the learner does not know. The victim is one of them.
        first: Smallest number of reports from these members.
        weights: Probabilities of ``first``, ``first`` + 1, ... such reports.
        known: The deltas calculated so far, by number of reports, each for every label count. ``refine`` adds to it.
    """

    def __init__(
        self, unknown: int, first: int, weights: Floats, flip: float, epsilon: float, known: dict[int, Floats]
    ) -> None:
        self._pool = Pool(unknown, flip, TAIL)
        self._epsilon = epsilon
        self._first = first
        self._weights = weights
        self._known = known
        self._local = local_delta(flip, epsilon)
        self.upper = float(self._weights.sum()) * self._local * (1 + ROUNDING)
        self.lower = 0.0
        if known:
            self.lower, self.upper = self._bounds()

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
    """Returns the bounds for a roster without an agreed pool, if exactly ``pool`` members answer."""
    unknown = max(1, pool - known)
    weights = pmf(size, pool / size, holding, size)
    if unknown == pool:
        return _PoolDelta(unknown, holding, weights, flip, epsilon, {})
    thinned = np.zeros(size + 1)
    for reports, weight in enumerate(weights, start=holding):
        thinned[: reports + 1] += weight * pmf(reports, unknown / pool, 0, reports)
    return _PoolDelta(unknown, 0, thinned, flip, epsilon, {})
