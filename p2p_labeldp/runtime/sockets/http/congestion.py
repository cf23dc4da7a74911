"""Congestion control: a process opens fewer connections while the servers that it calls are overloaded.

A fixed number of connections bounds the load of one process, but not that of many. If fifty processes on one core each
keep 64 requests open, a request waits ten seconds at its server. Its sender then considers it lost and retries it.
Requests should rather wait in their own process, where they cost nothing and are not retried.

As in TCP Vegas, the sign of congestion is delay. The fastest response so far gives the base round-trip time, and
whatever a typical response takes beyond that was spent in queues. So a long distance alone does not reduce the
connections. The typical time is a median, because a few slow servers must not slow down the requests to all others.
"""

import math
from collections import deque

QUEUEING_SECONDS = 1.0  # tolerated; links around the world differ by less, and a request is retried only after 10 s
_MIN_CONNECTIONS = 2
_RECENT_RESPONSES = 15
# Change of the window with each response. All open requests respond before a change has any effect, so a whole
# connection for each would swing the window between its extremes.
_STEP = 0.25


class CongestionWindow:
    """Has the number of ``connections`` to use now, at most ``max_size``, and the ``typical_seconds`` of a response."""

    def __init__(self, max_size: int) -> None:
        self.typical_seconds = 0.0
        self._size = float(max_size)
        self._max_size = max_size
        self._min_size = min(_MIN_CONNECTIONS, max_size)
        self._fastest_seconds = math.inf
        # It begins with zeros, so that the first few responses do not decide alone.
        self._recent_seconds = deque([0.0] * _RECENT_RESPONSES, maxlen=_RECENT_RESPONSES)

    @property
    def connections(self) -> int:
        return math.ceil(self._size)

    def note_response(self, seconds: float) -> None:
        """Takes the time of a response, and widens or narrows the window."""
        self._fastest_seconds = min(self._fastest_seconds, seconds)
        self._recent_seconds.append(seconds)
        self.typical_seconds = sorted(self._recent_seconds)[_RECENT_RESPONSES // 2]
        if self.typical_seconds > self._fastest_seconds + QUEUEING_SECONDS:
            self._size = max(self._size - _STEP, self._min_size)
        else:
            self._size = min(self._size + _STEP, self._max_size)
