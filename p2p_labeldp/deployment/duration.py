"""Estimates how long a deployed round takes if nothing fails.

The time has two parts. Work, above all the calls, is divided among the cores. Waiting, above all for gossip, is not.
The costs are chosen so that they add up to the times of whole rounds, as ``benchmarks/large_deployment.py`` measures
them. Processors differ, so an estimate can be off by a factor of two.
"""

from dataclasses import dataclass

START_SECONDS = 2.0
"""CPU time until the peers of a container listen."""
PEER_SECONDS = 0.05
"""CPU time of all parties for one peer, apart from its calls: joining, gossip, the roster and the report."""
CALL_SECONDS = 0.0033
"""CPU time of a call at both ends, with the polls that are sent meanwhile."""
PAIR_SECONDS = 0.0005
"""CPU time that a member of a masked sum needs for each other member."""
UPDATE_SECONDS = 0.008
"""CPU time of all parties for one peer in one round of private updates of a small model."""

_GOSSIP_PERIODS = 6
_LAST_POLLS_SECONDS = 15.0  # for the pool, its certificate and the receipts
_LAST_RETRY_SECONDS = 12.0  # until a peer of updates would have noticed that the trained model is lost
_LONGEST_POLL_PAUSE = 1.5  # as a multiple of the average; a round of updates waits for its last peer


@dataclass(frozen=True, slots=True, kw_only=True)
class Effort:
    """The ``calls`` between the peers of a round, the CPU time of all parties, and the time in which they only wait."""

    calls: int = 0
    cpu_seconds: float = 0.0
    idle_seconds: float = 0.0

    def seconds(self, cores: float) -> float:
        """Returns the duration of the round if its shards can use so many cores."""
        return self.idle_seconds + self.cpu_seconds / cores


def of_labels(*, peers: int, shards: int, calls: int, pairs: int, gossip_period: float, timed_seconds: float) -> Effort:
    """Returns the effort of a round with ``pairs`` pairwise masks, and ``timed_seconds`` of phases of fixed length."""
    cpu_seconds = START_SECONDS * shards + PEER_SECONDS * peers + CALL_SECONDS * calls + PAIR_SECONDS * pairs
    idle_seconds = _GOSSIP_PERIODS * gossip_period + timed_seconds + _LAST_POLLS_SECONDS
    return Effort(calls=calls, cpu_seconds=cpu_seconds, idle_seconds=idle_seconds)


def of_updates(*, peers: int, shards: int, rounds: int, poll_seconds: float) -> Effort:
    """Returns the effort of a run of private updates."""
    cpu_seconds = START_SECONDS * shards + UPDATE_SECONDS * peers * rounds
    polls = rounds + 2  # one fetches the trained model, and the learner waits for its retry
    idle_seconds = polls * _LONGEST_POLL_PAUSE * poll_seconds + _LAST_RETRY_SECONDS
    return Effort(cpu_seconds=cpu_seconds, idle_seconds=idle_seconds)
