"""Delta of a two-class roster, whichever members fail to answer: exact values and fast checks.

``planning`` defines delta as a sum over the number r of reports, maximised over the *pool*, the members that answer.
``TwoClassRoster.deltas`` evaluates this sum for every pool that may be the worst: by ``worst_pools`` if the members
agree on their pool, and otherwise by ``open_pools``. ``fits`` compares delta with a limit by the bounds of
``roster_blocks``, which takes some milliseconds.

Above ``LARGEST_BLOCKS`` members, rounding errors would use up too much of the allowed delta. There the exact
calculation of one cluster bounds all pools (``TwoClassRoster.bound``), and a plan has more flips than necessary: at
epsilon 1, up to four times as many with an agreed pool, and a third more without one.
"""

import math
from collections.abc import Sequence

import numpy as np

from p2p_labeldp.accounting.added_delta import added_delta, bias_exponent, needs_bias_factor
from p2p_labeldp.accounting.distributions import open_pools, roster_blocks
from p2p_labeldp.accounting.distributions.binomial import half_width
from p2p_labeldp.accounting.distributions.branch_and_bound import Cluster
from p2p_labeldp.accounting.distributions.exact_loss import local_delta, loss_at_epsilon
from p2p_labeldp.accounting.distributions.roster_blocks import PoolLabels
from p2p_labeldp.accounting.distributions.worst_pools import PoolBlock, PoolProfiles
from p2p_labeldp.accounting.ranges import ROUGH, usual_delta
from p2p_labeldp.accounting.roster_cases import Case
from p2p_labeldp.accounting.roster_colluders import remainder
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.mechanisms.log_odds import MAX_EXPONENT
from p2p_labeldp.mechanisms.resampling import INDEX_BIAS

EXACT = 1e-10  # relative tolerance of a delta that counts as exact
PRECISE = 0.2  # fraction of the allowed delta up to which rounding in ``roster_blocks`` is accepted
EXACT_SIZE = 1000  # members; in larger rosters, exact sums take too long
LARGEST_BLOCKS = 20_000  # members; above it, rounding in ``roster_blocks`` takes more than a fifth of 1/s^2
RARE = 1e-3  # fraction of the allowed delta that ``bound`` spends on each of its two rare events
LEAST_DELTA = 1e-300
_UNNOTICED = 1e-4  # fraction of delta; if rounding takes less, a block's bound is above those of its pools
_MEMBERS_PER_TRY = EXACT_SIZE + 1  # for so many members, one more small pool is tried before all others


