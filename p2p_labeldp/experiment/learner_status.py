"""Lines of progress of a real learner. They are plain lines, so that they also suit the log of a container."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Callable
from typing import TYPE_CHECKING

from p2p_labeldp.events import Accepted, Event, Pooled, Signed
from p2p_labeldp.protocol.manifest import Deadlines

if TYPE_CHECKING:
    from p2p_labeldp.network.host import Host
    from p2p_labeldp.network.peers import HostWatcher

_SECONDS_BETWEEN_LOOKS = 2.0  # so that thousands of reports do not cause thousands of lines
_MOST_SILENT_SECONDS = 15.0


class LearnerStatus:
    """Says how far a round is whenever that has changed, and at least every 15 seconds.

    Args:
        deadlines: Those of the manifest. Phases can end earlier.
        say: Gets each line.
        watcher: Also gets the learner's host, unless it is None.
    """

    def __init__(self, deadlines: Deadlines, say: Callable[[str], None], watcher: HostWatcher | None = None) -> None:
        self._deadlines, self._say, self._watcher = deadlines, say, watcher
        self._rosters: dict[int, Signed] = {}
        self._pooled: set[int] = set()
        self._reports = 0
        self._said, self._said_at = "", -math.inf
        self._host: Host | None = None

    def watch(self, host: Host) -> None:
        """Takes the host that runs the learner. It knows the round's time, and how many peers have joined."""
        self._host = host
        if self._watcher is not None:
            self._watcher.watch(host)

    def hear(self, event: Event) -> None:
        """Counts an event of the learner."""
        match event:
            case Signed():
                self._rosters[event.cluster] = event
            case Pooled():
                self._pooled.add(event.cluster)
            case Accepted():
                self._reports += 1

    async def follow(self) -> None:
        """Looks at the round at intervals, until it is cancelled."""
        while True:
            await asyncio.sleep(_SECONDS_BETWEEN_LOOKS)
            if self._host is not None and self._host.unready is None:
                self.look(self._host.now, joined=self._host.records)

    def look(self, now: float, *, joined: int) -> None:
        """Says a line if one is due, ``now`` seconds after the round opened."""
        state = self._state(joined)
        if state == self._said and now + _SECONDS_BETWEEN_LOOKS < self._said_at + _MOST_SILENT_SECONDS:
            return
        self._said, self._said_at = state, now
        joining = not self._rosters and now < self._deadlines.join
        left = max(0, math.ceil((self._deadlines.join if joining else self._deadlines.report) - now))
        self._say(f"{now:4.0f} s  {state}; {'joining' if joining else 'the round'} ends within {left} s")

    def _state(self, joined: int) -> str:
        if not self._rosters:
            return f"join: {_number(joined, 'peer')} joined"
        members = sum(roster.size for roster in self._rosters.values())
        pools = sum(roster.adversary is not None for roster in self._rosters.values())
        exchanging = len(self._pooled) < pools or not (self._pooled or self._reports)
        counts = [f"{_number(members, 'peer')} in {_number(len(self._rosters), 'roster')}"]
        if pools:
            counts.append(f"{len(self._pooled):,} of {_number(pools, 'pool')} fixed")
        return f"{'exchange' if exchanging else 'report'}: {', '.join(counts)}, {_number(self._reports, 'report')}"


def _number(count: int, noun: str) -> str:
    return f"{count:,} {noun}{'s' * (count != 1)}"
