"""What every part of a peer may read: who the peer is, and in which round it takes part."""

from collections.abc import Callable
from dataclasses import dataclass

from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.events import Name
from p2p_labeldp.protocol.address import Address
from p2p_labeldp.protocol.gossip.directory import PeerEntry
from p2p_labeldp.protocol.manifest import OpenedManifest


@dataclass(frozen=True, slots=True, kw_only=True)
class PeerContext:
    """Nothing can be changed through this object, and nothing in it depends on the label or the selection."""

    opened: OpenedManifest
    keys: KeyRing
    learner: Address
    cluster: int
    is_local: bool  # whether the peer belongs to a local run, and not to a deployment
    seeded: bool  # whether a seed shows all selections, so that events may show them too
    record_of: Callable[[bytes], PeerEntry | None]  # the latest record of a member, unless it was excluded

    def name_of(self, peer_id: bytes) -> Name:
        """Returns the name by which events refer to a member: its index in a local run, otherwise its id in hex."""
        entry = self.record_of(peer_id)
        return entry.content.ordinal if self.is_local and entry is not None else peer_id.hex()
