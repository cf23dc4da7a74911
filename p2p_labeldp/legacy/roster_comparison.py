"""Detects a learner that signs two rosters for one cluster, or two timetables, and spreads the proof."""

from p2p_labeldp.events import Reason
from p2p_labeldp.protocol import roster
from p2p_labeldp.protocol import timetable as timetables
from p2p_labeldp.protocol.gossip.dissemination import Dissemination
from p2p_labeldp.protocol.messages import MAX_ENVELOPE_BYTES, Contradiction, GetRoster, Message
from p2p_labeldp.protocol.peer.early_phases import shown_roster
from p2p_labeldp.protocol.peer.state import Participant


class RosterComparison:
    """Compares the peer's roster with those of other members."""

    def __init__(self, *, peer: Participant, gossip: Dissemination) -> None:
        self._peer = peer
        self._gossip = gossip
        self._proven = False

    def show(self, message: GetRoster) -> Message:
        """Replies with this peer's roster, so that another member can compare it."""
        return shown_roster(self._peer, message)

    def compare(self, envelope: bytes, now: float, *, timetable: bytes = b"") -> None:
        """Compares the roster and timetable of another member with this peer's."""
        if len(envelope) <= MAX_ENVELOPE_BYTES // 2:
            self.take_proof(Contradiction(self._peer.my.roster.envelope, envelope), now)
        if timetable:
            self.take_proof(Contradiction(self._peer.timetable, timetable), now)

    def take_proof(self, proof: Contradiction, now: float) -> None:
        """Verifies a proof that the learner signed two rosters or timetables, spreads it and refuses the round.

        An invalid proof is ignored. With two rosters, members would disagree on who belongs to the cluster, and the
        guarantee would not hold.
        """
        peer, first, second = self._peer, proof.first, proof.second
        if self._proven:
            return
        if roster.contradict(first, second, keys=peer.keys, opened=peer.opened, cluster=peer.cluster):
            about = "the learner signed two rosters for one cluster"
        elif timetables.contradict(first, second, keys=peer.keys, opened=peer.opened):
            about = "the learner signed two timetables"
        else:
            return
        self._proven = True
        members = peer.part.roster.members if peer.part is not None else ()
        self._gossip.spread(proof, members, now)
        if not peer.over and (peer.part is None or peer.part.report is None):
            peer.refuse(Reason.ROSTER_MISMATCH, about, now)
