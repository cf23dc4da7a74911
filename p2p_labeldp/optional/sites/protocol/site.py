"""State machine of a site in one round of a study. It is sans-I/O: messages and the time come in, effects go out.

    state       until                           what the site does
    CALLING     it has a pool                   calls the other sites, and tells the learner which have answered
    VOTED       it sees a quorum certificate    sends its signed vote, and asks for those of the others
    REPORTING   it has the learner's receipts   sends the reports of its rows
    ENDED                                       has its outcome; selections and sealed labels are erased

It answers calls in all states but the last. A proof that the round is aborted (*void*) ends the first two states. No
state ends by the clock before the study does, so clock skew or an absent learner costs no attempt.

Until it sees a certificate, nothing that a site sends, stores or logs may depend on a selection, except inside
encrypted calls. Its vote depends only on its reachable set and the pool. The selections are first looked at in
``_on_cleared``.

Each step is one write, so a crash cannot leave half a step. In particular, ``Voted`` has both the vote and the pool by
which the rows will decide. A restarted site finds its selections, its answers, its vote and its reports in its log.
"""

from collections.abc import Iterable, Sequence
from enum import Enum, auto

from p2p_labeldp.crypto.keys import MemberKeys
from p2p_labeldp.errors import ProtocolError, cause
from p2p_labeldp.events import Event, Outcome, Reason
from p2p_labeldp.optional.sites.protocol import votes
from p2p_labeldp.optional.sites.protocol.calls import BEAT_SECONDS, SLOWEST_SECONDS, SiteCalls, address_of
from p2p_labeldp.optional.sites.protocol.rosters import SiteRosters
from p2p_labeldp.optional.sites.protocol.rows import RowMember, RowSetup
from p2p_labeldp.optional.sites.protocol.votes import Votes
from p2p_labeldp.protocol import pool
from p2p_labeldp.protocol.manifest import GRACE_SECONDS
from p2p_labeldp.protocol.messages import (
    AnyMessage,
    GetPool,
    Message,
    PoolReply,
    Refusal,
    SiteCall,
    SiteReceipts,
    SiteReports,
)
from p2p_labeldp.protocol.peer.rules.polls import Polls, PollSchedule
from p2p_labeldp.protocol.stored_events import EnteredRound, GotReceipts, GotSealedLabels, LeftRound, SentReports, Voted
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.machine import StateMachine
from p2p_labeldp.runtime.retries import Retries, RetryPolicy, is_final
from p2p_labeldp.runtime.transitions import PhaseTracker


class Stage(Enum):
    """State of a site in a round. The module's docstring explains each one."""

    CALLING = auto()
    VOTED = auto()
    REPORTING = auto()
    ENDED = auto()


TRANSITIONS: dict[tuple[Stage, str], Stage] = {
    (Stage.CALLING, "vote"): Stage.VOTED,
    (Stage.VOTED, "reports"): Stage.REPORTING,
    **{(stage, "end"): Stage.ENDED for stage in Stage if stage is not Stage.ENDED},
}


def void_rounds(log: Iterable[Event]) -> set[bytes]:
    """Returns the ids of the rounds that a site has left with a proof that they are aborted."""
    return {event.round_id for event in log if isinstance(event, LeftRound) and event.void}