class TwoClassRoster:
    """Computes the delta of one roster with two classes, in one case."""

    num_classes = 2

    def __init__(self, size: int, holding: int, colluders: int, case: Case, rule: Rule) -> None:
        self.size = size
        self.holding = holding
        self.case = case
        self.rest = remainder(size, holding, colluders, case, rule)
        self.likely_worst_pool = PoolLabels(self.rest.least, 0)

    def fits(self, flip_probability: float, epsilon: float, delta: float) -> bool:
        """Returns whether delta at ``epsilon`` is at most ``delta``."""
        return failing_pools([self], [flip_probability], epsilon, [delta])[0] is None

    def failing_pool(self, flip_probability: float, epsilon: float, delta: float) -> PoolLabels | None:
        """Returns a pool whose delta at ``epsilon`` is above ``delta``, or None if there is none.

        In a large roster, the rounding of the numbers of reports decides which of the smallest pools is the worst. A
        search would check all pools once for each of them, so these are tried first.
        """
        least = self.rest.least
        sizes = range(least, min(least + self.size // _MEMBERS_PER_TRY, self.rest.members + 1))
        if sizes and self.case is Case.POOL and self.deciding_delta(flip_probability, epsilon, delta) is None:
            batch = _batch([self], [flip_probability], epsilon, [self.room(flip_probability, epsilon, delta)])
            ratios = {PoolLabels(size, 0): roster_blocks.ratio_of_pool(batch, PoolLabels(size, 0)) for size in sizes}
            worst = max(ratios, key=ratios.__getitem__)
            if ratios[worst] > 1 and roster_blocks.first_failures(batch, around=worst)[0][0]:
                return worst
        return failing_pools([self], [flip_probability], epsilon, [delta])[0]

    def excess(self, pool: PoolLabels, flip_probability: float, epsilon: float, delta: float) -> float:
        """Returns about ln(delta of ``pool`` / ``delta``). It is above 0 if that pool misses, or lacks headroom."""
        if self.case is not Case.POOL:  # its bound for several pools can be below that for one of them
            return -math.inf if self.fits(flip_probability, epsilon, delta) else math.inf
        found = self.deciding_delta(flip_probability, epsilon, delta)
        if found is None:
            room = self.room(flip_probability, epsilon, delta)
            if self.needs_exact_sums(room):
                profiles = PoolProfiles(self.rest, flip_probability, np.array([epsilon]), EXACT)
                of_pool = float(profiles.of(PoolBlock.of(pool))[0])
            else:
                of_pool = room * roster_blocks.ratio_of_pool(_batch([self], [flip_probability], epsilon, [room]), pool)
            of_pool *= self._headroom(flip_probability)
            found = of_pool * (1 - self.rest.hit) + self._certain_delta(flip_probability, epsilon)
        if found == 0:
            return -math.inf
        return math.log(found / delta) if delta > 0 and not math.isnan(found) else math.inf

    def is_excess_final(self, flip_probability: float, delta: float) -> bool:
        """Returns False if a pool can miss ``delta`` by its own bound, although a block around it meets it.

        Both bounds are valid then, and differ by rounding. A search that leaves headroom ignores this difference.
        """
        if self.case is not Case.POOL or self.size > LARGEST_BLOCKS or self._headroom(flip_probability) > 1:
            return True
        return bool(roster_blocks.rounding(np.array([self.size]))[0] <= _UNNOTICED * delta)

    def deciding_delta(self, flip_probability: float, epsilon: float, delta: float) -> float | None:
        """Returns a number that is at most ``delta`` exactly if the roster fits, or None if its pools must be tried."""
        local = local_delta(flip_probability, epsilon)
        if local <= delta or delta == 0:
            return local
        if self.rest.hit * local > delta:
            return self.rest.hit * local
        if self.size > LARGEST_BLOCKS or self._is_delta_tiny(flip_probability, epsilon, delta):
            bound = self.bound(flip_probability, epsilon, RARE * delta)
            if bound <= delta or self.size > LARGEST_BLOCKS:
                return bound
        if self.room(flip_probability, epsilon, delta) <= 0:
            return max(self._certain_delta(flip_probability, epsilon), math.nextafter(delta, 1.0))
        return None

    def room(self, flip_probability: float, epsilon: float, delta: float) -> float:
        """Returns the largest delta of a pool's reports at which the roster meets ``delta``."""
        exposed = self.rest.hit * local_delta(flip_probability, epsilon)
        return (delta - self._added_delta(flip_probability, epsilon) - exposed) / (1 - self.rest.hit)

    def needs_exact_sums(self, room: float) -> bool:
        """Returns whether rounding in ``roster_blocks`` would take much of ``room``, and exact sums are affordable."""
        return self.size <= EXACT_SIZE and self._is_lost_in_rounding(room)

    def exactly_failing_pool(self, flip_probability: float, epsilon: float, room: float) -> PoolLabels | None:
        """Returns a pool whose exact delta is above ``room``, or None if there is none."""
        if self.case is not Case.POOL:
            return self.likely_worst_pool if self.worst_open_pool(flip_probability, epsilon) > room else None
        deltas, pool = PoolProfiles(self.rest, flip_probability, np.array([epsilon]), EXACT).worst(np.array([room]))
        return pool if deltas[0] > room else None

    def deltas(self, flip_probability: float, epsilons: Sequence[float], *, rough: bool = False) -> list[float]:
        """Returns an upper bound on the roster's delta at each of the ``epsilons``.

        If ``rough`` is set, and above ``EXACT_SIZE`` members, it is up to 0.3 % too large, or 1 % without an agreed
        pool. Above ``LARGEST_BLOCKS`` it comes from ``bound``.
        """
        if self.case is Case.POOL and self.size <= LARGEST_BLOCKS:
            return self._agreed_deltas(flip_probability, epsilons, ROUGH if rough or self.size > EXACT_SIZE else EXACT)
        return [self._single_delta(flip_probability, epsilon) for epsilon in epsilons]

    def _agreed_deltas(self, flip: float, epsilons: Sequence[float], tolerance: float) -> list[float]:
        """Covers the bias of random numbers by a term, or by a factor where the term would be much of delta."""
        hit = self.rest.hit
        exponent = bias_exponent(self.size, flip)
        points = [*epsilons, *(max(0.0, epsilon - 2 * exponent) for epsilon in epsilons)]
        local = np.array([local_delta(flip, point) for point in points])
        worst, _ = PoolProfiles(self.rest, flip, np.array(points), tolerance).worst(tolerance * hit * local)
        unbiased, lowered = np.split(hit * local + (1 - hit) * worst, 2)
        deltas = []
        for index, epsilon in enumerate(epsilons):
            added = self._added_delta(flip, epsilon)
            delta = unbiased[index] + added
            if needs_bias_factor(added, exponent, epsilon, delta):
                delta = min(delta, math.exp(exponent) * lowered[index])
            deltas.append(float(min(local[index], delta)))
        return deltas

    def _single_delta(self, flip_probability: float, epsilon: float) -> float:
        local = local_delta(flip_probability, epsilon)
        if local == 0:
            return 0.0
        if self.size > LARGEST_BLOCKS:
            return self.bound(flip_probability, epsilon, RARE / self.size**2)
        if self.size > EXACT_SIZE:
            return self._search_min_delta(flip_probability, epsilon, local)
        worst = self.worst_open_pool(flip_probability, epsilon)
        return min(local, (1 - self.rest.hit) * worst + self._certain_delta(flip_probability, epsilon))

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
        lowest = self.rest.least
        if self.case not in (Case.LATE, Case.POOL):
            lowest = int(roster_blocks.lowest_pools(np.array([self.size]), np.array([lowest]), np.array([rare]))[0])
        unknown = max(1, lowest - self.rest.known)
        variance = unknown * (1 - unknown / self.rest.members)
        reports = min(self.rest.members, math.ceil(unknown + half_width(variance, rare)))
        cluster = Cluster(pool=unknown, reports=reports, flip_probability=flip_probability)
        added = added_delta(self.size, self.holding, flip_probability, epsilon, draws=0, case=self.case)
        if self._needs_bias_factor(added, flip_probability, epsilon, rare / RARE):
            exponent = bias_exponent(self.size, flip_probability)
            lowered_epsilon = epsilon - 2 * exponent
            worst = loss_at_epsilon(cluster, lowered_epsilon).delta + 2 * rare
            unbiased = self.rest.hit * local_delta(flip_probability, lowered_epsilon) + (1 - self.rest.hit) * worst
            return min(local, math.exp(exponent) * unbiased)
        bias = self.size**2 * INDEX_BIAS
        worst = loss_at_epsilon(cluster, max(0.0, epsilon - 2 * bias)).delta * (1 + bias) + 2 * rare
        return min(local, self.rest.hit * local + (1 - self.rest.hit) * worst + added)

    def worst_open_pool(self, flip_probability: float, epsilon: float) -> float:
        """Returns the largest delta over all numbers of answering members, if these do not agree on a pool."""
        needed, pools = (0, [self.holding]) if self.case is Case.LATE else (self.holding, range(self.size, 0, -1))
        return open_pools.worst_delta(self.size, needed, pools, self.rest.known, flip_probability, epsilon)

    def _headroom(self, flip_probability: float) -> float:
        return float(roster_blocks.headroom(np.array([self.rest.members]), np.array([flip_probability]))[0])

    def _added_delta(self, flip_probability: float, epsilon: float) -> float:
        return added_delta(self.size, self.holding, flip_probability, epsilon, case=self.case)

    def _certain_delta(self, flip_probability: float, epsilon: float) -> float:
        """Returns the part of delta that is the same for all pools."""
        return self.rest.hit * local_delta(flip_probability, epsilon) + self._added_delta(flip_probability, epsilon)

    def _is_delta_tiny(self, flip_probability: float, epsilon: float, delta: float) -> bool:
        """Returns whether ``bound`` can be better than ``roster_blocks``, whose allowances take much of ``delta``."""
        if self._needs_bias_factor(self._added_delta(flip_probability, epsilon), flip_probability, epsilon, delta):
            return True
        if self.case is not Case.POOL or self.size <= EXACT_SIZE or delta >= usual_delta(self.size):
            return False
        return self._is_lost_in_rounding(delta)

    def _is_lost_in_rounding(self, delta: float) -> bool:
        return bool(roster_blocks.rounding(np.array([self.size]))[0] > PRECISE * delta)

    def _needs_bias_factor(self, added: float, flip_probability: float, epsilon: float, delta: float) -> bool:
        """Returns whether the ``added`` term takes too much of ``delta``. Only an agreed pool has a factor."""
        exponent = bias_exponent(self.size, flip_probability)
        return self.case is Case.POOL and delta > 0 and needs_bias_factor(added, exponent, epsilon, delta)


def failing_pools(
    rosters: Sequence[TwoClassRoster], flips: Sequence[float], epsilon: float, deltas: Sequence[float]
) -> list[PoolLabels | None]:
    """Returns for each roster a pool that misses ``epsilon`` at its delta, or None. All need the same case."""
    failing: list[PoolLabels | None] = [None] * len(rosters)
    rooms: dict[int, float] = {}
    by_known: dict[int, list[int]] = {}  # a batch has one number of known members
    for i, (roster, flip, delta) in enumerate(zip(rosters, flips, deltas, strict=True)):
        deciding = roster.deciding_delta(flip, epsilon, delta)
        if deciding is not None:
            failing[i] = None if deciding <= delta else roster.likely_worst_pool
            continue
        rooms[i] = roster.room(flip, epsilon, delta)
        if roster.needs_exact_sums(rooms[i]):
            failing[i] = roster.exactly_failing_pool(flip, epsilon, rooms[i])
        else:
            by_known.setdefault(roster.rest.known, []).append(i)
    for chosen in by_known.values():
        batch = _batch([rosters[i] for i in chosen], [flips[i] for i in chosen], epsilon, [rooms[i] for i in chosen])
        sizes, unlike = roster_blocks.first_failures(batch)
        for i, size, count in zip(chosen, sizes.tolist(), unlike.tolist(), strict=True):
            failing[i] = PoolLabels(size, count) if size else None
    return failing


def _batch(
    rosters: Sequence[TwoClassRoster], flips: Sequence[float], epsilon: float, rooms: Sequence[float]
) -> roster_blocks.Rosters:
    return roster_blocks.Rosters(
        size=np.array([roster.rest.members for roster in rosters]),
        holding=np.array([roster.rest.least for roster in rosters]),
        flip=np.array(flips),
        room=np.array(rooms),
        epsilon=min(epsilon, MAX_EXPONENT),
        known=rosters[0].rest.known,
        late=rosters[0].case is Case.LATE,
        agreed=rosters[0].case is Case.POOL,
    )
