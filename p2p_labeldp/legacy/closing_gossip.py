"""Gossip about ready records, and about a learner that has signed two rosters, under the rule of 0.2.0.

Under that rule no learner fixes a pool. Instead, each member signs a ready record at the exchange deadline, and needs
those of all others by the closing deadline (``ready_records``). They spread by the same kind of exchange as peer
records (``protocol.gossip.dissemination``), but in messages with ``Topic.CLOSING``.

``ClosingGossip`` wraps a peer's gossip. The peer creates it at the first roster or message of that rule. As long as
``closing`` is None, it only refuses that topic.
"""

from __future__ import annotations

import random
from collections.abc import Callable

from p2p_labeldp.errors import MalformedMessage
from p2p_labeldp.legacy.ready_records import ReadyRecords
from p2p_labeldp.legacy.unused_methods import if_small
from p2p_labeldp.protocol.gossip.directory import Directory, address_of
from p2p_labeldp.protocol.gossip.dissemination import PeerGossip
from p2p_labeldp.protocol.gossip.record_set import draw_salt
from p2p_labeldp.protocol.gossip.rendezvous import hubs, meeting_point
from p2p_labeldp.protocol.messages import (
    AnyMessage,
    Contradiction,
    Digest,
    Done,
    GetRoster,
    Message,
    Offer,
    Push,
    Refusal,
    RosterReply,
    Topic,
)
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.outbox import Outbox

HUB_VISITS = {Topic.DIRECTORY: 6, Topic.CLOSING: 2}  # most exchanges of a peer that go to hubs
FIRST_VISIT_PERIODS = 2  # pause after the first visit to a hub, until all members have visited the hubs
# With a timetable, the round waits for the last ready record. The hubs have it first, and the load is soon over.
TIMED_HUB_VISITS, TIMED_BUSY_TIMES = 4, 1.0
# Exchanges without a reply yet. In the short closing phase, a second one would only add to the load of a busy computer,
# so it starts only if exchanges get lost.
MAX_PENDING = {Topic.DIRECTORY: 2, Topic.CLOSING: 1}
TOLD = 4  # members to which each peer sends a proof against the learner; others get it when they gossip
FEW_MATES, LONELY_STRANGERS = 4, 3  # released, and without effect


