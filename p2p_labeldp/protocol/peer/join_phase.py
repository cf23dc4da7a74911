"""Join phase of a peer: it finds the members of its cluster, and checks the learner's roster.

A peer accepts a roster under these conditions:

* The roster lists the peer itself, and all members that it knew half a gossip period before the join deadline.
* The peer has a valid record of every member.
* A roster against a malicious learner lists the id of the peer's present state file.
* The guarantee, computed again by the peer, is the one of the manifest.
* The peer's own limits and its ledger allow it.
"""

from __future__ import annotations

import math
from collections.abc import Callable

from p2p_labeldp.errors import ClusterTooSmall, ConfigurationError, PrivacyError, ProtocolError
from p2p_labeldp.events import Guaranteed, Met, Outcome, Reason
from p2p_labeldp.legacy.first_release import met_target
from p2p_labeldp.mechanisms import randomized_response
from p2p_labeldp.protocol import admission, roster, waiting
from p2p_labeldp.protocol.gossip.dissemination import PeerGossip
from p2p_labeldp.protocol.messages import AnyMessage, GetRoster, Refusal, RosterReply
from p2p_labeldp.protocol.peer.label_ledger import Spent
from p2p_labeldp.protocol.peer.state import Participant, PeerState, Timer, Transition
from p2p_labeldp.protocol.retries import Try
from p2p_labeldp.protocol.roster import OpenedRoster
from p2p_labeldp.protocol.stored_events import GatheredThese

ROSTER_SHARE = 0.4  # first part of the exchange phase, over which the requests for rosters are spread


