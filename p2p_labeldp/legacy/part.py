"""What a peer keeps about its roster under the rule of 0.2.0."""

from dataclasses import dataclass, field

from p2p_labeldp.events import Reason
from p2p_labeldp.legacy.ready_records import ReadyRecords
from p2p_labeldp.protocol.messages import Report
from p2p_labeldp.protocol.peer.resampling import Exchange
from p2p_labeldp.protocol.peer.state import Participant
from p2p_labeldp.protocol.roster import OpenedRoster


@dataclass
class Part:
    """Data of a peer that has accepted a roster."""

    roster: OpenedRoster
    exchange: Exchange
    closing: ReadyRecords
    able: bool  # the released name of ``able_to_answer_all``
    report: Report | None = None
    last_failure: Reason = Reason.MATE_TIMEOUT
    silent: list[bytes] = field(default_factory=list)  # called members that have not confirmed their call
    since: float = 0.0  # when the roster was accepted
    probed: list[bytes] | None = None  # without the stand-in; None before the first calls

    @property
    def able_to_answer_all(self) -> bool:
        """Whether the peer could answer all label requests: it had its roster in time and was not suspended."""
        return self.able

    @able_to_answer_all.setter
    def able_to_answer_all(self, able: bool) -> None:
        self.able = able

    def erase(self) -> None:
        """Forgets the report. The peer calls this if a released program has set a plain ``Part`` as its ``part``."""
        self.report = None


def part_of(peer: Participant) -> Part:
    """Returns the data of a peer that has accepted a roster without ``adversary``."""
    assert isinstance(peer.rule, Part)
    return peer.rule
