"""Progress messages of a deployed learner. They are plain lines, so that they also suit the log of a container.

While clusters wait for missing members, the lines say for whom, and ``waiting_lines`` says what will happen. There is a
line at least once a minute. Only after an hour without any change do they become rare, because such a wait can last
days. A line of progress fits into one row of Compose's ``up``.
"""

from __future__ import annotations

import asyncio
import math
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING

from p2p_labeldp.events import SHORT_ID, Accepted, Event, Pooled, Signed
from p2p_labeldp.experiment.real_round import low_turnout, shard_hint
from p2p_labeldp.experiment.real_round.waiting_lines import Forecast, describe_delay, in_about, is_new_delay
from p2p_labeldp.network.round_metrics import RoundStatus, unix_time
from p2p_labeldp.protocol.learner.collector import Collector
from p2p_labeldp.protocol.learner.discovery.postponement import RosterDelay
from p2p_labeldp.protocol.learner.state import PhaseProgress
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.address import NOWHERE, Address, authority
from p2p_labeldp.user_io import wording
from p2p_labeldp.user_io.wording import StatusLine, clock_time, counted, duration, stamped

if TYPE_CHECKING:
    from p2p_labeldp.network.process_context import HostWatcher
    from p2p_labeldp.runtime.sockets.host import Host

_MAX_LISTED = 10  # clusters with a line of their own, and hosts in such a line
_WAITING_LINE_SECONDS = 55.0  # below a minute, because timers fire late in a busy learner
_LONG_WAIT_SECONDS = 3600.0
_number = partial(counted, separators=True)


@dataclass(frozen=True, slots=True, kw_only=True)
class OperatorMessages:
    """Where the lines for a learner's operator go, and the parts of them that depend on how the learner was started.

    Args:
        say: Gets the lines of progress.
        on_warning: Gets the lines about ignored settings, a single cluster, and clusters that wait for missing members
            or are not merged. By default ``say`` does.
        how_to_end: Tells the operator in those lines what ends the round.
        joined_text: Returns who has joined, or None if their number is enough.
    """

    say: Callable[[str], None]
    on_warning: Callable[[str], None] | None = None
    how_to_end: str = "stop the learner"
    joined_text: Callable[[], str | None] = lambda: None

    def warn(self, line: str) -> None:
        """Passes on a line that needs the operator's attention."""
        (self.on_warning or self.say)(line)


