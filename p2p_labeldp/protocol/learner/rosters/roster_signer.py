"""The second step of the learner's round: when ``joining`` is over, it signs one roster for each cluster.

A *roster* has the members, the flip probability and the minimum pool size (``protocol.roster``). The signature keeps
the learner from denying them later. It stores all rosters before it sends any, so that a restart cannot make it
equivocate. Clusters that are too small are first merged where their members allow it (``merging``).

Each member fetches its roster and checks it. If joining has ended early, the learner sends it (``early_endings``).
"""

from collections.abc import Callable

from p2p_labeldp.errors import LabelDPError
from p2p_labeldp.events import Name
from p2p_labeldp.protocol import roster as rosters
from p2p_labeldp.protocol.gossip.directory import address_of
from p2p_labeldp.protocol.learner.context import LearnerRoundContext
from p2p_labeldp.protocol.learner.discovery.joining import LearnerJoining
from p2p_labeldp.protocol.learner.rosters import early_endings, merging
from p2p_labeldp.protocol.learner.rosters.cluster_roster import ClusterRoster
from p2p_labeldp.protocol.learner.rosters.early_endings import EarlyEndings
from p2p_labeldp.protocol.learner.rosters.introductions import Introductions
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.protocol.messages import Done, GetRoster, Message, Push, Refusal, RosterReply
from p2p_labeldp.protocol.roster_members import in_order
from p2p_labeldp.protocol.stored_events import Heard, Rostered, SignedRoster
from p2p_labeldp.runtime.address import Address, has_port
from p2p_labeldp.runtime.outbox import Outbox


