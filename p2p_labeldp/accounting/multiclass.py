"""Proven upper bounds on delta for K-ary randomized response, followed by r draws from the s flipped labels.

``delta`` and ``epsilon`` return the smallest of several bounds. That of ``multiclass_pool`` is usually the best by far.
But its tables are made for about one report of each member, and for at most 1,500 members with a fair bit. Beyond that,
the simpler bound of this module can be smaller.

Each member keeps its label with probability 1 - f and outputs each other class with probability q = f/(K-1). The
victim's label is a or b.

**The simpler bound.** Each other member outputs a uniform label with probability Kq, and otherwise its true label (1 -
f >= 1/K). Let the learner see which others output their true label or a uniform label other than a, b, and these
outputs. It also sees whether the victim's output is in {a, b}. The remaining n ~ Bin(s-1, 2q) others drew a or b
uniformly. The learner sees which reports come from the group of these n and the victim. Only the labels in these
reports depend on the victim's label, and only if the victim output a or b. So with N ~ Bin(r, (n+1)/s) such reports,

    delta(eps) <= (1-f+q) E_{n,N} [ HS_eps of T_a ],  T_a ~ Bin(N, M_a/(n+1)),
    M_a = Bin(n, 1/2) + the victim's bit, which is the right one with probability (1-f)/(1-f+q).

Relabelling a and b swaps the two distributions, so one direction covers both. For a permutation N = n + 1 and
T_a = M_a.

For large clusters, n and N are grouped into cells. A cell is bounded by its smallest n (fewer others hide less) and its
largest N (leaving reports out is post-processing). N has the distribution of the cell's largest n, because N grows with
n and delta grows with N.
"""

import math
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import lru_cache, partial

import numpy as np

from p2p_labeldp.accounting import pool_search
from p2p_labeldp.accounting.distributions.binomial import Floats, half_width, likely_range, pmf, pmf_by_share
from p2p_labeldp.accounting.distributions.hockey_stick import Pair
from p2p_labeldp.accounting.distributions.reported_ones import given_label
from p2p_labeldp.accounting.multiclass_pool import PoolBound
from p2p_labeldp.accounting.ranges import check_count, check_delta, check_epsilon, check_flip
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.mechanisms.log_odds import factor_of
from p2p_labeldp.mechanisms.randomized_response import check_classes, local_epsilon

TAIL = 1e-20  # mass that is truncated from a window and added to delta
MAX_OUTCOMES = 2e7  # most outcomes in the distribution of a shuffle: eight such arrays take a gigabyte
MAX_TABLE = 5e7  # probabilities in the table of one cell: 400 MB
CELL_WORK = 3e9  # multiplications of a whole evaluation, a second or two; beyond it cells widen


@dataclass(frozen=True, slots=True, kw_only=True)
class Classes:
    """K-ary randomized response in one cluster."""

    cluster_size: int
    num_classes: int
    flip_probability: float
    reports: int | None = None

    def __post_init__(self) -> None:
        check_count(self.cluster_size, "cluster_size")
        check_classes(self.num_classes)
        object.__setattr__(self, "flip_probability", check_flip(self.flip_probability, self.num_classes))
        if self.reports is not None:
            check_count(self.reports, "reports")

    @property
    def other(self) -> float:
        """Probability q = f/(K-1) that a member outputs one particular class other than its true label."""
        return self.flip_probability / (self.num_classes - 1)

    @property
    def pair_mass(self) -> float:
        """Probability that the victim outputs one of the two labels that it has in the neighbouring data sets."""
        return 1 - self.flip_probability + self.other

    @property
    def pair_flip(self) -> float:
        """Probability that the victim's output is wrong, given that it is one of the two candidate labels."""
        return min(0.5, self.other / self.pair_mass)

    def local_delta(self, epsilon: float) -> float:
        """Returns [1 - f - e^eps f/(K-1)]_+, the delta of randomized response without resampling."""
        return max(0.0, 1 - self.flip_probability - factor_of(epsilon) * self.other)


