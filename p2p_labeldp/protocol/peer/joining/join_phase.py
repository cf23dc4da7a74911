"""Join phase of a peer: it finds the members of its cluster, and checks the learner's roster.

``roster_check`` has the conditions under which it accepts that roster. This module waits for what they need: it
gossips, notes since when it knows each member, and requests the roster.
"""

import math
import random
from collections.abc import Callable
from typing import Protocol

from p2p_labeldp.errors import ProtocolError, cause
from p2p_labeldp.events import Met, Outcome, Reason
from p2p_labeldp.protocol.gossip.directory import Directory
from p2p_labeldp.protocol.gossip.dissemination import PeerGossip
from p2p_labeldp.protocol.letters import VISITS
from p2p_labeldp.protocol.messages import AnyMessage, GetRoster, Refusal, RosterReply
from p2p_labeldp.protocol.peer.checks import stated_guarantee
from p2p_labeldp.protocol.peer.checks.roster_check import Approval, RosterCheck
from p2p_labeldp.protocol.peer.context import PeerRoundContext
from p2p_labeldp.protocol.peer.phase import Alarm, PeerPhase, PeerState, Transition
from p2p_labeldp.protocol.peer.timeouts import PeerSchedule
from p2p_labeldp.protocol.roster import OpenedRoster, open_roster
from p2p_labeldp.protocol.roster_members import known_in_time
from p2p_labeldp.protocol.stored_events import GatheredThese
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.outbox import Outbox
from p2p_labeldp.runtime.retries import Try
from p2p_labeldp.user_io.objections import unfit

ROSTER_SHARE = 0.4  # first part of the exchange phase, over which the requests for rosters are spread


class Newcomer(Outbox, Protocol):
    """What the parts that lead to a roster get of their peer. They can neither read the label nor spend it."""

    context: PeerRoundContext
    phase: PeerPhase
    schedule: PeerSchedule
    directory: Directory
    rng: random.Random

    @property
    def roster_check(self) -> RosterCheck: ...
    def end(self, outcome: Outcome, reason: Reason | None, now: float) -> None: ...
    def refuse(self, reason: Reason, about: str, now: float) -> None: ...