class ClosingGossip:
    """Adds the gossip about ready records to the ``gossip`` of the peer ``machine``.

    Args:
        on_news: Called with ``now`` when there are new ready records.
        on_roster: Called with another member's reply and ``now``, if it seems to have another roster or timetable.
        on_proof: Called with an unverified proof that the learner signed two rosters or timetables, and ``now``.
    """

    def __init__(
        self,
        gossip: PeerGossip,
        *,
        machine: Outbox,
        on_news: Callable[[float], None],
        on_roster: Callable[[RosterReply, float], None],
        on_proof: Callable[[Contradiction, float], None],
    ) -> None:
        self.closing: ReadyRecords | None = None  # set when the peer has accepted a roster without an adversary
        self._gossip, self._machine = gossip, machine
        self._directory, self._exchanges, self._pace, self._rng = (
            gossip.directory,
            gossip.exchanges,
            gossip.pace,
            gossip.rng,
        )
        self._me, self._round_id = gossip.own.signer, gossip.own.content.round_id
        self._point = meeting_point(self._round_id, gossip.directory.cluster)
        self._on_news, self._on_roster, self._on_proof = on_news, on_roster, on_proof
        self._proof: Contradiction | None = None
        self._roster_asked: set[bytes] = set()
        self._loses = False  # whether an exchange was quick after a timeout: then the cause was loss, not a queue
        self._closing_pending = 0
        self._closing_visits, self._max_closing_visits = 0, HUB_VISITS[Topic.CLOSING]  # to hubs

    # -- requests --------------------------------------------------------------------------------------------------

    def full_pace(self, now: float, *, within: float) -> None:
        if self.closing is not None and self.closing.timed:
            self._pace.reply_seconds, self._pace.busy_times = 0.0, TIMED_BUSY_TIMES
            self._max_closing_visits = TIMED_HUB_VISITS
        self._gossip.full_pace(now, within=within)

    def tick_closing(self, members: tuple[bytes, ...], now: float) -> None:
        """Starts the next gossip exchange of ready records, unless the peer has the ready record of every member."""
        assert self.closing is not None
        self._ask_for_roster(self.closing, now)
        if self.closing.complete:
            return
        if self._loses or self._closing_pending < MAX_PENDING[Topic.CLOSING]:
            entry = self._directory.find(self._closing_partner(members))
            if entry is not None:
                self._open_closing(address_of(entry), self.closing, now)
        self._pace.wait(now, FIRST_VISIT_PERIODS if self._closing_visits == 1 else 1)

    def _closing_partner(self, members: tuple[bytes, ...]) -> bytes:
        """Chooses a hub for the first exchanges, and then a random member."""
        if self._closing_visits < self._max_closing_visits:
            self._closing_visits += 1
            if others := [hub for hub in hubs(members, self._point) if hub != self._me]:
                return self._rng.choice(others)
        return self._rng.choice([other for other in members if other != self._me])

    def _open_closing(self, to: Address, closing: ReadyRecords, now: float) -> None:
        known, salt = closing.records, draw_salt(self._rng)
        start, cluster, began = self._exchanges.round_start, self._directory.cluster, now

        def on_reply(reply: AnyMessage | None, reason: str, now: float) -> None:
            self._closing_pending -= 1
            self._exchanges.note_reply(reply, reason, seconds=now - began)
            if isinstance(reply, Contradiction):
                self._on_proof(reply, now)
            self._loses |= reply is not None and self._exchanges.timed_out and now - began < self._pace.period
            if not isinstance(reply, Offer):
                self._done_with_hubs(now)
                return
            news, _ = self._absorb_ready(reply.records, now)
            wanted = self._exchanges.wanted(to, reply, known, salt, now)
            if not news:  # a hub without a new ready record is useless
                self._done_with_hubs(now)
            if wanted:
                self._exchanges.send(to, Push(start, Topic.CLOSING, wanted), now)

        self._closing_pending += 1
        have, records = known.have(salt), if_small(known, of=closing.size)
        self._exchanges.send(to, Digest(start, Topic.CLOSING, cluster, have, records, salt, None, b""), now, on_reply)

    def _done_with_hubs(self, now: float) -> None:
        """Switches from hubs to random gossip partners, and restores the normal pause."""
        self._closing_visits = self._max_closing_visits
        self._pace.hasten(now)

    def _absorb_ready(self, envelopes: tuple[bytes, ...], now: float) -> tuple[int, list[str]]:
        """Adds ready records. Returns the number of new ones and the reasons for refused ones."""
        if self.closing is None:
            return 0, []
        news, refused = self.closing.absorb(envelopes)
        self._exchanges.reject(refused, now)
        if news:
            self._on_news(now)
        return news, refused

    # -- replies ---------------------------------------------------------------------------------------------------

    def _is_about_ready_records(self, message: Digest | Push) -> bool:
        return message.topic is Topic.CLOSING and self._round_id.startswith(message.round_id)

    def reply_to_digest(self, message: Digest, sender: bytes, now: float) -> Message:
        if not self._is_about_ready_records(message):
            return self._gossip.reply_to_digest(message, sender, now)
        try:
            self._absorb_ready(message.records, now)
            if self._proof is not None:
                return self._proof
            if self.closing is None or message.cluster != self._directory.cluster:
                return Refusal("not_closing", retry=True)
            if not self.closing.is_member(sender):  # the learner must not see which members hold an answer
                return Refusal("not_in_roster")
            return self.closing.records.answer(message)
        except MalformedMessage as exc:
            return self._machine.refusal_with("malformed", str(exc))

    def reply_to_push(self, message: Push, now: float) -> Message:
        if not self._is_about_ready_records(message):
            return self._gossip.reply_to_push(message, now)
        _, refused = self._absorb_ready(message.records, now)
        return self._machine.refusal_with("bad_record", refused[0]) if refused else Done()

    # -- two rosters or timetables ---------------------------------------------------------------------------------

    def _ask_for_roster(self, closing: ReadyRecords, now: float) -> None:
        """Finds a member whose ready record names a different roster or timetable, and asks it for its roster."""
        for signer in sorted(closing.elsewhere - self._roster_asked):
            entry = self._directory.find(signer)
            self._roster_asked.add(signer)
            if entry is None:
                continue

            def on_reply(reply: AnyMessage | None, _reason: str, now: float) -> None:
                if isinstance(reply, RosterReply):
                    self._on_roster(reply, now)

            self._exchanges.send(address_of(entry), GetRoster(self._round_id, self._directory.cluster), now, on_reply)
            return

    def spread(self, proof: Contradiction, members: tuple[bytes, ...], now: float) -> None:
        """Sends a few members the proof that the learner signed two rosters or timetables.

        From now on, the proof is also the reply to every digest of ready records.
        """
        self._proof = proof
        for member in self._rng.sample(members, min(TOLD, len(members))):
            entry = self._directory.find(member)
            if entry is not None and member != self._me:
                self._exchanges.send(address_of(entry), proof, now)


class Dissemination(ClosingGossip):
    """The gossip of one peer about both topics, with the released arguments. ``PeerGossip`` explains them."""

    def __init__(
        self,
        *,
        machine: Outbox,
        name: object,
        directory: Directory,
        own: bytes,
        round_id: bytes,
        learner: bytes,
        contacts: tuple[Address, ...],
        enough: int,
        period: float,
        slow_until: float = 0.0,
        rng: random.Random,
        on_news: Callable[[float], None],
        on_roster: Callable[[RosterReply, float], None],
        on_proof: Callable[[Contradiction, float], None],
    ) -> None:
        gossip = PeerGossip(
            machine=machine,
            directory=directory,
            learner=learner,
            contacts=contacts,
            enough=enough,
            period=period,
            slow_until=slow_until,
            rng=rng,
            on_news=on_news,
        )
        super().__init__(gossip, machine=machine, on_news=on_news, on_roster=on_roster, on_proof=on_proof)

    @property
    def told_by(self) -> set[bytes]:
        return self._gossip.told_by

    @property
    def complete_roster(self) -> bool:
        return self._gossip.complete_roster

    @complete_roster.setter
    def complete_roster(self, value: bool) -> None:
        self._gossip.complete_roster = value

    def tick_directory(self, now: float) -> None:
        self._gossip.tick_directory(now)

    def ask_members(self, number: int, records: tuple[bytes, ...], now: float) -> None:
        self._gossip.ask_members(number, records, now)

    def compared(self, now: float, *, complete: bool) -> None:
        self._gossip.note_learner_comparison(now, complete=complete)

    def take_records(self, records: tuple[bytes, ...], now: float) -> None:
        self._gossip.take_records(records, now)

    take_proofs = take_records  # its name in version 0.1.0
