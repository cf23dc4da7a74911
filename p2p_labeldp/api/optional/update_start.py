"""The start of a deployed peer of private updates, which the command ``peer`` and ``take_part`` share."""

from collections.abc import Callable
from contextlib import AbstractContextManager

from p2p_labeldp.api.peer_start import PeerStart
from p2p_labeldp.optional.updates import peer
from p2p_labeldp.optional.updates.protocol.manifest import OpenedFederation
from p2p_labeldp.optional.updates.protocol.policy import UpdatePolicy


def limits_of(start: PeerStart) -> UpdatePolicy:
    """Returns the limits as they apply to private updates, and refuses the options that only labels have."""
    peer.refuse_visits(start.once, leave=start.leave)
    unused = {"listen": start.listen, "bind": start.bind, "contact": start.contacts, "label_budget": start.label_budget}
    return peer.policy_of(start.policy, **unused, another_roster=start.another_roster)


def opened(
    start: PeerStart, limits: UpdatePolicy, on_run: Callable[[OpenedFederation], None]
) -> AbstractContextManager[peer.UpdatePeer]:
    """Sets up the peer. ``on_run`` gets the run when the peer has accepted it."""
    return peer.opened(start.inputs(), policy=limits, on_run=on_run)
