"""The gossip of one peer: it chooses partners, and exchanges peer records with them.

Every member of a cluster needs the record of every other member. Sending each record to each member directly would need
the very addresses that the records contain. So a peer repeatedly picks a partner that it already knows, and both give
each other the records that the other lacks. If peer A has the records of A and B, and C has those of B and C,
one exchange looks like this:

    A -> C    Digest    "I have A and B", as short ids
    C -> A    Offer     the record of C, and "I lack A"
    A -> C    Push      the record of A

A timer (``pace``) starts such exchanges with ``fan_out`` partners at each tick. Who is chosen depends on what the peer
knows so far:

* If it knows no other member, it asks peers of other clusters to name one (``other_clusters``).
* If it has just got new records, it takes them to a *hub*, one of the few members that everyone visits
  (``rendezvous``). This needs about half as many exchanges as random partners do.
* Otherwise it asks a random member. Now and then it asks another cluster instead, because its cluster may have formed
  in two parts that do not know of each other.

Once all members have all records, nearly every exchange finds nothing. So a peer that has had no new records for a
while sends only one hash of its whole set, and lists its records only if the partner's hash differs.

``PeerGossip`` handles only messages about peer records (``Topic.DIRECTORY``). A peer runs its subclass in
``legacy.closing_gossip``, which also serves members of earlier versions.
"""

from __future__ import annotations

import random
from collections.abc import Callable, Collection

from p2p_labeldp.errors import MalformedMessage
from p2p_labeldp.events import SHORT_ID, Name, Rejected
from p2p_labeldp.protocol.address import Address
from p2p_labeldp.protocol.gossip.directory import Directory, address_of, contact_of
from p2p_labeldp.protocol.gossip.other_clusters import OtherClusters
from p2p_labeldp.protocol.gossip.pace import Pace
from p2p_labeldp.protocol.gossip.record_set import Content, GossipSet, draw_salt
from p2p_labeldp.protocol.gossip.rendezvous import hubs, meeting_point
from p2p_labeldp.protocol.machine import Continuation, StateMachine
from p2p_labeldp.protocol.messages import (
    ROUND_START_BYTES,
    AnyMessage,
    Digest,
    Done,
    Message,
    Offer,
    Push,
    Refusal,
    Topic,
)
from p2p_labeldp.protocol.retries import is_final

MAX_HUB_VISITS = 6  # exchanges of one peer that go to hubs
FOLLOW_UPS = 2  # named members that are asked at once, in each tick; a limit, because they can name others again
LONELY_STRANGERS = 3  # peers of other clusters that are asked in each tick, while no member is known
FEW_MATES = 4  # a peer that knows at most this many members also asks a peer of another cluster in each tick
SEEKERS = 8  # members of a cluster that ask other clusters in each tick; the others get new records at the hubs
STRANGER_SHARE = 0.55  # largest share of a peer's ticks that ask other clusters
PATIENCE_PERIODS = 3  # timeout of an exchange; a suspended member must not delay the others
MIN_PATIENCE_SECONDS = 1.0
MAX_OPEN_EXCHANGES = 2  # without a reply yet, for each partner of a tick; the second one helps if the first is lost


