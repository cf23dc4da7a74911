"""Rounds on the virtual network whose phases end as soon as all peers are done."""

from collections.abc import Callable, Collection, Mapping, Sequence
from typing import Any

from p2p_labeldp.events import Adversary
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.protocol.peer.peer import Peer
from p2p_labeldp.runtime.codec import Message
from p2p_labeldp.runtime.virtual.network import VirtualParty
from support.rounds.faulty_peers import Scene, Wrapper
from support.rounds.synthetic_round import make_round

SIZES = (12, 8)
PEERS = sum(SIZES)
LATEST = Deadlines(join=16.0, exchange=24.0, closing=32.0, report=40.0)

type LossRule = Callable[[Message, float], bool]
"""Gets a request and the time of its arrival, and returns whether it is lost."""


class LossyPeer(Wrapper):
    """A peer that some requests do not reach."""

    def __init__(self, machine: Peer, is_lost: LossRule) -> None:
        super().__init__(machine)
        self._is_lost = is_lost

    def receive(self, request: Message, sender: bytes, now: float) -> Message | None:
        if self._is_lost(request, now):
            return None
        return self.wrapped.receive(request, sender, now)


def lose_requests(is_lost: LossRule, to: Collection[int] = range(PEERS)) -> Callable[[int, Peer], VirtualParty]:
    """Returns the ``change_peer`` of a scene in which some requests to these peers are lost."""

    def change_peer(ordinal: int, machine: Peer) -> VirtualParty:
        return LossyPeer(machine, is_lost) if ordinal in to else machine

    return change_peer


def scene(
    seed: int = 1,
    *,
    sizes: Sequence[int] = SIZES,
    quorum: int | None = None,
    terms: Mapping[str, Any] | None = None,
    adversary: Adversary = "curious",
    **scene_options: Any,
) -> Scene:
    """Returns a round whose learner expects all peers, unless ``quorum`` is given. ``terms`` has further parameters."""
    if quorum is None:
        quorum = sum(sizes)
    local_round = make_round(
        seed=seed, sizes=sizes, deadlines=LATEST, quorum=quorum, adversary=adversary, **(terms or {})
    )
    return Scene(local_round, **scene_options)
