"""The limits in the printed command of a peer, and the sentences that explain them.

People paste that command without reading it, so it must hold the learner to what it has announced. It never has an
option that loosens a check, such as ``--trust-learner``. That is the owner's decision, and only a sentence names it.
"""

import math
from dataclasses import dataclass

from p2p_labeldp.accounting.planning import roster_delta
from p2p_labeldp.defaults import DEFAULT_MINIMUM_SIZE
from p2p_labeldp.experiment.real_round import tolerated_colluders
from p2p_labeldp.mechanisms.randomized_response import local_epsilon
from p2p_labeldp.protocol.round_parameters import RoundParameters
from p2p_labeldp.reports.chances import about_guessing
from p2p_labeldp.results.epsilon_scale import STRONG_UP_TO
from p2p_labeldp.user_io.wording import counted, rounded_up

OF_AN_OPEN_ROUND = "The learner could add members of its own, and only --max-local-epsilon E holds against them."
_STRICTER = "The limits in the command below hold the learner to that, and you may make them stricter."
_TRUST = "--max-epsilon therefore applies to the local epsilon, unless you decide to add --trust-learner."
_NO_FLIPS = (
    "This round flips no labels, so it can reveal yours. The command below refuses it, unless you decide to change its"
    " limit to --max-epsilon inf."
)


@dataclass(frozen=True, slots=True)
class AnnouncedLimits:
    """The ``options`` of a peer's command, each with its value, and the ``sentences`` about what the round offers."""

    options: list[str]
    sentences: list[str]


def of_labels(parameters: RoundParameters, least_flip: float) -> AnnouncedLimits:
    """Returns the limits for a round of labels. ``least_flip`` is the one that ``promised_flips`` chooses."""
    limits = _of_resampling(parameters, least_flip) if parameters.masking is None else _of_masked_sums(parameters)
    if parameters.minimum_size >= DEFAULT_MINIMUM_SIZE:
        return limits
    about_pairs = (
        f"A cluster can have only {parameters.minimum_size} members, and each then knows whose label the other one"
        f" reports. Your peer refuses that, unless you decide to add --minimum-size {parameters.minimum_size}."
    )
    return AnnouncedLimits(limits.options, [*limits.sentences, about_pairs])


def of_updates(*, report_epsilon: float, total_epsilon: float) -> AnnouncedLimits:
    """Returns the limits for private updates, with these local epsilons for one report and for the whole run."""
    # With 15 digits, 1.1 + 2.2 is printed as 3.3, and the peer's ledger tolerates the difference.
    options = [f"--max-epsilon {report_epsilon:.15g}", f"--max-local-epsilon {total_epsilon:.15g}"]
    offer = (
        f"This run offers a local epsilon of {report_epsilon:.12g} for one report, and for all"
        f" {_explained('at most', total_epsilon, 0.0)}."
    )
    return AnnouncedLimits(options, [offer, _STRICTER, "The limit for all reports also counts your earlier runs."])


def _of_resampling(parameters: RoundParameters, least_flip: float) -> AnnouncedLimits:
    epsilon = parameters.target_epsilon
    delta = roster_delta(parameters.minimum_size)
    # A masked sum with the same epsilon can reveal much more to members that help the learner.
    options = ["--mechanism resampling"]
    if parameters.minimum_size > DEFAULT_MINIMUM_SIZE:  # otherwise the peer's own minimum size limits delta
        options.insert(0, f"--max-delta {rounded_up(delta)}")

    if epsilon is not None and parameters.adversary == "malicious":
        offer = f"This round offers {_explained('epsilon', epsilon, delta)}."
        return AnnouncedLimits([f"--max-epsilon {_exactly(epsilon)}", *options], [offer, _STRICTER])

    local = local_epsilon(least_flip, len(parameters.classes))
    if not math.isfinite(local):
        return AnnouncedLimits([f"--max-epsilon {STRONG_UP_TO:g}", *options], [_NO_FLIPS])

    local_limit = math.floor(100 * local + 1) / 100  # strictly above, because another computer can round differently
    sentences = [f"This round offers {_explained('local epsilon', local_limit, 0.0)}.", _STRICTER]
    if epsilon is not None:
        condition = "holds only if the learner follows the protocol and does not watch the network"
        sentences.append(f"The round's epsilon of {epsilon:.12g} {condition}. {_TRUST}")
    # Without --max-epsilon, its default would refuse the round.
    epsilons = [f"--max-epsilon {local_limit:g}", f"--max-local-epsilon {local_limit:g}"]
    return AnnouncedLimits([*epsilons, *options], sentences)


def _of_masked_sums(parameters: RoundParameters) -> AnnouncedLimits:
    epsilon = parameters.target_epsilon
    assert epsilon is not None  # a masked sum has no flip probability
    options = [f"--max-epsilon {_exactly(epsilon)}"]
    offer = f"This round is a masked sum, and offers {_explained('epsilon', epsilon, 0.0)}."
    colluders = tolerated_colluders.of_every_group(parameters)
    if colluders:
        options += [f"--colluders {colluders}", f"--max-colluder-epsilon {_exactly(epsilon)}"]
        offer += f" That epsilon also holds against {counted(colluders, 'malicious member')}."
    return AnnouncedLimits([*options, "--mechanism masked_counts"], [offer, _STRICTER])


def _exactly(epsilon: float) -> str:
    """Returns all digits, because a peer whose limit was rounded down would refuse the round."""
    return repr(epsilon).removesuffix(".0")


def _explained(name: str, epsilon: float, delta: float) -> str:
    """Returns an epsilon, and if it is not strong, what it means."""
    value = f"{name} {epsilon:.12g}"
    if epsilon <= STRONG_UP_TO:
        return value
    return f"{value}, which is weaker than {STRONG_UP_TO:g}: {about_guessing(epsilon, delta)}"
