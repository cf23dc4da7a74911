"""Guarantee of a cluster of s members against the learner and t colluding members that follow the protocol.

If a colluder selects ("hits") the victim, the learner can open the victim's sealed label. Colluders also know which
members asked them. In R rounds that reuse the flips, each colluder draws R times. The victim is hit with probability
p = 1 - (1 - 1/s)^(tR); then its flipped label is known, and only the local guarantee holds. Otherwise D = tR draws are
uniform over the s - 1 members other than the victim. They hit u of the h = s-t-1 other honest members. Among these u, j
have true label one, and a have flipped label one. The learner also sees the reports of the s - t honest members:

- with query logs it knows which of them asked the coalition, so the n ~ Bin(R(s-t), 1 - t/s) others are draws from
  the s-t honest members: T ~ Bin(n, (a + M)/(s-t));
- without logs all n = R(s-t) are draws from all s, of whom the coalition's c flipped ones are known too:
  T ~ Bin(n, (a + c + M)/s).

T counts the ones in these n reports. M counts the flipped ones among the s-t-u members still unknown, the victim
included. With flip probability f, and HS for the hockey-stick divergence,

    delta(eps) = p [1-f-e^eps f]_+ + (1-p) sum_u P(u) sum_j P(j) sum_{a,c} P(a) P(c) sum_n P(n) HS_eps(T),

maximised over the true labels of the other honest members and of the colluders, and over both directions. Assuming that
all labels are zero can give a result that is 2.7% too low. Full enumeration confirms the formula for s = 4, 5. A
malicious member can ask every member, so only the local guarantee holds against it.

If the sum needs more than ``EXACT_WORK`` multiplications, an upper bound replaces it. Let the learner also see which
reports come from the u members that were hit. The rest is resampling from s-t-u members by N ~ Bin(n, (s-t-u)/(s-t))
reports, and delta grows with u and N. The bound takes both at an upper quantile and adds the probability of exceeding
it to delta.
"""

import math
from collections.abc import Callable
from dataclasses import dataclass
from functools import lru_cache

import numpy as np

from p2p_labeldp.accounting import multiclass, pool_search
from p2p_labeldp.accounting.array_cache import array_cache
from p2p_labeldp.accounting.bisection import smallest
from p2p_labeldp.accounting.distributions import exact_loss, reported_ones
from p2p_labeldp.accounting.distributions.binomial import LOG_SCALE, Floats, half_width, likely_range, pmf
from p2p_labeldp.accounting.distributions.branch_and_bound import Cluster
from p2p_labeldp.accounting.distributions.flipped_ones import Pool, laws_within
from p2p_labeldp.accounting.distributions.reported_ones import ReportedOnes
from p2p_labeldp.accounting.multiclass import Classes
from p2p_labeldp.accounting.ranges import check_count, check_delta, check_epsilon, check_flip
from p2p_labeldp.errors import check_integer
from p2p_labeldp.mechanisms.log_odds import MAX_EXPONENT
from p2p_labeldp.mechanisms.randomized_response import local_epsilon

LEAST_WEIGHT = 1e-13  # less likely counts are merged into the next larger count, which has the larger delta
EXACT_WORK = 2e9  # multiplications per epsilon, about one second
MANY_DRAWS = 1000  # with more draws, the exact distribution of the number of members hit takes too long
PRECISION = 1e-6  # relative precision of the search for epsilon; the upper end is returned


@dataclass(frozen=True, slots=True, kw_only=True)
class Coalition:
    """The learner and ``colluders`` members of one cluster.

    Args:
        query_logs: Whether colluders reveal to the learner which members asked them.
        rounds: R, the number of rounds that reuse the same flipped labels.
        num_classes: Number of classes, K. For K > 2, delta is an upper bound, in which a victim that a colluder
            selected contributes [1-f-e^eps f/(K-1)]_+.
    """

    cluster_size: int
    colluders: int
    flip_probability: float
    query_logs: bool = True
    rounds: int = 1
    num_classes: int = 2

    def __post_init__(self) -> None:
        check_count(self.cluster_size, "cluster_size")
        check_integer(self.colluders, "colluders", least=0, most=self.cluster_size - 1)
        object.__setattr__(self, "flip_probability", check_flip(self.flip_probability, self.num_classes))
        check_count(self.rounds, "rounds")

    @property
    def draws(self) -> int:
        """Number of label requests that the colluders send over all rounds."""
        return self.colluders * self.rounds

    @property
    def hit(self) -> float:
        """Probability p that at least one colluder selects the victim."""
        return -math.expm1(self.draws * math.log1p(-1 / self.cluster_size)) if self.cluster_size > 1 else 1.0

    @property
    def honest(self) -> int:
        """Number of members that do not collude, including the victim."""
        return self.cluster_size - self.colluders

    @property
    def reports(self) -> int:
        """Number of reports that the honest members send over all rounds."""
        return self.rounds * self.honest

    def members(self, pool: int, reports: int) -> Classes:
        """Returns the parameters of resampling with ``pool`` members and ``reports`` reports."""
        return Classes(
            cluster_size=pool,
            num_classes=self.num_classes,
            flip_probability=self.flip_probability,
            reports=reports,
        )


