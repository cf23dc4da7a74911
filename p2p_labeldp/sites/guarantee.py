"""The guarantee of a study in sentences, for the office, the sites and the result."""

from __future__ import annotations

import math

from p2p_labeldp.sites.endings import counted
from p2p_labeldp.sites.invitation import Invitation


def sentences(invitation: Invitation) -> list[str]:
    """Returns sentences that state the study's guarantee for one label against each adversary."""
    study, local = invitation.study, invitation.local_epsilon
    local = math.ceil(100 * local) / 100 if local < math.inf else local
    lines = [
        f"Against the learner ({study.learner.run_by}) alone: epsilon {study.epsilon:g} at delta"
        f" 1/{study.minimum_size**2}, with up to {counted(study.attempts, 'attempt')}."
        f" Flip probability {invitation.flip_probability:g}.",
        f"Against the learner with the office or any one site, whatever its size (at most"
        f" {counted(study.max_rows, 'row')}): local epsilon {local:g}.",
    ]
    if study.relays:
        lines.append(
            f"A relay ({', '.join(relay.run_by for relay in study.relays)}) sees which sites exchange messages, and"
            f" when. If relay and learner work together: local epsilon {local:g}."
        )
    return lines
