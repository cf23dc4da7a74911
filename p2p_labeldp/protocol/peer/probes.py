"""Probes: a peer reports only if it could reach random members of its cluster in time.

A learner can set a peer's round clock wrong or send it the roster late. All other members then refuse that peer's label
request, and the peer still answers itself, so a report would hold its own flipped label. A peer therefore probes a few
other members. It draws them independently of the member that it selected, and from a random stream of its own. A member
replies to a probe exactly when it would answer a label request. ``accounting.probes`` has the number of probes and what
a learner can still gain.

    silent    probed members that have not replied
    ready     the peer signs a ready record only if at most ``tolerated_silence`` members are silent
    report    the peer reports only if no silent member has signed a ready record: that member answered others
"""

from __future__ import annotations

from p2p_labeldp.accounting.probes import number_of_probes, tolerated_silence
from p2p_labeldp.protocol.gossip.directory import address_of
from p2p_labeldp.protocol.machine import Continuation
from p2p_labeldp.protocol.messages import AnyMessage, Done, Probe, Refusal
from p2p_labeldp.protocol.peer.state import Participant, PeerState
from p2p_labeldp.protocol.roster import OpenedRoster
from p2p_labeldp.randomness import Randomness, probes

ALARM = "probe"
REPEATS = 2  # probes that are sent while a label request waits for its answer: one lost message is not silence


def draw(roster: OpenedRoster, *, me: bytes, randomness: Randomness) -> list[bytes]:
    """Draws the members that a peer probes. The same roster gives the same ones, also after a restart."""
    others = [member for member in roster.members if member != me]
    number = number_of_probes(len(roster.members), roster.roster.holding_minimum)
    return probes(randomness, round_id=roster.roster.round_id, roster=roster.digest).sample(others, number)


class Probing:
    """Asks a few random members whether they would answer this peer's label request, and notes which confirm it.

    Args:
        peer: The peer in its exchange phase.
    """

    def __init__(self, peer: Participant) -> None:
        self._peer = peer
        self._due: dict[bytes, float] = {}  # when to send the next probe to a silent member, unless it replies before

    def begin(self, now: float) -> None:
        """Sends the first probes. They go out with the first label request, and do not depend on its result."""
        self._due = dict.fromkeys(self._peer.my.silent, now)
        self.on_probe(now)

    def on_probe(self, now: float) -> None:
        """Sends the probes that are due."""
        peer = self._peer
        roster = peer.my.roster
        for member in [member for member, at in self._due.items() if at <= now]:
            self._due[member] = now + peer.patience / REPEATS
            entry = peer.directory.find(member)
            if entry is not None:  # otherwise it was excluded since, and stays silent
                probe = Probe(roster.roster.round_id, roster.digest)
                peer.send(address_of(entry), probe, self._reply_of(member), now, peer.answer_by(now))
        if self._due:
            peer.set_alarm(ALARM, min(self._due.values()))

    def _reply_of(self, member: bytes) -> Continuation:
        def take(reply: AnyMessage | None, _reason: str, _now: float) -> None:
            peer = self._peer
            if peer.state is not PeerState.EXCHANGING:
                return
            if reply == Done() and member in peer.my.silent:  # a member can reply to several probes
                peer.my.silent.remove(member)
            if reply == Done() or (isinstance(reply, Refusal) and not reply.retry):
                self._due.pop(member, None)

        return take

    @property
    def passed(self) -> bool:
        """Whether enough probed members have replied for this peer to sign its ready record."""
        roster = self._peer.my.roster
        return len(self._peer.my.silent) <= tolerated_silence(len(roster.members), roster.roster.holding_minimum)