def delta(coalition: Coalition, epsilon: float) -> float:
    """Returns delta at ``epsilon`` against the coalition, rounded up. It is a looser bound unless ``is_exact``.

    For a roster, use ``planning.roster_profile`` with ``colluders`` instead. This function assumes that all members
    take part, so its delta can be too small for a real round, in which some may be missing.
    """
    point = check_epsilon(epsilon)
    local = coalition.members(1, 1).local_delta(point)
    if local == 0:
        return 0.0
    if coalition.colluders == 0:
        return _resampling_delta(coalition, coalition.cluster_size, coalition.reports, point)
    if coalition.hit == 1:
        return local
    if is_exact(coalition):
        unseen = _exact_delta_if_unseen(coalition, point)
    else:  # this bound holds with or without query logs
        pool, reports, tail_mass = not_hit(coalition)
        unseen = _resampling_delta(coalition, pool, reports, point) + tail_mass
    return min(local, coalition.hit * local + (1 - coalition.hit) * unseen)


def epsilon(coalition: Coalition, delta_target: float) -> float:
    """Returns the smallest eps whose ``delta`` is at most ``delta_target``, to a relative precision of 1e-6.

    For a roster, use ``planning.roster_epsilon`` with ``colluders`` instead. This function assumes that all members
    take part, so its epsilon can be too small for a real round, in which some may be missing.
    """
    target = check_delta(delta_target, "delta")
    local = local_epsilon(coalition.flip_probability, coalition.num_classes)
    if coalition.colluders == 0:
        return _epsilon_by_delta(coalition, coalition.cluster_size, coalition.reports)(target)
    if coalition.members(1, 1).local_delta(0.0) <= target:
        return 0.0
    if not is_exact(coalition) and target > 0 and local < math.inf and coalition.hit < 1:
        return _bounded_epsilon(coalition, target, local)
    if local == 0 or delta(coalition, 0.0) <= target:
        return 0.0
    if local == math.inf:
        return _epsilon_without_flips(coalition, target)
    if target == 0:
        return local

    def deciding_delta(point: float) -> float:
        first_term = coalition.hit * coalition.members(1, 1).local_delta(point)  # much faster than the whole sum
        return first_term if first_term > target else delta(coalition, point)

    # More classes get here only if the victim is certainly selected. Their epsilon is then rounded as that of two.
    return pool_search.invert_profile(deciding_delta, target, most=local, num_classes=2)


def _bounded_epsilon(coalition: Coalition, target: float, local: float) -> float:
    """Returns the smallest epsilon at which the upper bound on delta meets ``target``, to a relative 1e-6.

    At a candidate epsilon e, part of ``target`` is spent on the case that a colluder selects the victim. Let g(e) be
    the epsilon of the unselected members at the remaining delta. Then e meets the target if and only if g(e) <= e.

    Evaluating g takes seconds in a large cluster. Since g decreases, the result lies between e and g(e), so each
    evaluation moves both ends of the search interval. The next e is a secant step towards g(e) = e, or the midpoint if
    the interval shrinks slowly.

    The search begins just above the epsilon at which a selected victim alone uses up ``target``. At the delta of the
    learner alone that is usually the result, so one evaluation is enough.
    """
    pool, reports, tail_mass = not_hit(coalition)
    exposed = coalition.hit * (1 - coalition.flip_probability)  # probability that colluders get the true label
    low = max(0.0, local + math.log1p(-target / exposed)) if target < exposed else 0.0
    high = local
    point = min(high, low * (1 + PRECISION / 2))

    def remaining_delta(point: float) -> float:
        first = coalition.hit * coalition.members(1, 1).local_delta(point)
        return (target - first) / (1 - coalition.hit) - tail_mass

    if coalition.num_classes > 2 and low > 0:  # one of the three bounds of ``inverse`` is far quicker than the others
        quick_bound = multiclass.pool_delta(coalition.members(pool, reports), point)
        if quick_bound <= remaining_delta(point):
            return point
    inverse = _epsilon_by_delta(coalition, pool, reports)

    def needed(point: float) -> float:
        remaining = remaining_delta(point)
        return inverse(remaining) if remaining > 0 else local

    width = math.inf
    last_point = last_gap = math.nan
    while high - low > PRECISION * high:
        needed_epsilon = needed(point)
        gap = needed_epsilon - point
        if gap > 0:
            low = point
            high = min(high, needed_epsilon)
        else:
            low = max(low, needed_epsilon)
            high = point
        secant = point - gap * (point - last_point) / (gap - last_gap) if gap != last_gap else math.nan
        shrinks_slowly = high - low > 0.5 * width
        last_point = point
        last_gap = gap
        width = high - low
        if shrinks_slowly:
            point = (low + high) / 2
        elif low < secant < high:
            point = secant
        else:
            point = high if gap > 0 else low
    return high


