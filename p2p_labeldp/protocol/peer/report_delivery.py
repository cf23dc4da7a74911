"""Delivers a peer's report to the learner, although messages can be lost and the peer can crash.

A peer that gets no reply cannot know whether its report or only the reply was lost. It has to send the report again,
and the learner must not count it twice. So the peer encrypts its report once, stores it, and only then sends it. Every
repetition has the same bytes, also after a restart. The learner recognises them, and replies with the same receipt.

The learner's reply decides the peer's outcome:

* With a valid receipt for this report, the peer has ``reported``. It keeps the receipt, with which its user can later
  check that the run's signed guarantee covers the report.
* If the learner could not use the report or the sealed label in it, the outcome is ``invalid``.
* After any other final refusal, or an invalid receipt, the outcome is ``failed``. The same holds if the round ends
  without a reply. The learner may have read the report in all these cases.
"""

from p2p_labeldp.errors import ProtocolError
from p2p_labeldp.events import Outcome, Reason
from p2p_labeldp.protocol import report
from p2p_labeldp.protocol.messages import AnyMessage, Receipt, Refusal
from p2p_labeldp.protocol.peer.state import Participant, PeerState
from p2p_labeldp.protocol.stored_events import ReportedAs


class ReportDelivery:
    """Seals and stores a peer's report, and repeats it until the learner's reply ends the round for the peer."""

    def __init__(self, peer: Participant) -> None:
        self._peer = peer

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
        peer.request("report again", lambda: sent, now, peer.opened.manifest.limit)  # whatever a timetable says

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
