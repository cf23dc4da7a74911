"""Faults of a simulated round, as data.

A party is the index of a peer, ``LEARNER``, or ``STRANGER``. Times are in seconds. ``start`` counts from the opening of
the round.
"""

from __future__ import annotations

from typing import TypeAlias

import msgspec

LEARNER = -1
STRANGER = -2  # a malicious peer that is not part of the round


class Fault(msgspec.Struct, frozen=True, kw_only=True, tag_field="fault"):
    """Base class of all faults."""


class Latency(Fault, frozen=True, tag="latency"):
    """Messages take longer than usual, by a random time with distribution ``law``.

    ``uniform`` has the maximum ``seconds``, ``exponential`` the mean ``seconds``, and ``pareto`` the minimum
    ``seconds`` (index 1.5). Pareto delays are mostly short, but a few exceed every timeout.
    """

    law: str
    seconds: float


class Loss(Fault, frozen=True, tag="loss"):
    """Each request and each reply is lost with this probability."""

    probability: float


class Duplication(Fault, frozen=True, tag="duplication"):
    """A request arrives twice with this probability, the second time up to ``seconds`` later."""

    probability: float
    seconds: float


class Reordering(Fault, frozen=True, tag="reordering"):
    """A message is delayed with this probability by up to ``seconds``, so that later messages overtake it."""

    probability: float
    seconds: float


class Partition(Fault, frozen=True, tag="partition"):
    """All messages between ``sources`` and ``targets`` are lost for ``seconds``, beginning at ``start``.

    With ``one_way``, messages from ``targets`` to ``sources`` arrive. Requests from ``targets`` then get no reply.
    """

    start: float
    seconds: float
    sources: tuple[int, ...]
    targets: tuple[int, ...]
    one_way: bool


class Crash(Fault, frozen=True, tag="crash"):
    """A party crashes, as with ``kill -9``, at one of its effects: sending a request, or storing or logging an event.

    Args:
        effect: Number of the effect, counted from 0 over all restarts.
        about: If given, only stored events with this class name are counted.
        before: Whether the party crashes before the effect is carried out, instead of after it.
        away: Seconds until the party restarts. With None, it stays down.
        moved: Whether the party restarts at another address.
    """

    party: int
    effect: int
    about: str
    before: bool
    away: float | None
    moved: bool


class Stop(Fault, frozen=True, tag="stop"):
    """A party's process is suspended for ``seconds``. Then it handles everything that has arrived meanwhile."""

    party: int
    start: float
    seconds: float


class Skew(Fault, frozen=True, tag="skew"):
    """A party's clock is ahead by ``seconds``, or behind if the number is negative."""

    party: int
    seconds: float


class SlowDisk(Fault, frozen=True, tag="slow disk"):
    """A party needs ``seconds`` to persist an event, and does nothing else during this time."""

    party: int
    seconds: float


class Lie(Fault, frozen=True, tag="lie"):
    """A party is malicious. ``how`` names its attack; the module ``misbehaviour`` lists the names."""

    party: int
    how: str


AnyFault: TypeAlias = Latency | Loss | Duplication | Reordering | Partition | Crash | Stop | Skew | SlowDisk | Lie
