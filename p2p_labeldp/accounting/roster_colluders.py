"""Reduces a roster with t colluders to one against the learner alone, in which some flipped labels are known.

Each colluder reveals the flipped label of the member that it selected. If that is the victim, only the local guarantee
is left. Otherwise the member no longer helps to hide the victim, and counts as *known*.

A colluder also knows who selected it, and the learner can use this when it chooses an agreed pool. So there the
colluders are taken out of the roster, and all other members select among themselves. Without an agreed pool, the
colluders stay in the roster as t more known members.

Against a curious learner, a member that selected itself sends dummy requests to ceil(log2 s) others. A colluder among
them learns that this member will report its own flipped label. Imagine that every member draws the recipients of its
dummy requests before it selects, and call it *marked* if a colluder is among them. Marks are independent of all labels
and selections, so they can be revealed. A marked victim is exposed if it selects itself. Any other mark makes at most
one more member known: the marked member, or the one that a marked victim selected. The number of marks is binomial. It
is replaced by an upper quantile, and exceeding that counts as exposing the victim.
"""

from dataclasses import dataclass

import numpy as np

from p2p_labeldp.accounting.distributions.binomial import likely_range, pmf
from p2p_labeldp.accounting.roster_cases import Case
from p2p_labeldp.accounting.rule import Rule

_MANY_MARKS = 0.1  # probability of more marks than the quantile, relative to that of a marked victim selecting itself


@dataclass(frozen=True, slots=True)
class Remainder:
    """What colluders leave of a roster.

    Args:
        hit: Probability that the learner gets the victim's flipped label.
        members: Size to calculate with otherwise.
        least: Minimum pool size to calculate with.
        known: Number of these members whose flipped labels the learner knows.
    """

    hit: float
    members: int
    least: int
    known: int


def remainder(size: int, holding_minimum: int, colluders: int, case: Case, rule: Rule) -> Remainder:
    """Returns what ``colluders`` leave of a roster. Against a malicious learner, no member is marked."""
    unseen = (1 - 1 / size) ** colluders
    if case is not Case.POOL:
        return Remainder(1 - unseen, size, holding_minimum, 2 * colluders)
    members = size - colluders
    known = colluders
    if colluders and rule is not Rule.MALICIOUS:
        marked = min(1.0, colluders * (size - 1).bit_length() / (size - 1))
        marks, beyond = _upper_quantile(members, marked, _MANY_MARKS * marked / size)
        unseen = unseen * (1 - marked / size) * (1 - beyond)
        known += marks
    return Remainder(1 - unseen, members, max(1, holding_minimum - colluders), known)


def _upper_quantile(trials: int, probability: float, tail: float) -> tuple[int, float]:
    """Returns a count that Bin(trials, probability) exceeds with probability at most ``tail``, and that probability."""
    omitted = 1e-6 * tail
    first, last = likely_range(trials, probability, omitted)
    above = np.append(np.cumsum(pmf(trials, probability, first, last)[:0:-1])[::-1], 0.0) + omitted
    index = int(np.argmax(above <= tail))
    return first + index, float(above[index])
