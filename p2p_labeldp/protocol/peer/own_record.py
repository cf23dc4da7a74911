"""The signed record by which others know a peer, and its announcement after a restart at another address."""

from collections.abc import Iterable
from typing import Protocol

from p2p_labeldp.data.labels import Example
from p2p_labeldp.events import SHORT_ID
from p2p_labeldp.protocol.address import Address
from p2p_labeldp.protocol.gossip.directory import Directory, PeerRecord, sign_record
from p2p_labeldp.protocol.messages import Push, Topic
from p2p_labeldp.protocol.outbox import Outbox
from p2p_labeldp.protocol.peer.context import PeerContext
from p2p_labeldp.protocol.stored_events import JoinedAs


class RecordOwner(Outbox, Protocol):
    """What the record needs of its peer. Of the example, it reads only the id of the label."""

    context: PeerContext
    directory: Directory
    example: Example
    round_secret: bytes


class OwnRecord:
    """Signs a peer's record, and adds it to the peer's directory. ``PeerRecord`` explains the arguments."""

    def __init__(
        self, peer: RecordOwner, address: Address, *, sealing_key: bytes, sequence: int, ordinal: int, enrolment: bytes
    ) -> None:
        self._context = context = peer.context
        self.content = PeerRecord(
            round_id=context.opened.round_id,
            cluster=context.cluster,
            host=address.host,
            port=address.port,
            sealing_key=sealing_key,
            sequence=sequence,
            expires=context.opened.manifest.deadlines.report,
            ordinal=ordinal,
            enrolment=enrolment,
        )
        self.envelope = sign_record(self.content, context.keys)
        self.moved = False  # whether the peer restarted in this round with another address
        self._peer = peer
        self._announced_to = {context.keys.peer_id}
        peer.directory.add_own(self.envelope)

    def store(self, now: float) -> None:
        """Stores the data of the record before it is sent. From now on, the peer can resume the round."""
        peer, context, record = self._peer, self._context, self.content
        peer.persist(
            JoinedAs(
                peer=peer.name,
                at=now,
                cluster=record.cluster,
                id=context.keys.peer_id.hex()[:SHORT_ID],
                round_id=record.round_id,
                label_id=peer.example.label_id,
                host=record.host,
                port=record.port,
                sequence=record.sequence,
                over_by=context.opened.manifest.opened + context.opened.manifest.limit,
                round_secret=peer.round_secret,
            )
        )

    def announce(self, others: Iterable[Address], now: float) -> None:
        """If the peer has moved, sends the record once to each of ``others``, which may not ask for it again."""
        if not self.moved:
            return
        for address in others:
            if address.peer_id not in self._announced_to:
                self._announced_to.add(address.peer_id)
                push = Push(self.content.round_id, Topic.DIRECTORY, (self.envelope,))
                self._peer.send(address, push, lambda *_: None, now, self._context.opened.manifest.limit)
