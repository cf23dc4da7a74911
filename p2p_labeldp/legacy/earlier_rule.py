"""Connects the phases of the rule of 0.2.0 to a peer whose roster has no ``adversary``."""

from collections.abc import Callable

from p2p_labeldp.events import Outcome, Reason
from p2p_labeldp.legacy.closing_gossip import ClosingGossip
from p2p_labeldp.legacy.exchange_phase import ExchangePhase
from p2p_labeldp.legacy.part import Part, part_of
from p2p_labeldp.legacy.ready_records import ReadyRecords
from p2p_labeldp.legacy.report_phase import ReportPhase
from p2p_labeldp.legacy.roster_comparison import RosterComparison
from p2p_labeldp.legacy.unused_methods import silent_of
from p2p_labeldp.protocol.gossip.dissemination import PeerGossip
from p2p_labeldp.protocol.manifest import GRACE_SECONDS
from p2p_labeldp.protocol.messages import (
    Ask,
    Call,
    Contradiction,
    Digest,
    Done,
    Message,
    Probe,
    Push,
    Refusal,
    RosterReply,
)
from p2p_labeldp.protocol.peer.joining.early_phases import EarlyPhases
from p2p_labeldp.protocol.peer.joining.join_phase import JoinPhase
from p2p_labeldp.protocol.peer.phase import Alarm, PeerState
from p2p_labeldp.protocol.peer.resampling import Exchange
from p2p_labeldp.protocol.peer.restart import Past
from p2p_labeldp.protocol.peer.state import Participant
from p2p_labeldp.protocol.roster import OpenedRoster


class EarlierRule(Part):
    """The rule of 0.2.0 at one peer. ``protocol.peer.rules.rule.RosterRule`` explains the methods.

    It exists before the peer has a roster, to reply to older members. ``take_part`` sets the fields of ``Part``.
    """

    def __init__(
        self,
        peer: Participant,
        *,
        gossip: PeerGossip,
        joining: JoinPhase,
        early: EarlyPhases,
        on_news: Callable[[float], None],
    ) -> None:
        self._peer, self._early = peer, early
        self.gossip = ClosingGossip(
            gossip, machine=peer, on_news=on_news, on_roster=self._on_other_roster, on_proof=self._take_proof
        )
        self.exchanging = ExchangePhase(peer=peer, gossip=self.gossip, joining=joining)
        self.comparing = RosterComparison(peer=peer, gossip=self.gossip)
        self._reporting = ReportPhase(peer)

    @property
    def takes_timetable(self) -> bool:
        return self._peer.state is PeerState.EXCHANGING and self.exchange.selected is None

    @property
    def needed_until(self) -> float:
        return self._peer.deadlines.closing if self._peer.timetable else 0.0  # they ask for ready records

    def take_part(self, accepted: OpenedRoster, exchange: Exchange, since: float) -> "EarlierRule":
        """Prepares for a roster that was accepted at the time ``since``, perhaps before a restart."""
        peer = self._peer
        self.gossip.closing = closing = ReadyRecords(roster=accepted, keys=peer.keys)
        self._early.on_timetable, self._early.on_contradiction = self._follow_timetable, self._take_proof
        peer.on_alarm(Alarm.GOSSIP, self._on_gossip)
        peer.on_alarm(Alarm.FIRST_ASK, self.exchanging.on_first_ask)
        peer.on_alarm(Alarm.REPORT, self._reporting.on_report)
        peer.set_alarm(Alarm.END, peer.deadlines.report + GRACE_SECONDS, self._reporting.on_end)
        self._set_deadlines()
        super().__init__(
            roster=accepted, exchange=exchange, closing=closing, since=since, able=since <= peer.able_until
        )
        return self

    def _follow_timetable(self) -> None:
        peer, part = self._peer, part_of(self._peer)
        part.closing.follow(peer.timetable)
        part.able_to_answer_all = part.since <= peer.able_until
        self._set_deadlines()

    def _set_deadlines(self) -> None:
        peer = self._peer
        peer.set_alarm(Alarm.LAST_QUARTER, self.exchanging.last_quarter, self.exchanging.on_last_quarter)
        peer.set_alarm(Alarm.EXCHANGE, peer.deadlines.exchange, self._on_exchange_deadline)
        peer.set_alarm(Alarm.CLOSING, peer.deadlines.closing, self._reporting.on_closing_deadline)

    def begin(self, now: float) -> None:
        self.exchanging.begin(now)

    def resume(self, past: Past, now: float) -> None:
        """Continues in the phase that the stored events show.

        In the exchange phase, the peer probes the same members again, repeats its label request with the same id, and
        sends every member the same answer as before. It abstains unless every member had time to repeat its request. In
        the closing phase, it signs the same ready record again. If it was cleared, it reports at the chosen time.
        """
        peer = self._peer
        self.exchange.resume(  # type: ignore[attr-defined]  # ``old_names.METHODS`` adds it
            mate=None if past.asked is None else past.asked.mate_id,
            box=None if past.held is None else past.held.box,
            given={sealed.asker_id: (b"", sealed.box) for sealed in past.sealed}
            | {answer.asker_id: (answer.ask_id, answer.box) for answer in past.answers},
        )
        if past.ready is None and now <= self.exchanging.last_return:
            self.begin(now)  # it repeats all calls, because the replies were not stored
        elif silent_of(past) is None and past.reported is None:  # not ready, or its older version sent no probes
            peer.spend(now)
            peer.end(Outcome.ABSTAINED, Reason.CRASHED, now)
        else:
            assert past.ready is not None
            part_of(peer).silent = list(silent_of(past) or ())
            self.exchanging.resume_closing(holding=past.ready.holding, now=now)
            if past.cleared is not None:
                self._reporting.resume(past.cleared, past.reported, now)
            elif now >= peer.deadlines.closing:  # the ready records of others were not stored
                peer.end(Outcome.ABSTAINED, Reason.CRASHED, now)

    def receive(self, message: Digest | Push | Ask | Probe | Contradiction, sender: bytes, now: float) -> Message:
        """Replies to a message that only this rule has. The peer may have no roster yet.

        With a roster of today's rule, only gossip about ready records gets here, and ``ClosingGossip`` refuses it.
        """
        match message:
            case Digest():
                return self.gossip.reply_to_digest(message, sender, now)
            case Push():
                return self.gossip.reply_to_push(message, now)
            case Contradiction():
                self._take_proof(message, now)
                return Done()
        return self.exchanging.reply(message, sender, now)

    def reply(self, message: Call, sender: bytes, now: float) -> Message:
        return Refusal("roster_mismatch")

    def on_news(self, now: float) -> None:
        self._reporting.end_closing_early(now)

    def _take_proof(self, proof: Contradiction, now: float) -> None:
        self.comparing.take_proof(proof, now)

    def erase(self) -> None:
        """Forgets the report. The peer's exchange holds all sealed labels, and members need the ready records."""
        self._reporting.erase()

    def _on_other_roster(self, shown: RosterReply, now: float) -> None:
        self.comparing.compare(shown.roster, now, timetable=shown.timetable)

    def _on_gossip(self, now: float) -> None:
        if self._peer.state is PeerState.CLOSING:
            self.gossip.tick_closing(self.roster.members, now)

    def _on_exchange_deadline(self, now: float) -> None:
        self.exchanging.on_deadline(now)
        self._reporting.end_closing_early(now)  # the others' clocks may be ahead
