"""What the rest of a peer can ask of the rule that its roster names. Today's rules extend ``PoolRule``."""

from typing import Protocol

from p2p_labeldp.protocol.messages import Call, Message, Report
from p2p_labeldp.protocol.peer.resampling import Exchange
from p2p_labeldp.protocol.peer.restart import Past
from p2p_labeldp.protocol.roster import OpenedRoster


class RosterRule(Protocol):
    """What a peer does from the acceptance of its roster to its outcome. The roster says which rule applies."""

    roster: OpenedRoster
    exchange: Exchange

    @property
    def report(self) -> Report | None:
        """The peer's report, from the moment when it is sent."""

    @property
    def takes_timetable(self) -> bool:
        """Whether the peer can still follow earlier deadlines than those of the manifest."""

    @property
    def needed_until(self) -> float:
        """Time until which other members need this peer's replies, even after it has its outcome."""

    def begin(self, now: float) -> None:
        """Schedules the calls. It is called when the roster is stored, and again when a timetable is."""

    def resume(self, past: Past, now: float) -> None:
        """Continues after a restart, in place of ``begin``."""

    def reply(self, message: Call, sender: bytes, now: float) -> Message:
        """Replies to the call of a member."""

    def on_news(self, now: float) -> None:
        """Called when gossip has brought new records."""

    def erase(self) -> None:
        """Forgets what it knows about the exchange, because the peer has its outcome."""