def delta(classes: Classes, epsilon: float) -> float:
    """Returns delta at ``epsilon``: the smallest of the bounds for resampling, shuffling and randomized response.

    For a roster, use ``planning.roster_profile`` with ``num_classes`` instead. This function assumes that all members
    take part, so its delta can be too small for a real round, in which some may be missing.
    """
    point = check_epsilon(epsilon)
    simpler = min(shuffled(classes).delta(point), resampled_bound(classes).delta(point))
    return min(simpler, pool_delta(classes, point))


@lru_cache(maxsize=1024)  # `account` asks again when it states the guarantee against colluders at a second delta
def epsilon(classes: Classes, delta: float) -> float:
    """Returns epsilon at ``delta``: the smallest of the bounds for resampling, shuffling and randomized response.

    For a roster, use ``planning.roster_epsilon`` with ``num_classes`` instead. This function assumes that all members
    take part, so its epsilon can be too small for a real round, in which some may be missing.

    The bound for a shuffle holds for any number of reports, provided that they all reuse the same flipped labels.
    """
    target = check_delta(delta)
    return inverse(classes)(target)


def inverse(classes: Classes) -> Callable[[float], float]:
    """Returns ``epsilon`` as a function of delta. It computes the distributions only once."""
    of_shuffle = shuffled(classes).inverse()  # first, because it refuses a cluster that is too large
    of_bound = resampled_bound(classes).inverse()
    return lambda delta: _tighten_epsilon(min(of_bound(delta), of_shuffle(delta)), classes, delta, shuffler=False)


def shuffled_delta(classes: Classes, epsilon: float) -> float:
    """Returns an upper bound on delta if a trusted shuffler reports every flipped label once."""
    return min(shuffled(classes).delta(epsilon), pool_delta(classes, epsilon, shuffler=True))


def shuffled_epsilon(classes: Classes, delta: float) -> float:
    """Returns an upper bound on epsilon if a trusted shuffler reports every flipped label once."""
    return _tighten_epsilon(shuffled(classes).epsilon(delta), classes, delta, shuffler=True)


def pool_delta(classes: Classes, epsilon: float, *, shuffler: bool = False) -> float:
    """Returns the bound of ``multiclass_pool`` for a pool of all members. It is at most the local delta."""
    size = classes.cluster_size
    bound = PoolBound(classes.num_classes, classes.flip_probability, epsilon, pools=(size, size), selectable=size)
    return bound.delta(size, selections=None if shuffler else classes.reports or size)


def _tighten_epsilon(epsilon: float, classes: Classes, delta: float, *, shuffler: bool) -> float:
    """Returns the smallest of ``epsilon``, the local epsilon, and the epsilon at which ``pool_delta`` is ``delta``."""
    known = min(epsilon, local_epsilon(classes.flip_probability, classes.num_classes))
    if classes.num_classes == 2 or classes.flip_probability == 0 or known == 0 or delta == 0:
        return known  # no third class hides the victim, or there is nothing to gain
    profile = partial(pool_delta, classes, shuffler=shuffler)
    return pool_search.invert_profile(profile, delta, most=known, num_classes=classes.num_classes)


def shuffled(classes: Classes) -> Pair:
    """Returns the two distributions of the simpler bound for a shuffle, which reports every flipped label once."""
    others = classes.cluster_size - 1
    return clones(others, 2 * classes.other, classes.pair_flip, classes.pair_mass)


def clones(others: int, hiding: float, flip: float, mass: float = 1.0) -> Pair:
    """Returns the distributions of what a shuffle reveals if the victim's bit, 0 or 1, hides among random bits.

    n ~ Bin(others, hiding) members output a fair random bit. The victim's output is wrong with probability ``flip``. An
    outcome consists of n and the total number of ones. All probabilities are multiplied by ``mass``.

    Raises:
        ConfigurationError: The distributions would take more than a gigabyte.
    """
    hiding = min(1.0, hiding)
    first, last = likely_range(others, hiding, TAIL)
    widest = np.ptp(likely_range(last, 0.5, TAIL)) + 2
    if (last - first + 1) * widest > MAX_OUTCOMES:
        raise ConfigurationError(
            f"{others + 1} given; the shuffle bound needs too much memory at this flip probability;"
            " use smaller clusters",
            field="cluster_size",
        )
    weights = pmf(others, hiding, first, last) * mass
    parts = []
    for n, weight in zip(range(first, last + 1), weights, strict=True):
        ones = pmf(n, 0.5, *likely_range(n, 0.5, TAIL)) * weight
        parts.append(given_label(np.append(ones, 0.0), np.append(0.0, ones), flip))
    left, right = np.concatenate(parts, axis=1)
    return Pair(left=left, right=right, omitted=4 * TAIL)


