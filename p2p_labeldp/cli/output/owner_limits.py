"""Tells owners what a round offers, so that they can choose their own limits.

The learner is the party against which these limits protect. So it names each option in a sentence that says what the
option means, and puts none of them into a command.
"""

import math

from p2p_labeldp.defaults import DEFAULT_MINIMUM_SIZE
from p2p_labeldp.experiment import tolerated_colluders
from p2p_labeldp.mechanisms.randomized_response import local_epsilon
from p2p_labeldp.protocol.round_parameters import RoundParameters
from p2p_labeldp.reports.chances import about_guessing
from p2p_labeldp.reports.epsilon_scale import STRONG_UP_TO
from p2p_labeldp.wording import counted

OF_AN_OPEN_ROUND = "The learner could add members of its own, and only --max-local-epsilon E holds against them."
_WITHOUT_A_LIMIT = "Without a limit, your peer warns and accepts any round."
_TRUST = (
    "That epsilon holds only if the learner follows the protocol and does not watch the network; otherwise it can learn"
    " much more. Your limit therefore applies to the local epsilon, unless you decide to add --trust-learner."
)
_NO_FLIPS = "This round flips no labels, so it can reveal yours, and it meets no limit."


def of_labels(parameters: RoundParameters) -> list[str]:
    """Returns the sentences for a round of labels."""
    epsilon = parameters.target_epsilon
    if epsilon is None:
        sentences = [_about_fixed_flips(parameters)]
    else:
        delta = 1 / parameters.minimum_size**2 if parameters.masking is None else 0.0
        sentences = [f"{_choose('--max-epsilon E')} This round offers {_explained('epsilon', epsilon, delta)}."]
        if parameters.masking is None and parameters.adversary != "malicious":
            sentences.append(_TRUST)
    if parameters.masking is not None:
        sentences.append(_about_masked_sums(parameters))
    if parameters.minimum_size < DEFAULT_MINIMUM_SIZE:
        sentences.append(
            f"A cluster can have only {parameters.minimum_size} members, and each then knows whose label the other one"
            f" reports. Your peer refuses that, unless you decide to add --minimum-size {parameters.minimum_size}."
        )
    return sentences


def of_updates(*, report_epsilon: float, total_epsilon: float) -> list[str]:
    """Returns the sentences for private updates, with these local epsilons for one report and for the whole run."""
    return [
        "Choose your own limits, and add them as --max-epsilon E for one report and --max-local-epsilon E for all."
        f" {_WITHOUT_A_LIMIT} This run offers a local epsilon of {report_epsilon:.12g} for one report, and for all"
        f" {_explained('at most', total_epsilon, 0.0)}."
    ]


def _choose(option: str) -> str:
    return f"Choose your own limit, and add it as {option}. {_WITHOUT_A_LIMIT}"


def _explained(name: str, epsilon: float, delta: float) -> str:
    """Returns an epsilon, and if it is not strong, what it means."""
    value = f"{name} {epsilon:.12g}"
    if epsilon <= STRONG_UP_TO:
        return value
    return f"{value}, which is weaker than {STRONG_UP_TO:g}: {about_guessing(epsilon, delta)}"


def _about_fixed_flips(parameters: RoundParameters) -> str:
    local = local_epsilon(parameters.flip_probability or 0.0, len(parameters.classes))
    if not math.isfinite(local):
        return f"{_choose('--max-local-epsilon E')} {_NO_FLIPS}"
    rounded_up = math.floor(100 * local + 1) / 100
    return f"{_choose('--max-local-epsilon E')} This round offers {_explained('local epsilon', rounded_up, 0.0)}."


def _about_masked_sums(parameters: RoundParameters) -> str:
    only_sums = "With --mechanism masked_counts, your peer takes part only in a masked sum."
    colluders = tolerated_colluders.of_every_group(parameters)
    if not colluders:
        return only_sums
    return (
        f"That epsilon also holds against {counted(colluders, 'malicious member')}. You can rely on this only if you"
        f" demand it, with --colluders T --max-colluder-epsilon E. {only_sums}"
    )
