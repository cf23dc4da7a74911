"""Continues a round after a restart, in the phase that the peer's log shows.

``restart`` reads that log, and has the table of what the peer does after a crash in each phase. This module carries the
table out. It is used only if the log has an unfinished part of the very round that the learner offers.
"""

from collections.abc import Callable
from typing import Protocol

from p2p_labeldp.events import Outcome, Reason
from p2p_labeldp.protocol import roster
from p2p_labeldp.protocol.gossip.directory import Directory
from p2p_labeldp.protocol.peer import restart
from p2p_labeldp.protocol.peer.checks import stated_guarantee
from p2p_labeldp.protocol.peer.checks.label_ledger import Ledger
from p2p_labeldp.protocol.peer.checks.policy import Policy
from p2p_labeldp.protocol.peer.checks.roster_check import Objection, RosterCheck
from p2p_labeldp.protocol.peer.context import PeerRoundContext
from p2p_labeldp.protocol.peer.joining.joining import PeerJoining
from p2p_labeldp.protocol.peer.joining.own_record import OwnRecord
from p2p_labeldp.protocol.peer.phase import PeerPhase, PeerState, Transition
from p2p_labeldp.protocol.peer.restart import Past
from p2p_labeldp.protocol.peer.rules.pool_rule import PoolRule
from p2p_labeldp.protocol.roster import OpenedRoster
from p2p_labeldp.protocol.stored_events import CommittedTo
from p2p_labeldp.runtime.outbox import Outbox


class RestartedPeer(Outbox, Protocol):
    """What a resumption needs of its peer. It cannot read the label."""

    context: PeerRoundContext
    directory: Directory
    has_grace_period: bool
    ledger: Ledger
    name: int | str
    phase: PeerPhase
    policy: Policy
    rule: PoolRule | None

    def end(self, outcome: Outcome, reason: Reason | None, now: float) -> None: ...

    def roster_check_with(self, ledger: Ledger) -> RosterCheck: ...

    def spent_elsewhere(self, ledger: Ledger | None = None) -> str | None: ...


class Resumption:
    """Brings a new peer to the point that it had reached in ``past``."""

    def __init__(self, peer: RestartedPeer, past: Past, *, own_record: OwnRecord, joining: PeerJoining) -> None:
        self.past = past
        self._peer = peer
        self._context = peer.context
        self._own_record = own_record
        self._joining = joining

    def check(self, *, policy_conflict: str | None, not_admitted: str | None) -> None:
        """Repeats the checks that the peer made before its restart, with the options and the example that it has now.

        The two arguments are the reasons for which it would refuse the manifest at a first start.

        Raises:
            ConfigurationError: With these, it would not have joined the round, or not have accepted its roster.
        """
        peer = self._peer
        past = self.past
        opened = self._context.opened
        past.check_port(self._own_record.content.host)
        if about := policy_conflict or not_admitted:
            is_enrolment = not_admitted or peer.policy.enrolment_key != opened.manifest.enrolment_key
            raise restart.conflict_error(about, field="--enrolment" if is_enrolment else None)
        cluster = self._context.cluster
        if cluster != past.joined.cluster:  # the members would exclude a peer with records for two clusters
            raise restart.conflict_error(f"its features belong to cluster {cluster} instead of {past.joined.cluster}")
        earlier_releases = peer.ledger.before(opened.round_id)
        if about := peer.spent_elsewhere(earlier_releases):
            raise restart.conflict_error(about)
        if past.committed is not None:
            verdict = peer.roster_check_with(earlier_releases).check_limits(self._reopen(past.committed))
            if isinstance(verdict, Objection):
                raise restart.conflict_error(verdict.about)

    def begin(
        self, now: float, *, take_part: Callable[[OpenedRoster], None], resume_part: Callable[[float], None]
    ) -> None:
        """Goes on with the round, or ends it if it is too late for that.

        If the peer had accepted a roster, ``take_part`` gets that roster, and then ``resume_part`` gets ``now``.
        They restore the steps after the roster, which differ between the kinds of round.
        """
        past = self.past
        has_new_record = self._own_record.content.sequence != past.joined.sequence
        # A member can have missed the announcement of a move before this restart.
        self._own_record.moved = has_new_record or past.has_moved
        if has_new_record or past.stepped_out is not None:
            self._own_record.store(now)
        if past.committed is None:
            self._join_again(now)
            return

        peer = self._peer
        peer.directory.note_roster(past.committed.cluster)
        peer.directory.absorb(past.committed.records, 0.0)
        peer.phase.go(Transition.RESTART_WITH_ROSTER)
        take_part(self._reopen(past.committed))
        resume_part(now)
        if peer.has_grace_period and peer.phase.state is PeerState.EXCHANGING and self._context.has_port:
            self._joining.look_for_moved_members(now)

    def resume_exchange(self, now: float) -> None:
        """Restores the steps after the roster in a round in which labels are exchanged."""
        peer = self._peer
        if self.past.timed is not None:
            self._joining.early.resume(self.past.timed)
        self._joining.announce(now)
        assert peer.rule is not None
        peer.rule.resume(self.past, now)
        if not self._context.is_local:  # each start says what holds for the label
            accepted = peer.rule.roster
            approval = peer.roster_check_with(peer.ledger).restore_approval(accepted)
            peer.observe(stated_guarantee.event_of(accepted, approval, self._context, peer=peer.name, now=now))
        if peer.phase.state is PeerState.EXCHANGING:
            self._joining.early.took_roster(now)

    def _join_again(self, now: float) -> None:
        peer = self._peer
        if now < self._joining.phase.roster_deadline:  # the roster may list it, even if it has missed the gossip
            self._joining.begin(now, self.past)
        elif self.past.unfinished:
            peer.end(Outcome.ABSTAINED, Reason.CRASHED, now)
        else:
            peer.end(Outcome.LATE, None, now)

    def _reopen(self, committed: CommittedTo) -> OpenedRoster:
        return roster.reopen(committed.roster, keys=self._context.keys)
