"""Evaluates the table of labels_or_updates.py: the best pipeline in each cell, and claims that do not hold."""

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

import p2p_labeldp
from lib.labels_or_updates_people import SEED

RESAMPLING, OWN, UPDATES, TRUSTED, NONE = (
    "labels, resampling",
    "labels, own flip",
    "updates",
    "updates, trusted learner",
    "no privacy",
)
METHODS = (RESAMPLING, OWN, UPDATES, TRUSTED, NONE)
CONTENDERS = (RESAMPLING, OWN, UPDATES)
EPSILONS = (0.25, 0.5, 1.0, 2.0, 4.0, 8.0, 16.0)
MARGIN = 0.01
"""Differences of accuracy up to this count as none."""


@dataclass(frozen=True, kw_only=True)
class Row:
    """A pipeline at one epsilon: means over trials, half-widths of 95 % intervals, paired differences."""

    world: str
    people: int
    dimension: int
    epsilon: float
    method: str
    plan: str
    delta: float
    epsilon_with_colluders: float
    accuracy: float
    half_width: float
    over_updates: float
    over_updates_half: float
    over_own: float
    over_own_half: float
    best_possible: float
    trials: int
    seed: int = SEED
    version: str = p2p_labeldp.__version__


def of(table: Sequence[Row], method: str, world: tuple[str, int, int]) -> list[Row]:
    """Returns the rows of a curve, in ascending order of epsilon."""
    return [row for row in table if row.method == method and (row.world, row.people, row.dimension) == world]


def cells_of(table: Sequence[Row]) -> list[tuple[str, int, int]]:
    """Returns the kind of data, people and dimension of each cell, in the order of the table."""
    return list(dict.fromkeys((row.world, row.people, row.dimension) for row in table))


@dataclass(frozen=True, slots=True, kw_only=True)
class Contest:
    """Compares the three pipelines with the same guarantee, in one cell at one epsilon.

    Args:
        resampling, own, updates: Their rows.
    """

    resampling: Row
    own: Row
    updates: Row

    @property
    def best(self) -> str:
        """Pipeline with the highest mean accuracy."""
        return max((self.resampling, self.own, self.updates), key=lambda row: row.accuracy).method

    @property
    def certain(self) -> bool:
        """Whether the best one is ahead of both others by more than half the width of the difference's interval."""
        pairs = {
            (RESAMPLING, OWN): (self.resampling.over_own, self.resampling.over_own_half),
            (RESAMPLING, UPDATES): (self.resampling.over_updates, self.resampling.over_updates_half),
            (OWN, UPDATES): (self.own.over_updates, self.own.over_updates_half),
        }
        return all(
            ahead(difference if self.best == first else -difference, half)
            for (first, second), (difference, half) in pairs.items()
            if self.best in (first, second)
        )


def contests(table: Sequence[Row], cell: tuple[str, int, int]) -> list[Contest]:
    """Returns the comparison at each epsilon of a cell."""
    rows = (of(table, method, cell) for method in CONTENDERS)
    return [
        Contest(resampling=resampling, own=own, updates=updates) for resampling, own, updates in zip(*rows, strict=True)
    ]


def title(cell: tuple[str, int, int]) -> str:
    """Returns the name of a cell."""
    world, people, dimension = cell
    return f"{'' if world == 'synthetic' else world + ', '}n = {people:,}, d = {dimension}"


def ahead(difference: float, half: float, margin: float = 0.0) -> bool:
    """Returns whether a paired difference is certainly above a margin."""
    return difference - half > margin


def within(table: Sequence[Row], cell: tuple[str, int, int], distance: float) -> float:
    """Returns the epsilon from which *updates* are at most ``distance`` behind *labels, own flip*, or inf if there is
    none."""
    from_here = math.inf
    for contest in reversed(contests(table, cell)):
        if contest.own.over_updates > distance:
            break
        from_here = contest.own.epsilon
    return from_here


def failures(table: Sequence[Row], *, quick: bool = False) -> Iterator[str]:
    """Yields the parts of the claim that do not hold."""
    resampling_wins, updates_pass, own_pass = 0, 0, 0
    for cell in cells_of(table):
        for contest in contests(table, cell):
            where = f"{title(cell)}, eps {contest.own.epsilon:g}"
            resampling, own, updates = contest.resampling, contest.own, contest.updates
            if ahead(-own.over_updates, own.over_updates_half, MARGIN):
                yield f"{where}: own flips are {-own.over_updates:.3f} behind updates"
            if resampling.epsilon <= 1 and ahead(-resampling.over_updates, resampling.over_updates_half, MARGIN):
                yield f"{where}: resampling is {-resampling.over_updates:.3f} behind updates"
            if resampling.epsilon >= 4 and ahead(resampling.over_own, resampling.over_own_half, MARGIN):
                yield f"{where}: resampling is {resampling.over_own:.3f} ahead of own flips"
            if contest.best == UPDATES and contest.certain:
                yield f"{where}: updates are the best of three"
            resampling_wins += resampling.epsilon <= 0.5 and ahead(
                resampling.over_own, resampling.over_own_half, MARGIN
            )
            own_pass += own.epsilon >= 4 and ahead(-resampling.over_own, resampling.over_own_half, MARGIN)
            updates_pass += updates.epsilon >= 8 and ahead(
                -resampling.over_updates, resampling.over_updates_half, MARGIN
            )
    if not resampling_wins and not quick:
        yield "resampling is nowhere ahead of own flips at eps 0.5 or less"
    if not own_pass:
        yield "own flips are nowhere ahead of resampling at eps 4 or more"
    if not updates_pass:
        yield "updates are nowhere ahead of resampling at eps 8 or more"


def summary(table: Sequence[Row]) -> Iterator[str]:
    """Returns the best pipeline of each cell, and the epsilon that updates need to keep up."""
    for cell in cells_of(table):
        of_levels = (
            f"{contest.own.epsilon:g} {contest.best.removeprefix('labels, ')}{'' if contest.certain else '?'}"
            for contest in contests(table, cell)
        )
        yield f"best of three, {title(cell)}: {', '.join(of_levels)}"
    for cell in cells_of(table):
        yield f"updates within 0.02 of own flips, {title(cell)}: from eps {within(table, cell, 0.02):g} on"
