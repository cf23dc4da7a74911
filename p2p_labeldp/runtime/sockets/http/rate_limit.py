"""Limits the rate of requests, per sender or in total, with token buckets.

A bucket holds at most ``burst`` tokens and regains ``per_second`` tokens a second. A request takes one. The state of a
bucket is one number, the time at which it will be full again (*generic cell rate algorithm*, ITU-T I.371). Full buckets
are not stored.
"""

import math
from collections import OrderedDict
from dataclasses import dataclass

from p2p_labeldp.errors import ConfigurationError

CAPACITY = 1 << 14  # buckets; an attacker with more keys is limited by the rate of all senders


@dataclass(frozen=True, slots=True, kw_only=True)
class Rate:
    """A token bucket: ``per_second`` requests are sustained, and ``burst`` can come at once after a pause."""

    per_second: float
    burst: float

    def __post_init__(self) -> None:
        if isinstance(self.per_second, bool) or not 0 < self.per_second < math.inf:
            raise ConfigurationError(f"{self.per_second} given; more than 0 is needed", field="per_second")
        if isinstance(self.burst, bool) or not 1 <= self.burst < math.inf:
            raise ConfigurationError(f"{self.burst} given; 1 or more is needed", field="burst")


class Limiter:
    """Rate limiter with one token bucket for each key, for example for each sender.

    Above ``capacity`` stored buckets, the least recently used one is dropped, as if it were full.
    """

    def __init__(self, rate: Rate, *, capacity: int = CAPACITY) -> None:
        self._rate = rate
        self._capacity = capacity
        self._full_at: OrderedDict[bytes, float] = OrderedDict()

    def __len__(self) -> int:
        return len(self._full_at)

    def charge(self, key: bytes, now: float) -> float:
        """Takes a token and returns 0. If there is none, returns the seconds until there is one.

        ``now`` is in seconds of any clock that is never set back.
        """
        full_at = max(self._full_at.get(key, now), now) + 1 / self._rate.per_second
        wait = full_at - now - self._rate.burst / self._rate.per_second
        if wait > 1e-9:  # less is a rounding error
            return wait
        self._full_at[key] = full_at
        self._full_at.move_to_end(key)
        if len(self._full_at) > self._capacity:
            self._forget(now)
        return 0.0

    def _forget(self, now: float) -> None:
        """Drops the least recently used buckets as long as they are full. If still above capacity, drops one more."""
        while (oldest := next(iter(self._full_at.items())))[1] <= now:
            del self._full_at[oldest[0]]
        if len(self._full_at) > self._capacity:
            self._full_at.popitem(last=False)
