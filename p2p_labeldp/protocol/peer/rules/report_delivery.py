"""Delivers a peer's report to the learner, although messages can be lost and the peer can crash.

A peer that gets no reply cannot know whether its report or only the reply was lost. It has to send the report again,
and the learner must not count it twice. So the peer encrypts its report once, stores it, and only then sends it. Every
retransmission has the same bytes, also after a restart. The learner recognises them, and replies with the same receipt,
so delivery is idempotent. A real learner leaves a few seconds after the last report, which is before the usual retry
timeout, so the first retransmission comes early. That also spares a lossy round most of that timeout.

The learner's reply decides the peer's outcome:

* With a valid receipt for this report, the peer has ``reported``. It keeps the receipt, with which its user can later
  check that the run's signed guarantee covers the report.
* If the learner could not use the report or the sealed label in it, the outcome is ``invalid``.
* After any other final refusal, or an invalid receipt, the outcome is ``failed``. The same holds if the round ends
  without a reply. The learner may have read the report in all these cases.
"""

from p2p_labeldp.errors import ProtocolError, cause
from p2p_labeldp.events import Outcome, Reason
from p2p_labeldp.protocol import report
from p2p_labeldp.protocol.messages import AnyMessage, Receipt, Refusal, Report
from p2p_labeldp.protocol.peer.context import PeerRoundContext
from p2p_labeldp.protocol.peer.phase import EndRound
from p2p_labeldp.protocol.peer.timeouts import PeerSchedule
from p2p_labeldp.protocol.roster import OpenedRoster
from p2p_labeldp.protocol.stored_events import ReportedAs
from p2p_labeldp.runtime.machine import Continuation
from p2p_labeldp.runtime.outbox import Outbox

ALARM = "report again"
_FIRST_REPEAT_SECONDS = 3.0  # a real learner stays for 5 s after the last report


class ReportDelivery:
    """Seals and stores a peer's report, and retries it until the learner's reply ends the round for the peer.

    Its only state is ``sent``. Outside itself it sets the alarm ``ALARM``, stores ``ReportedAs``, and calls ``end``.
    """

    def __init__(
        self,
        out: Outbox,
        context: PeerRoundContext,
        schedule: PeerSchedule,
        *,
        features: tuple[float, ...],
        end: EndRound,
    ) -> None:
        self._out = out
        self._context = context
        self._schedule = schedule
        self._features = features
        self._end = end
        self.sent: Report | None = None

    def send(self, sealed_label: bytes, roster: OpenedRoster, now: float) -> None:
        """Makes the report from the peer's features and its selected member's sealed label, stores it and sends it."""
        keys = self._context.keys
        round_key = self._context.opened.manifest.round_key
        sealed_report = report.make(self._features, sealed_label, roster=roster, keys=keys, round_key=round_key)
        self._out.persist(ReportedAs(peer=self._out.name, at=now, sealed=sealed_report.sealed))
        self.send_stored(sealed_report, now)

    def send_stored(self, stored: Report, now: float) -> None:
        """Sends a report that is stored already, perhaps before a restart, until the learner replies."""
        self.sent = stored
        self.send_until_answered(stored, self._take_receipt, now)

    def send_until_answered(self, message: Report, on_reply: Continuation, now: float) -> None:
        """Sends a report, or the empty one of a peer that abstains, until it has a final reply."""
        manifest = self._context.opened.manifest
        until = manifest.limit  # whatever a timetable says
        retries = self._schedule.make_learner_retries(self._out, ALARM, now, until, tail_probe=_FIRST_REPEAT_SECONDS)
        retries.add(lambda: (self._context.learner, message, on_reply), now)

    def erase(self) -> None:
        """Forgets the report, because the peer has its outcome. Later replies are ignored."""
        self.sent = None

    def _take_receipt(self, reply: AnyMessage | None, _reason: str, now: float) -> None:
        if self.sent is None:
            return
        match reply:
            case Receipt():
                keys = self._context.keys
                learner = self._context.opened.learner
                try:
                    report.check_receipt(reply.receipt, self.sent, keys=keys, learner=learner)
                except ProtocolError as exc:
                    self._out.reject(cause(exc), now)
                    self._end(Outcome.FAILED, Reason.NO_RECEIPT, now)
                else:
                    self._end(Outcome.REPORTED, None, now, receipt=reply.receipt)
            case Refusal(reason="bad_box"):
                self._end(Outcome.INVALID, Reason.BAD_BOX, now)
            case Refusal(retry=False):
                self._end(Outcome.FAILED, Reason.NO_RECEIPT, now)
