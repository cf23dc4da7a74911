"""The alarms of a node.

A party of the label protocol has a handful of timers, and ``StateMachine`` searches them all for the next one. A user's
node may set an alarm for each of 10,000 jobs, so its alarms are in a heap, and those that have fired are forgotten.
"""

import heapq
import math
from collections.abc import Callable

type Handler = Callable[[float], object]


class Alarms:
    """Named alarms. They fire in the order of their times and, at the same time, in the order of their names.

    Attributes:
        next: Time of the earliest alarm, or infinity.
    """

    __slots__ = ("_heap", "_set", "next")

    def __init__(self) -> None:
        self.next = math.inf
        self._set: dict[str, tuple[float, Handler]] = {}
        self._heap: list[tuple[float, str]] = []  # also of replaced alarms, which are dropped when they reach the top

    def set(self, name: str, at: float, handler: Handler) -> None:
        """Sets an alarm. It replaces an earlier one of the same name."""
        replaces = name in self._set
        self._set[name] = at, handler
        heapq.heappush(self._heap, (at, name))
        if replaces:
            self._drop_replaced()
        self.next = self._heap[0][0]

    def pop(self) -> tuple[str, float, Handler]:
        """Removes the earliest alarm, and returns its name, its time and its handler."""
        heap = self._heap
        at, handler = self._set.pop(name := heapq.heappop(heap)[1])
        if len(heap) > len(self._set):
            self._drop_replaced()
        self.next = heap[0][0] if heap else math.inf
        return name, at, handler

    def _drop_replaced(self) -> None:
        heap = self._heap
        alarms = self._set
        if len(heap) > 2 * len(alarms):  # a timeout that each heartbeat postpones would otherwise fill the heap
            heap[:] = sorted((at, name) for name, (at, _) in alarms.items())
        while heap:
            due, name = heap[0]
            if name in alarms and alarms[name][0] == due:
                break
            heapq.heappop(heap)
