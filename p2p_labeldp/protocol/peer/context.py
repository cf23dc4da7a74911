"""What every part of a peer may read: who the peer is, and in which round it takes part."""

from collections.abc import Callable
from dataclasses import dataclass

from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.events import Name
from p2p_labeldp.protocol.gossip.directory import PeerEntry
from p2p_labeldp.protocol.manifest import OpenedManifest
from p2p_labeldp.runtime.address import Address, has_port


@dataclass(frozen=True, slots=True, kw_only=True)
class PeerRoundContext:
    """Nothing can be changed through this object, and nothing in it depends on the label or the selection."""

    opened: OpenedManifest
    keys: KeyRing
    learner: Address
    cluster: int
    is_local: bool  # whether the peer belongs to a local run, and not to a deployment
    seeded: bool  # whether a seed shows all selections, so that events may show them too
    record_of: Callable[[bytes], PeerEntry | None]  # the latest record of a member, unless it was excluded
    is_attended: bool = False  # whether a person waits for the peer, so that it does not back off

    @property
    def has_port(self) -> bool:
        """Whether others can call this peer."""
        return self._has_port(self.keys.peer_id)

    def needs_relay_to(self, member: bytes) -> bool:
        """Whether the calls between this peer and a member are relayed, because one of the two is outbound-only."""
        if not self.opened.manifest.mail or member == self.keys.peer_id:
            return False
        return not (self.has_port and self._has_port(member))

    def _has_port(self, member: bytes) -> bool:
        entry = self.record_of(member)
        return entry is None or has_port(entry.content.host)

    def name_of(self, peer_id: bytes) -> Name:
        """Returns the name by which events refer to a member: its index in a local run, otherwise its id in hex."""
        entry = self.record_of(peer_id)
        if self.is_local and entry is not None:
            return entry.content.ordinal
        return peer_id.hex()