def _epsilon_without_flips(coalition: Coalition, target: float) -> float:
    """Returns epsilon if no label is flipped, or infinity if no eps up to ``MAX_EXPONENT`` meets the target delta."""
    if target == 0 or delta(coalition, MAX_EXPONENT) > target:
        return math.inf
    return smallest(lambda eps: delta(coalition, eps) <= target, 0.0, MAX_EXPONENT, precision=PRECISION)


def is_exact(coalition: Coalition) -> bool:
    """Returns whether delta can be computed exactly: there are two classes, and it takes about a second at most."""
    if coalition.num_classes > 2:
        return False
    u = min(coalition.draws, coalition.honest - 1)
    known = (u + 1) * (u + 2) / 2 * (1 if coalition.query_logs else coalition.colluders + 1)
    outcomes = 2 * half_width(coalition.reports * 0.25, 1e-6) if coalition.query_logs else 1
    return known * outcomes * coalition.honest**2 * coalition.reports <= EXACT_WORK


def occupancy(draws: int, cells: int, marked: int) -> Floats:
    """Returns the distribution of the number u of marked bins that are hit, for u = 0 .. min(draws, marked).

    Each draw hits one of ``cells`` bins uniformly, and ``marked`` of these bins are marked.
    """
    distribution = np.zeros(min(draws, marked) + 1)
    distribution[0] = 1.0
    hit = np.arange(distribution.size)
    for _ in range(draws):
        fresh = distribution * (marked - hit) / cells
        distribution = distribution * (1 - (marked - hit) / cells)
        distribution[1:] += fresh[:-1]
    return distribution


def _exact_delta_if_unseen(coalition: Coalition, epsilon: float) -> float:
    """Returns the exact delta given that no colluder selected the victim, by the sum in the module docstring.

    Delta is maximised over all true labels, which by symmetry covers both directions.
    """
    f = coalition.flip_probability
    h = coalition.honest - 1
    outside = 0 if coalition.query_logs else coalition.colluders
    colluder_ones = laws_within(outside, f)  # row: true ones, column: flipped ones
    by_labels = np.zeros((h + 1, outside + 1))  # true ones among honest others, among colluders
    counts = _report_counts(coalition)
    for u, probability in enumerate(occupancy(coalition.draws, coalition.cluster_size - 1, h)):
        chosen = _hypergeometric(h, u)
        flipped = laws_within(u, f)
        for known in range(u + outside + 1):  # flipped ones known to the coalition
            divergences = np.zeros(h - u + 1)  # by true ones among the honest others not hit
            for (_, weight), rows in zip(counts, _reported_ones(coalition, u, known), strict=True):
                divergences += weight * reported_ones.deltas(rows, f, epsilon) * math.exp(-2 * LOG_SCALE)
            for c in range(max(0, known - u), min(outside, known) + 1):
                a = known - c
                for j in range(u + 1):
                    k = np.arange(j, h - u + j + 1)  # true ones among all honest others
                    by_labels[k] += np.outer(
                        probability * chosen[k, j] * flipped[j, a] * divergences, colluder_ones[:, c]
                    )
    return float(by_labels.max()) * (1 + reported_ones.ROUNDING)


def _report_counts(coalition: Coalition) -> list[tuple[int, float]]:
    """Returns pairs (n, P(n)), where n counts the reports that are not known to come from a colluder's label.

    Negligible probabilities are merged into the next larger n.
    """
    if not coalition.query_logs:
        return [(coalition.reports, 1.0)]
    distribution = pmf(coalition.reports, 1 - coalition.colluders / coalition.cluster_size, 0, coalition.reports)
    counts = []
    carried = 0.0
    for n, weight in enumerate(distribution):
        carried += float(weight)
        if carried > LEAST_WEIGHT or n == coalition.reports:
            counts.append((n, carried))
            carried = 0.0
    return counts