class RosterSigner:
    """Signs and sends the rosters, and knows their members.

    When joining is over, the learner calls ``sign``, ``enter``, ``publish`` and ``deliver``.

    Args:
        on_timetable: Called when ``early_endings`` has signed earlier deadlines for the rest of the round.
        on_refusal: Called when a member has refused its roster, or can no longer accept it.
        screen_roster_request: Returns the reply to a member that would spend its label in vain by getting its roster
            now.
    """

    def __init__(
        self,
        out: Outbox,
        context: LearnerRoundContext,
        joining: LearnerJoining,
        introductions: Introductions,
        *,
        on_timetable: Callable[[bytes, Deadlines, float], None],
        on_refusal: Callable[[bytes, float], None],
        screen_roster_request: Callable[[bytes], Refusal | None],
    ) -> None:
        self._out = out
        self._context = context
        self._joining = joining
        self._introductions = introductions
        self._records = joining.records
        self._on_refusal = on_refusal
        self._screen_roster_request = screen_roster_request
        self._deadlines = context.opened.manifest.deadlines

        self.rosters: dict[int, ClusterRoster] = {}
        self.grouping = merging.Grouping()  # of the rosters, unless they were signed before a restart
        self.addresses: dict[bytes, Address] = {}  # the last known address of each member
        self._restarted_at: dict[bytes, Address] = {}  # peers that have asked for the manifest again while joining
        self.ordinals: dict[bytes, int] = {}  # index of each rostered peer in a local run
        self.cluster_of: dict[bytes, int] = {}
        self.turned_away: set[bytes] = set()  # members whose last request for their roster was declined

        self.early = EarlyEndings(
            machine=out,
            opened=context.opened,
            keys=context.keys,
            addresses=self.addresses,
            signed=on_timetable,
            refused=on_refusal,
            is_wanted=lambda member: screen_roster_request(member) is None,
            on_attempt=joining.survey.confirm,
        )
        out.on_alarm(early_endings.TIMETABLE_ALARM, self.early.on_timetable)

    def name_of(self, peer_id: bytes) -> Name:
        """Returns the name by which events refer to a member: its index in a local run, otherwise its id in hex."""
        return self.ordinals[peer_id] if self._context.opened.manifest.is_local else peer_id.hex()

    def roster_of(self, peer_id: bytes) -> ClusterRoster | None:
        """Returns the roster that lists this peer, or None."""
        cluster = self.cluster_of.get(peer_id)
        return None if cluster is None else self.rosters[cluster]

    def knows(self, peer_id: bytes) -> bool:
        """Whether a roster lists this peer, or its record is there."""
        return peer_id in self.cluster_of or self._records.has(peer_id)

    def note_address(self, address: Address) -> None:
        """Notes where a member is now, because it may have restarted at another address."""
        if address.peer_id in self.cluster_of:
            self.addresses[address.peer_id] = address
        elif self._records.has(address.peer_id) and has_port(address.host):
            self._restarted_at[address.peer_id] = address  # the rosters can be signed before its new record arrives

    def recall(self, event: Heard) -> None:
        """Restores the addresses of the members after a restart."""
        for peer_id, host, port in event.addresses:
            self.addresses[peer_id] = Address(peer_id, host, port)

    def resume(self, now: float, *, timetable: bytes) -> None:
        """Continues after a restart with rosters, and with the stored ``timetable`` unless that is empty.

        It sends both again if members that lack one would wait for the join deadline.
        """
        self.addresses |= {address.peer_id: address for address in self.recorded_addresses()}  # members may have moved
        to_send = [roster for roster in self.rosters.values() if not roster.is_retired]
        if to_send and now < self._deadlines.join:
            self.early.resume(to_send, now, timetable=timetable)

    def take_late_record(self, message: Push, sender: bytes, now: float) -> Message:
        """Answers a peer that sends its record when joining is over, in a round with a grace period."""
        if self._out.over or not self.knows(sender):
            return Refusal("too_late")

        cluster = self.cluster_of.get(sender)
        if cluster is None:
            return Done()
        if self._joining.discovery.has_new_key(message, sender, cluster, now):
            self._on_refusal(sender, now)
            return Refusal("too_late")
        # `take_new_address` would also accept another placeholder address, which would make the members refuse a union.
        if not self._records.has_no_port(sender):
            self._joining.discovery.take_new_address(message, sender, cluster, now)
        return Done()

    def sign(self, now: float) -> Rostered:
        """Signs and stores the roster of each cluster."""
        self._joining.end()
        if self._joining.fan_out:
            self._joining.survey.end(now)
        self._records.left_out |= self._records.gone & self._records.ids_without_port()
        self._store_addresses(now)
        self._merge_small_clusters()

        signed_rosters = []
        for cluster in sorted(self._records.clusters):
            signed = self._sign_roster(cluster, now)
            if signed is not None:
                signed_rosters.append(signed)
        rostered = Rostered(peer=self._out.name, at=now, rosters=tuple(signed_rosters))
        self._out.persist(rostered)
        return rostered

    def _sign_roster(self, cluster: int, now: float) -> SignedRoster | None:
        """Returns the roster of one cluster, or None if it gets none."""
        entries = in_order(self._records.listed(cluster))
        members = [entry.signer for entry in entries]
        if not members and self.grouping.unions:
            return None
        states = self._introductions.collect_states(members) if self._context.adversary == "malicious" else b""
        try:
            envelope, _ = rosters.make(
                self._context.opened,
                cluster=cluster,
                members=members,
                keys=self._context.keys,
                adversary=self._context.adversary,
                states=states,
                limits=self._introductions.collect_limits(members),
                least_flip=self._context.least_flip,
            )
        except LabelDPError as exc:  # too small for any privacy, or too large
            self._out.reject(f"cluster {cluster}: {exc}", now)
            return None
        ordinals = tuple(0 if entry.content.allows_copies else entry.content.ordinal for entry in entries)
        return SignedRoster(cluster, envelope, ordinals, self._records.proofs(cluster))

    def _merge_small_clusters(self) -> None:
        """Numbers the unions after the clusters of the manifest, by which a restarted learner recognises them."""
        clustering = self._context.opened.clustering
        minimum_size = self._context.opened.manifest.minimum_size
        self.grouping = merging.group_with_advice(self._records.by_cluster(), clustering, minimum_size)
        for union, members in enumerate(self.grouping.unions, start=clustering.count):
            self._records.unite(union, members)

    def deliver(self, now: float) -> None:
        """Sends the members their rosters, if they would not fetch them at once."""
        if now >= self._deadlines.join and not self._sends_late_rosters:
            return
        clusters = [(self.rosters.get(cluster), self._records.listed(cluster)) for cluster in self._records.clusters]
        have_records = self._members_with_all_records()
        with_timetable = (
            self._context.flawless_network and bool(self._joining.fan_out) and self._joining.survey.is_undisturbed
        )
        self.early.begin(clusters, now, have_records=have_records, with_timetable=with_timetable)

    def _members_with_all_records(self) -> set[bytes]:
        """Returns the members to which gossip has brought the records of their whole cluster."""
        if not self._joining.fan_out:
            return set()
        members = self._joining.survey.complete - self._records.union_of.keys()
        for cluster in self._records:
            if self._records.without_port(cluster):  # these records are in nobody's gossip
                members -= {entry.signer for entry in self._records.members(cluster)}
        return members

    @property
    def _sends_late_rosters(self) -> bool:
        """Whether members accept a roster that is sent to them at the join deadline.

        They do so only in a round with a quorum. If a single cluster lacks its quorum, a member whose clock is a little
        behind would take the roster for an early one, and refuse it.
        """
        quorum = self._context.opened.manifest.quorum
        return bool(quorum) and (self._context.opened.clustering.count > 1 or len(self._records) >= quorum)

    def recorded_addresses(self) -> list[Address]:
        return [address_of(entry) for cluster in self._records.clusters for entry in self._records.listed(cluster)]

    def _store_addresses(self, now: float) -> None:
        """Stores where the members are, if the learner may have to send them a message after a restart."""
        members = [self._restarted_at.get(member.peer_id, member) for member in self.recorded_addresses()]
        self.addresses |= {member.peer_id: member for member in members}
        if self._context.opened.manifest.grace_period or self._context.opened.manifest.masking is not None:
            addresses = tuple((member.peer_id, member.host, member.port) for member in members)
            self._out.persist(Heard(peer=self._out.name, at=now, addresses=addresses))

    def enter(self, rostered: Rostered) -> None:
        """Takes note of the stored rosters, when they are signed and again after a restart."""
        self._joining.discovery.end()
        for signed in rostered.rosters:
            roster = ClusterRoster.of(signed, keys=self._context.keys)
            self.rosters[signed.cluster] = roster
            is_union = signed.cluster >= self._context.opened.clustering.count
            if is_union:
                self._records.unite(signed.cluster, roster.members)
            self.cluster_of.update(dict.fromkeys(roster.members, signed.cluster))
            self.ordinals.update(zip(roster.members, signed.ordinals, strict=True))
            self._records.left_out.update(entry.signer for entry in self._records.without_port(signed.cluster))
            self._records.left_out.difference_update(roster.members)

    def publish(self, at: float) -> None:
        """Publishes the events about all rosters, which were signed at ``at``. A restart can publish the same again."""
        for roster in self.rosters.values():
            for event in roster.events(by=self._out.name, at=at, name_of=self.name_of):
                self._out.observe(event)

    def reply_with_roster(self, message: GetRoster, sender: bytes, now: float) -> Message:
        """Returns the roster of a cluster, unless the sender's label would be spent in vain."""
        if message.round_id != self._context.opened.round_id:
            return Refusal("another_round")
        self._joining.note_roster_request(sender, now)
        if self._joining.is_gathering():
            return Refusal("not_yet", retry=True)
        if sender in self._records.left_out:
            return Refusal("too_late")

        cluster = self._records.union_of.get(sender, message.cluster)
        roster = self.rosters.get(cluster)
        if roster is None:
            return Refusal("no_roster")
        if roster.is_retired:
            return Refusal("too_late")
        refusal = self._screen_roster_request(sender)
        if refusal is not None:  # its label stays free
            if sender in self.cluster_of and not self._out.over:
                self.turned_away.add(sender)
            return refusal
        self.turned_away.discard(sender)
        records = self._joining.discovery.records_for(sender, roster.cluster)
        return RosterReply(roster.envelope, roster.proofs, records=records)
