"""Finds the smallest flip probabilities of many rosters together.

The result is the smallest number of five significant digits that ``roster_blocks`` certifies. It depends neither on the
other sizes nor on the first guesses: these only decide how long the search takes. With very many flips, it is a little
larger (``roster_blocks.headroom``).

Delta depends on the *pool*, the number of members that answer. For each roster, the search keeps the pool with the
largest delta found so far. Secant steps on ln(delta/target) against ln(flip) find the smallest flip probability that is
enough for this pool. Then all pools and true labels are checked. If another pool misses the target, the search
continues with that pool.
"""

import numpy as np
import numpy.typing as npt

from p2p_labeldp.accounting.added_delta import added_delta
from p2p_labeldp.accounting.distributions import roster_blocks
from p2p_labeldp.accounting.distributions.binomial import Floats
from p2p_labeldp.accounting.distributions.block_divergences import Ints
from p2p_labeldp.accounting.distributions.roster_blocks import Rosters
from p2p_labeldp.accounting.five_digits import numbers, step_of, steps
from p2p_labeldp.accounting.roster_cases import Case

FAR = 9  # number of sizes that are solved from a rough guess; the others start from an interpolation
WIDE = np.linspace(0.3, 1.0, 12)  # first pools tried for those sizes: 0 is the smallest pool, 1 is all members
FIRST_SLOPE = -10.0  # initial guess for the slope of ln delta against ln flip
STEEPEST = -60.0  # plausible slopes lie between this and FLATTEST
FLATTEST = -4.0
LONGEST = 0.7  # largest secant step, in ln flip
BISECT = 12  # secant steps for one pool, after which the search bisects


def least_flips(size: Ints, holding: Ints, *, delta: Floats, epsilon: float, most: Floats, case: Case) -> Floats:
    """Returns, for each roster, the smallest flip probability that meets (``epsilon``, ``delta``) against the learner.

    ``size`` ascends. ``most`` limits the search: its flip probabilities are known to meet the target.
    ``case`` is ``POOL``, or ``MISSING`` for rosters in which all members answer (``roster_cases``).
    """
    search = _Search(size, holding, delta, epsilon, most, case)
    indices = np.arange(len(size))
    anchors = np.unique(np.linspace(0, len(indices) - 1, FAR).astype(np.int64))
    search.solve(anchors, wide=True)
    if len(indices) > len(anchors):
        search.interpolate(anchors)
        search.solve(np.setdiff1d(indices, anchors), wide=False)
    return numbers(search.holds)


