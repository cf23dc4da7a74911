"""First phase of the learner: it finds the peers of all clusters.

It gets the first addresses from peers that request the manifest. From these peers, and from known members of each
cluster, it requests peer records by gossip. In a round with a ``quorum``, each peer also sends its own record to the
learner, so that joining can end as soon as the last peer is there.

In a patient round every peer sends its record, and the learner stores it before it replies. After a restart it could
not collect the records again, because their peers may be asleep, or no longer gossip. Such a learner also takes the new
record of a member that has moved after the rosters were signed, so that the other members can find it.
"""

from __future__ import annotations

import random
from collections import Counter
from collections.abc import Callable
from contextlib import suppress

from msgspec import structs

from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.errors import MalformedMessage, ProtocolError, cause
from p2p_labeldp.mechanisms.masked_counts import MAX_GROUP
from p2p_labeldp.protocol import roster
from p2p_labeldp.protocol.gossip.directory import PeerEntry, address_of, contact_of, open_record
from p2p_labeldp.protocol.gossip.record_set import draw_salt
from p2p_labeldp.protocol.gossip.rendezvous import hubs, meeting_point
from p2p_labeldp.protocol.learner import merging
from p2p_labeldp.protocol.learner.call_backs import CallBacks
from p2p_labeldp.protocol.learner.first_contacts import CAPACITY, FirstContacts
from p2p_labeldp.protocol.learner.peer_records import PeerRecords
from p2p_labeldp.protocol.manifest import OpenedManifest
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
from p2p_labeldp.protocol.stored_events import Heard, Recorded
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.address import Address, has_port
from p2p_labeldp.runtime.outbox import Outbox

FIRST_CONTACTS_A_TICK = 8  # minimum number of first contacts to ask in a gossip period
ASKED_A_CLUSTER = 3  # first contacts per cluster to ask in a period, until there is a record of every cluster
SEND_SECONDS = 5.0
MAX_EARLY_MEMBERS = 800  # largest cluster whose peer records fit into one message with the roster
MAX_STORED_RECORDS = 32  # of one peer, which could otherwise fill the disk
SLOWEST_PULL = 4  # longest pause between requests to a cluster without new records, in gossip periods
_FULL = "the cluster has no room for another member without a port"
_GROUP_IS_FULL = f"a peer is turned away, because a masked sum has at most {MAX_GROUP} members"


def records_of(members: list[PeerEntry]) -> tuple[bytes, ...]:
    """Returns the records to send with the roster of these members: all of them, or none if they would not fit."""
    return tuple(entry.envelope for entry in members) if len(members) <= MAX_EARLY_MEMBERS else ()


