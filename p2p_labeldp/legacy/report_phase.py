"""Last two phases under the rule of 0.2.0: a peer collects ready records, and then reports or abstains."""

from p2p_labeldp.events import Outcome, Reason, Tallied
from p2p_labeldp.legacy import probes
from p2p_labeldp.legacy.label_requests import requests_of
from p2p_labeldp.legacy.part import part_of
from p2p_labeldp.protocol.messages import Report
from p2p_labeldp.protocol.peer.phase import Alarm, PeerState, Transition
from p2p_labeldp.protocol.peer.rules.report_delivery import ReportDelivery
from p2p_labeldp.protocol.peer.state import Participant
from p2p_labeldp.protocol.stored_events import Cleared, ReportedAs


class ReportPhase:
    """Decides at the closing deadline whether the peer reports, sends the report and checks the receipt."""

    def __init__(self, peer: Participant) -> None:
        self._peer = peer
        self._delivery = ReportDelivery(peer, peer.context, peer.schedule, features=peer.example.features, end=peer.end)

    def end_closing_early(self, now: float) -> None:
        """Ends the closing phase early if the peer follows a timetable and has the ready record of every member.

        Its decision whether to report is then final. The peer must not stop as soon as its selected member is ready and
        enough members hold an answer: the time of the report would then depend on which member it selected.
        """
        peer = self._peer
        if peer.timetable and peer.state is PeerState.CLOSING and part_of(peer).closing.complete:
            peer.hasten_alarm(Alarm.CLOSING, now)

    def on_closing_deadline(self, now: float) -> None:
        """Draws the time of the report if this peer may report. Otherwise the peer abstains."""
        peer, exchange = self._peer, part_of(self._peer).exchange
        peer.clear_alarm(Alarm.GOSSIP)
        ready, holding = part_of(peer).closing.tally()
        peer.observe(Tallied(peer=peer.name, at=now, ready=ready, holding=holding))
        reason = part_of(peer).closing.verdict(
            me=peer.keys.peer_id,
            mate=exchange.selected,
            holding=requests_of(exchange).holding,
            silent=part_of(peer).silent,
        )
        not_ready = sum(member not in part_of(peer).closing.records for member in part_of(peer).probed or ())
        if reason is None and not probes.few_enough(part_of(peer).roster, not_ready):
            reason = Reason.NOT_READY
        if reason is not None:
            peer.end(Outcome.ABSTAINED, part_of(peer).last_failure if reason is Reason.MATE_TIMEOUT else reason, now)
            return
        peer.phase.go(Transition.MAY_REPORT)
        closing, window = min(now, peer.deadlines.closing), peer.deadlines.report - peer.deadlines.closing
        report_at = closing + window * peer.randomness.report_delay()
        peer.persist(Cleared(peer=peer.name, at=now, report_at=report_at))
        peer.set_alarm(Alarm.REPORT, report_at)

    def on_report(self, now: float) -> None:
        """Sends the report until the learner replies. After a restart, it can exist already."""
        part = part_of(self._peer)
        if part.report is None:
            sealed_label = requests_of(part.exchange).sealed_label
            assert sealed_label is not None  # only a peer that holds an answer may report
            self._delivery.send(sealed_label, part.roster, now)
            part.report = self._delivery.sent
        else:
            self._delivery.send_stored(part.report, now)

    def erase(self) -> None:
        """Forgets the report."""
        self._delivery.erase()
        part_of(self._peer).report = None

    def resume(self, cleared: Cleared, reported: ReportedAs | None, now: float) -> None:
        """Restores the phase after a restart. A report that was sent before is sent again unchanged."""
        peer, part = self._peer, part_of(self._peer)
        peer.phase.go(Transition.MAY_REPORT)
        for alarm in (Alarm.GOSSIP, Alarm.CLOSING):
            peer.clear_alarm(alarm)
        if reported is not None:
            part.report = Report(peer.opened.round_id, part.roster.digest, reported.sealed)
        peer.set_alarm(Alarm.REPORT, max(now, cleared.report_at))

    def on_end(self, now: float) -> None:
        """Ends the round without a receipt."""
        self._peer.end(Outcome.FAILED, Reason.NO_RECEIPT, now)