class JoinPhase:
    """Collects peer records, then requests and checks the roster. Calls ``accepted`` with it and ``now``.

    It owns the roster until that is accepted, and the members that the roster must list. It moves the peer from JOINING
    to COMMITTING, or ends its round. Its alarms are ``GOSSIP``, ``SNAPSHOT``, ``JOIN`` and ``ROSTER``.
    """

    def __init__(self, *, peer: Newcomer, gossip: PeerGossip, accepted: Callable[[OpenedRoster, float], None]) -> None:
        self._peer = peer
        self._context = peer.context
        self._phase = peer.phase
        self._schedule = peer.schedule
        self._known = peer.directory.mates  # only gossip adds records
        self._gossip = gossip
        self._on_accepted = accepted

        self._pending: OpenedRoster | None = None  # signed by the learner, not yet accepted
        self._must_list: frozenset[bytes] = frozenset()
        self._published_count = 1  # of known members; at first, the peer knows only itself
        self._known_since = {self._context.keys.peer_id: 0.0}  # when this peer first had a record of each member
        self._news_at = math.inf  # when it began to gossip, or last got a new record

    @property
    def waits_for_records(self) -> bool:
        """Whether the peer has the roster, but not yet the record of every member."""
        return self._pending is not None

    @property
    def roster_deadline(self) -> float:
        """Time at which a peer without a roster gives up."""
        return self._schedule.deadlines.exchange + self._context.opened.manifest.grace_period

    def on_gossip(self, now: float) -> None:
        """Gossips about peer records."""
        self._news_at = min(self._news_at, now)
        self._publish_count(now)
        self._gossip.tick_directory(now)
        if self._pending is not None:  # members that have the missing record gossip only rarely by now
            self._hurry_gossip(now, until=self._schedule.deadlines.closing)
        if self._gossip.is_searching_root(now):  # in a large round, an idle minute is only a few periods
            return
        waited = now - self._news_at
        idle_pause = waiting.backoff(waited, kinds=2, mail=self._schedule.mail)
        if self._schedule.has_grace_period and idle_pause > self._schedule.period:
            self._peer.set_alarm(Alarm.GOSSIP, now + idle_pause)  # it asks for its roster too

    def _hurry_gossip(self, now: float, *, until: float) -> None:
        self._gossip.full_pace(now, within=math.inf if self._schedule.has_grace_period else until - now)

    def on_news(self, now: float) -> None:
        """Notes when new peer records arrived, and checks the roster again if it was waiting for records."""
        self._news_at = now
        for member in self._known.signers - self._known_since.keys():
            self._known_since[member] = now
        if self._phase.state is PeerState.JOINING:
            self._publish_count(now)
        elif self._pending is not None and self._phase.state is PeerState.COMMITTING:
            self._try_to_commit(now)

    def _publish_count(self, now: float) -> None:
        records = len(self._known)
        if records != self._published_count:
            self._published_count = records
            self._peer.observe(Met(peer=self._peer.name, at=now, cluster=self._context.cluster, records=records))

    def on_snapshot(self, now: float) -> None:
        """Stores the known members, half a gossip period before the join deadline. The roster must list them all."""
        self._store_required_members(frozenset(self._known.signers), now)

    def end_early(self, now: float) -> None:
        """Ends the join phase when the roster arrives early. The roster must list all members that this peer knew half
        a gossip period ago."""
        known = known_in_time(self._known_since, join_ended=now, gossip_period=self._schedule.period)
        self._store_required_members(self._must_list | known | {self._context.keys.peer_id}, now)
        for alarm in (Alarm.SNAPSHOT, Alarm.JOIN):
            self._peer.clear_alarm(alarm)
        self._phase.go(Transition.JOIN_DEADLINE)

    def _store_required_members(self, must_list: frozenset[bytes], now: float) -> None:
        self._must_list = must_list
        name = self._peer.name
        cluster = self._context.cluster
        signers = tuple(sorted(must_list))
        self._peer.persist(GatheredThese(peer=name, at=now, cluster=cluster, records=len(signers), signers=signers))

    def resume(self, gathered: GatheredThese) -> None:
        """Restores the members that the roster must list, after a restart."""
        self._must_list = frozenset(gathered.signers)

    def on_join_deadline(self, now: float) -> None:
        """Ends the join phase, and draws the time at which to request the roster."""
        self._phase.go(Transition.JOIN_DEADLINE)
        deadlines = self._schedule.deadlines
        fetch_at = deadlines.join + (deadlines.exchange - deadlines.join) * ROSTER_SHARE * self._peer.rng.random()
        self._peer.set_alarm(Alarm.ROSTER, max(now, fetch_at))

    def on_fetch_roster(self, now: float) -> None:
        """Requests the roster from the learner."""
        request = GetRoster(self._context.opened.round_id, self._context.cluster)

        def make_attempt() -> Try | None:
            if self._phase.state is not PeerState.COMMITTING or self._pending is not None:
                return None
            return self._context.learner, request, self.take_roster

        retries = self._schedule.make_learner_retries(self._peer, "roster again", now, self.roster_deadline)
        retries.add(make_attempt, now)

    def on_no_roster(self, now: float) -> None:
        """Ends the round for a peer that has accepted no roster in time."""
        if self.waits_for_records:
            self._peer.refuse(Reason.ROSTER_MISMATCH, "roster: the peer record of a member never arrived", now)
        else:  # no reply with a roster from the learner
            self._peer.end(Outcome.UNREACHABLE, None, now)

    def take_roster(self, reply: AnyMessage | None, _reason: str, now: float) -> None:
        """Checks a roster that the learner sent. A peer that is alone in its cluster abstains."""
        if self._phase.state is not PeerState.COMMITTING:
            return
        context = self._context
        no_roster = reply == Refusal("no_roster")
        if no_roster and len(self._known) < 2:  # the learner signs none for a cluster of one
            self._peer.end(Outcome.ABSTAINED, Reason.CLUSTER_TOO_SMALL, now)
            return
        if reply == Refusal("too_late") or (no_roster and self._schedule.has_grace_period):  # no roster will come
            self._peer.end(Outcome.LATE, None, now)
        if not isinstance(reply, RosterReply):
            return
        try:
            self._pending = open_roster(
                reply.roster,
                keys=context.keys,
                opened=context.opened,
                cluster=context.cluster,
                or_union=self._peer.directory.accepts_union,
            )
        except ProtocolError as exc:
            self._peer.reject(cause(exc), now)
            self._peer.end(Outcome.REFUSED, Reason.ROSTER_MISMATCH, now)
            return
        if context.opened.manifest.mail and self._peer.directory.has_another_own_key(reply.records):
            about = "roster: it has a key that this peer erased when it left the round, so nobody could open its calls"
            self._peer.refuse(Reason.ROSTER_MISMATCH, about, now)
            return
        self._peer.directory.note_roster(self._pending.cluster)
        self._gossip.take_records((*reply.proofs, *reply.records), now)
        self._try_to_commit(now)
        if self._phase.state is PeerState.COMMITTING:
            self._gossip.complete_roster = True
            self._hurry_gossip(now, until=self._schedule.deadlines.exchange)

    def _try_to_commit(self, now: float) -> None:
        """Accepts or refuses the roster. Does neither while the record of a member is missing."""
        pending = self._pending
        if pending is None:
            return
        has_deadline = pending.adversary == "curious" and not self._schedule.has_grace_period
        if has_deadline and now >= self._schedule.deadlines.exchange:
            self._peer.end(Outcome.LATE, None, now)  # the time for calls is over, and no pool would wait for this peer
            return
        manifest = self._context.opened.manifest
        if manifest.mail and now > manifest.last_roster_at:
            about = unfit(f"the round ends too soon for {VISITS} visits that are {manifest.mail} s apart")
            self._peer.refuse(Reason.POLICY, about, now)
            return
        verdict = self._peer.roster_check.verdict(pending, known=self._known, must_list=self._must_list)
        if verdict is None:
            return  # gossip goes on for the missing records; the exchange deadline ends the wait
        if isinstance(verdict, Approval):
            self._peer.clear_alarm(Alarm.GOSSIP)
            self._on_accepted(pending, now)
            if not self._context.is_local:
                stated = stated_guarantee.event_of(pending, verdict, self._context, peer=self._peer.name, now=now)
                self._peer.observe(stated)
        elif verdict.reason is Reason.CLUSTER_TOO_SMALL:
            self._peer.reject(verdict.about, now)
            self._peer.end(Outcome.ABSTAINED, verdict.reason, now)
        else:
            self._peer.refuse(verdict.reason, verdict.about, now)