class PeerDiscovery:
    """Requests peer records until the rosters are signed.

    It adds them to ``census``, and calls ``all_there`` with ``now`` when joining can end early. ``rule`` is the one
    for which it plans rosters ahead. With ``ends_joining``, the missing peers of a quorum count as gone when nobody has
    joined for a long time. ``awaits_gossip`` says that the members will have each other's records before their roster.
    ``late`` gets ``now``, and returns how many peers do not count for the quorum because they are overdue.
    """

    def __init__(
        self,
        *,
        machine: Outbox,
        census: PeerRecords,
        opened: OpenedManifest,
        keys: KeyRing,
        rng: random.Random,
        all_there: Callable[[float], None] = lambda _now: None,
        rule: Rule = Rule.VERSION_0_2,
        ends_joining: bool = False,
        awaits_gossip: bool = False,
        late: Callable[[float], int] = lambda _now: 0,
    ) -> None:
        self._machine = machine
        self._records = census
        self._opened = opened
        self._manifest = opened.manifest
        self._keys = keys
        self._rng = rng
        self._contacts = FirstContacts(rng)
        self._call_backs = CallBacks(machine=machine, round_id=opened.round_id, rng=rng, reached=self._on_reached)
        self._quiet: dict[int, int] = {}
        self._planned: set[int] = set()
        self._next_pull: dict[int, float] = {}
        self._unsaved: list[tuple[bytes, str, int]] = []  # addresses not yet persisted
        self._saved_count = 0
        self._stored_records: Counter[bytes] = Counter()  # by signer
        self._over = False
        self._all_there, self._late = all_there, late
        self._rule = rule
        self._ends_joining, self._awaits_gossip = ends_joining, awaits_gossip
        self._news_at = self._pulled_at = 0.0  # when it last got a new record, and when it last asked for records
        self._expected: set[bytes] = set()  # peers that requested the manifest, without a record yet

    def note(self, place: Address, now: float) -> None:
        """Records the address of a peer that requested the manifest."""
        if not has_port(place.host) or self._records.has(place.peer_id) or not self._contacts.add(place):
            return
        self._expected.add(place.peer_id)
        if len(self._unsaved) < CAPACITY:
            self._unsaved.append((place.peer_id, place.host, place.port))
            if self._saved_count < FIRST_CONTACTS_A_TICK:  # a restarted learner needs only a few to find all others
                self._save_addresses(now)

    def call_back(self, place: Address, now: float) -> Message:
        """Promises a peer a call to its address, unless joining is over."""
        if self._over:
            return Refusal("late", retry=True)  # nothing to record: the peer's own outcome says it
        self._call_backs.add(place, now)
        return Done()

    def _on_reached(self, place: Address, _now: float) -> None:
        if not self._over and not self._records.has(place.peer_id) and self._contacts.heard(place):
            self._expected.add(place.peer_id)

    def recall(self, heard: Heard) -> None:
        """Restores stored addresses after a restart."""
        for peer_id, host, port in heard.addresses:
            if has_port(host) and not self._records.has(peer_id) and self._contacts.add(Address(peer_id, host, port)):
                self._expected.add(peer_id)

    def recall_records(self, event: Recorded) -> None:
        """Restores stored records after a restart. Contradictory ones exclude their signer again."""
        for envelope in event.records:
            with suppress(ProtocolError):
                entry = self._open(envelope, event.at)
                self._stored_records[entry.signer] += 1
                self._add(entry)

    def on_pull(self, now: float) -> None:
        """Requests records, once in each gossip period.

        The learner asks some of the peers that requested the manifest. While a cluster has no record, it asks three
        such peers per cluster, which finds 95 % of the missing clusters in one period, for any number of clusters. It
        also asks one member of each known cluster, less often if the last replies had no new records.
        """
        self._save_addresses(now)  # once per period is enough: a restarted learner can find the latest addresses again
        self._call_backs.new_period()
        if now > self._pulled_at + self._manifest.gossip_period + waiting.SLOW_SECONDS:
            self._news_at = now  # the learner itself was down or frozen
        self._pulled_at = now
        rest = waiting.pause_after(now - self._news_at, kinds=bool(self._manifest.patience))
        clusters = self._opened.clustering.count
        wanted = ASKED_A_CLUSTER * clusters if len(list(self._records)) < clusters else 0
        for contact in self._contacts.take(max(FIRST_CONTACTS_A_TICK, wanted)):
            self._pull(contact, None, now)
        for cluster in self._records:
            if self._next_pull.get(cluster, 0.0) <= now and (members := self._records.members(cluster)):
                self._pull(address_of(self._rng.choice(members)), cluster, now)
                pause = self._manifest.gossip_period * min(1 << self._quiet.get(cluster, 0), SLOWEST_PULL)
                self._next_pull[cluster] = now + max(pause, rest)
        self._plan_ahead()
        self._machine.set_alarm("pull", now + max(self._manifest.gossip_period, rest))
        if self._ends_joining:
            self.end_early(now)

    def on_final_pull(self, now: float) -> None:
        """Requests records once more before the rosters are signed.

        It asks the members nearest to each cluster's rendezvous point, at which the records gather, and one other
        member in case those are malicious.
        """
        self._machine.clear_alarm("pull")
        for cluster in self._records:
            members = {entry.signer: entry for entry in self._records.members(cluster)}
            chosen = hubs(members, meeting_point(self._opened.round_id, cluster))
            rest = [member for member in members if member not in chosen]
            for member in (*chosen, *self._rng.sample(rest, min(1, len(rest)))):
                self._pull(address_of(members[member]), cluster, now)

    def end(self) -> None:
        """Stops requesting records, and ignores replies that arrive later."""
        self._over = True
        self._call_backs.end()
        self._machine.clear_alarm("pull")
        self._unsaved = []

    def records_for(self, member: bytes, cluster: int) -> tuple[bytes, ...]:
        """Returns the records that a member gets with its roster.

        A peer with a wrong first contact is known only to the learner. Without its record, all members would refuse the
        roster. The records also make up for lost gossip.
        """
        entries = self._records.listed(cluster)
        return records_of(entries) if any(entry.signer == member for entry in entries) else ()

    def introduce(self, digest: Digest, sender: bytes) -> Message:
        """Names two members to a peer that was given no first contact, so that it can take part in gossip.

        One is the first member that the learner heard of, which connects all such peers. The other is random, in case
        the first is gone. Only a member of the cluster gets these addresses, and it gets no records.
        """
        known = self._records.of(digest.cluster)
        if known is None or sender not in known or (other := known.any_but(sender, self._rng)) is None:
            return Refusal("not_yet", retry=True)
        first = next(entry for entry in known if entry.signer != sender)
        return Offer((), b"", tuple(map(contact_of, dict.fromkeys((first, other)))))

    def _pull(self, to: Address, cluster: int | None, now: float) -> None:
        """Requests the records of ``cluster`` from a peer. With None, the peer's cluster is unknown, and it sends its
        own record. Such a peer is asked again if it is silent, because it can be the only known member of its
        cluster."""
        known = self._records.of(cluster or 0)
        salt = draw_salt(self._rng)
        have = b"" if known is None else known.have(salt)
        digest = Digest(self._opened.round_id[:ROUND_START_BYTES], Topic.DIRECTORY, cluster or 0, have, (), salt)

        def on_reply(reply: AnyMessage | None, _reason: str, now: float) -> None:
            if reply is None and cluster is None and not self._contacts.unheard(to):
                self._expected.discard(to.peer_id)  # it is gone
            if isinstance(reply, Refusal) and not reply.retry:
                self._expected.discard(to.peer_id)  # it takes no part
            if isinstance(reply, Offer) and not self._over:
                self._absorb(reply.records, cluster, now)
                self.end_early(now)

        self._machine.send(to, digest, on_reply, now, now + SEND_SECONDS)

    def take_record(self, message: Push, now: float) -> Message:
        """Adds a peer's own record, which the peer sends when it joins."""
        if not self._opened.round_id.startswith(message.round_id):
            return Refusal("another_round")
        if len(message.records) != 1:  # each costs a verification
            return self._machine.refusal_with("malformed", f"Push.records has {len(message.records)} records, not one")
        if self._over:
            return Done()
        refused = self._absorb(message.records, None, now)
        self.end_early(now)
        if refused == [_FULL]:
            return Refusal("cluster_full")
        if refused == [_GROUP_IS_FULL]:  # after any other reply, a peer with a port would show its record to members
            return Refusal("too_late")
        return self._machine.refusal_with("bad_record", refused[0]) if refused else Done()

    def is_group_full(self, cluster: int) -> bool:
        """Whether this is a masked sum whose members would all refuse their roster if it had one more."""
        return self._manifest.masking is not None and len(self._records.of(cluster) or ()) >= MAX_GROUP

    def has_new_key(self, message: Push, member: bytes, cluster: int, now: float) -> bool:
        """Whether a rostered member has joined anew, and so has lost the key for which the others write their calls."""
        known = self._records.get(member, cluster)
        has_round_keys = self._manifest.mail or self._manifest.masking is not None  # otherwise a peer's key lasts
        if not has_round_keys or known is None or not message.records:
            return False
        try:
            entry = self._open(message.records[0], now)
        except ProtocolError:
            return False
        old, new = known.content, entry.content
        return entry.signer == member and new.sequence >= old.sequence and new.sealing_key != old.sealing_key

    def take_new_address(self, message: Push, member: bytes, cluster: int, now: float) -> None:
        """Replaces the record of a rostered member by a later one, if that changes only its address.

        Any other record is ignored. It could exclude the member, and nobody could accept the roster without its record.
        """
        known = self._records.get(member, cluster)
        with suppress(ProtocolError):
            for entry in (self._open(envelope, now) for envelope in message.records[:1]):
                new = entry.content
                old = structs.replace(new, sequence=-1) if known is None else known.content  # None after an upgrade
                moved = structs.replace(old, host=new.host, port=new.port, sequence=new.sequence)
                if (entry.signer, new.cluster, new) == (member, cluster, moved) and new.sequence > old.sequence:
                    self._absorb((entry.envelope,), None, now)

    def end_early(self, now: float) -> None:
        """Ends the join phase if the learner has the records of ``quorum`` peers, and waits for no other record.

        Without gossip, the records of every cluster must also fit into one message.
        """
        present = self._records.present - self._late(now)
        if self._expected or not (0 < self._manifest.quorum <= present or self._rest_is_gone(now)):
            return
        if self._awaits_gossip or all(len(self._records.members(one)) <= MAX_EARLY_MEMBERS for one in self._records):
            self._all_there(now)

    def _rest_is_gone(self, now: float) -> bool:
        """Whether to go on without the quorum. The members of a single cluster would refuse such a roster."""
        gone_at = self._news_at + max(waiting.GONE_SECONDS, self._manifest.mail)
        if not self._ends_joining or now < gone_at or self._opened.clustering.count == 1:
            return False
        grouping = merging.group(self._records.by_cluster(), self._opened.clustering, self._manifest.minimum_size)
        return bool(grouping.usable_sizes)

    def _absorb(self, envelopes: tuple[bytes, ...], pulled: int | None, now: float) -> list[str]:
        """Adds received records. Returns the reasons for refused ones."""
        news, refused, to_store = 0, [], []
        for envelope in envelopes:
            try:
                entry = self._open(envelope, now)
                if self._records.knows(entry):
                    continue
                if entry.content.cluster >= self._opened.clustering.count:
                    raise MalformedMessage(f"the record is for cluster {entry.content.cluster}, which does not exist")
                if not self._records.has_room_for(entry):
                    raise MalformedMessage(_FULL)
                if self.is_group_full(entry.content.cluster) and not self._records.has(entry.signer):
                    self._stop_expecting(entry.signer)
                    raise MalformedMessage(_GROUP_IS_FULL)
                try:
                    news += self._add(entry)
                finally:  # a contradictory record is needed too, as the proof of why its signer is left out
                    if self._records.has(entry.signer) and self._stored_records[entry.signer] < MAX_STORED_RECORDS:
                        self._stored_records[entry.signer] += 1
                        to_store.append(envelope)
            except ProtocolError as exc:
                refused.append(cause(exc))
                self._machine.reject(refused[-1], now)
        if to_store and self._manifest.patience:
            self._machine.persist(Recorded(peer=self._machine.name, at=now, records=tuple(to_store)))
        if news:
            self._news_at = now
        if pulled is not None:
            self._quiet[pulled] = 0 if news else min(self._quiet.get(pulled, 0) + 1, 16)
        return refused

    def _open(self, envelope: bytes, now: float) -> PeerEntry:
        return open_record(
            envelope,
            keys=self._keys,
            round_id=self._opened.round_id,
            expires_by=self._manifest.deadlines.report,
            now=now - self._manifest.patience,  # see ``Directory``
            enrolment_key=self._manifest.enrolment_key,
        )

    def _add(self, entry: PeerEntry) -> bool:
        added = self._records.add(entry)
        self._stop_expecting(entry.signer)
        return added

    def _stop_expecting(self, peer_id: bytes) -> None:
        self._contacts.remove(peer_id)
        self._expected.discard(peer_id)

    def _save_addresses(self, now: float) -> None:
        if self._unsaved:
            self._machine.persist(Heard(peer=self._machine.name, at=now, addresses=tuple(self._unsaved)))
            self._saved_count += len(self._unsaved)
            self._unsaved = []

    def _plan_ahead(self) -> None:
        """Computes the privacy parameters of a cluster that seems complete, before its roster is needed.

        This takes up to a second for a few hundred members. At the join deadline, that would delay all peers.
        """
        for cluster in self._records:
            size = len(self._records.members(cluster))
            if self._quiet.get(cluster, 0) and size not in self._planned and size >= self._manifest.minimum_size:
                self._planned.add(size)
                roster.plan_for(size, self._manifest, rule=self._rule)
                return