class PeerGossip:
    """The gossip of one peer.

    Args:
        own: The peer's own signed record.
        learner: Id of the learner. It gets the peer's own record, whichever cluster it asks about.
        contacts: Addresses of the peers to ask first.
        enough: Minimum size of a cluster. A peer that knows fewer members keeps asking other clusters.
        period: Seconds between exchanges at the normal pace.
        slow_until: Time until which the pace is slow.
        fan_out: Number of partners in each period.
        awaited: Whether the learner signs the rosters as soon as gossip has spread.
        on_news: Called with ``now`` when there are new records of the peer's cluster.
    """

    def __init__(
        self,
        *,
        machine: StateMachine,
        name: Name,
        directory: Directory,
        own: bytes,
        round_id: bytes,
        learner: bytes,
        contacts: tuple[Address, ...],
        enough: int,
        period: float,
        slow_until: float = 0.0,
        fan_out: int = 1,
        awaited: bool = False,
        rng: random.Random,
        on_news: Callable[[float], None],
    ) -> None:
        self.complete_roster = False  # whether only records of rostered members are missing; other clusters lack these
        self._machine = machine
        self._name = name
        self._directory = directory
        self._own = own
        own_entry = next(iter(directory.mates))
        self._me = own_entry.signer
        self._round_id = round_id
        self._learner = learner
        self._place = contact_of(own_entry).at
        self._point = meeting_point(round_id, directory.cluster)
        self._other_clusters = OtherClusters(
            directory=directory, me=self._me, first_contacts=contacts, point=self._point, rng=rng
        )
        self._follow_ups = 0
        self._more_outsiders = 0
        self._enough = enough
        self._fan_out = fan_out
        self._max_pending = fan_out * MAX_OPEN_EXCHANGES
        self._pace = Pace(machine=machine, rng=rng, period=period, slow_until=slow_until, awaited=awaited)
        self._rng = rng
        self._on_news = on_news
        self._skipped_tick = False  # whether the last tick was skipped to wait for a reply
        self.told_by: set[bytes] = set()  # members that have told this peer which members they know
        self._pending = 0  # exchanges without a reply yet
        self._hub_visits = 0

    def tick_directory(self, now: float) -> None:
        """Starts the next gossip exchanges of peer records, and sets the gossip timer again."""
        self._follow_ups = FOLLOW_UPS
        self._more_outsiders = LONELY_STRANGERS - 1
        if self._pending and not self._skipped_tick and len(self._directory.mates) > 1:
            # On a busy computer, all peers wait for replies, and more requests would delay these. Only a peer that
            # knows no other member continues.
            self._skipped_tick = True
            self._pace.wait(now)
            return
        self._skipped_tick = False
        if self._pending < self._max_pending:
            for to in dict.fromkeys(to for _ in range(self._fan_out) for to in self._directory_targets()):
                self._open(to, now)
        self._pace.slow_down(now, allowed=len(self._directory.mates) >= self._enough)

    def _hub(self, members: Collection[bytes]) -> bytes | None:
        """Chooses a hub, one of the few members that collect all records, as the next gossip partner.

        Returns None if this peer is the only hub or has reached its limit of hub visits. The caller then chooses a
        random member. With hubs, all members have all records after two visits, about half of the exchanges needed
        otherwise. A crashed or silent hub costs one or two exchanges, and a malicious hub can waste all hub visits, but
        never the whole phase.
        """
        if self._hub_visits >= MAX_HUB_VISITS:
            return None
        self._hub_visits += 1
        return self._any_hub(members)

    def _any_hub(self, members: Collection[bytes]) -> bytes | None:
        others = [hub for hub in hubs(members, self._point) if hub != self._me]
        return self._rng.choice(others) if others else None

    def compared(self, now: float, *, complete: bool) -> None:
        """Called when the learner has compared its records with this peer's. A complete peer pauses its exchanges, but
        still replies to others. Any other peer returns to the normal pace."""
        if complete:
            self._pace.rest(now)
        else:
            self._pace.restore(now)

    def full_pace(self, now: float, *, within: float) -> None:
        """Speeds gossip up, if necessary, so that all records can spread in ``within`` seconds."""
        self._pace.fit(now, within=within)

    def _directory_targets(self) -> list[Address]:
        """Chooses the next gossip partners: a member, sometimes a peer of another cluster instead, or both.

        If the known members have no new records, or are too few for a cluster, there may be members that none of them
        knows. Only peers of other clusters can name these.
        """
        members = self._directory.mates
        entry = members.any_but(self._me, self._rng)
        if entry is None:
            return self._outsider()
        hub = None if self._pace.quiet else self._hub(list(members.signers))
        partner = address_of(entry if hub is None else members.get(hub) or entry)
        if self.complete_roster:
            return [partner]
        if len(members) <= FEW_MATES:
            return [partner, *self._outsider()]
        seeks = len(members) < self._enough or self._pace.quiet
        if seeks and self._rng.random() < min(STRANGER_SHARE, SEEKERS / len(members)):
            return self._outsider() or [partner]
        return [partner]

    def _outsider(self) -> list[Address]:
        outsider = self._other_clusters.next()
        return [] if outsider is None else [outsider]

    def _open(self, to: Address, now: float, *, in_full: bool = False) -> None:
        """Starts a gossip exchange by sending a digest. With ``in_full``, the digest always lists the ids of all
        records: for a newly found member, or a member whose set of records has another hash."""
        salt = draw_salt(self._rng)
        is_member = to.peer_id in self._directory.mates
        known = self._directory.mates
        have = root = b""
        records: tuple[bytes, ...] = ()
        if is_member and self._pace.is_idle and not in_full:
            root = known.root(salt)
        elif is_member or in_full or self._other_clusters.is_first_contact(to):
            have = known.have(salt)
            if is_member or in_full:
                records = known.if_small(of=self._enough)
        at = None if is_member else self._place
        start, cluster = self._round_id[:ROUND_START_BYTES], self._directory.cluster
        began = now

        def on_reply(reply: AnyMessage | None, reason: str, now: float) -> None:
            self._pending -= 1
            self._note_reply(to, reply, reason, began=began, now=now)
            if not isinstance(reply, Offer):
                if is_member and reply is None:  # it may have been a hub, so go on with random partners
                    self._hub_visits = MAX_HUB_VISITS
                return
            if reply.differs and root:
                self._open(to, now, in_full=True)
                return
            self._absorb(reply.records, now)
            wanted = self._wanted(to, reply, known, salt, now)
            if to.peer_id in known:
                self.told_by.add(to.peer_id)
            self._follow_up(to, reply, now)
            if wanted:
                self._pace.restore(now)  # the partner lacked records, so gossip is not finished
                self._send(to, Push(start, Topic.DIRECTORY, wanted), now)

        self._pending += 1
        self._send(to, Digest(start, Topic.DIRECTORY, cluster, have, records, salt, at, root), now, on_reply)

    def _note_reply(self, to: Address, reply: AnyMessage | None, reason: str, *, began: float, now: float) -> None:
        """Notes how fast a partner has replied, or that it has not. ``reason`` says why there is no reply."""
        if reply is not None:
            self._pace.reply_seconds = (self._pace.reply_seconds + now - began) / 2
        if not is_final(reply):  # no process, or no round so far
            self._other_clusters.not_yet(to)
        if reply is None:
            self._other_clusters.silent(to)

    def _wanted(self, to: Address, offer: Offer, known: GossipSet[Content], salt: int, now: float) -> tuple[bytes, ...]:
        """Returns the records that a partner asks for in its offer."""
        try:
            return known.select(offer.wanted, salt)
        except MalformedMessage as exc:
            self._machine.reject(f"Offer.wanted of {to.peer_id.hex()[:SHORT_ID]}: {exc}", now)
            return ()

    def _send(self, to: Address, message: Message, now: float, then: Continuation = lambda *_: None) -> None:
        patience = max(MIN_PATIENCE_SECONDS, PATIENCE_PERIODS * self._pace.period)
        self._machine.send(to, message, then, now, now + patience)

    def _follow_up(self, to: Address, reply: Offer, now: float) -> None:
        """Notes the peers that a reply names, and at once starts an exchange with a named member of this cluster. If
        there is none and this peer knows no other member, it asks a peer of another cluster."""
        self._other_clusters.heard(to, reply)
        if self._pending >= self._max_pending:
            return
        named = self._other_clusters.next_of_ours() if self._follow_ups else None
        if named is not None:
            self._follow_ups -= 1
            self._open(named, now, in_full=True)
        elif len(self._directory.mates) == 1 and self._more_outsiders:
            self._more_outsiders -= 1
            for outsider in self._outsider():
                self._open(outsider, now)

    def _absorb(self, envelopes: tuple[bytes, ...], now: float) -> list[str]:
        """Adds received records. Returns the reasons for refused ones."""
        news, refused = self._directory.absorb(envelopes, now)
        self._reject(refused, now)
        if news:
            self._pace.restore(now)
            self._on_news(now)
        return refused

    def _reject(self, reasons: list[str], now: float) -> None:
        for about in reasons:
            self._machine.observe(Rejected(peer=self._name, at=now, about=about))

    def ask_members(self, number: int, records: tuple[bytes, ...], now: float) -> None:
        """Adds ``records``, then gossips with up to ``number`` random members that have not replied yet."""
        self.take_records(records, now)
        others = [entry for entry in self._directory.mates if entry.signer not in self.told_by | {self._me}]
        free = self._max_pending - self._pending
        for entry in self._rng.sample(others, max(0, min(number, free, len(others)))):
            self._open(address_of(entry), now)

    def take_records(self, records: tuple[bytes, ...], now: float) -> None:
        """Adds records that came with a roster. A peer that signed contradictory records is excluded."""
        _, refused = self._directory.absorb(records, now)
        self._reject(refused, now)

    def reply_to_digest(self, message: Digest, sender: bytes, now: float) -> Message:
        """Returns the records that the sender lacks, and the ids of those that this peer lacks."""
        if not self._round_id.startswith(message.round_id):
            return Refusal("another_round")
        try:
            self._absorb(message.records, now)
            offer = self._directory.reply(message, sender, self._rng)
            if sender == self._learner and message.cluster != self._directory.cluster:
                return Offer((self._own,), b"")
            return offer
        except MalformedMessage as exc:
            return self._machine.refusal_with("malformed", str(exc))

    def reply_to_push(self, message: Push, now: float) -> Message:
        """Adds the records that this peer had asked for. The valid ones count even if the push is refused."""
        if not self._round_id.startswith(message.round_id):
            return Refusal("another_round")
        refused = self._absorb(message.records, now)
        return self._machine.refusal_with("bad_record", refused[0]) if refused else Done()