@array_cache(megabytes=100, size_of=lambda tables: sum(rows.zero.nbytes + rows.one.nbytes for rows in tables))
def _reported_ones(coalition: Coalition, hit: int, known: int) -> list[ReportedOnes]:
    """Returns the distributions of the number of reported ones for each n of ``_report_counts``. A search reuses them.

    The colluders have selected ``hit`` other members, and know of ``known`` flipped ones. So the number of reported
    ones is Bin(n, (known + m)/total), where m of the remaining members have flipped label 1. Row k is for k of them
    besides the victim with true label 1.
    """
    pool = Pool(coalition.honest - hit, coalition.flip_probability, 0.0, LOG_SCALE)
    total = coalition.honest if coalition.query_logs else coalition.cluster_size
    tables = []
    for reports, _ in _report_counts(coalition):
        chunks = list(reported_ones.resampled(pool, reports, known=known, total=total))
        zero, one = np.vstack([rows.zero for rows in chunks]), np.vstack([rows.one for rows in chunks])
        tables.append(ReportedOnes(first=0, zero=zero, one=one))
    return tables


@lru_cache(maxsize=64)
def _hypergeometric(members: int, drawn: int) -> Floats:
    """Returns a table of hypergeometric probabilities for a sample of ``drawn`` out of so many ``members``.

    Entry [k, j] is the probability that j = 0 .. drawn sampled members have label 1, if k members have it in total.
    """
    table = np.zeros((members + 1, drawn + 1))
    samples = math.comb(members, drawn)
    for ones in range(members + 1):
        for j in range(min(ones, drawn) + 1):
            table[ones, j] = math.comb(ones, j) * math.comb(members - ones, drawn - j) / samples
    return table


def not_hit(coalition: Coalition) -> tuple[int, int, float]:
    """Returns bounds on the part of the cluster that no colluder selected, including the victim.

    The values are its minimum size, the maximum number of reports drawn from it, and the probability that either bound
    fails.
    """
    u, exceeded = _max_members_hit(coalition)
    left = coalition.honest - u
    probability = left / coalition.cluster_size  # probability that a draw selects neither a colluder nor a member hit
    _, reports = likely_range(coalition.reports, probability, 1e-12)
    return left, max(1, reports), exceeded + 1e-12


def _max_members_hit(coalition: Coalition) -> tuple[int, float]:
    """Returns a bound on how many other honest members the colluders select, and the probability of exceeding it.

    For many draws it uses Bernstein's inequality. This is valid because the events "member i is selected" are
    negatively associated (Dubhashi, Ranjan, "Balls and bins", 1998).
    """
    cells = coalition.cluster_size - 1
    marked = coalition.honest - 1
    if coalition.draws > MANY_DRAWS:
        occupied = -math.expm1(coalition.draws * math.log1p(-1 / cells))
        return min(likely_range(marked, occupied, 1e-12)[1], coalition.draws), 1e-12
    beyond = np.append(np.cumsum(occupancy(coalition.draws, cells, marked)[::-1])[::-1], 0.0)  # P(at least u)
    u = max(0, int(np.argmax(beyond <= 1e-12)) - 1)
    return u, float(beyond[u + 1])


def _resampling_delta(coalition: Coalition, pool: int, reports: int, epsilon: float) -> float:
    if coalition.num_classes > 2:
        return multiclass.delta(coalition.members(pool, reports), epsilon)
    return exact_loss.loss_at_epsilon(_two_class_cluster(coalition, pool, reports), epsilon).delta


def _epsilon_by_delta(coalition: Coalition, pool: int, reports: int) -> Callable[[float], float]:
    """Returns the epsilon of resampling among ``pool`` members, as a function of delta."""
    if coalition.num_classes > 2:
        return multiclass.inverse(coalition.members(pool, reports))
    return lambda delta: exact_loss.loss_at_delta(_two_class_cluster(coalition, pool, reports), delta).epsilon


def _two_class_cluster(coalition: Coalition, pool: int, reports: int) -> Cluster:
    """Returns the two-class ``Cluster`` to evaluate for ``pool`` members and ``reports`` reports.

    With colluders, the search for epsilon evaluates the cluster several times. So a shuffle, which gives a cheaper
    upper bound, replaces resampling at a third of the usual work limit.
    """
    cluster = Cluster(pool=pool, reports=reports, flip_probability=coalition.flip_probability)
    return exact_loss.narrow(cluster, exact_loss.MOST_COUNTS / 3) if coalition.colluders else cluster