class JoinPhase:
    """Collects peer records, then requests and checks the roster. Calls ``accepted`` with it and ``now``."""

    def __init__(
        self, *, peer: Participant, gossip: PeerGossip, accepted: Callable[[OpenedRoster, float], None]
    ) -> None:
        self._peer = peer
        self._gossip = gossip
        self._accepted = accepted
        self._pending: OpenedRoster | None = None  # signed by the learner, not yet accepted
        self._must_list: frozenset[bytes] = frozenset()
        self._met = 1  # last published number of known members; at first, the peer knows only itself
        self._since = {peer.keys.peer_id: 0.0}  # when this peer first had a record of each member
        self._news_at = math.inf  # when it began to gossip, or last got a new record

    @property
    def waits_for_records(self) -> bool:
        """Whether the peer has the roster, but not yet the record of every member."""
        return self._pending is not None

    @property
    def roster_deadline(self) -> float:
        """Time at which a peer without a roster gives up."""
        return self._peer.deadlines.exchange + self._peer.opened.manifest.patience

    def on_gossip(self, now: float) -> None:
        """Gossips about peer records."""
        peer = self._peer
        self._news_at = min(self._news_at, now)
        self._publish_count(now)
        self._gossip.tick_directory(now)
        if self._pending is not None:  # members that have the missing record gossip only rarely by now
            self._hurry_gossip(now, until=peer.deadlines.closing)
        if peer.is_patient and (rest := waiting.pause_after(now - self._news_at, kinds=2)) > peer.period:
            peer.set_alarm(Timer.GOSSIP, now + rest)  # it asks for its roster too

    def _hurry_gossip(self, now: float, *, until: float) -> None:
        self._gossip.full_pace(now, within=math.inf if self._peer.is_patient else until - now)

    def on_news(self, now: float) -> None:
        """Notes when new peer records arrived, and checks the roster again if it was waiting for records."""
        self._news_at = now
        self._since.update(dict.fromkeys(self._peer.directory.mates.signers - self._since.keys(), now))
        if self._peer.state is PeerState.JOINING:
            self._publish_count(now)
        elif self._pending is not None and self._peer.state is PeerState.COMMITTING:
            self._try_to_commit(now)

    def _publish_count(self, now: float) -> None:
        peer, records = self._peer, len(self._peer.directory.mates)
        if records != self._met:
            self._met = records
            peer.observe(Met(peer=peer.name, at=now, cluster=peer.cluster, records=records))

    def on_snapshot(self, now: float) -> None:
        """Stores the known members, half a gossip period before the join deadline. The roster must list them all."""
        self._gathered(frozenset(self._peer.directory.mates.signers), now)

    def end_early(self, now: float) -> None:
        """Ends the join phase when the roster arrives early. The roster must list all members that this peer knew half
        a gossip period ago."""
        peer = self._peer
        known = {member for member, since in self._since.items() if since <= now - peer.period / 2}
        self._gathered(self._must_list | known | {peer.keys.peer_id}, now)
        for alarm in (Timer.SNAPSHOT, Timer.JOIN):
            peer.clear_alarm(alarm)
        peer.go(Transition.JOIN_DEADLINE)

    def _gathered(self, must_list: frozenset[bytes], now: float) -> None:
        peer, self._must_list = self._peer, must_list
        signers = tuple(sorted(must_list))
        peer.persist(GatheredThese(peer=peer.name, at=now, cluster=peer.cluster, records=len(signers), signers=signers))

    def resume(self, gathered: GatheredThese) -> None:
        """Restores the members that the roster must list, after a restart."""
        self._must_list = frozenset(gathered.signers)

    def on_join_deadline(self, now: float) -> None:
        """Ends the join phase, and draws the time at which to request the roster."""
        peer = self._peer
        peer.go(Transition.JOIN_DEADLINE)
        span = peer.deadlines.exchange - peer.deadlines.join
        peer.set_alarm(Timer.ROSTER, max(now, peer.deadlines.join + span * ROSTER_SHARE * peer.rng.random()))

    def on_fetch_roster(self, now: float) -> None:
        """Requests the roster from the learner."""
        peer = self._peer
        fetch = peer.learner, GetRoster(peer.opened.round_id, peer.cluster), self.take_roster

        def make() -> Try | None:
            return fetch if peer.state is PeerState.COMMITTING and self._pending is None else None

        peer.request("roster again", make, now, self.roster_deadline)

    def on_no_roster(self, now: float) -> None:
        """Ends the round for a peer that has accepted no roster in time."""
        if self.waits_for_records:
            self._peer.refuse(Reason.ROSTER_MISMATCH, "roster: the peer record of a member never arrived", now)
        else:  # no reply with a roster from the learner
            self._peer.end(Outcome.UNREACHABLE, None, now)

    def take_roster(self, reply: AnyMessage | None, _reason: str, now: float) -> None:
        """Checks a roster that the learner sent. A peer that is alone in its cluster abstains."""
        peer = self._peer
        if peer.state is not PeerState.COMMITTING:
            return
        if reply == Refusal("no_roster") and len(peer.directory.mates) < 2:
            peer.end(Outcome.ABSTAINED, Reason.CLUSTER_TOO_SMALL, now)  # the learner signs none for a cluster of one
            return
        if reply == Refusal("too_late") or (reply == Refusal("no_roster") and peer.is_patient):  # no roster will come
            peer.end(Outcome.LATE, None, now)
        if not isinstance(reply, RosterReply):
            return
        try:
            self._pending = roster.open_roster(reply.roster, keys=peer.keys, opened=peer.opened, cluster=peer.cluster)
        except ProtocolError as exc:
            peer.mistrust(exc, now)
            peer.end(Outcome.REFUSED, Reason.ROSTER_MISMATCH, now)
            return
        self._gossip.take_records((*reply.proofs, *reply.records), now)
        self._try_to_commit(now)
        if peer.state is PeerState.COMMITTING:
            self._gossip.complete_roster = True
            self._hurry_gossip(now, until=peer.deadlines.exchange)

    def _try_to_commit(self, now: float) -> None:
        """Accepts or refuses the roster. Does neither while the record of a member is missing."""
        peer, pending = self._peer, self._pending
        if pending is None:
            return
        if now >= peer.deadlines.exchange and pending.roster.adversary != "malicious" and not pending.roster.is_for_sum:
            peer.end(Outcome.LATE, None, now)  # under such a roster, the time for calls is over
            return
        known, members = peer.directory.mates, pending.members
        left_out = self._must_list - pending.member_set
        if peer.keys.peer_id not in pending.member_set:
            peer.refuse(Reason.ROSTER_MISMATCH, "roster: this peer is not in it", now)
            return
        if pending.roster.states and pending.state_of(peer.keys.peer_id) != peer.state_id:
            # With its old state file, this peer may have endorsed a pool. It must not endorse a second one.
            peer.refuse(Reason.ROSTER_MISMATCH, "roster: it was signed for another state file of this peer", now)
            return
        if not all(map(known.has_struck, left_out)):
            peer.refuse(Reason.ROSTER_MISMATCH, "roster: a member that this peer knew in time is not in it", now)
            return
        entries = [entry for member in members if (entry := known.get(member)) is not None]
        if len(entries) < len(members):
            return  # gossip goes on for the missing records; the exchange deadline ends the wait
        order = [entry.content.sort_key(entry.signer) for entry in entries]
        if order != sorted(order):
            peer.refuse(Reason.ROSTER_MISMATCH, "roster: its members are out of order", now)
            return
        try:
            self._check_guarantee(pending)
        except ClusterTooSmall as exc:
            peer.reject(str(exc), now)
            peer.end(Outcome.ABSTAINED, Reason.CLUSTER_TOO_SMALL, now)
        except (PrivacyError, ConfigurationError) as exc:
            peer.refuse(Reason.POLICY, f"policy: {exc}", now)
        else:
            self._check_limits(pending, now)

    def _check_guarantee(self, pending: OpenedRoster) -> None:
        roster.check_guarantee(pending.roster, len(pending.members), self._peer.opened)

    def _check_limits(self, pending: OpenedRoster, now: float) -> None:
        """Checks the roster against the peer's privacy limits and the earlier releases of its label."""
        peer, signed = self._peer, pending.roster
        label_id, place = peer.example.label_id, peer.place_of(pending)
        flip, classes = signed.flip_probability, len(peer.opened.label_space)
        about = peer.policy.against_roster(
            size=len(pending.members),
            holding_minimum=signed.holding_minimum,
            flip_probability=flip,
            num_classes=classes,
            again=peer.ledger.elsewhere(label_id, **place),
            adversary=signed.adversary,
        )
        if about is not None:
            peer.refuse(Reason.POLICY, about, now)
            return
        about = peer.ledger.against_roster(label_id, flip_probability=flip, num_classes=classes, **place)
        if signed.adversary is not None and peer.ledger.has_roster(pending.digest):
            # A restart resumes a stored roster without this check. So the log is gone, and with it the endorsed pool.
            # An endorsement names no label, so it does not matter with which label the peer was in the roster.
            about = "label spent: this peer has been in the same roster before"
        if about is not None:
            peer.refuse(Reason.LABEL_SPENT, about, now)
            return
        unrecorded = None if peer.ledger.holds(label_id, **place) else flip
        spent = peer.ledger.spent(label_id, num_classes=classes, flip_probability=unrecorded)
        self._accept_within_total(pending, spent, now, local_epsilon=randomized_response.local_epsilon(flip, classes))

    def _accept_within_total(
        self, pending: OpenedRoster, spent: Spent, now: float, *, local_epsilon: float, colluders: int = 0
    ) -> None:
        """Accepts the roster, unless ``spent``, its release together with all earlier ones, exceeds a limit."""
        peer, signed = self._peer, pending.roster
        if spent.releases > 1 and (about := peer.policy.against_all_releases(spent.local_epsilon)) is not None:
            peer.refuse(Reason.POLICY, about, now)
            return
        peer.clear_alarm(Timer.GOSSIP)
        self._accepted(pending, now)
        if not peer.study:
            peer.observe(
                Guaranteed(
                    peer=peer.name,
                    at=now,
                    size=len(pending.members),
                    holding_minimum=signed.holding_minimum,
                    num_classes=len(peer.opened.label_space),
                    flip_probability=None if signed.is_for_sum else signed.flip_probability,
                    epsilon=met_target(pending, peer.opened),  # legacy: a roster of 0.1.0 can miss its target
                    delta=signed.delta,
                    local_epsilon=local_epsilon,
                    colluders=colluders,
                    open_to_all=admission.is_open_to_all(
                        peer.opened.manifest.enrolment_key, learner=peer.opened.learner
                    ),
                    releases=spent.releases,
                    total_epsilon=spent.epsilon,
                    total_local_epsilon=spent.local_epsilon,
                    adversary=signed.adversary,
                )
            )
