"""Last two phases of a peer: it collects ready records, and then reports or abstains."""

from p2p_labeldp.errors import ProtocolError
from p2p_labeldp.events import Outcome, Reason, Tallied
from p2p_labeldp.protocol import report
from p2p_labeldp.protocol.manifest import GRACE_SECONDS
from p2p_labeldp.protocol.messages import AnyMessage, Receipt, Refusal, Report
from p2p_labeldp.protocol.peer import probes
from p2p_labeldp.protocol.peer.state import Participant, PeerState, Timer, Transition
from p2p_labeldp.protocol.stored_events import Cleared, ReportedAs


class ReportPhase:
    """Decides at the closing deadline whether the peer reports, sends the report and checks the receipt."""

    def __init__(self, peer: Participant) -> None:
        self._peer = peer

    def end_closing_early(self, now: float) -> None:
        """Ends the closing phase early if the peer follows a timetable and has the ready record of every member.

        Its decision whether to report is then final. The peer must not stop as soon as its selected member is ready and
        enough members hold an answer: the time of the report would then depend on which member it selected.
        """
        peer = self._peer
        if peer.timetable and peer.state is PeerState.CLOSING and peer.my.closing.complete:
            peer.hasten_alarm(Timer.CLOSING, now)

    def on_closing_deadline(self, now: float) -> None:
        """Draws the time of the report if this peer may report. Otherwise the peer abstains."""
        peer, exchange = self._peer, self._peer.my.exchange
        peer.clear_alarm(Timer.GOSSIP)
        ready, holding = peer.my.closing.tally()
        peer.observe(Tallied(peer=peer.name, at=now, ready=ready, holding=holding))
        reason = peer.my.closing.verdict(
            me=peer.keys.peer_id, mate=exchange.mate, holding=exchange.holding, silent=peer.my.silent
        )
        not_ready = sum(member not in peer.my.closing.records for member in peer.my.probed or ())
        if reason is None and not probes.few_enough(peer.my.roster, not_ready):
            reason = Reason.NOT_READY
        if reason is not None:
            peer.end(Outcome.ABSTAINED, peer.my.last_failure if reason is Reason.MATE_TIMEOUT else reason, now)
            return
        peer.go(Transition.MAY_REPORT)
        closing, window = min(now, peer.deadlines.closing), peer.deadlines.report - peer.deadlines.closing
        report_at = closing + window * peer.randomness.report_delay()
        peer.persist(Cleared(peer=peer.name, at=now, report_at=report_at))
        peer.set_alarm(Timer.REPORT, report_at)

    def resume(self, cleared: Cleared, reported: ReportedAs | None, now: float) -> None:
        """Restores the phase after a restart. A report that was sent before is sent again unchanged."""
        peer, part = self._peer, self._peer.my
        peer.go(Transition.MAY_REPORT)
        for alarm in (Timer.GOSSIP, Timer.CLOSING):
            peer.clear_alarm(alarm)
        if reported is not None:
            part.report = Report(peer.opened.round_id, part.roster.digest, reported.sealed)
        peer.set_alarm(Timer.REPORT, max(now, cleared.report_at))

    def on_report(self, now: float) -> None:
        """Sends the report until the learner replies. After a restart, it can exist already."""
        peer, part = self._peer, self._peer.my
        if part.report is None:
            assert part.exchange.box is not None  # only a peer that holds an answer may report
            part.report = report.make(
                peer.example.features,
                part.exchange.box,
                roster=part.roster,
                keys=peer.keys,
                round_key=peer.opened.manifest.round_key,
            )
            peer.persist(ReportedAs(peer=peer.name, at=now, sealed=part.report.sealed))
        sent = peer.learner, part.report, self._take_receipt
        latest = peer.opened.manifest.deadlines.report + GRACE_SECONDS  # for the learner, whatever its timetable says
        peer.request("report again", lambda: sent, now, latest)

    def _take_receipt(self, reply: AnyMessage | None, _reason: str, now: float) -> None:
        peer, sent = self._peer, self._peer.my.report
        if peer.state is not PeerState.REPORTING or sent is None:
            return
        match reply:
            case Receipt():
                try:
                    report.check_receipt(reply.receipt, sent, keys=peer.keys, learner=peer.opened.learner)
                except ProtocolError as exc:
                    peer.mistrust(exc, now)
                    peer.end(Outcome.FAILED, Reason.NO_RECEIPT, now)
                else:
                    peer.end(Outcome.REPORTED, None, now, receipt=reply.receipt)
            case Refusal(reason="bad_box"):
                peer.end(Outcome.INVALID, Reason.BAD_BOX, now)
            case Refusal(retry=False):
                peer.end(Outcome.FAILED, Reason.NO_RECEIPT, now)

    def on_end(self, now: float) -> None:
        """Ends the round without a receipt."""
        self._peer.end(Outcome.FAILED, Reason.NO_RECEIPT, now)
