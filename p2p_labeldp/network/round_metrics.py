"""The metrics by which monitoring sees that a learner's round is stuck.

They repeat its lines of progress as numbers, so they reveal nothing more than these do.
"""

import time
from collections.abc import Iterator
from dataclasses import dataclass

from prometheus_client.core import GaugeMetricFamily


@dataclass(frozen=True, slots=True, kw_only=True)
class RoundStatus:
    """How far a round is. Times are Unix times.

    Args:
        expected: Number of peers that the round expects; 0 if it does not know.
        awaited: Number of peers that have yet to join, or later of the members for which their clusters wait.
        progressed_at: When the line of progress last changed.
        deadline: When the learner will go on or give up, if nothing changes before; None if it names no such time.
    """

    phase: str
    joined: int
    expected: int
    awaited: int
    progressed_at: float
    deadline: float | None


def unix_time(at: float, *, now: float) -> float:
    """Converts a time on a round's own clock, which shows ``now``. Whole seconds keep it equal between two looks."""
    return float(round(time.time() + at - now))


def gauges(status: RoundStatus) -> Iterator[GaugeMetricFamily]:
    """Yields the metrics of a round."""
    phase = GaugeMetricFamily("p2p_labeldp_phase", "The phase of the round, as a label.", labels=["phase"])
    phase.add_metric([status.phase], 1)
    yield phase
    numbers = {
        "peers_joined": ("Peers that have joined.", status.joined),
        "peers_expected": ("Peers that the round expects; 0 if it does not know.", status.expected),
        "peers_awaited": ("Peers that the round is waiting for.", status.awaited),
        "last_progress_timestamp_seconds": ("When the round last made progress.", status.progressed_at),
        "next_deadline_timestamp_seconds": ("When the learner will go on or give up.", status.deadline),
    }
    for name, (text, value) in numbers.items():
        if value is not None:
            yield GaugeMetricFamily(f"p2p_labeldp_{name}", text, value=value)
