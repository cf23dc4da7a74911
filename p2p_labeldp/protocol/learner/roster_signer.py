"""The first half of the learner's round: it lets peers join, and signs one roster for each cluster.

The flip probability of a cluster depends on its size, and each peer selects from a fixed list of members. So before any
label is used, the learner has to find out who takes part, and write that down in a way that it cannot deny later:

1. A new peer requests the signed manifest, and names its own address in the request.
2. The learner collects the signed record of each peer, which names the peer's cluster (``peer_discovery``). It first
   asks the peers that have requested the manifest.
3. At the join deadline it signs a *roster* for each cluster: the members, the flip probability and the smallest pool
   (``protocol.roster``). It stores all rosters before it sends any, so that a restart cannot produce a second one.
4. Each member fetches its roster, or is sent it, and checks it.

If the manifest has a ``quorum``, the learner need not wait for the deadline. Suppose that it expects 100 peers within
ten minutes, and all have joined after one. It then lets gossip finish (``gossip_survey``), signs the rosters, and sends
them to the members itself (``early_endings``). A peer that comes after that is told that joining is over.

After a restart the learner still has the addresses of the peers, and in a patient round their records. It requests what
it lacks. If the join deadline has passed meanwhile, it signs the rosters a few gossip periods later.
"""

from __future__ import annotations

import random
from abc import abstractmethod

from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.errors import LabelDPError
from p2p_labeldp.events import Adversary, Name
from p2p_labeldp.protocol import roster as rosters
from p2p_labeldp.protocol.gossip.directory import address_of
from p2p_labeldp.protocol.learner import early_endings, gossip_survey
from p2p_labeldp.protocol.learner.cluster_roster import ClusterRoster
from p2p_labeldp.protocol.learner.early_endings import EarlyEndings
from p2p_labeldp.protocol.learner.gossip_survey import GossipSurvey
from p2p_labeldp.protocol.learner.peer_discovery import PeerDiscovery
from p2p_labeldp.protocol.learner.peer_records import PeerRecords
from p2p_labeldp.protocol.learner.rule_choice import RuleChoice
from p2p_labeldp.protocol.learner.state import TRANSITIONS, CollectorState
from p2p_labeldp.protocol.manifest import Deadlines, OpenedManifest
from p2p_labeldp.protocol.messages import (
    GetManifest,
    GetRoster,
    ManifestReply,
    Message,
    Refusal,
    RosterReply,
)
from p2p_labeldp.protocol.stored_events import Heard, Rostered, SignedRoster
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.machine import StateMachine, after

RECOVERY_PERIODS = 3  # gossip periods after a restart in which the learner collects the peer records again


