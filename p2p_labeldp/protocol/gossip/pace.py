"""Decides how often a peer gossips.

Frequent gossip spreads records quickly, but is wasted once all members have all records. A peer cannot simply stop at
that point, because another peer may still join late. So it slows down instead. The unit of time is the manifest's
gossip *period*. After each tick without new records the pause doubles, up to ``SLOWEST`` periods. With a period of 1 s,
the pauses are about 1 s, 2 s, 3 s, 3 s and so on. A new record brings the pause back to 1 s, so the record of a late
peer still spreads quickly.

The pace also depends on what the learner does when all expected peers have joined:

* It can wait until gossip has finished (``learner.gossip_survey``). The slowest peer then delays the whole round, so
  peers keep the normal pace for a few more ticks. A peer rests once it knows that it has all the learner's records.
* It can sign the rosters at once, and send the members' records with them. Gossip is then needed only if some expected
  peers never come, so it stays slow until shortly before the join deadline.
"""

import random
from dataclasses import dataclass

from p2p_labeldp.protocol.machine import StateMachine
from p2p_labeldp.protocol.manifest import Manifest

SLOWEST = 3  # longest pause between exchanges without new records, in periods
_RESTING = 10  # pause of a peer that has the same records as the learner, in periods
_STEADY_TICKS = 2  # further ticks at the normal pace if the learner waits, because the slowest peer delays the rosters
JITTER = 0.75, 1.25  # random factor of each pause
FIRST_TICK_PERIODS = 1.5  # periods over which a phase's first exchanges are spread; all go to the same few hubs
TICKS_A_PHASE = 9  # about six exchanges bring all new records to all members
LAST_PERIODS = 12  # slow gossip ends this many periods before the join deadline
# Shortest pause, in multiples of the time that the last exchanges took. Without it, 455 peers on a busy computer sent
# 72,611 messages, and none reported.
BUSY_TIMES = 4.0
ALARM = "gossip"


def slow_until(manifest: Manifest) -> float:
    """Returns until when peers gossip at a reduced rate, in seconds since the round opened; 0 without a quorum."""
    return manifest.deadlines.join - LAST_PERIODS * manifest.gossip_period if manifest.quorum else 0.0


@dataclass(slots=True, kw_only=True)
class Pace:
    """Sets the gossip timer of a peer's state machine."""

    machine: StateMachine
    rng: random.Random
    period: float  # seconds between exchanges at the normal pace
    slow_until: float
    awaited: bool = False  # whether the learner waits for gossip
    quiet: int = 0  # ticks since the last new record
    reply_seconds: float = 0.0  # time that the last exchanges took, on average
    busy_times: float = BUSY_TIMES

    @property
    def is_idle(self) -> bool:
        """Whether the peer has had no new records for so long that its partners probably have the same set."""
        return self.quiet > self._steady_ticks

    @property
    def _steady_ticks(self) -> int:
        return _STEADY_TICKS if self.awaited else 0

    def wait(self, now: float, periods: int = 1) -> None:
        """Sets the next tick about so many periods from now."""
        self.machine.set_alarm(ALARM, now + self._jitter(periods))

    def slow_down(self, now: float, *, allowed: bool) -> None:
        """Sets the next tick. If it is ``allowed``, the pause is twice as long as the last one."""
        periods = min(1 << max(0, self.quiet - self._steady_ticks), SLOWEST) if allowed else 1
        self.quiet = min(self.quiet + 1, self._steady_ticks + SLOWEST)
        self.wait(now, SLOWEST if now < self.slow_until else periods)

    def rest(self, now: float) -> None:
        """Pauses until there are new records, or for ``_RESTING`` periods."""
        self.wait(now, _RESTING)

    def hasten(self, now: float) -> None:
        """Brings the next tick forward to about one period from now."""
        self.machine.hasten_alarm(ALARM, now + self._jitter(1))

    def restore(self, now: float) -> None:
        """Returns to the normal pace, because there are new records."""
        self.quiet = 0
        if now >= self.slow_until:
            self.hasten(now)

    def fit(self, now: float, *, within: float) -> None:
        """Speeds gossip up, if necessary, so that all records can spread in ``within`` seconds."""
        self.quiet = 0
        self.period = min(self.period, within / TICKS_A_PHASE)
        self.machine.set_alarm(ALARM, now + self.rng.random() * FIRST_TICK_PERIODS * self.period)

    def _jitter(self, periods: int) -> float:
        return max(periods * self.period, self.busy_times * self.reply_seconds) * self.rng.uniform(*JITTER)