class SiteMachine(StateMachine):
    """One site in one round.

    Args:
        rosters: The round, which the caller has verified.
        keys: The site's keys.
        rows: Its rows. Those that are in no roster keep their labels.
        log: The events in the site's state file, the oldest first.
        state_id: The first bytes of the random id of this file.

    Attributes:
        objection: Why the site refuses the round, if it does. It has then sent and stored nothing.
        outcome: How the round ended, unless the site refused it.
        voted: The site's vote, and the pool that it got.
    """

    def __init__(
        self, rosters: SiteRosters, *, keys: MemberKeys, rows: Iterable[RowSetup], log: Iterable[Event], state_id: bytes
    ) -> None:
        super().__init__()
        self.name = keys.peer_id.hex()
        self._phase: PhaseTracker[Stage, str] = PhaseTracker(Stage.CALLING, TRANSITIONS)
        self.rosters = rosters
        self.opened = rosters.opened
        self.learner = address_of(self.opened.learner)
        self.learner_seconds = 0.0

        self.objection: str | None = None
        self.outcome: LeftRound | None = None
        self.voted: Voted | None = None
        self.votes = Votes(rosters, keys)

        self._keys = keys
        self._state_id = state_id
        self._log = list(log)
        self._own_place = rosters.places[keys.peer_id]
        self._size = len(rosters.sites)
        own = {row.keys.peer_id: row for row in rows}
        self._members = [
            RowMember(own[row], rosters.roster_of[row], self.opened) for row in rosters.rows[self._own_place]
        ]
        self._polls = Polls(
            self,
            self.learner,
            PollSchedule(deadlines=self.opened.manifest.deadlines),
            reply_seconds=lambda: self.learner_seconds,
            request=self._poll,
            on_reply=self._on_pool_reply,
        )
        self._sealed: Sequence[bytes] = [b""] * len(self._members)

    @property
    def state(self) -> Stage:
        """The phase that the site is in."""
        return self._phase.state

    @property
    def over(self) -> bool:
        return self.state is Stage.ENDED

    def _note_reply_time(self, sender: Address, seconds: float) -> None:
        if sender == self.learner:
            self.learner_seconds = seconds

    # -- entering and resuming -------------------------------------------------------------------------------------

    def start(self, now: float) -> None:
        """Enters or resumes the round, unless the site has left it or must refuse it."""
        log = self._log
        self._log = []
        left = (event for event in log if isinstance(event, LeftRound) and event.round_id == self.opened.round_id)
        self.outcome = next(left, None)
        self.objection = None if self.outcome else self._objection(log)
        if self.outcome or self.objection:
            self._phase.go("end")
            return
        entered = next((event for event in log if isinstance(event, EnteredRound)), None) or self._enter(now)
        for member in self._members:  # all labels are spent before the first call, whether anyone wants them or not
            for event in member.release(now, void=void_rounds(log)):
                self.persist(event)
        self._selected = list(zip(entered.selected[::2], entered.selected[1::2], strict=True))
        self.calls = SiteCalls(
            self,
            self.rosters,
            keys=self._keys,
            members=self._members,
            selected=self._selected,
            on_complete=self._polls.poll_now,
        )
        self.set_alarm("end", self.opened.manifest.deadlines.report + GRACE_SECONDS, self.close)
        for event in log:
            self._replay_event(event, now)
        if self.state is Stage.CALLING:
            self.calls.begin(now)
        if self.state in (Stage.CALLING, Stage.VOTED):
            self._polls.begin(now)

    def _objection(self, log: list[Event]) -> str | None:
        """A site stays with the very rosters that it has entered, or it could vote once for each of their encodings."""
        entered = {event.rosters for event in log if isinstance(event, EnteredRound)}
        if not entered and any(member.released_here for member in self._members):
            return "this site's state is older than the ledgers of its rows, so it may have voted already"
        if entered - {self.rosters.digest}:
            return "this site is in a round with other rosters, and has no proof that the sites voted to cancel it"
        void = void_rounds(log)
        for member in self._members:
            if objection := member.objection(void=void, state_id=self._state_id):
                return objection
        return None

    def _enter(self, now: float) -> EnteredRound:
        selected = bytes(number for member in self._members for number in self.rosters.location[member.exchange.draw()])
        self.persist(entered := EnteredRound(peer=self.name, at=now, rosters=self.rosters.digest, selected=selected))
        return entered

    def _replay_event(self, event: Event, now: float) -> None:
        """Applies a stored event, now or after a restart."""
        match event:
            case GotSealedLabels():
                self.calls.recall(event)
            case Voted():
                self._phase.go("vote")
                self.calls.stop()
                self.voted = event
            case SentReports():
                self._phase.go("reports")
                self._polls.stop()
                self._sealed = event.sealed
                sent = self.learner, SiteReports(self.rosters.digest, event.sealed), self._on_receipts
                Retries(self, "reports", RetryPolicy(beat=BEAT_SECONDS, max_backoff=SLOWEST_SECONDS)).add(
                    lambda: sent, now
                )
            case GotReceipts():
                self._end(Reason.NOT_IN_POOL, now, receipts=event.receipts)

    def _store(self, event: Event, now: float) -> None:
        self.persist(event)
        self._replay_event(event, now)

    def receive(self, message: AnyMessage, sender: bytes, now: float) -> Message:
        """Answers the call of an authenticated site."""
        self.wake(now)
        if not isinstance(message, SiteCall):
            return Refusal("not_for_a_peer")
        return Refusal("too_late") if self.over else self.calls.reply(message, sender, now)

    # -- the vote --------------------------------------------------------------------------------------------------

    def _poll(self, _now: float) -> GetPool:
        vote = b"" if self.voted is None else self.voted.vote
        return GetPool(self.rosters.digest, pool.bitmap(self.calls.reach, self._size), vote)

    def _on_pool_reply(self, reply: PoolReply | Refusal, now: float) -> None:
        if isinstance(reply, Refusal):  # the site cannot leave without a decision, so it keeps asking
            self.reject(f"the learner refused to name the pool: {reply.reason}", now)
            return
        try:
            proposed = pool.decode_bitmap(reply.pool, self._size) if reply.pool else None
            for envelope in reply.endorsements[: self._size]:
                self.votes.add(envelope)
        except ProtocolError as exc:
            self.reject(cause(exc), now)
            return
        if self.votes.void:
            self._end(Reason.NO_POOL, now, void=True)
        elif self.voted is None and proposed is not None:
            self._vote(proposed, now)
            self._polls.poll_now(now)
        elif self.voted is not None and self.votes.certify(taken := pool.decode_bitmap(self.voted.pool, self._size)):
            self._on_cleared(taken, now)

    def _can_use(self, sites: int) -> bool:
        """Whether some row could report with this pool, whatever it has selected.

        As in ``pool.may_report``, the site must have reached the whole pool, and not only the selected members' sites.
        """
        useful = sites & self.rosters.sites_in(self.rosters.kept(sites))
        return bool(useful >> self._own_place & 1) and not sites & ~self.calls.reach

    def _vote(self, proposed: int, now: float) -> None:
        vote = votes.sign(self.rosters, proposed if self._can_use(proposed) else 0, keys=self._keys)
        self._store(Voted(peer=self.name, at=now, pool=pool.bitmap(proposed, self._size), vote=vote), now)

    # -- the reports -----------------------------------------------------------------------------------------------

    def _on_cleared(self, taken: int, now: float) -> None:
        """Lets each row report or abstain. If the site has voted against the round, all its rows abstain."""
        able = self._can_use(taken)
        kept = self.rosters.kept(taken)
        sealed = tuple(
            member.report(self.calls.sealed_label(row))
            if able and member.roster.cluster in kept and taken >> self._selected[row][0] & 1
            else b""
            for row, member in enumerate(self._members)
        )
        self._store(SentReports(peer=self.name, at=now, sealed=sealed), now)

    def _on_receipts(self, reply: AnyMessage | None, _reason: str, now: float) -> None:
        if is_final(reply) and not self.over:
            receipts = reply.receipts if isinstance(reply, SiteReceipts) else ()
            self._store(GotReceipts(peer=self.name, at=now, receipts=receipts), now)

    def close(self, now: float) -> None:
        """Ends the round for this site without a decision or without receipts. Its labels stay spent."""
        if not self.over:
            self._end(Reason.NOT_IN_POOL if self.state is Stage.REPORTING else Reason.NO_POOL, now)

    def _end(self, reason: Reason, now: float, *, receipts: Sequence[bytes] = (), void: bool = False) -> None:
        """Stores the outcome of each row, and then the site's. After a crash between them, the site does both again."""
        self._phase.go("end")
        self._polls.stop()
        self._erase_secrets()
        reported = 0
        for row, (member, sealed) in enumerate(zip(self._members, self._sealed, strict=True)):
            receipt = receipts[row] if row < len(receipts) else b""
            self.persist(ending := member.ending(sealed=sealed, receipt=receipt, reason=reason, now=now))
            reported += ending.outcome is Outcome.REPORTED
        self.outcome = LeftRound(
            peer=self.name,
            at=now,
            round_id=self.opened.round_id,
            void=void,
            reported=reported,
            reason=Reason.NO_RECEIPT if reported < sum(map(bool, self._sealed)) else reason,
        )
        self.persist(self.outcome)

    def _erase_secrets(self) -> None:
        self.calls.erase()
        self._selected = []
        for member in self._members:
            member.exchange.erase()
