"""The learner calls each deployed peer that asks for it. The peer then knows that others can reach its address.

An attacker can name any address. Therefore few calls are open at once, the next one is chosen at random, and one
address gets only a few in each gossip period. A failed call is not repeated: the peer asks again.
"""

from __future__ import annotations

import collections
import random
from collections.abc import Callable
from functools import partial

from p2p_labeldp.protocol.address import Address
from p2p_labeldp.protocol.learner.first_contacts import IDS_A_PLACE, FirstContacts
from p2p_labeldp.protocol.machine import StateMachine
from p2p_labeldp.protocol.messages import AnyMessage, Push, Topic

AT_ONCE = 16  # a quarter of the learner's connections
CALL_SECONDS = 5.0


class CallBacks:
    """Calls that peers have asked for.

    Args:
        machine: State machine of the learner, for requests.
        round_id: Id of the round.
        rng: Chooses the next calls.
        reached: Called with the address and ``now`` when a peer has replied.
    """

    def __init__(
        self, *, machine: StateMachine, round_id: bytes, rng: random.Random, reached: Callable[[Address, float], None]
    ) -> None:
        self._machine, self._reached = machine, reached
        self._call = Push(round_id, Topic.DIRECTORY, ())  # it changes nothing at the peer
        self._waiting = FirstContacts(rng)
        self._lately: collections.Counter[tuple[str, int]] = collections.Counter()
        self._open = 0

    def add(self, place: Address, now: float) -> None:
        """Calls ``place`` as soon as the limits allow it."""
        if self._lately[place.host, place.port] < IDS_A_PLACE and self._waiting.add(place):
            self._lately[place.host, place.port] += 1
            self._call_next(now)

    def new_period(self) -> None:
        """Allows calls to all addresses again."""
        self._lately.clear()

    def end(self) -> None:
        """Drops the calls that have not started."""
        self._waiting.take(len(self._waiting))

    def _call_next(self, now: float) -> None:
        for place in self._waiting.take(AT_ONCE - self._open):
            self._open += 1
            self._machine.send(place, self._call, partial(self._on_reply, place), now, now + CALL_SECONDS)

    def _on_reply(self, place: Address, reply: AnyMessage | None, _reason: str, now: float) -> None:
        self._open -= 1
        if reply is not None:
            self._reached(place, now)
        self._call_next(now)