def resampled_bound(classes: Classes) -> Pair:
    """Returns two distributions whose hockey-stick divergence is a certified bound on the delta of resampling.

    They are built from one table for each interval of the number of members that output a fair bit. If a table would be
    too large, the distributions of a shuffle are returned instead.
    """
    s = classes.cluster_size
    q = classes.other
    flip = classes.pair_flip
    r = s if classes.reports is None else classes.reports
    parts = []
    hiding = min(1.0, 2 * q)
    first, last = likely_range(s - 1, hiding, TAIL)
    if min(last + 1, 2 * half_width(last / 4, TAIL)) * r * (last + 1) / s > MAX_TABLE:
        return shuffled(classes)
    weights = pmf(s - 1, hiding, first, last)
    width = _cell_width(s, r, first, last)
    for low in range(first, last + 1, width):
        high = min(low + width - 1, last)
        weight = float(weights[low - first : high - first + 1].sum())
        cells = _report_cells(r, (high + 1) / s, max(1, width // 4))
        given_bit = _reported_ones(low, [reports for reports, _ in cells])
        for (_, probability), (zero, one) in zip(cells, given_bit, strict=True):
            parts.append(np.array(given_label(zero, one, flip)) * (weight * probability * classes.pair_mass))
    left, right = np.concatenate(parts, axis=1)
    return Pair(left=left, right=right, omitted=6 * TAIL)


def _reported_ones(n: int, reports: list[int]) -> Iterator[tuple[Floats, Floats]]:
    """Yields the distribution of the number of ones in N draws from ``n`` fair bits and the victim's bit.

    For each N in the ascending list ``reports``, it yields a pair: for the victim's bit 0 and 1. If a fraction x of the
    bits is 1, then P_{N+1}(t) = (1-x) P_N(t) + x P_N(t-1). This update is an order of magnitude cheaper than
    recomputing.
    """
    first, last = likely_range(n, 0.5, TAIL)
    bits = pmf(n, 0.5, first, last)
    fraction = np.arange(first, last + 2)[:, None] / (n + 1)
    table = np.zeros((fraction.size, reports[-1] + 1))
    done = reports[0]
    table[:, : done + 1] = pmf_by_share(done, n + 1, (first, last + 1), (0, done))
    for top in reports:
        while done < top:
            done += 1
            hit = table[:, :done] * fraction
            table[:, :done] *= 1 - fraction
            table[:, 1 : done + 1] += hit
        yield bits @ table[:-1, : top + 1], bits @ table[1:, : top + 1]


def _report_cells(r: int, fraction: float, width: int) -> list[tuple[int, float]]:
    """Splits Bin(r, fraction) into intervals of ``width`` values. Returns their (upper end, probability), ascending."""
    first, last = likely_range(r, min(1.0, fraction), TAIL)
    distribution = pmf(r, min(1.0, fraction), first, last)
    return [
        (first + min(start + width, distribution.size) - 1, float(distribution[start : start + width].sum()))
        for start in range(0, distribution.size, width)
    ]


def _cell_width(s: int, r: int, first: int, last: int) -> int:
    """Returns how many consecutive counts ``resampled_bound`` must group to keep its work within ``CELL_WORK``."""
    reports = r * (last + 1) / s
    steps = 4 * half_width(reports, TAIL)  # each step of N touches every entry about four times
    work = (last - first + 1) * steps * min(last + 1, 2 * half_width(last / 4, TAIL)) * reports
    return max(1, math.ceil(work / CELL_WORK))
