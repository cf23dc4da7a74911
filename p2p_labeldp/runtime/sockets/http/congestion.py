"""Congestion control: a process opens fewer connections while the servers that it calls are overloaded.

A fixed number of connections bounds the load of one process, but not that of many. If fifty processes on one core each
keep 64 requests open, a request waits ten seconds at its server. Its sender then considers it lost and retries it.
Requests should rather wait in their own process, where they cost nothing and are not retried.

As in TCP Vegas, the sign of congestion is delay. The fastest response of a host gives its *base time*, and whatever a
later response of that host takes beyond that was spent in queues. Each host has a base time of its own, because a far
host would otherwise look like a near one that is overloaded. The window narrows if the median of these delays is too
long, so that a few busy servers do not slow down the requests to all others.

A base time can be wrong in two ways:

- It is too short if the route to the host has become longer. The delay then stays although the window has closed. If
  that goes on, the process forgets all base times and measures them again, as BBR does while it sends little.
- It is too long if the host was already busy at its first response, which may also be its only one. So no base time is
  longer than ``MAX_BASE_SECONDS``. Whatever the process has seen or forgotten, its window therefore closes before
  requests wait long enough to be retried.
"""

import math
from collections import OrderedDict, deque

QUEUEING_SECONDS = 1.0  # tolerated; the time of one link varies by less, and a request is retried only after 10 s
MAX_BASE_SECONDS = 4.0  # twice the three round trips of a new TLS connection over a geostationary satellite
MAX_HOSTS = 1 << 14  # with a base time; other parties choose the hosts
_MIN_CONNECTIONS = 2
_RECENT_RESPONSES = 15
# Change of the window with each response. All open requests respond before a change has any effect, so a whole
# connection for each would swing the window between its extremes.
_STEP = 0.25


class _RecentMedian:
    """The median of the latest values. It begins with zeros, so that the first few values do not decide alone."""

    def __init__(self) -> None:
        self.value = 0.0
        self._recent = deque([0.0] * _RECENT_RESPONSES, maxlen=_RECENT_RESPONSES)

    def add(self, value: float) -> None:
        self._recent.append(value)
        self.value = sorted(self._recent)[_RECENT_RESPONSES // 2]


class CongestionWindow:
    """Has the number of ``connections`` to use now, at most ``max_size``, and the ``typical_seconds`` of a response."""

    def __init__(self, max_size: int) -> None:
        self._size = float(max_size)
        self._max_size = max_size
        self._min_size = min(_MIN_CONNECTIONS, max_size)
        self._base_seconds: OrderedDict[str, float] = OrderedDict()  # by host; the latest to respond is last
        self._response_seconds = _RecentMedian()
        self._queueing_seconds = _RecentMedian()
        self._delayed_while_closed = 0

    @property
    def connections(self) -> int:
        return math.ceil(self._size)

    @property
    def typical_seconds(self) -> float:
        return self._response_seconds.value

    def note_response(self, host: str, seconds: float) -> None:
        """Takes the time of a response, and widens or narrows the window."""
        base_seconds = self._update_base_time(host, seconds)
        self._response_seconds.add(seconds)
        self._queueing_seconds.add(seconds - base_seconds)
        if self._queueing_seconds.value <= QUEUEING_SECONDS:
            self._widen()
        elif self._size > self._min_size:
            self._size = max(self._size - _STEP, self._min_size)
        else:
            self._doubt_base_times()

    def _update_base_time(self, host: str, seconds: float) -> float:
        base_seconds = min(self._base_seconds.pop(host, MAX_BASE_SECONDS), seconds)
        self._base_seconds[host] = base_seconds
        if len(self._base_seconds) > MAX_HOSTS:
            self._base_seconds.popitem(last=False)
        return base_seconds

    def _widen(self) -> None:
        self._size = min(self._size + _STEP, self._max_size)
        self._delayed_while_closed = max(self._delayed_while_closed - 1, 0)

    def _doubt_base_times(self) -> None:
        self._delayed_while_closed += 1
        if self._delayed_while_closed >= _RECENT_RESPONSES:  # none in the median is from a wider window
            self._base_seconds.clear()
            self._delayed_while_closed = 0