class RosterSigner(StateMachine):
    """The learner until it has signed the rosters. ``Collector`` adds the rest, and explains the arguments."""

    def __init__(
        self,
        *,
        envelope: bytes,
        opened: OpenedManifest,
        keys: KeyRing,
        rng: random.Random,
        adversary: Adversary | None,
        fan_out: int,
        ends_joining: bool,
        flawless_network: bool,
    ) -> None:
        super().__init__()
        self.state = CollectorState.GATHERING
        self.opened = opened
        self.name: Name = "learner"
        self.rosters: dict[int, ClusterRoster] = {}
        self.envelope = envelope
        self._keys = keys
        self._deadlines = opened.manifest.deadlines
        self._period = opened.manifest.gossip_period
        self._records = PeerRecords(mail=bool(opened.manifest.mail))
        self._discovery = PeerDiscovery(
            machine=self,
            census=self._records,
            opened=opened,
            keys=keys,
            rng=rng,
            all_there=self._on_all_there,
            rule=Rule.of(adversary),
            ends_joining=ends_joining,
            awaits_gossip=bool(fan_out),
        )
        self._fan_out, self._flawless_network = fan_out, flawless_network
        self._join_due = self._deadlines.join
        self._survey = GossipSurvey(
            machine=self, records=self._records, opened=opened, rng=rng, finished=self._on_gossip_finished
        )
        self._rules = RuleChoice(
            machine=self,
            adversary=adversary,
            tolerated_loss=opened.manifest.tolerated_loss,
            mail=bool(opened.manifest.mail),
        )
        self._early = EarlyEndings(
            machine=self,
            opened=opened,
            keys=keys,
            signed=self._on_timetable,
            refused=self._on_refusal,
            is_wanted=lambda member: self._without_roster(member) is None,
            tried=self._survey.confirm,
        )
        self.addresses: dict[bytes, Address] = {}  # the last known address of each member
        self._ordinals: dict[bytes, int] = {}  # index of each rostered peer in a local run
        self._cluster_of: dict[bytes, int] = {}
        self._handlers = {
            "pull": self._discovery.on_pull,
            "final pull": self._on_final_pull,
            "join": self._on_join_alarm,
            early_endings.TIMETABLE_ALARM: self._early.on_timetable,
        }

    @property
    def over(self) -> bool:
        """Whether the round is over."""
        return self.state is CollectorState.ENDED

    @property
    def records(self) -> int:
        return len(self._records)

    def name_of(self, peer_id: bytes) -> Name:
        """Returns the name by which events refer to a member: its index in a local run, otherwise its id in hex."""
        return self._ordinals[peer_id] if self.opened.manifest.study else peer_id.hex()

    def _go(self, event: str) -> None:
        self.state = after(event, state=self.state, table=TRANSITIONS)

    @abstractmethod
    def _on_timetable(self, envelope: bytes, ends: Deadlines, now: float) -> None:
        """Called when ``early_endings`` has signed earlier deadlines for the rest of the round."""

    @abstractmethod
    def _on_refusal(self, member: bytes, now: float) -> None:
        """Called when a member has refused its roster."""

    @abstractmethod
    def _without_roster(self, member: bytes) -> Refusal | None:
        """Returns the reply to a member that would spend its label in vain if it accepted its roster now, or None."""

    # -- joining ---------------------------------------------------------------------------------------------------

    def _start_joining(self, now: float, *, restarted: bool) -> None:
        join = max(self._deadlines.join, now + RECOVERY_PERIODS * self._period) if restarted else self._deadlines.join
        self.set_alarm("pull", now if restarted else now + self._period)
        self.set_alarm("final pull", join - self._period / 2)
        self.set_alarm("join", join)
        self._join_due = join

    def _reply_with_manifest(self, message: GetManifest, sender: bytes, now: float) -> Message:
        """Admits a peer until the quorum is there. A later one is told a time at which joining is over."""
        if self.state is not CollectorState.GATHERING:
            late = sender not in self._cluster_of
            if not late:  # it has restarted, perhaps at another address
                self.addresses[sender] = Address(sender, message.host, message.port)
        elif not (late := self._survey.began is not None and not self._records.has(sender)):
            self._rules.note(message, sender, now)
            self._discovery.note(Address(sender, message.host, message.port), now)
        elapsed = max(now, self._deadlines.join) if late else now
        return ManifestReply(self.envelope, elapsed, self._fan_out if message.state else 0)

    def _on_final_pull(self, now: float) -> None:
        self._discovery.on_final_pull(now)
        if self._fan_out:
            self._survey.ask_all(now)

    def _on_all_there(self, now: float) -> None:
        """Ends the join phase before its deadline, because all expected peers have joined, or lets gossip finish."""
        if self.state is not CollectorState.GATHERING or self._survey.began is not None:
            return
        if self._fan_out and list(self._records):  # there is no gossip if no peer has a port
            self._survey.begin(now)
            latest = now + gossip_survey.MAX_PERIODS * self._period
            self.hasten_alarm("final pull", latest - self._period / 2)
            self.hasten_alarm("join", latest)
        else:
            self.clear_alarm("final pull")
            self.hasten_alarm("join", now)

    def _on_gossip_finished(self, now: float) -> None:
        """Signs the rosters in half a period, because a peer checks them only for members that it has known so long."""
        if self._survey.began is not None:
            self.clear_alarm("final pull")
            self.hasten_alarm("join", now + self._period / 2)

    # -- the rosters -----------------------------------------------------------------------------------------------

    def _on_join_alarm(self, now: float) -> None:
        """Ends joining. A learner that was frozen first catches up with the members, as it does after a restart."""
        if self.opened.manifest.patience and now > self._join_due + waiting.PAUSE_SECONDS:
            self._start_joining(now, restarted=True)
        else:
            self._on_join_deadline(now)

    def _on_join_deadline(self, now: float) -> None:
        """Signs and stores the roster of each cluster."""
        self._discovery.end()
        if self._fan_out:
            self._survey.end(now)
        self._store_addresses(now)
        signed = []
        for cluster in sorted(self._records.clusters):
            entries = sorted(self._records.listed(cluster), key=lambda entry: entry.content.sort_key(entry.signer))
            members = [entry.signer for entry in entries]
            adversary, states = self._rules.of(members)
            try:
                envelope, _ = rosters.make(
                    self.opened, cluster=cluster, members=members, keys=self._keys, adversary=adversary, states=states
                )
            except LabelDPError as exc:  # too small for any privacy, or too large; its peers get no roster
                self.reject(f"cluster {cluster}: {exc}", now)
                continue
            ordinals = tuple(entry.content.ordinal for entry in entries)
            signed.append(SignedRoster(cluster, envelope, ordinals, self._records.proofs(cluster)))
        self.persist(rostered := Rostered(peer=self.name, at=now, rosters=tuple(signed)))
        self._enter_all(rostered)
        self._publish_rosters(now)
        self._go("rosters signed")
        if now < self._deadlines.join or self._sends_late_rosters:
            known = self._records
            clusters = [(self.rosters.get(cluster), known.listed(cluster)) for cluster in known.clusters]
            complete = self._survey.complete if self._fan_out else set()
            for cluster in filter(known.without_port, known):  # gossip has not brought these members all records
                complete -= {entry.signer for entry in known.members(cluster)}
            at_once = self._flawless_network and bool(self._fan_out) and self._survey.is_undisturbed
            self._early.begin(clusters, now, have_records=complete, with_timetable=at_once)

    @property
    def _sends_late_rosters(self) -> bool:
        """Whether members accept a roster that is sent to them at the join deadline.

        They do so only in a round with a quorum. If a single cluster lacks its quorum, a member whose clock is a little
        behind would take the roster for an early one, and refuse it.
        """
        quorum = self.opened.manifest.quorum
        return bool(quorum) and (self.opened.clustering.count > 1 or len(self._records) >= quorum)

    def _recorded_addresses(self) -> list[Address]:
        return [address_of(entry) for cluster in self._records.clusters for entry in self._records.listed(cluster)]

    def _store_addresses(self, now: float) -> None:
        """Stores where the members are, if the learner may have to send them a message after a restart."""
        members = self._recorded_addresses()
        self.addresses |= {member.peer_id: member for member in members}
        if self.opened.manifest.patience or self.opened.manifest.masking is not None:
            addresses = tuple((member.peer_id, member.host, member.port) for member in members)
            self.persist(Heard(peer=self.name, at=now, addresses=addresses))

    def _enter_all(self, rostered: Rostered) -> None:
        """Takes note of the stored rosters, when they are signed and again after a restart."""
        for signed in rostered.rosters:
            self._enter(signed)

    def _enter(self, signed: SignedRoster) -> None:
        roster = ClusterRoster.of(signed, keys=self._keys)
        self.rosters[signed.cluster] = roster
        self._cluster_of.update(dict.fromkeys(roster.members, signed.cluster))
        self._ordinals.update(zip(roster.members, signed.ordinals, strict=True))

    def _publish_rosters(self, at: float) -> None:
        """Publishes the events about all rosters, which were signed at ``at``. A restart can publish the same again."""
        for roster in self.rosters.values():
            for event in roster.facts(by=self.name, at=at, name_of=self.name_of):
                self.observe(event)

    def _reply_with_roster(self, message: GetRoster, sender: bytes) -> Message:
        if message.round_id != self.opened.round_id:
            return Refusal("another_round")
        if self.state is CollectorState.GATHERING:
            return Refusal("not_yet", retry=True)
        roster = self.rosters.get(message.cluster)
        if roster is None:
            return Refusal("no_roster")
        if (refusal := self._without_roster(sender)) is not None:  # its label stays free
            return refusal
        return RosterReply(roster.envelope, roster.proofs, records=self._discovery.records_for(sender, message.cluster))
