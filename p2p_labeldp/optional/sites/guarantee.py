"""The guarantee of a study, in sentences for the coordinator, the sites and the result.

An aborted round reveals nothing (``docs/reference/proof.md``), so a study has the guarantee of a single round, however
many attempts it allows.
"""

import math

from p2p_labeldp.optional.sites.invitation import Invitation
from p2p_labeldp.optional.sites.study import Study
from p2p_labeldp.results.adversaries import rule_of
from p2p_labeldp.user_io.wording import counted

_ADVISED_SIZE = 20  # rows of a cluster, for a delta of 1/400


def sentences(invitation: Invitation) -> list[str]:
    """Returns sentences that state the study's guarantee for one label against each adversary."""
    return [
        against_learner(invitation, invitation.study.epsilon, "even if it breaks the protocol"),
        str(rule_of("malicious")),
        *against_coalitions(invitation),
    ]


def against_learner(invitation: Invitation, epsilon: float, condition: str) -> str:
    """Returns the sentence that ``epsilon`` holds against the learner alone, under a ``condition`` on its behaviour."""
    study = invitation.study
    min_flip, max_flip = invitation.flip_range
    further_flips = f", or up to {max_flip:g} if a site needs that" if min_flip < max_flip else ""
    return (
        f"Against the learner ({study.learner.run_by}) alone, {condition}: epsilon {epsilon:g} at delta"
        f" 1/{study.minimum_size**2}, with up to {counted(study.attempts, 'attempt')}."
        f" Flip probability {min_flip:g}{further_flips}."
    )


def against_coalitions(invitation: Invitation) -> list[str]:
    """Returns the sentences about a learner that the coordinator, a site or a relay helps."""
    study = invitation.study
    local = shown_local_epsilon(invitation)
    lines = [
        f"Against the learner with the office or any one site, whatever its size (at most"
        f" {counted(study.max_rows, 'row')}): local epsilon {local:g}."
    ]
    if study.relays:
        lines.append(
            f"A relay ({', '.join(relay.run_by for relay in study.relays)}) sees which sites exchange messages, and"
            f" when. If relay and learner work together: local epsilon {local:g}."
        )
    return lines


def shown_local_epsilon(invitation: Invitation) -> float:
    """Returns the local epsilon, rounded up to two decimals."""
    local = invitation.local_epsilon
    return math.ceil(100 * local) / 100 if local < math.inf else local


def advice(study: Study) -> list[str]:
    """Returns warnings for the coordinator about settings that give a weak guarantee or a useless model."""
    lines = []
    if study.minimum_size < _ADVISED_SIZE:
        more_rows = ", and raise max_rows or invite more sites" if study.most_rows < _ADVISED_SIZE else ""
        lines.append(
            f"warning: delta is 1/{study.minimum_size**2}, because a cluster can have only {study.minimum_size} rows."
            " `join` refuses that by default."
            f" For 1/{_ADVISED_SIZE**2}, set clusters.minimum_size = {_ADVISED_SIZE}{more_rows}."
        )
    if study.clusters.count == 1:
        lines.append(
            "warning: with one cluster, the model learns only how common each class is."
            " Set clusters.count and clusters.table."
        )
    return lines
