"""The messages of one anti-entropy exchange. ``dissemination`` decides when a peer starts one, and with whom.

In a *merge*, two members give each other the records that the other lacks. If peer A has the records of A and B, and C
has those of B and C, it looks like this:

    A -> C    Digest    "I have A and B", as short ids
    C -> A    Offer     the record of C, and "I lack A"
    A -> C    Push      the record of A

If A expects that C lacks certain records, it sends them with the digest, which saves the push. In a *comparison*, A
expects that both have the same records. It then sends only one hash of its whole set, and C replies whether its own
set has the same hash.

This module changes the peer's ``Directory``, and nothing else of the peer.
"""

import random
from collections.abc import Callable

from p2p_labeldp.errors import MalformedMessage
from p2p_labeldp.events import SHORT_ID, Rejected
from p2p_labeldp.protocol.gossip.directory import Directory, PeerEntry, contact_of
from p2p_labeldp.protocol.gossip.pace import Pace
from p2p_labeldp.protocol.gossip.record_set import Content, GossipSet, draw_salt
from p2p_labeldp.protocol.messages import ROUND_START_BYTES, AnyMessage, Digest, Message, Offer, Push, Topic
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.machine import Continuation
from p2p_labeldp.runtime.outbox import Outbox

PATIENCE_PERIODS = 3  # timeout of an exchange; a suspended member must not delay the others
MIN_PATIENCE_SECONDS = 1.0

OnReply = Callable[[AnyMessage | None, float], None]
"""Called with the partner's reply, or None if there was none, and ``now``. The records of an offer are added by
then."""


class Exchanges:
    """Sends the gossip requests of the peer whose record is ``own``, and adds the records that arrive.

    ``on_news`` is called with new records of the cluster, the id of the peer that sent them if it is known, and
    ``now``. It is also called when a member is excluded for equivocation, even without a new record.
    """

    def __init__(
        self,
        *,
        machine: Outbox,
        directory: Directory,
        own: PeerEntry,
        pace: Pace,
        rng: random.Random,
        on_news: Callable[[list[PeerEntry], bytes | None, float], None],
    ) -> None:
        self.pending = 0  # merges in flight
        self.told_by: set[bytes] = set()  # members that have told this peer which members they know
        self.timed_out = False  # whether any exchange has timed out
        self.round_start = own.content.round_id[:ROUND_START_BYTES]
        self._machine = machine
        self._directory = directory
        self._place = contact_of(own).at
        self._pace = pace
        self._rng = rng
        self._on_news = on_news

    def merge(self, to: Address, then: OnReply, now: float, *, records: tuple[bytes, ...] = ()) -> None:
        """Merges this peer's records with those of ``to``. A peer of another cluster names other peers instead."""
        salt = draw_salt(self._rng)
        at = None if to.peer_id in self._directory.mates else self._place
        have = self._directory.mates.have(salt)
        cluster = self._directory.cluster
        digest = Digest(self.round_start, Topic.DIRECTORY, cluster, have, records, salt, at)
        self._start_exchange(to, digest, then, now)

    def compare(self, to: Address, then: OnReply, now: float, *, records: tuple[bytes, ...] = ()) -> None:
        """Asks a member whether it has the same records as this peer, after it has added ``records``."""
        salt = draw_salt(self._rng)
        set_hash = self._directory.mates.root(salt)
        cluster = self._directory.cluster
        digest = Digest(self.round_start, Topic.DIRECTORY, cluster, b"", records, salt, None, set_hash)
        self._start_exchange(to, digest, then, now)

    def _start_exchange(self, to: Address, digest: Digest, then: OnReply, began: float) -> None:
        is_merge = not digest.root  # otherwise it is a comparison

        def on_reply(reply: AnyMessage | None, reason: str, now: float) -> None:
            if is_merge:
                self.pending -= 1
            self.note_reply(reply, reason, seconds=now - began)
            if isinstance(reply, Offer) and (is_merge or not reply.differs):
                self.absorb(reply.records, to.peer_id, now)
                if to.peer_id in self._directory.mates:
                    self.told_by.add(to.peer_id)
                if wanted := self.wanted(to, reply, self._directory.mates, digest.salt, now):
                    self.send(to, Push(self.round_start, Topic.DIRECTORY, wanted), now)
            then(reply, now)

        if is_merge:
            self.pending += 1
        self.send(to, digest, began, on_reply)

    def send(self, to: Address, message: Message, now: float, then: Continuation = lambda *_: None) -> None:
        """Sends one request, with the timeout of gossip."""
        timeout = max(MIN_PATIENCE_SECONDS, PATIENCE_PERIODS * self._pace.period)
        self._machine.send(to, message, then, now, now + timeout)

    def note_reply(self, reply: AnyMessage | None, reason: str, *, seconds: float) -> None:
        """Notes how many seconds a partner took to reply, or the ``reason`` why it has not replied."""
        self.timed_out |= reason == "timeout"
        if reply is not None:
            self._pace.reply_seconds = (self._pace.reply_seconds + seconds) / 2

    def wanted(self, to: Address, offer: Offer, known: GossipSet[Content], salt: int, now: float) -> tuple[bytes, ...]:
        """Returns the records that a partner asks for in its offer."""
        try:
            return known.select(offer.wanted, salt)
        except MalformedMessage as exc:
            self.reject([f"Offer.wanted of {to.peer_id.hex()[:SHORT_ID]}: {exc}"], now)
            return ()

    def absorb(self, envelopes: tuple[bytes, ...], sender: bytes | None, now: float) -> list[str]:
        """Adds received records. Returns the reasons for refused ones."""
        if not envelopes:
            return []
        excluded = self._directory.mates.excluded
        new_count, refused = self._directory.absorb(envelopes, now)
        self.reject(refused, now)
        if new_count or self._directory.mates.excluded > excluded:
            self._on_news(self._directory.mates.newest(new_count), sender, now)
        return refused

    def reject(self, reasons: list[str], now: float) -> None:
        """Publishes why records were refused."""
        for about in reasons:
            self._machine.observe(Rejected(peer=self._machine.name, at=now, about=about))
