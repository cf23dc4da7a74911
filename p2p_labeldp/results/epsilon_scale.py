"""The one scale by which every warning, page and dashboard calls a guarantee strong, moderate or weak.

The scale is a convention. Its steps come from what a test of one label can achieve (see ``chances``). Take a test
with 5 % false positives. At epsilon 1 it has at most 14 % true positives, which is little more than guessing. At
epsilon 3 it can have 95 %, so beyond that the guarantee excludes hardly anything.

For resampling, this scale is the only rule for delta. The usual advice, a delta below 1/n for n people, is meant to
exclude a mechanism that publishes a few labels. Resampling cannot do that, because its local epsilon holds at delta 0.
Where the user chooses delta, as in private updates, a strong guarantee must follow that advice too.
"""

from typing import Literal

from p2p_labeldp.user_io.objections import OwnerOption, Spelling, as_option
from p2p_labeldp.user_io.wording import rounded_up

STRONG_UP_TO = 1.0
"""Largest epsilon that is called strong."""
WEAK_ABOVE = 3.0
"""Epsilon above which a guarantee is called weak."""
_STRONG_ONE_IN = 400  # a delta above 1 in 400, which is that of a cluster of 20, is too large to be called strong
_WEAK_ONE_IN = 20  # a delta above 1 in 20 alone allows the test more than twice the true positives of guessing

DESCRIPTION = (
    f"The protection is called strong up to an epsilon of {STRONG_UP_TO:g}, moderate up to {WEAK_ABOVE:g}, and weak"
    f" above {WEAK_ABOVE:g}. With a delta above 1 in {_STRONG_ONE_IN}, it is at best moderate, and with one above 1"
    f" in {_WEAK_ONE_IN}, it is weak."
)
"""The scale in words, for the readers of a page."""
RANKS = {"none": 0, "weak": 1, "moderate": 2, "strong": 3}
SMALL_CLUSTER = 20
"""Number of members below which delta = 1/s^2 exceeds 1 in 400."""
COST_OF_LARGER_CLUSTERS = "larger clusters can cost accuracy, and make a deployed round take longer"


def is_weak(epsilon: float) -> bool:
    """Returns whether an epsilon is so large that it leaves little protection."""
    return not epsilon <= WEAK_ABOVE  # NaN compares false


def rating(epsilon: float, delta: float = 0.0, *, people: int = 0) -> Literal["strong", "moderate", "weak"]:
    """Returns the word for a guarantee. The number of ``people`` is given if no flip bounds what delta allows."""
    if is_weak(epsilon) or not delta * _WEAK_ONE_IN <= 1:
        return "weak"
    has_small_delta = not is_large_delta(delta) and delta * people < 1
    return "strong" if epsilon <= STRONG_UP_TO and has_small_delta else "moderate"


def is_large_delta(delta: float) -> bool:
    """Returns whether a delta is above 1 in 400. The margin keeps 1/20^2 below that, however it was rounded."""
    return delta * _STRONG_ONE_IN > 1 + 1e-9


def delta_warning(delta: float, spelling: Spelling = as_option) -> str:
    """Returns the warning for a peer or site whose round has a large delta, or else nothing."""
    if not is_large_delta(delta):
        return ""
    limit = spelling(OwnerOption("--max-delta", f"{1 / _STRONG_ONE_IN:g}"))
    return (
        f"delta is {rounded_up(delta)}, above 1/{_STRONG_ONE_IN}, because the cluster is small, so a result can"
        f" reveal more than epsilon says; {limit} refuses such a round"
    )
