"""Brings a peer of the hand-driven round to each stage of the round."""

from p2p_labeldp.events import Outcome, Reason
from p2p_labeldp.protocol.peer.peer import PeerState
from support.rounds.faulty_peers import Scene
from support.rounds.hand_driven_round import (
    DEADLINES,
    Driver,
    committed_peer,
    peer,
    peer_awaiting_roster,
)
from support.rounds.reporting_peer import reporting

REPORTED, NOT_IN_POOL = (Outcome.REPORTED, None), (Outcome.ABSTAINED, Reason.NOT_IN_POOL)


def askers_of(scene, member):
    return {peer for peer, asked in scene.selections().items() if asked == member}


def popular(run):
    """Returns a round without faults, and the peer that most others selected."""
    scene = Scene(run).play()
    assert set(scene.ends().values()) == {REPORTED}
    member = max(range(len(run)), key=lambda i: len(askers_of(scene, i) - {i}))
    return scene, member, askers_of(scene, member)


def joining():
    driver = Driver(peer())
    driver.start()
    return driver


def closing():
    driver = committed_peer()
    driver.run(DEADLINES.exchange)
    return driver


STAGES = {
    PeerState.JOINING: (joining, 1.0),
    PeerState.COMMITTING: (peer_awaiting_roster, DEADLINES.join + 3.2),
    PeerState.EXCHANGING: (committed_peer, DEADLINES.join + 3.2),
    PeerState.CLOSING: (closing, DEADLINES.exchange),
    PeerState.REPORTING: (lambda: reporting()[0], DEADLINES.report),
}
