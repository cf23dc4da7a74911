"""Says when it means little that no check of an audit has failed.

An audit looks for faults, so one that has seen too little finds none. The question here is therefore whether it could
have exposed code that does not protect labels at all. Each reason is a clause that can follow "No check failed, but".
"""

from dataclasses import replace

from p2p_labeldp.auditing.lower_bound import LowerBound, lower_bound

NO_EPSILON = "there is no finite epsilon to check, so nothing shows that labels are protected"
ABOVE_STATED = "the measurement is above the stated epsilon"
BELOW_RESAMPLING = "the reports are like those of resampling, whose epsilon is above the stated one"
TOO_WIDE = "the interval is too wide to confirm epsilon; use more {}"
MAY_BE_INFINITE = "the measurement does not rule out an infinite epsilon"
FEW_FLIPS = "the trials show too few flips to confirm the flip probability; use more trials"
FEW_TRIALS = "the trials are too few to refute so large an epsilon, even if the true labels were released"
NOTHING_SEEN = "the rounds had no dummy call or no selection that could be checked; use more trials"
NO_RARE_CASES = "no peer of the small clusters reported, so rare cases were not checked; lose fewer messages"
_MARGIN = 100  # a test combines several p-values, and each of them is two-sided


def of_counted_flips(members: float, flip_probability: float, *, threshold: float) -> str | None:
    """For tests that see the flips of so many ``members``, and fail below the p-value ``threshold``."""
    chance_of_no_flip = (1 - flip_probability) ** members
    return None if chance_of_no_flip < threshold / _MARGIN else FEW_FLIPS


def of_bound(bound: LowerBound, stated: float) -> str | None:
    """For a mechanism whose ``stated`` epsilon is only compared with a lower bound."""
    assert bound.tally is not None
    perfect_attack = replace(bound.tally, hits=bound.tally.trials, hits_neighbour=0)
    largest = lower_bound(*[perfect_attack] * bound.events, delta=bound.delta, confidence=bound.confidence)
    return None if largest.epsilon_lower > stated else FEW_TRIALS
