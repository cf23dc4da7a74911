"""Finds out who has selected whom in a simulated round."""

from p2p_labeldp.events import Outcome, Reason
from support.rounds.faulty_peers import Scene

REPORTED, NOT_IN_POOL = (Outcome.REPORTED, None), (Outcome.ABSTAINED, Reason.NOT_IN_POOL)


def askers_of(scene, member):
    return {peer for peer, asked in scene.selections().items() if asked == member}


def popular(run):
    """Returns a round without faults, and the peer that most others selected."""
    scene = Scene(run).play()
    assert set(scene.ends().values()) == {REPORTED}
    member = max(range(len(run)), key=lambda i: len(askers_of(scene, i) - {i}))
    return scene, member, askers_of(scene, member)
