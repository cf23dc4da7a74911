"""Decides for many rosters at once whether each meets its target, with bounds on whole blocks of cases.

A roster has s members, flip probability f and minimum pool size h. ``planning`` defines its delta: the maximum over all
true labels and all *pools*, which are the sets of p <= s members that answer. Only NumPy is used, because peers check
their roster in processes without SciPy.

The true labels are described by a count j: j of the other members differ from the rest, who all have the same label. By
symmetry j <= (p-1)/2, if the rest may be all zeros or all ones. A *block* is all pools first..last with all counts
j1..j2. One distribution bounds the whole block, because of three facts:

1. Suppose the learner sees the flipped labels of some members, and which reports are theirs. This never makes the
   hockey-stick divergence smaller. So reveal j - j1 of the members that differ, and others, until ``low`` members with
   j1 differing ones are left. low = first - (j2 - j1) is possible in every case of the block. N ~ Bin(s, low/s) of the
   s requests reach these members.
2. The more members answer, the more reports arrive. So {at least h reports} is most probable in pool ``last``.
3. delta grows with N, because leaving out reports is post-processing. So N is rounded up to the next of a few
   evaluation points, called *nodes*.

    delta(block) <= sum over nodes n of P(previous node < N <= n) P(at least h reports | N = n) delta_{n, low, j1}(eps)

A block whose bound is too large is cut in two. A single pool with a single count is decided with (almost) all N as
nodes. With t colluders (``planning``), 2t members are known to the learner: ``low`` is smaller by 2t.

With late members (``planning``), the only pool has h members, and any number of reports can arrive.

With an agreed pool, the pools are h..s and any number of reports can arrive, but only members of the pool report. So
N ~ Bin(last, low/s) replaces the first two facts; see ``pool_reports``.
"""

import math
from dataclasses import dataclass
from typing import NamedTuple

import numpy as np
import numpy.typing as npt

from p2p_labeldp.accounting.distributions import pool_reports
from p2p_labeldp.accounting.distributions.binomial import Floats, log_factorials
from p2p_labeldp.accounting.distributions.block_divergences import Ints, binomial_probabilities, divergences

BATCH = 192  # blocks whose arrays are computed together; they stay in the processor's cache
BATCH_MEMBERS = 30_000  # limits a batch of large rosters likewise: its blocks times their members
MANY_FLIPS = (6000, 7000)  # expected flips between which ``headroom`` rises from 1 to ``HEADROOM``
HEADROOM = 1.05
STEPS = np.cumsum([0, 1, 1, 1, 1, 1, 2, 2, 3, 4, 6, 9, 14])  # offsets of the nodes from the first one
MANY_NODES = 64  # most steps in the number of reports at which a single case is evaluated
TERMS = 12  # terms of a binomial tail that are summed; a geometric series bounds the rest
CUT = 1e-4  # mass that can be truncated from each distribution, as a fraction of the target delta
FIRST_BLOCKS = ((0, 0, 11), (1, 1, 5), (2, 3, 4), (4, 8, 3), (9, 20, 2), (21, 70, 1), (71, 10**9, 1))
"""Initial blocks: the range j1, j2 of label counts, and the number of parts into which the pools are divided."""


class PoolLabels(NamedTuple):
    """A pool of ``size`` members, of whom ``unlike`` besides the victim have the rarer true label."""

    size: int
    unlike: int


@dataclass(frozen=True, slots=True, eq=False)
class Rosters:
    """A batch of two-class rosters to check at one epsilon. Each array has one entry per roster.

    Args:
        size: Number of members, at least 2.
        holding: Minimum pool size, at least 1. Without an agreed pool, this many members must get an answer.
        flip: Flip probability, above 0 and at most 1/2.
        room: Largest allowed delta of the reports, above 0.
        epsilon: Epsilon at which delta is evaluated, at least 0.
        known: Number of members whose flipped labels the learner knows.
        late: Whether to check the case of late members instead of missing ones.
        agreed: Whether the members agree on their pool, which then has at least ``holding`` members.
        smallest_only: Whether to check only the agreed pool of exactly ``holding`` members. This is not a guarantee.
    """

    size: Ints
    holding: Ints
    flip: Floats
    room: Floats
    epsilon: float
    known: int = 0
    late: bool = False
    agreed: bool = False
    smallest_only: bool = False


