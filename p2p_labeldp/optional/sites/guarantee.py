"""The guarantee of a study: whether a roster meets it, and sentences for the coordinator, sites and result.

An aborted round reveals nothing (``docs/reference/proof.md``), so a study has the guarantee of a single round, however
many attempts it allows.
"""

import math
from collections.abc import Collection

from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.optional.sites import flips
from p2p_labeldp.optional.sites.invitation import Invitation
from p2p_labeldp.optional.sites.study import Study
from p2p_labeldp.protocol.peer.timeouts import LEAST_EXCHANGE_SECONDS
from p2p_labeldp.results.adversaries import rule_of
from p2p_labeldp.user_io.wording import counted

_ADVISED_SIZE = 20  # rows of a cluster, for a delta of 1/400


def covers(invitation: Invitation, size: int, flip_probability: float | None = None) -> bool:
    """Returns whether a roster of ``size`` rows meets the study's epsilon, by default with the invitation's flips."""
    study = invitation.study
    flip = invitation.flip_probability if flip_probability is None else flip_probability
    if invitation.adversary is None:
        # legacy: an earlier invitation has another formula
        from p2p_labeldp.legacy.sites import votes

        rule = Rule.VERSION_0_1 if invitation.earlier else Rule.VERSION_0_2
        return votes.covers_all_attempts(study, size, flip, rule=rule)
    return flips.fits(study, size, flip)


def epsilon(invitation: Invitation, sizes: Collection[int] = ()) -> float:
    """Returns the epsilon against the learner alone. For an earlier invitation it can exceed the study's own, and is
    calculated for the planned sizes of rosters and for ``sizes``."""
    study = invitation.study
    if not invitation.earlier:
        return study.epsilon
    from p2p_labeldp.legacy.sites import votes  # legacy: an invitation of 0.1.0 can miss its own epsilon

    return votes.epsilon_at(study, invitation.flip_probability, sizes)


def sentences(invitation: Invitation, sizes: Collection[int] = ()) -> list[str]:
    """Returns sentences that state the study's guarantee for one label against each adversary, and warnings about an
    earlier invitation. ``sizes`` are those of the rosters, if they are known."""
    study = invitation.study
    alone = epsilon(invitation, sizes)
    local = invitation.local_epsilon
    if local < math.inf:
        local = math.ceil(100 * local) / 100
    behaviour = "even if it breaks" if invitation.adversary else "if it follows"
    min_flip, max_flip = invitation.flip_range
    further_flips = f", or up to {max_flip:g} if a site needs that" if min_flip < max_flip else ""
    lines = [
        f"Against the learner ({study.learner.run_by}) alone, {behaviour} the protocol: epsilon {alone:g} at delta"
        f" 1/{study.minimum_size**2}, with up to {counted(study.attempts, 'attempt')}."
        f" Flip probability {min_flip:g}{further_flips}.",
        str(rule_of(invitation.adversary)),
        f"Against the learner with the office or any one site, whatever its size (at most"
        f" {counted(study.max_rows, 'row')}): local epsilon {local:g}.",
    ]
    if study.relays:
        lines.append(
            f"A relay ({', '.join(relay.run_by for relay in study.relays)}) sees which sites exchange messages, and"
            f" when. If relay and learner work together: local epsilon {local:g}."
        )
    if alone > study.epsilon:
        lines.append(
            f"warning: this invitation of version 0.1.0 states epsilon {study.epsilon:g}, but its flip probability"
            f" gives only epsilon {alone:g}."
        )
    if study.phase_seconds < LEAST_EXCHANGE_SECONDS:
        lines.append(
            f"warning: phase_seconds is {study.phase_seconds:g}, below {LEAST_EXCHANGE_SECONDS:g}. With such short"
            f" phases, timing can show the learner whose label is in a report. Then only local epsilon {local:g} holds."
        )
    return lines


def advice(study: Study) -> list[str]:
    """Returns warnings for the coordinator about settings that give a weak guarantee or a useless model."""
    lines = []
    if study.minimum_size < _ADVISED_SIZE:
        more_rows = ", and raise max_rows or invite more sites" if study.most_rows < _ADVISED_SIZE else ""
        lines.append(
            f"warning: delta is 1/{study.minimum_size**2}, because a cluster can have only {study.minimum_size} rows."
            f" For 1/{_ADVISED_SIZE**2}, set clusters.minimum_size = {_ADVISED_SIZE}{more_rows}."
        )
    if study.clusters.count == 1:
        lines.append(
            "warning: with one cluster, the model learns only how common each class is."
            " Set clusters.count and clusters.table."
        )
    return lines
