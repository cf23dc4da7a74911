"""Finds the largest epsilon or delta among the options of a table, and adds up only very few of them in full.

Each option has a *bound*, and the result is the largest bound. The first bounds come from a coarse grid
(``coarse_sums``). The option with the largest one then gets its *total* from ``sum_of_releases``. While the bounds of
other options exceed the largest such total by more than ``TOLERANCE``, they get a finer grid, and the step is repeated.

**The result is never too small**, because a bound is only ever replaced by another value that holds for that option:

- one from ``coarse_sums``, where the argument is;
- the sum of its releases' epsilons, at deltas whose sum is at most the given one (basic composition);
- its total, or the total of an option that contains all its releases, because leaving out releases is post-processing.

**It is at most ``TOLERANCE`` times the largest total**, because the search ends only when it is within that factor of
a total that was computed. It does end, because each later step computes another total. A delta can also exceed this
limit by a few allowances for rounding, below which no grid can tell two options apart.
"""

import itertools
from collections.abc import Callable, Iterator
from functools import partial

import numpy as np

from p2p_labeldp.accounting.distributions.binomial import Floats
from p2p_labeldp.accounting.ledger import coarse_sums, sum_of_releases
from p2p_labeldp.accounting.ledger.coarse_sums import CoarseSums, Profiles
from p2p_labeldp.accounting.ledger.option_table import OptionTable, Rows
from p2p_labeldp.accounting.ledger.sum_of_releases import Counts

TOLERANCE = 1.02
"""Factor by which the result can exceed the largest total of an option."""
FEW = 2
"""Number of options up to which each gets its total."""
_ALLOWANCES = 2
"""Number of allowances for rounding by which a delta can exceed ``TOLERANCE``."""
_MOST_BOUNDS = 5_000_000
"""Limit on options times targets that are searched together, for the sake of memory."""

type _Bound = Callable[[Rows, Floats], Floats]
"""Returns a bound for each of some options, at each of some targets."""


def epsilons(table: OptionTable, view: str, deltas: Floats) -> Floats:
    """Returns the largest epsilon of an option at each of the ``deltas``."""

    def total(releases: Counts, delta: float) -> float:
        return sum_of_releases.epsilon(releases, view, delta)

    def basic(rows: Rows, targets: Floats) -> Floats:
        most = int(table.counts.sum(axis=1).max())
        each = np.zeros((len(table.kinds), len(targets)))
        for index in np.flatnonzero(table.counts[rows].any(axis=0)).tolist():
            each[index] = [sum_of_releases.own_epsilon(table.kinds[index], view, x / most) for x in targets.tolist()]
        return table.sums(rows, each)

    if not _needs_search(table):
        return _largest(table, deltas, total, [])
    found = np.zeros(len(deltas))
    is_tiny = deltas < sum_of_releases.LEAST_DELTA  # no convolution is precise enough
    found[is_tiny] = _largest(table, deltas[is_tiny], total, [basic])
    if not is_tiny.all():
        first, *finer = _grids(CoarseSums(table, view), Profiles.epsilon)
        found[~is_tiny] = _largest(table, deltas[~is_tiny], total, [first, finer[0], basic, *finer[1:]])
    return found


def deltas(table: OptionTable, view: str, epsilons: Floats) -> Floats:
    """Returns the largest delta of an option at each of the ``epsilons``."""

    def total(releases: Counts, epsilon: float) -> float:
        return sum_of_releases.delta(releases, view, epsilon)

    if not _needs_search(table):
        return _largest(table, epsilons, total, [])
    sums = CoarseSums(table, view)
    grids = list(_grids(sums, Profiles.delta))
    return _largest(table, epsilons, total, grids, unresolved=_ALLOWANCES * float(sums.rounding.max()))


def _needs_search(table: OptionTable) -> bool:
    return int((table.counts.sum(axis=1) > 1).sum()) > FEW


def _grids(sums: CoarseSums, read: Callable[[Profiles, Floats], Floats]) -> Iterator[_Bound]:
    def bound(level: int, rows: Rows, targets: Floats) -> Floats:
        return np.concatenate([read(batch, targets) for batch in sums.profiles(rows, level)])

    return (partial(bound, level) for level in range(coarse_sums.LEVELS))


def _largest(
    table: OptionTable,
    targets: Floats,
    total: Callable[[Counts, float], float],
    ways: list[_Bound],
    unresolved: float = 0.0,
) -> Floats:
    """Returns the largest bound of an option at each target. The result at one target does not depend on the others.

    Args:
        total: Returns the total of some releases at a target.
        ways: The ways to bound many options, in the order in which they are tried. Without any, all get their total.
        unresolved: Amount by which the result may exceed ``TOLERANCE``.
    """
    most = max(1, _MOST_BOUNDS // len(table))
    if len(targets) > most:
        parts = (targets[start : start + most] for start in range(0, len(targets), most))
        return np.concatenate([_largest(table, part, total, ways, unresolved) for part in parts])

    # A single release needs no convolution, and its own value can be exact. So it gets that at once.
    is_direct = table.counts.sum(axis=1) <= 1 if ways else np.ones(len(table), dtype=bool)
    bounds = np.full((len(table), len(targets)), np.inf)
    for row in np.flatnonzero(is_direct).tolist():
        bounds[row] = [total(table.releases(row), target) for target in targets.tolist()]
    found = bounds[is_direct].max(axis=0, initial=0.0)

    for step in itertools.count():
        # The second way is cheap enough for all that exceed the total. The result is then usually that total itself.
        is_open = bounds > (1.0 if step < min(2, len(ways)) else TOLERANCE) * found + unresolved
        if not is_open.any():
            break
        if step < len(ways):
            rows, columns = np.flatnonzero(is_open.any(axis=1)), np.flatnonzero(is_open.any(axis=0))
            cells = np.ix_(rows, columns)
            tighter = np.fmin(bounds[cells], ways[step](rows, targets[columns]))
            bounds[cells] = np.where(is_open[cells], tighter, bounds[cells])
        for column in np.flatnonzero((bounds > TOLERANCE * found + unresolved).any(axis=0)).tolist():
            row = int(bounds[:, column].argmax())
            value = total(table.releases(row), float(targets[column]))
            found[column] = max(found[column], value)
            np.minimum(bounds[:, column], value, out=bounds[:, column], where=table.is_part_of(row))
    largest: Floats = np.maximum(found, bounds.max(axis=0))
    return largest
