"""Detects equivocation by the learner (two rosters for one cluster, or two timetables), and gossips the proof."""

from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.errors import ProtocolError
from p2p_labeldp.events import Reason
from p2p_labeldp.legacy.closing_gossip import ClosingGossip
from p2p_labeldp.legacy.part import part_of
from p2p_labeldp.protocol.manifest import OpenedManifest
from p2p_labeldp.protocol.messages import MAX_ENVELOPE_BYTES, Contradiction, GetRoster, Message
from p2p_labeldp.protocol.peer.joining.early_phases import reply_to_get_roster
from p2p_labeldp.protocol.peer.state import Participant
from p2p_labeldp.protocol.roster import open_roster
from p2p_labeldp.protocol.timetable import open_timetable


def rosters_contradict(first: bytes, second: bytes, *, keys: KeyRing, opened: OpenedManifest, cluster: int) -> bool:
    """Whether two envelopes prove that the learner signed two rosters for one cluster of this round.

    Two different envelopes with the same content count too. Only the learner can create them, and they split the
    cluster, because label requests and reports contain the digest of the envelope.
    """
    if first == second:
        return False
    try:
        for envelope in (first, second):
            open_roster(envelope, keys=keys, opened=opened, cluster=cluster)
    except ProtocolError:
        return False
    return True


def timetables_contradict(first: bytes, second: bytes, *, keys: KeyRing, opened: OpenedManifest) -> bool:
    """Whether two envelopes prove that the learner signed two timetables for this round."""
    if first == second:
        return False
    try:
        for envelope in (first, second):
            open_timetable(envelope, keys=keys, opened=opened)
    except ProtocolError:
        return False
    return True


class RosterComparison:
    """Compares the peer's roster with those of other members."""

    def __init__(self, *, peer: Participant, gossip: ClosingGossip) -> None:
        self._peer = peer
        self._gossip = gossip
        self._proven = False

    def show(self, message: GetRoster) -> Message:
        """Replies with this peer's roster, so that another member can compare it."""
        return reply_to_get_roster(self._peer, message)

    def compare(self, envelope: bytes, now: float, *, timetable: bytes = b"") -> None:
        """Compares the roster and timetable of another member with this peer's."""
        if len(envelope) <= MAX_ENVELOPE_BYTES // 2:
            self.take_proof(Contradiction(part_of(self._peer).roster.envelope, envelope), now)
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
        if rosters_contradict(first, second, keys=peer.keys, opened=peer.opened, cluster=peer.cluster):
            about = "the learner signed two rosters for one cluster"
        elif timetables_contradict(first, second, keys=peer.keys, opened=peer.opened):
            about = "the learner signed two timetables"
        else:
            return
        self._proven = True
        members = peer.rule.roster.members if peer.rule is not None else ()
        self._gossip.spread(proof, members, now)
        if not peer.over and (peer.rule is None or peer.rule.report is None):
            peer.refuse(Reason.ROSTER_MISMATCH, about, now)
