"""First phase of the learner: it finds the peers of all clusters.

It gets the first addresses from peers that request the manifest. From these peers, and from known members of each
cluster, it requests peer records by gossip. If the round expects a known number of peers (its ``quorum``), each peer
also sends its own record to the learner, so that joining can end as soon as the last peer is there.

The learner stores each record before it replies. After a restart it could not collect the records again, because their
peers may be asleep, or no longer gossip. In a round with a grace period, every peer sends its record. Such a learner
also takes the new record of a member that has moved after the rosters were signed, so that the others can find it.
"""

import random
from collections import Counter
from collections.abc import Callable
from contextlib import suppress

from msgspec import structs

from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.errors import MalformedMessage, ProtocolError, cause
from p2p_labeldp.mechanisms.masked_counts import MAX_GROUP
from p2p_labeldp.protocol import roster
from p2p_labeldp.protocol.gossip.directory import PeerEntry, address_of, contact_of, open_record
from p2p_labeldp.protocol.gossip.record_set import draw_salt
from p2p_labeldp.protocol.gossip.rendezvous import meeting_point, nearest
from p2p_labeldp.protocol.learner.context import LearnerRoundContext
from p2p_labeldp.protocol.learner.discovery.call_backs import CallBacks
from p2p_labeldp.protocol.learner.discovery.first_contacts import CAPACITY, FirstContacts
from p2p_labeldp.protocol.learner.discovery.lull import Lull
from p2p_labeldp.protocol.learner.discovery.peer_records import PeerRecords
from p2p_labeldp.protocol.messages import (
    ROUND_START_BYTES,
    TOPIC,
    AnyMessage,
    Digest,
    Done,
    Message,
    Offer,
    Push,
    Refusal,
)
from p2p_labeldp.protocol.stored_events import Heard, Recorded
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.address import Address, has_port
from p2p_labeldp.runtime.outbox import Outbox

FIRST_CONTACTS_A_TICK = 8  # minimum number of bootstrap peers to ask in a gossip period
ASKED_A_CLUSTER = 3  # bootstrap peers per cluster to ask in a period, until there is a record of every cluster
SEND_SECONDS = 5.0
MAX_EARLY_MEMBERS = 800  # largest cluster whose peer records fit into one message with the roster
MAX_STORED_RECORDS = 32  # of one peer, which could otherwise fill the disk
SLOWEST_PULL = 4  # longest backoff between requests to a cluster without new records, in gossip periods
_CLUSTER_IS_FULL = "the cluster has no room for another member without a port"
_GROUP_IS_FULL = f"a peer is turned away, because a masked sum has at most {MAX_GROUP} members"


def records_to_attach(members: list[PeerEntry]) -> tuple[bytes, ...]:
    """Returns the records to send with the roster of these members: all of them, or none if they would not fit."""
    return tuple(entry.envelope for entry in members) if len(members) <= MAX_EARLY_MEMBERS else ()