class LearnerStatus:
    """Reports progress every 10 to 15 seconds unless it has long been stalled, and joins and phases at once.

    Args:
        deadlines: Those of the manifest. Phases can end earlier.
        watcher: Also gets the learner's host, unless it is None.
        grace_period: Seconds by which the round can outlast its deadlines.
        meanwhile: Called with the learner and ``now``, whenever it is seen to wait.
    """

    def __init__(
        self,
        deadlines: Deadlines,
        messages: OperatorMessages,
        watcher: HostWatcher | None = None,
        *,
        grace_period: float = 0.0,
        meanwhile: Callable[[Collector, float], None] = lambda _collector, _now: None,
    ) -> None:
        self._deadlines = deadlines
        self._messages = messages
        self._watcher = watcher
        self._grace_period = grace_period
        self._meanwhile = meanwhile
        self._awaited: dict[int, list[bytes]] = {}
        self._forecast = Forecast()
        self._said_forecast = Forecast()
        self._joining_ends_at: float | None = None
        self._state = ""
        self._changed_at = 0.0
        self._said_members = 0
        self._rosters: dict[int, Signed] = {}
        self._pooled: set[int] = set()
        self._reports = 0
        self._percent_of_calls = 0  # the highest so far, because the estimate falls whenever a poll is late
        self._said_last_roster = False
        self._delay: RosterDelay | None = None
        self._said_delay: RosterDelay | None = None
        self._said_of_absence = False
        self._said_of_merging = False
        self._line = StatusLine()
        self._said_phase = ""
        self._latest: RoundStatus | None = None
        self._host: Host | None = None

    def latest(self) -> RoundStatus | None:
        """Returns the numbers of the latest line of progress, for the metrics; None before the first."""
        return self._latest

    def watch(self, host: Host) -> None:
        """Takes the host that runs the learner. It knows the round's time, and how many peers have joined."""
        self._host = host
        if self._watcher is not None:
            self._watcher.watch(host)

    def count_event(self, event: Event) -> None:
        """Counts an event of the learner."""
        match event:
            case Signed():
                self._rosters[event.cluster] = event
            case Pooled():
                self._pooled.add(event.cluster)
            case Accepted():
                self._reports += 1

    async def report_periodically(self) -> None:
        """Reports the state of the round at intervals, until it is cancelled."""
        while True:
            await asyncio.sleep(wording.SECONDS_BETWEEN_LOOKS)
            if self._host is not None and self._host.unready is None:
                machine = self._host.machine
                progress = machine.find_progress(self._host.now) if isinstance(machine, Collector) else None
                expected = machine.opened.manifest.quorum if isinstance(machine, Collector) else 0
                if self._grace_period and isinstance(machine, Collector):
                    self.report_waits(machine, self._host.now)  # first, because the next line repeats its forecast
                self.report_progress(self._host.now, joined=self._host.records, expected=expected, progress=progress)
            self.report_merging()

    def report_merging(self) -> None:
        """Says once that small clusters were merged, or why they were not."""
        collector = None if self._host is None else self._host.machine
        if not isinstance(collector, Collector) or self._said_of_merging:
            return
        grouping = collector.grouping
        self._said_of_merging = bool(grouping.unions) or grouping.is_declined
        if grouping.unions:
            peers = _number(sum(map(len, grouping.unions)), "peer")
            self._messages.say(
                f"note: clusters were too small, so {peers} are in {_number(len(grouping.unions), 'merged roster')}"
            )
        elif grouping.is_declined:
            self._messages.warn("warning: " + low_turnout.explain_declined_merging(grouping))

    def report_progress(
        self, now: float, *, joined: int, expected: int = 0, progress: PhaseProgress | None = None
    ) -> None:
        """Emits a progress message if one is due, ``now`` seconds after the round opened.

        ``expected`` is 0 if the round does not know how many peers will come.
        """
        phase = self._phase(progress)
        state = f"{phase}: {self._describe_phase(phase, joined, expected, progress)}"
        if state != self._state:
            self._state = state
            self._changed_at = now
        yet_to_join = max(expected - joined, 0) if phase == "join" else 0
        self._latest = RoundStatus(
            phase=phase,
            joined=joined,
            expected=expected,
            awaited=yet_to_join + sum(map(len, self._awaited.values())),
            progressed_at=unix_time(self._changed_at, now=now),
            deadline=unix_time(self._next_deadline(now), now=now),
        )
        shard_hint.say_once(self._messages.say, stalled_seconds=now - self._changed_at)
        self._say_progress(now, phase, is_working=progress is not None)

    def _say_progress(self, now: float, phase: str, *, is_working: bool) -> None:
        """Says the counts and what comes next, if a line is due.

        If both do not fit into one row, the line has the counts while they change, and otherwise what comes next. The
        names of people who have joined are never dropped, because they are for a terminal and not for Compose.
        """
        state = self._state
        is_news = state != self._line.said
        is_urgent = phase == "join" or phase != self._said_phase
        if not self._line.is_due(state, now, self._longest_silence(now - self._changed_at), urgent=is_urgent):
            return
        self._said_phase = phase
        if self._members != self._said_members:
            self._said_members = self._members
            self._messages.say(
                stamped(now, f"{_number(self._members, 'peer')} in {_number(len(self._rosters), 'roster')}")
            )
        if is_working and now < self._changed_at + waiting.SLOW_SECONDS:
            # A limit that is hours away would be taken for the time that is left.
            self._messages.say(stamped(now, state))
            return
        future = self._describe_future(now)
        line = stamped(now, f"{state}; {future}")
        has_names = phase == "join" and self._messages.joined_text() is not None
        if len(line) > wording.LINE_COLUMNS and not has_names:
            line = stamped(now, state if is_news else future)
        self._messages.say(line)

    def _is_joining(self, now: float) -> bool:
        return not self._rosters and now < self._deadlines.join

    def _next_deadline(self, now: float) -> float:
        """Returns the time at which the learner will go on or give up, if nothing changes before."""
        if self._delay is not None:
            return self._delay.until
        if not self._is_joining(now):
            return self._forecast.goes_on_at or self._deadlines.report + self._grace_period
        return min(self._joining_ends_at or math.inf, self._deadlines.join)

    def _describe_future(self, now: float) -> str:
        deadline = self._next_deadline(now)
        if self._delay is not None:
            return f"the rosters wait up to {duration(deadline - now)} for {_number(self._delay.peers, 'peer')}"
        if not self._is_joining(now):
            return self._forecast.summary(now) or f"the round ends within {duration(deadline - now)}"
        if deadline < self._deadlines.join:
            return f"without more peers, joining ends {in_about(deadline - now)}"
        return f"time to join: {duration(deadline - now)}"

    def _longest_silence(self, unchanged_seconds: float) -> float:
        if not self._grace_period or unchanged_seconds <= waiting.SLOW_SECONDS:
            return wording.MOST_SILENT_SECONDS
        return _WAITING_LINE_SECONDS if unchanged_seconds <= _LONG_WAIT_SECONDS else waiting.GONE_SECONDS

    def report_waits(self, collector: Collector, now: float) -> None:
        """Says which clusters wait, for whom, and what they will do, if that has changed.

        With relaying, it adds the roster deadline.
        """
        self._report_absence(collector, now)
        self._joining_ends_at = collector.foresee_end_of_joining()
        awaited = collector.find_blocking_members(now)
        before = self._awaited
        self._awaited = awaited
        changed = [cluster for cluster, members in awaited.items() if members != before.get(cluster)]
        for cluster in changed[:_MAX_LISTED]:
            size = len(collector.rosters[cluster].members)
            places = _describe_members(collector, awaited[cluster])
            missing = f"{len(awaited[cluster])} of {size} members"
            self._messages.warn(stamped(now, f"cluster {cluster} waits for {missing}: {places}"))
        self._forecast = Forecast.of(collector, awaited, now)
        if changed or self._forecast.differs_from(self._said_forecast):
            self._said_forecast = self._forecast
            for line in self._forecast.lines(now, how_to_end=self._messages.how_to_end):
                self._messages.warn(stamped(now, line))
        if (manifest := collector.opened.manifest).mail and (changed or not self._said_last_roster):
            self._said_last_roster = True
            last = clock_time(manifest.last_roster_at - now)
            line = f"a peer must have its roster by {last}; after that it refuses the round, and keeps its label"
            (self._messages.warn if changed else self._messages.say)(stamped(now, line))
        if awaited:
            self._meanwhile(collector, now)

    def _report_absence(self, collector: Collector, now: float) -> None:
        """Says why the rosters wait whenever the cause or its end changes, and once whom they have left out."""
        self._delay = collector.find_roster_delay(now)
        if self._delay is not None and is_new_delay(self._delay, self._said_delay):
            self._said_delay = self._delay
            self._messages.say(stamped(now, describe_delay(self._delay, now)))
        if collector.left_out and not self._said_of_absence:
            self._said_of_absence = True
            peers = _number(collector.left_out, "peer")
            self._messages.say(stamped(now, f"the rosters leave out {peers} that had stopped coming or found no room"))

    @property
    def _members(self) -> int:
        return sum(roster.size for roster in self._rosters.values())

    @property
    def _pools(self) -> int:
        """The number of clusters whose members must agree on a pool."""
        return sum(roster.adversary is not None for roster in self._rosters.values())

    def _phase(self, progress: PhaseProgress | None) -> str:
        if progress is not None and progress.work == "gossip":
            return "gossip"
        if not self._rosters:
            return "join"
        exchanging = progress is not None or len(self._pooled) < self._pools or not (self._pooled or self._reports)
        return "exchange" if exchanging else "report"

    def _describe_phase(self, phase: str, joined: int, expected: int, progress: PhaseProgress | None) -> str:
        if progress is not None and progress.work == "gossip":
            return f"{_number(joined, 'peer')}, {progress.done:,} of {_number(progress.total, 'cluster')} complete"
        if phase == "join":
            peers = f"{joined:,} of {_number(expected, 'peer')}" if expected else _number(joined, "peer")
            return self._messages.joined_text() or f"{peers} joined"
        if phase == "report":
            return f"{self._reports:,} of {_number(self._members, 'peer')}"
        counts = []
        if progress is not None:
            percent = 100 * progress.done // progress.total
            if progress.work == "calls":
                percent = self._percent_of_calls = max(percent, self._percent_of_calls)
            counts.append(f"{progress.work} {percent} %")
        if self._pools:
            counts.append(f"pools {len(self._pooled):,} of {self._pools:,}")
        return ", ".join([*counts, f"reports {self._reports:,}"])


def _describe_members(collector: Collector, members: list[bytes]) -> str:
    """Names members by their hosts, which an operator can look after. A host's only member gets its id and port too.

    Outbound-only members have only their ids.
    """
    by_host: dict[str, list[Address]] = {}
    for member in members:
        by_host.setdefault(collector.addresses[member].host, []).append(collector.addresses[member])
    ids = [place.peer_id.hex()[:SHORT_ID] for place in by_host.pop(NOWHERE[0], [])]
    descriptions = []
    if ids:
        listed_ids = ", ".join(ids[:_MAX_LISTED])
        if len(ids) > _MAX_LISTED:
            listed_ids += ", ..."
        descriptions.append(f"{len(ids)} without a port ({listed_ids})")
    for host, addresses in sorted(by_host.items()):
        if len(addresses) > 1:
            descriptions.append(f"{len(addresses)} at {host}")
        else:
            address = addresses[0]
            descriptions.append(f"{address.peer_id.hex()[:SHORT_ID]}@{authority(host, address.port)}")
    text = ", ".join(descriptions[:_MAX_LISTED])
    if len(descriptions) > _MAX_LISTED:
        text += f", and others at {len(descriptions) - _MAX_LISTED} hosts"
    return text