def first_failures(rosters: Rosters, around: PoolLabels | None = None) -> tuple[Ints, Ints]:
    """Searches each roster for a case in which delta exceeds the limit ``rosters.room``.

    Returns two arrays that describe these cases: how many members answer, and how many of them besides the victim have
    the minority label. The first number is 0 if the roster meets its limit in every case.

    With ``around``, only the blocks that contain this pool are searched. That is quick, but shows only failures.
    """
    pools = np.zeros_like(rosters.size)
    unlike = np.zeros_like(rosters.size)
    if rosters.agreed:
        blocks = _first_blocks(rosters, rosters.holding, rosters.holding if rosters.smallest_only else rosters.size)
    else:
        blocks = _first_blocks(rosters, *pool_range(rosters.size, rosters.holding, rosters.room, late=rosters.late))
    while (blocks := blocks if around is None else _containing(blocks, around)).shape[1]:
        holds = _delta_ratios(rosters, blocks) <= 1  # false if an overflow gave NaN
        roster, first, last, min_unlike, max_unlike = blocks[:, ~holds]
        max_unlike = np.minimum(max_unlike, (np.maximum(1, last - rosters.known) - 1) // 2)
        single = (first == last) & (min_unlike == max_unlike)
        tried = single | _sample_blocks(roster) if rosters.agreed else single
        if tried.any():
            cases = np.array([roster, first, first, min_unlike, min_unlike])
            ratios = _delta_ratios(rosters, cases[:, tried], every=True)
            order = np.argsort(ratios)  # the worst case of a roster is written last, so a search continues with it
            fails = np.flatnonzero(tried)[order[~(ratios[order] <= 1)]]
            pools[roster[fails]] = first[fails]
            unlike[roster[fails]] = min_unlike[fails]
        undecided = ~single & (pools[roster] == 0)
        roster, first, last, min_unlike, max_unlike = (
            x[undecided] for x in (roster, first, last, min_unlike, max_unlike)
        )
        by_pool = last - first >= max_unlike - min_unlike
        middle = (first + last) // 2
        half = (min_unlike + max_unlike) // 2
        lower = (roster, first, np.where(by_pool, middle, last), min_unlike, np.where(by_pool, max_unlike, half))
        start = np.where(by_pool, min_unlike, half + 1)
        upper_first = np.maximum(np.where(by_pool, middle + 1, first), 2 * start + 1 + rosters.known * (start > 0))
        upper = np.array((roster, upper_first, last, start, max_unlike))
        blocks = np.concatenate((np.array(lower), upper[:, upper[1] <= upper[2]]), axis=1)
    return pools, unlike


def _containing(blocks: Ints, pool: PoolLabels) -> Ints:
    _, first, last, fewest, most = blocks
    return blocks[:, (first <= pool.size) & (pool.size <= last) & (fewest <= pool.unlike) & (pool.unlike <= most)]


def ratio_of_pool(roster: Rosters, pool: PoolLabels) -> float:
    """Returns delta of one pool divided by its limit, as ``first_failures`` computes it. The batch has one roster."""
    block = np.array([[0, pool.size, pool.size, pool.unlike, pool.unlike]]).T
    return float(_delta_ratios(roster, block, every=True)[0])


def _sample_blocks(roster: Ints) -> npt.NDArray[np.bool_]:
    """Marks the failing blocks whose first case is evaluated at once, although they have more cases.

    If a roster misses its limit clearly, almost all blocks fail, and halving all of them down to single cases would
    take minutes in a large roster. So every eighth block is tried as soon as a roster has many.
    """
    order = np.argsort(roster, kind="stable")
    rank = np.empty_like(roster)
    rank[order] = np.arange(len(roster)) - np.searchsorted(roster[order], roster[order])
    marked: npt.NDArray[np.bool_] = (np.bincount(roster)[roster] >= 16) & (rank % 8 == 0)
    return marked


def deltas_of_pools(rosters: Rosters, roster: Ints, pool: Ints, unlike: Ints) -> Floats:
    """Returns a bound on delta for each given case: an index ``roster`` into ``rosters``, and the size of a pool.

    The bound covers two data sets: all members besides the victim have the same label, or ``unlike`` of them differ.
    The worse data set is taken separately for each number of reports. This is stricter than taking the worse total, but
    stored statements depend on it. For late members and for an agreed pool, the worse total is taken.
    """
    deltas = np.empty(len(roster))
    for start in range(0, len(roster), BATCH // 2):
        part = slice(start, start + BATCH // 2)
        i = np.tile(roster[part], 2)
        last = np.tile(pool[part], 2)
        low = np.maximum(1, last - rosters.known)
        counts = np.concatenate(
            (np.zeros_like(unlike[part]), np.minimum(unlike[part], (low[: len(low) // 2] - 1) // 2))
        )
        nodes = _every_node(rosters, i, low, last)
        by_node = np.reshape(_delta_contributions(rosters, i, low, last, counts, nodes), (4, len(i) // 2, -1))
        by_total = rosters.late or rosters.agreed
        worst = by_node.sum(axis=2).max(axis=0) if by_total else by_node.max(axis=0).sum(axis=1)
        deltas[part] = worst + rounding(rosters.size[roster[part]])
    return deltas


def pool_range(size: Ints, holding: Ints, room: Floats, *, late: bool) -> tuple[Ints, Ints]:
    """Returns, for each roster, the smallest and the largest pool at which delta must be checked."""
    return (holding, holding) if late else (lowest_pools(size, holding, room), size)


def lowest_pools(size: Ints, holding: Ints, room: Floats) -> Ints:
    """Returns, for each roster, the smallest number of answering members at which delta must be checked.

    If fewer members answer, the required ``holding`` requests succeed with probability at most ``room``, the allowed
    delta. Peers report only in that event, so delta cannot exceed ``room``. The probability is bounded by Chernoff:
    P(Bin(s, x) >= h) <= exp(-s KL(h/s || x)) for x below h/s, with s = ``size`` and h = ``holding``.
    """
    pools = []
    for s, fraction, limit in zip(size.tolist(), (holding / size).tolist(), (-np.log(room)).tolist(), strict=True):
        low, high = 0.0, fraction
        for _ in range(30):
            middle = (low + high) / 2
            rest = (1 - fraction) * math.log((1 - fraction) / (1 - middle)) if fraction < 1 else 0.0
            exponent = s * (fraction * math.log(fraction / middle) + rest)
            if exponent >= limit:
                low = middle
            else:
                high = middle
        pools.append(max(1, math.ceil(low * s)))
    return np.array(pools, dtype=np.int64)


def _first_blocks(rosters: Rosters, lowest: Ints, highest: Ints) -> Ints:
    blocks = []
    for min_unlike, max_unlike, parts in FIRST_BLOCKS:
        start = np.maximum(lowest, 2 * min_unlike + 1 + rosters.known * (min_unlike > 0))
        roster = np.flatnonzero(start <= highest)
        if not len(roster):
            continue
        start = start[roster]
        width = highest[roster] + 1 - start
        edges = start[:, None] + width[:, None] * np.arange(parts + 1) // parts
        first = edges[:, :-1].ravel()
        last = edges[:, 1:].ravel() - 1
        full = first <= last
        same = np.ones(int(full.sum()), dtype=np.int64)
        blocks.append(
            np.array((np.repeat(roster, parts)[full], first[full], last[full], min_unlike * same, max_unlike * same))
        )
    return np.concatenate(blocks, axis=1)


def _delta_ratios(rosters: Rosters, blocks: Ints, *, every: bool = False) -> Floats:
    """Returns, for each block of cases, an upper bound on its delta divided by the delta allowed for its roster.

    A column of ``blocks`` has the roster's index, the smallest and largest number of members that answer, and the
    smallest and largest number of members with the minority label.
    """
    roster, first, last, min_unlike, max_unlike = blocks
    unknown = np.maximum(1, first - rosters.known)
    low = unknown - (np.minimum(max_unlike, (unknown - 1) // 2) - min_unlike)
    ratios = np.empty(len(roster))
    order = np.lexsort((rosters.size[roster], min_unlike))
    batch = min(BATCH, 1 + BATCH_MEMBERS // int(rosters.size[roster].max()))
    for start in range(0, len(roster), batch):
        part = order[start : start + batch]
        i = roster[part]
        if every or rosters.late:
            nodes = _every_node(rosters, i, low[part], last[part])
        elif rosters.agreed:
            nodes = pool_reports.few_nodes(last[part], low[part] / rosters.size[i])
        else:
            nodes = _nodes(rosters.size[i], rosters.holding[i], low[part], last[part], rosters.epsilon)
        zeros, ones = _delta_contributions(rosters, i, low[part], last[part], min_unlike[part], nodes)
        ratios[part] = (np.maximum(zeros.sum(axis=1), ones.sum(axis=1)) + rounding(rosters.size[i])) / rosters.room[i]
    return ratios


def headroom(size: Ints, flip: Floats) -> Floats:
    """Returns the factor by which a search overstates the delta of the one pool that it solves for, for each roster.

    With very many flips, thousands of cases have nearly the worst delta. At a value that this pool only just meets,
    ``first_failures`` would have to evaluate them one by one, which takes minutes. With some room, blocks settle them.
    The factor rises gradually, so that delta still falls as the flip probability grows. It raises epsilon by 0.3 %.
    """
    return np.interp(size * flip, MANY_FLIPS, (1.0, HEADROOM))


def rounding(size: Ints) -> Floats:
    """Returns a bound on the error in delta that the rounding of ln s! causes, for each size s."""
    error: Floats = 16 * np.spacing(log_factorials(int(size.max()))[size])
    return error


def _delta_contributions(
    rosters: Rosters, roster: Ints, low: Ints, last: Ints, unlike: Ints, nodes: Ints
) -> tuple[Floats, Floats]:
    """Returns what each number of reports in ``nodes`` adds to the bound on delta, for majority label 0 and 1."""
    if rosters.agreed:
        weights = pool_reports.weights(last, low / rosters.size[roster], nodes)
    else:
        needed = np.zeros_like(roster) if rosters.late else rosters.holding[roster]
        weights = _weights(rosters.size[roster], needed, low, last, nodes)
    weights[nodes == 0] = 0.0  # without reports, nothing is revealed
    cut = np.maximum(CUT * rosters.room[roster], 1e-300)
    flip = rosters.flip[roster]
    zeros, ones = divergences(low, unlike, flip, rosters.epsilon, np.maximum(nodes, 1), cut)
    return zeros * weights, ones * weights


def _every_node(rosters: Rosters, roster: Ints, low: Ints, last: Ints) -> Ints:
    """Returns the numbers of reports to evaluate: h - 1 to s, in at most ``MANY_NODES`` steps.

    If the learner knows the flipped labels of some members, the range starts lower: their answers are not counted. With
    late members it starts more than four standard deviations below ``low``, the expected number.
    """
    size = rosters.size[roster]
    known = rosters.known
    if rosters.agreed:
        return pool_reports.many_nodes(last, low / size, MANY_NODES)
    if rosters.late:
        start = np.maximum(0, low - 2 - np.ceil(4 * np.sqrt(size - low)).astype(np.int64))
    else:
        start = np.maximum(0, rosters.holding[roster] - 1 - known - math.ceil(6 * math.sqrt(known)))
    span = size - start
    count = min(int(span.max()), MANY_NODES) + 1
    steps = np.arange(count) if count <= MANY_NODES else -(-span[:, None] * np.arange(count) // MANY_NODES)
    nodes: Ints = np.minimum(start[:, None] + steps, size[:, None])
    return nodes


def _nodes(size: Ints, holding: Ints, low: Ints, last: Ints, epsilon: float) -> Ints:
    gap = last - low
    first = np.maximum(0, holding - 1 - gap - 2 * np.sqrt(gap).astype(np.int64))
    stretch = np.maximum(1, (size - holding) // 40)
    nodes = np.minimum(first[:, None] + STEPS * stretch[:, None], size[:, None])
    # Delta jumps at N = eps low: from there on, a round without any reported one has a loss above eps.
    jump = np.clip(np.floor(epsilon * low).astype(np.int64), first, size)
    return np.sort(np.concatenate((nodes, holding[:, None] - 1, jump[:, None], size[:, None]), axis=1), axis=1)


def _weights(size: Ints, holding: Ints, low: Ints, last: Ints, nodes: Ints) -> Floats:
    """Returns the probability by which the delta at each number of reports in ``nodes`` is weighted.

    For an entry n, it is P(previous entry < N <= n) P(at least ``holding`` reports | N = n). N counts the requests that
    reach the ``low`` members whose flipped labels the learner does not know.
    """
    return pool_reports.weights(size, low / size, nodes) * _upper_tail_bounds(
        size[:, None] - nodes, (last - low) / np.maximum(size - low, 1), holding[:, None] - nodes
    )


def _upper_tail_bounds(trials: Ints, probability: Floats, least: Ints) -> Floats:
    """Returns a tight upper bound on P(Bin(trials, probability) >= least). ``probability`` has one entry per row."""
    q = np.clip(probability, 1e-300, 1 - 1e-12)[:, None]
    possible = (least <= trials) & (probability[:, None] > 0)
    k = np.clip(least, 0, trials)
    first = binomial_probabilities(trials, k, q)
    counts = k + np.arange(TERMS)[:, None, None]
    ratios = np.maximum(trials - counts, 0) / (counts + 1) * (q / (1 - q))
    series = ratios[-1] < 1
    total = 1 / np.where(series, 1 - ratios[-1], 1.0)
    for ratio in ratios[-2::-1]:
        total = 1 + ratio * total
    tail = np.where(series, np.minimum(first * total, 1.0), 1.0)
    bounds: Floats = np.where(least <= 0, 1.0, np.where(possible, tail, 0.0))
    return bounds
