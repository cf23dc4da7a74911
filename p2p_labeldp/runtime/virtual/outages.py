"""Says when a simulated peer is offline.

Outages and the times between them are exponentially distributed, so a peer is a Markov chain with two states. The two
classes sample this same chain. A network in one process uses ``DrawnOutages``, on whose draws the results of its seeds
depend. Processes need ``ScheduledOutages``, because they must agree on who is offline without talking to each other.
"""

import math
import random
from functools import lru_cache

_DRAWS_PER_SLOT = 4.0  # on average
_CACHED_SLOTS = 1 << 12


class DrawnOutages:
    """Peers that are offline for ``fraction`` of the time, in outages of the mean length ``seconds``.

    A peer's state depends only on its state at the last query, so the outages in between need not be drawn.
    """

    def __init__(self, fraction: float, seconds: float, rng: random.Random) -> None:
        self._offline_fraction = fraction
        self._seconds = seconds
        self._rng = rng
        self._last_answers: dict[int, tuple[float, bool]] = {}  # the time, and whether the peer was offline then

    def is_offline(self, peer: int, now: float) -> bool:
        """Draws whether a peer is in an outage. The times of successive calls must not decrease."""
        fraction = self._offline_fraction
        asked_at, was_offline = self._last_answers.get(peer, (-math.inf, False))
        memory = math.exp((asked_at - now) / (self._seconds * (1 - fraction)))
        offline = self._rng.random() < fraction + (was_offline - fraction) * memory
        self._last_answers[peer] = now, offline
        return offline


class ScheduledOutages:
    """Like ``DrawnOutages``, but each answer follows from ``seed`` alone, and not from earlier queries.

    It uses uniformization: at the points of a Poisson process, the state is drawn afresh, regardless of the state
    before. Only the latest of these draws matters. To find it quickly, however short the outages are, time is cut into
    slots, and the draws of each slot come from a generator of its own.
    """

    def __init__(self, fraction: float, seconds: float, seed: int) -> None:
        self._offline_fraction = fraction
        self._seed = seed
        seconds_between_draws = seconds * (1 - fraction)  # a draw ends an outage with the probability 1 - fraction
        self._slot_seconds = _DRAWS_PER_SLOT * seconds_between_draws

    def is_offline(self, peer: int, now: float) -> bool:
        """Returns whether a peer is in an outage."""
        now_in_slots = now / self._slot_seconds
        slot = math.floor(now_in_slots)
        while True:
            for offset, uniform in _draws_in_slot(self._seed, peer, slot):
                if slot + offset <= now_in_slots:
                    return uniform < self._offline_fraction
            slot -= 1


@lru_cache(maxsize=_CACHED_SLOTS)
def _draws_in_slot(seed: int, peer: int, slot: int) -> list[tuple[float, float]]:
    """Returns each draw's offset in the slot and its uniform number, both between 0 and 1. The latest comes first."""
    rng = random.Random(f"{seed} {peer} {slot}")  # noqa: S311  no secret
    draws = []
    offset = 1 - rng.expovariate(_DRAWS_PER_SLOT)
    while offset >= 0:
        draws.append((offset, rng.random()))
        offset -= rng.expovariate(_DRAWS_PER_SLOT)
    return draws
