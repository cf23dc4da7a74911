"""Explains guarantees to readers who do not know differential privacy. ``chances`` computes the figures."""

import math
from collections.abc import Iterable

from p2p_labeldp.mechanisms import kinds
from p2p_labeldp.reports.chances import FALSE_ALARMS, found_in_100
from p2p_labeldp.results.adversaries import name_of
from p2p_labeldp.results.result import ViewResult
from p2p_labeldp.results.rounding import digits_up, places_up

TEST = (
    "Imagine a test that uses everything the party sees to decide whether one person has a certain label. If the"
    f" person does not have it, the test wrongly says “yes” {FALSE_ALARMS} times in 100. If the person has it, the test"
    " correctly says “yes” at most as often as the table states. Pure guessing would say “yes”"
    f" {FALSE_ALARMS} times in 100 as well."
)
"""Describes the test that ``promise`` refers to."""

SEES = {
    "learner": "It receives one changed label from each participant and does not know whose label it is.",
    "learner+1": "The member tells the learner what it sees, and may happen to request this person's label.",
    "learner+site": "A site can request every changed label, and the office can invent sites.",
    "learner+relay": "A relay cannot read messages. It sees which sites exchange them and when, which can show whose"
    " changed label is in which report.",
    "learner+all": "All other participants help the learner, or one participant breaks the protocol and requests every"
    " label, or an observer of the network helps the learner. Then only the random change of the person's own label"
    " helps.",
    "mates": "They forward encrypted labels that only the learner can read.",
    "curator": "One trusted party collects the true labels.",
}
"""What each adversary of resampling sees, by the name of its view. ``adversary`` adapts them."""
CENTRAL_LEARNER = "It sees the randomly changed labels and the model."
"""Describes the learner's view for mechanisms in which participants exchange no labels."""
SUMMING_LEARNER = {
    "learner": "It sees noisy sums over many participants, and no single label.",
    "learner+1": "The same. The noise is sufficient even if so many participants help the learner and cheat.",
    "learner+all": "More participants help the learner. Then only the noise of the person's own program is left.",
}
"""Describes the learner's view of masked sums, by adversary."""
SHUFFLED_LEARNER = "A trusted third party mixes the labels of a cluster before the learner sees them."
"""Describes the learner's view with a trusted shuffler."""
_SHUFFLED_ALL = "It knows whose changed label is whose. Then only the random change of the person's own label helps."

SIMULATED = (
    "This run was a simulation.",
    "One computer held every true label, and the guarantee does not protect against its owner. The guarantee covers"
    " what the learner received.",
)
"""Who held the true labels of a simulation: a claim, and what follows from it."""
REAL_PEERS = (
    "The participants were separate programs.",
    "The result does not show who started them. If one owner started them all from a table, one computer held every"
    " true label, and the guarantee does not protect against that owner.",
)
"""The same for a real round."""


def promise(view: ViewResult, later: Iterable[ViewResult] = ()) -> str:
    """Explains a guarantee in a sentence: how often, at most, an adversary's test can detect a person's label.

    The ``later`` rows of a table have the stronger adversaries, whose limits hold for this one too.
    """
    if math.isinf(view.epsilon):
        return "No protection: this party can learn the labels."
    if view.epsilon == 0 and view.delta == 0:
        return "Unless the encryption is broken, they learn nothing about a label."
    stronger = [one for one in later if one.view.startswith("learner")]
    most = min(found_in_100(one.epsilon, one.delta) for one in (view, *stronger))
    return f"The test correctly says “yes” at most {most} times in 100."


def guarantee(epsilon: float, delta: float, *, against: str, neighbours: str) -> str:
    """Describes an (epsilon, delta) guarantee in one sentence, with its limit on any test of a label.

    ``against`` names the adversary, and ``neighbours`` says how two neighbouring tables differ.
    """
    if math.isinf(epsilon):
        return "none: anyone who sees the released data can learn labels"
    at = "" if delta == 0 else f" at delta {digits_up(delta)} ({one_in(delta)})"
    return (
        f"epsilon {places_up(epsilon)}{at} for tables that {neighbours}, against {against}: a test of one label with"
        f" {FALSE_ALARMS} % false positives has at most {found_in_100(epsilon, delta)} % true positives"
    )


def adversary(view: str, mechanism: str) -> tuple[str, str]:
    """Returns the name of an adversary as a row of a table, and what it sees."""
    name = name_of(view, mechanism)
    if kinds.is_masked(mechanism):
        return name, SUMMING_LEARNER.get(view, SUMMING_LEARNER["learner+1"])
    if mechanism == "resampling" or not view.startswith("learner"):
        return name, SEES.get(view, SEES["learner+1"])
    if mechanism == "permute":
        return name, _SHUFFLED_ALL if view == "learner+all" else SHUFFLED_LEARNER
    return name, CENTRAL_LEARNER


def one_in(delta: float) -> str:
    """Formats a delta as ``1 in N``. N is rounded down, so that delta is never understated."""
    return "0" if delta == 0 else f"1\N{NO-BREAK SPACE}in\N{NO-BREAK SPACE}{math.floor(1 / delta + 1e-9):,}"