class _Search:
    """State of the search: for each size, the grid indices of a failing and of a sufficient flip probability."""

    def __init__(self, size: Ints, holding: Ints, delta: Floats, epsilon: float, most: Floats, case: Case) -> None:
        self._size = size
        self._holding = holding
        self._delta = delta
        self._epsilon = epsilon
        self._case = case
        self._agreed = case is Case.POOL
        self._lowest = holding if self._agreed else roster_blocks.lowest_pools(size, holding, delta)

        self.holds = steps(most)
        self._most = self.holds.copy()
        self.fails = np.full_like(self.holds, step_of(1e-12) - 1)

        self._guess = np.log(np.minimum(0.3, 0.3 / np.sqrt(size) / max(epsilon, 0.1)))
        self._slope = np.full(len(size), FIRST_SLOPE)
        self._pool = (holding if self._agreed else size).copy()
        self._unlike = np.ones_like(size)  # see ``roster_blocks.deltas_of_pools``

    def interpolate(self, solved: Ints) -> None:
        """Sets the starting guesses of all roster sizes by interpolating the results at the indices ``solved``."""
        log_size = np.log(self._size)
        self._guess = np.interp(log_size, log_size[solved], np.log(numbers(self.holds[solved])))
        pool_fraction = np.interp(log_size, log_size[solved], self._pool[solved] / self._size[solved])
        self._pool = np.rint(pool_fraction * self._size).astype(int)
        self._slope = np.interp(log_size, log_size[solved], self._slope[solved])

    def solve(self, chosen: Ints, *, wide: bool) -> None:
        """Finds the smallest sufficient flip probability for each roster whose index is in ``chosen``."""
        reach = np.maximum(1, (self._size - self._lowest) // 14)
        while len(chosen):
            previous = self.holds[chosen].copy()
            self._solve_hardest(chosen, reach, wide=wide)
            failed = self._find_failures(chosen)
            chosen = chosen[failed]
            self.fails[chosen] = self.holds[chosen]
            self.holds[chosen] = previous[failed]
            wide = False
            reach = np.ones_like(reach)

    def _find_failures(self, chosen: Ints) -> npt.NDArray[np.bool_]:
        """Returns which of the ``chosen`` rosters miss the target at ``holds``, and stores where they miss it."""
        flip = numbers(self.holds[chosen])
        room = np.maximum(self._delta[chosen] - self._added_deltas(chosen, flip), 1e-300)
        pools, unlike = roster_blocks.first_failures(self._rosters(chosen, flip, room))
        failed = (pools > 0) & (self.holds[chosen] < self._most[chosen])  # ``most`` is known to hold
        self._pool[chosen[failed]] = pools[failed]
        self._unlike[chosen[failed]] = np.maximum(1, unlike[failed])
        return failed

    def _rosters(self, chosen: Ints, flip: Floats, room: Floats) -> Rosters:
        size = self._size[chosen]
        holding = self._holding[chosen]
        return Rosters(size, holding, flip, room, self._epsilon, agreed=self._agreed)

    def _added_deltas(self, chosen: Ints, flip: Floats) -> Floats:
        rosters = zip(self._size[chosen].tolist(), self._holding[chosen].tolist(), flip.tolist(), strict=True)
        return np.array([added_delta(*roster, self._epsilon, case=self._case) for roster in rosters])

    def _solve_hardest(self, chosen: Ints, reach: Ints, *, wide: bool) -> None:
        """Finds the smallest flip probability at which each ``chosen`` roster meets delta in its worst known case.

        Stores the result's index on the ``five_digits`` grid in ``holds``, and the index below it in ``fails``.
        """
        chosen = chosen[self.holds[chosen] - self.fails[chosen] > 1]
        last_log, last_gap = np.full((2, len(self._slope)), np.nan)
        iteration = 0
        while len(chosen):
            step = steps(np.exp(self._guess[chosen]))
            if iteration > BISECT:
                step = (self.fails[chosen] + self.holds[chosen]) // 2
            step = np.clip(step, self.fails[chosen] + 1, self.holds[chosen] - 1)
            flip = numbers(step)
            gap = self._log_delta_ratio(chosen, flip, reach[chosen], wide=wide and not iteration)
            self.fails[chosen] = np.where(gap > 0, step, self.fails[chosen])
            self.holds[chosen] = np.where(gap > 0, self.holds[chosen], step)
            log = np.log(flip)
            with np.errstate(divide="ignore", invalid="ignore"):
                slope = (gap - last_gap[chosen]) / (log - last_log[chosen])
            plausible = (slope > STEEPEST) & (slope < FLATTEST) & (np.abs(log - last_log[chosen]) > 1e-4)
            self._slope[chosen] = np.where(plausible, slope, self._slope[chosen])
            self._guess[chosen] = log - np.clip(gap / self._slope[chosen], -LONGEST, LONGEST)
            last_log[chosen] = log
            last_gap[chosen] = gap
            reach[chosen] = np.maximum(1, reach[chosen] // 2)
            iteration += 1
            chosen = chosen[self.holds[chosen] - self.fails[chosen] > 1]

    def _log_delta_ratio(self, chosen: Ints, flip: Floats, reach: Ints, *, wide: bool) -> Floats:
        """Returns ln(delta/target) of each roster, for the worst of a few numbers of answering members.

        The worst number is stored for the next call. The candidates are within ``reach`` of the stored number, or
        spread widely if ``wide`` is set.
        """
        lowest = self._lowest[chosen, None]
        size = self._size[chosen, None]
        if self._agreed:
            pools = np.clip(self._pool[chosen, None], lowest, size)
        elif wide:
            pools = lowest + ((size - lowest) * WIDE).astype(np.int64)
        else:
            pools = np.clip(self._pool[chosen, None] + reach[:, None] * np.array([0, -1, 1]), lowest, size)
        roster = np.repeat(np.arange(len(chosen)), pools.shape[1])
        rosters = self._rosters(chosen, flip, self._delta[chosen])
        unlike = self._unlike[chosen][roster]
        deltas = roster_blocks.deltas_of_pools(rosters, roster, pools.ravel(), unlike).reshape(pools.shape)
        best = deltas.argmax(axis=1)[:, None]
        self._pool[chosen] = np.take_along_axis(pools, best, axis=1)[:, 0]
        worst = np.take_along_axis(deltas, best, axis=1)[:, 0]
        if self._agreed:
            worst *= roster_blocks.headroom(self._size[chosen], flip)
        worst += self._added_deltas(chosen, flip)
        gap: Floats = np.log(np.maximum(worst, 1e-300) / self._delta[chosen])
        return gap