class PeerDiscovery:
    """Requests peer records until the rosters are signed.

    It adds them to ``census``, and calls ``all_there`` with ``now`` when joining can end early. ``late`` gets ``now``,
    and returns how many peers do not count for the quorum because they are overdue. In a round with a grace
    period, ``stored`` is called with new records and ``now`` when they are stored, until joining is over.
    """

    def __init__(
        self,
        machine: Outbox,
        context: LearnerRoundContext,
        *,
        census: PeerRecords,
        rng: random.Random,
        all_there: Callable[[float], None],
        late: Callable[[float], int],
        stored: Callable[[list[PeerEntry], float], None],
    ) -> None:
        opened = context.opened
        self._machine = machine
        self._records = census
        self._opened = opened
        self._manifest = opened.manifest
        self._keys = context.keys
        self._rng = rng
        self._on_all_there = all_there
        self._count_late = late
        self._on_stored = stored
        self._rule = None if context.adversary is None else Rule(context.adversary)  # to plan rosters ahead
        self._ends_joining = context.ends_joining
        self._awaits_gossip = bool(context.fan_out)  # the members then have each other's records before their roster
        self._is_over = False

        # Peers that have requested the manifest
        self._contacts = FirstContacts(rng)
        self._call_backs = CallBacks(machine=machine, round_id=opened.round_id, rng=rng, reached=self._on_reached)
        self._expected: set[bytes] = set()  # those without a record yet
        self._unsaved: list[tuple[bytes, str, int]] = []  # addresses not yet persisted
        self._saved_count = 0

        # Requests for records
        self._pulled_at = 0.0
        self._next_pull: dict[int, float] = {}  # by cluster
        self._pulls_without_news: dict[int, int] = {}  # by cluster

        # Records that have arrived
        self._news_at = 0.0  # when it last got a new one, or came back itself
        self._lull = Lull(machine, mail=opened.manifest.mail)
        self._stored_counts: Counter[bytes] = Counter()  # by signer
        self._planned_sizes: set[int] = set()

    def note(self, place: Address, now: float) -> None:
        """Records the address of a peer that requested the manifest."""
        if not self._add_contact(place):
            return
        if len(self._unsaved) < CAPACITY:
            self._unsaved.append((place.peer_id, place.host, place.port))
            if self._saved_count < FIRST_CONTACTS_A_TICK:  # a restarted learner needs only a few to find all others
                self._save_addresses(now)

    def _add_contact(self, address: Address) -> bool:
        """Expects the record of a peer that it can ask for it. Returns whether the address was taken."""
        if not has_port(address.host) or self._records.has(address.peer_id):
            return False
        if not self._contacts.add(address):
            return False
        self._expected.add(address.peer_id)
        return True

    def call_back(self, place: Address, now: float) -> Message:
        """Promises a peer a call to its address, unless joining is over."""
        if self._is_over:
            return Refusal("late", retry=True)  # nothing to record: the peer's own outcome says it
        self._call_backs.add(place, now)
        return Done()

    def _on_reached(self, address: Address, _now: float) -> None:
        if self._is_over or self._records.has(address.peer_id):
            return
        if self._contacts.heard(address):
            self._expected.add(address.peer_id)

    def recall(self, heard: Heard) -> None:
        """Restores stored addresses after a restart."""
        for peer_id, host, port in heard.addresses:
            self._add_contact(Address(peer_id, host, port))

    def recall_records(self, event: Recorded) -> None:
        """Restores stored records after a restart. Signers that equivocated are excluded again."""
        self._lull.recall(event)
        for envelope in event.records:
            with suppress(ProtocolError):
                entry = self._open_record(envelope, event.at)
                self._stored_counts[entry.signer] += 1
                if self._add_record(entry):
                    self._lull.note_newcomer(event.at)

    def resume(self, now: float, *, listened: float = 0.0) -> None:
        """Continues after the learner was down or suspended, until ``listened`` seconds ago."""
        self._news_at = now
        self._pulled_at = now
        self._lull.note_break(until=now - listened, now=now)

    def on_pull(self, now: float) -> None:
        """Requests records, once in each gossip period.

        The learner asks some of the peers that requested the manifest. While a cluster has no record, it asks three
        such peers per cluster, which finds 95 % of the missing clusters in one period, for any number of clusters. It
        also asks one member of each known cluster, less often if the last replies had no new records.
        """
        period = self._manifest.gossip_period
        self._save_addresses(now)  # once per period is enough: a restarted learner can find the latest addresses again
        self._call_backs.new_period()
        if now > self._pulled_at + period + waiting.SLOW_SECONDS:
            self.resume(now)
        self._pulled_at = now

        idle_pause = waiting.idle_backoff(now - self._news_at, kinds=bool(self._manifest.grace_period))
        self._pull_from_contacts(now)
        long_pause = waiting.long_backoff(now - self._news_at, mail=self._manifest.mail)
        self._pull_from_members(now, idle_pause=max(idle_pause, long_pause))
        self._plan_ahead()
        self._machine.set_alarm("pull", now + max(period, idle_pause))
        if self._ends_joining:
            self._lull.tick(now)
            self.end_early(now)

    def _pull_from_contacts(self, now: float) -> None:
        cluster_count = self._opened.clustering.count
        contact_count = FIRST_CONTACTS_A_TICK
        if len(list(self._records)) < cluster_count:
            contact_count = max(contact_count, ASKED_A_CLUSTER * cluster_count)
        for contact in self._contacts.take(contact_count):
            self._pull(contact, None, now)

    def _pull_from_members(self, now: float, *, idle_pause: float) -> None:
        for cluster in self._records:
            if now < self._next_pull.get(cluster, 0.0):
                continue
            members = self._records.members(cluster)
            if not members:
                continue
            self._pull(address_of(self._rng.choice(members)), cluster, now)
            periods = min(2 ** self._pulls_without_news.get(cluster, 0), SLOWEST_PULL)
            if self._manifest.grace_period:  # its peers show their records only after the learner has them
                periods = SLOWEST_PULL
            self._next_pull[cluster] = now + max(self._manifest.gossip_period * periods, idle_pause)

    def on_final_pull(self, now: float) -> None:
        """Requests records once more before the rosters are signed.

        It asks the root of each cluster, at which the records gather, and one other member in case the root is
        malicious.
        """
        self._machine.clear_alarm("pull")
        for cluster in self._records:
            members = {entry.signer: entry for entry in self._records.members(cluster)}
            if not members:
                continue
            root = nearest(members, meeting_point(self._opened.round_id, cluster))
            others = [member for member in members if member != root]
            spare = self._rng.sample(others, min(1, len(others)))
            for member in (root, *spare):
                self._pull(address_of(members[member]), cluster, now)

    def end(self) -> None:
        """Stops requesting records, and ignores replies that arrive later."""
        self._is_over = True
        self._call_backs.end()
        self._machine.clear_alarm("pull")
        self._unsaved = []

    def records_for(self, member: bytes, cluster: int) -> tuple[bytes, ...]:
        """Returns the records that a member gets with its roster.

        A peer with a wrong bootstrap address is known only to the learner. Without its record, all members would refuse
        the roster. The records also make up for lost gossip.
        """
        entries = self._records.listed(cluster)
        is_listed = any(entry.signer == member for entry in entries)
        return records_to_attach(entries) if is_listed else ()

    def introduce(self, digest: Digest, sender: bytes) -> Message:
        """Names two members to a peer that was given no bootstrap address, so that it can take part in gossip.

        One is the first member that the learner heard of, which connects all such peers. The other is random, in case
        the first is gone. Only a member of the cluster gets these addresses, and it gets no records.
        """
        records = self._records.of(digest.cluster)
        if records is None or sender not in records:
            return Refusal("not_yet", retry=True)
        random_member = records.any_but(sender, self._rng)
        if random_member is None:
            return Refusal("not_yet", retry=True)
        first_member = next(entry for entry in records if entry.signer != sender)
        members = dict.fromkeys((first_member, random_member))  # they can be the same
        return Offer((), b"", tuple(contact_of(member) for member in members))

    def _pull(self, to: Address, cluster: int | None, now: float) -> None:
        """Requests the records of ``cluster`` from a peer. With None, the peer's cluster is unknown, and it sends its
        own record. Such a peer is asked again if it is silent, because it can be the only known member of its
        cluster."""
        records = self._records.of(cluster or 0)
        salt = draw_salt(self._rng)
        have = b"" if records is None else records.have(salt)
        digest = Digest(self._opened.round_id[:ROUND_START_BYTES], TOPIC, cluster or 0, have, (), salt)

        def on_reply(reply: AnyMessage | None, _reason: str, now: float) -> None:
            if reply is None and cluster is None:
                is_tried_again = self._contacts.unheard(to)
                if not is_tried_again:
                    self._expected.discard(to.peer_id)  # it is gone
            elif isinstance(reply, Refusal) and not reply.retry:
                self._expected.discard(to.peer_id)  # it takes no part
            elif isinstance(reply, Offer) and not self._is_over:
                self._absorb(reply.records, cluster, now)
                self.end_early(now)

        self._machine.send(to, digest, on_reply, now, now + SEND_SECONDS)

    def take_record(self, message: Push, now: float) -> Message:
        """Adds a peer's own record, which the peer sends when it joins."""
        if not self._opened.round_id.startswith(message.round_id):
            return Refusal("another_round")
        if len(message.records) != 1:  # each costs a verification
            return self._machine.refusal_with("malformed", f"Push.records has {len(message.records)} records, not one")
        if self._is_over:
            return Done()
        reasons = self._absorb(message.records, None, now)
        self.end_early(now)
        if reasons == [_CLUSTER_IS_FULL]:
            return Refusal("cluster_full")
        if reasons == [_GROUP_IS_FULL]:  # after any other reply, a listening peer would show its record to members
            return Refusal("too_late")
        if reasons:
            return self._machine.refusal_with("bad_record", reasons[0])
        return Done()

    def is_group_full(self, cluster: int) -> bool:
        """Whether this is a masked sum whose members would all refuse their roster if it had one more."""
        return self._manifest.masking is not None and len(self._records.of(cluster) or ()) >= MAX_GROUP

    def has_new_key(self, message: Push, member: bytes, cluster: int, now: float) -> bool:
        """Whether a rostered member has joined anew, and so has lost the key for which the others seal their calls."""
        old_entry = self._records.get(member, cluster)
        has_round_keys = self._manifest.mail or self._manifest.masking is not None  # otherwise a peer's key lasts
        if not has_round_keys or old_entry is None or not message.records:
            return False
        try:
            new_entry = self._open_record(message.records[0], now)
        except ProtocolError:
            return False
        old = old_entry.content
        new = new_entry.content
        return new_entry.signer == member and new.sequence >= old.sequence and new.sealing_key != old.sealing_key

    def take_new_address(self, message: Push, member: bytes, cluster: int, now: float) -> None:
        """Replaces the record of a rostered member by a later one, if that changes only its address.

        Any other record is ignored. It could exclude the member, and nobody could accept the roster without its record.
        """
        if not message.records:
            return
        old_entry = self._records.get(member, cluster)  # None in a round that version 0.4.0 or earlier began
        with suppress(ProtocolError):
            new_entry = self._open_record(message.records[0], now)
            new = new_entry.content
            old = structs.replace(new, sequence=-1) if old_entry is None else old_entry.content
            is_in_union = old_entry is not None and self._records.union_of.get(member) == cluster
            is_own_record = new_entry.signer == member and (new.cluster == cluster or is_in_union)
            has_only_moved = new == structs.replace(old, host=new.host, port=new.port, sequence=new.sequence)
            if is_own_record and has_only_moved and new.sequence > old.sequence:
                self._absorb((new_entry.envelope,), None, now)

    def end_early(self, now: float) -> None:
        """Ends the join phase if that is possible."""
        if self.can_end_early(now):
            self._on_all_there(now)

    def can_end_early(self, now: float) -> bool:
        """Whether the learner has the records of ``quorum`` peers, and waits for no other record.

        Without gossip, the records of every cluster must also fit into one message.
        """
        if self._expected:
            return False
        if not self.has_quorum(now) and not self._rest_is_gone(now):
            return False
        return self._awaits_gossip or self._records_fit_into_messages()

    def has_quorum(self, now: float) -> bool:
        """Whether the round has a quorum, and so many peers have joined and are not overdue."""
        surplus = self._records.present - self._manifest.quorum
        return self._manifest.quorum > 0 and surplus >= 0 and self._count_late(now) <= surplus

    @property
    def _have_all_come(self) -> bool:
        """Whether as many peers as expected have joined, even if some of them are overdue now."""
        return 0 < self._manifest.quorum <= len(self._records) - len(self._records.gone)

    def count_lacking_returns(self, now: float) -> int:
        """Returns how many overdue peers must return for the quorum; 0 if that needs peers that have never joined."""
        if not self._have_all_come:
            return 0
        in_time = self._records.present - self._count_late(now)
        return max(self._manifest.quorum - in_time, 0)

    def _records_fit_into_messages(self) -> bool:
        return all(len(self._records.members(cluster)) <= MAX_EARLY_MEMBERS for cluster in self._records)

    def _rest_is_gone(self, now: float) -> bool:
        return now >= self._lull.ends_at and self._can_do_without_the_rest()

    def _can_do_without_the_rest(self) -> bool:
        """Whether it may go on without the quorum.

        A single cluster may only if all expected peers have come, and none has a port. Members with a port would refuse
        such a roster, and the operator of a seminar is better placed to give up those who have not come.

        Merged rosters do not count here. A small part of the quorum can fill them, and a lull would shut out the rest.
        """
        if not self._ends_joining:
            return False
        has_ports = bool(list(self._records))
        if self._opened.clustering.count == 1 and (has_ports or not self._have_all_come):
            return False
        return any(len(entries) >= self._manifest.minimum_size for entries in self._records.by_cluster().values())

    def foresee_early_end(self) -> float | None:
        """Returns when ``end_early`` will go on if nobody else joins; None if it will not, or if that is not known.

        With relaying, this assumes that the peers which have joined keep coming (``attendance``).
        """
        if self._expected or not self._awaits_gossip or not self._can_do_without_the_rest():
            return None
        return self._lull.ends_at

    def _absorb(self, envelopes: tuple[bytes, ...], pulled_cluster: int | None, now: float) -> list[str]:
        """Adds received records. Returns the reasons for refused ones."""
        added = []
        reasons = []
        to_store = []
        for envelope in envelopes:
            try:
                entry = self._open_record(envelope, now)
                if self._records.knows(entry):
                    continue
                self._check_room_for(entry)
                try:
                    if self._add_record(entry):
                        added.append(entry)
                finally:  # a conflicting record is needed too, as the proof of its signer's equivocation
                    if self._records.has(entry.signer) and self._stored_counts[entry.signer] < MAX_STORED_RECORDS:
                        self._stored_counts[entry.signer] += 1
                        to_store.append(envelope)
            except ProtocolError as exc:
                reason = cause(exc)
                reasons.append(reason)
                self._machine.reject(reason, now)

        if to_store:
            self._machine.persist(Recorded(peer=self._machine.name, at=now, records=tuple(to_store)))
            if self._manifest.grace_period and not self._is_over:
                self._on_stored(added, now)
        if added:
            self._news_at = now
            self._lull.note_newcomer(now)
        if pulled_cluster is not None:
            self._count_pull(pulled_cluster, has_news=bool(added))
        return reasons

    def _check_room_for(self, entry: PeerEntry) -> None:
        """Raises ``MalformedMessage`` if the record's cluster does not exist, or is full."""
        cluster = entry.content.cluster
        if cluster >= self._opened.clustering.count:
            raise MalformedMessage(f"the record is for cluster {cluster}, which does not exist")
        if not self._records.has_room_for(entry):
            raise MalformedMessage(_CLUSTER_IS_FULL)
        if self.is_group_full(cluster) and not self._records.has(entry.signer):
            self._stop_expecting(entry.signer)
            raise MalformedMessage(_GROUP_IS_FULL)

    def _count_pull(self, cluster: int, *, has_news: bool) -> None:
        if has_news:
            self._pulls_without_news[cluster] = 0
        else:
            self._pulls_without_news[cluster] = min(self._pulls_without_news.get(cluster, 0) + 1, 16)

    def _open_record(self, envelope: bytes, now: float) -> PeerEntry:
        return open_record(
            envelope,
            keys=self._keys,
            round_id=self._opened.round_id,
            expires_by=self._manifest.deadlines.report,
            now=now - self._manifest.grace_period,  # see ``Directory``
            enrolment_key=self._manifest.enrolment_key,
        )

    def _add_record(self, entry: PeerEntry) -> bool:
        is_new = self._records.add(entry)
        self._stop_expecting(entry.signer)
        return is_new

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
            seems_complete = self._pulls_without_news.get(cluster, 0) > 0
            if seems_complete and size not in self._planned_sizes and size >= self._manifest.minimum_size:
                self._planned_sizes.add(size)
                roster.plan_for(size, self._manifest, rule=self._rule)
                return
