"""Rounds on the virtual network whose phases end as soon as all peers are done."""

from p2p_labeldp.events import Outcome
from p2p_labeldp.protocol.manifest import Deadlines
from support.rounds.faulty_peers import Scene
from support.rounds.synthetic_round import make_round

SIZES = 12, 8
PEERS = sum(SIZES)
REPORTED = (Outcome.REPORTED, None)
LATEST = Deadlines(join=16.0, exchange=24.0, closing=32.0, report=40.0)


class Losing:
    """A peer that some messages do not reach. ``lost`` is a function of message and ``now``."""

    def __init__(self, machine, lost):
        self._machine, self._lost = machine, lost

    def __getattr__(self, name):
        return getattr(self._machine, name)

    def receive(self, message, sender, now):
        return None if self._lost(message, now) else self._machine.receive(message, sender, now)


def losing(lost, of=range(PEERS)):
    """The argument ``made`` of a scene in which these peers lose messages."""
    return lambda ordinal, machine: Losing(machine, lost) if ordinal in of else None


def scene(seed=1, *, sizes=SIZES, quorum=None, terms=None, adversary="curious", **changes):
    quorum = sum(sizes) if quorum is None else quorum
    run = make_round(seed=seed, sizes=sizes, deadlines=LATEST, quorum=quorum, adversary=adversary, **(terms or {}))
    return Scene(run, **changes)
