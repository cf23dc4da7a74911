"""Default lengths of a round's phases.

The peers of a local run share the cores of one computer, so more peers need more time. With the virtual clock, work
takes no time, and only the number of gossip exchanges counts. Each length has a constant part, for example for the
start of a process. The other part grows with the gossip period, for steps that need several exchanges, or with the
number of peers, for work that each peer does once.

Against a malicious learner, every peer sends a request, real or dummy, to each member of its cluster, so the exchange
also grows with the squares of the clusters' sizes. A long exchange costs time only if a member is missing, because the
learner otherwise fixes the pool as soon as all members reach each other. It needs no large margin either, because the
learner waits longer by itself while further pairs of members are still making contact.
"""

import os
from collections.abc import Sequence
from dataclasses import dataclass

from p2p_labeldp.config import Config
from p2p_labeldp.engines import table
from p2p_labeldp.engines.processes import sharing
from p2p_labeldp.protocol.learner.agreement.pools import MAX_POLLS_PER_SECOND
from p2p_labeldp.protocol.learner.discovery import gossip_survey
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.runtime.waiting import MIN_POLLS_LEFT
from p2p_labeldp.user_io.added_fields import fills_added_fields

VIRTUAL_PERIOD_SECONDS = 1.0
LEAST_PERIOD_SECONDS = 0.5  # with a shorter period, waking up a process costs more than its gossip
TICKS_A_CORE = 100  # gossip exchanges per second and core; each takes 4 ms of CPU time, and half of the time stays free
JOIN_SECONDS = 6.0  # in which waiting peers notice that the round is open
JOIN_PERIODS = 9  # then almost all of 455 peers in 10 clusters have all records; the others get them after the roster
FEW_CLUSTERS = 20  # the join time above is enough for up to this many clusters
CLUSTERS_A_PERIOD = 5  # further clusters per additional period; without it, 500 of 5,000 peers in 50 clusters got lost
COMMITS_A_SECOND = 40  # peers that check their roster (15 ms of CPU time) and request a label (about as much)
CLOSINGS_A_SECOND = 25  # peers that finish about six exchanges (15 ms of CPU time); half of the time stays free
REPORTS_A_SECOND = 150
# About what three cores manage. ``deploy`` knows more about its round, and follows the cores and the measured cost.
CALLS_A_SECOND = 1000
PAIRS_A_SECOND = 4000  # of a masked sum: a signature and two key exchanges (0.3 ms of CPU time); half stays free
# Shortest phases with message loss or delay. With a join phase of 60 s, the last of 455 peers sometimes came too late
# for the shortened deadlines (``protocol.timetable``) at 20 % loss. A deployment has at least these lengths.
_LOSSY_SECONDS = 120.0, 30.0, 20.0, 20.0


@fills_added_fields
@dataclass(frozen=True, slots=True, kw_only=True)
class Pace:
    """Gossip period and lengths of the phases, in seconds.

    Args:
        gossip_period: Interval between two gossip exchanges of a peer.
        join: Time for peers to join, until the learner signs the rosters.
        exchange: Time to request and send flipped labels.
        closing: Further time for members to tell the learner whom they have reached.
        report: Time to send the reports to the learner.
        clock: Clock on which these seconds pass on the engine ``processes``: ``real`` or ``simulated``.
        processes: Number of processes with peers on that engine, if it is known.
    """

    gossip_period: float
    join: float
    exchange: float
    closing: float
    report: float
    clock: str = "real"
    processes: int | None = None

    @property
    def total(self) -> float:
        """Length of the round."""
        return self.join + self.exchange + self.closing + self.report

    def deadlines(self) -> Deadlines:
        """Returns the ends of the phases for a manifest, in seconds since the round opened."""
        exchange = self.join + self.exchange
        closing = exchange + self.closing
        return Deadlines(join=self.join, exchange=exchange, closing=closing, report=closing + self.report)


def of_deadlines(ends: Deadlines) -> dict[str, float]:
    """Returns the length of each phase, by its name."""
    return ends.lengths()


def phases(
    *,
    peers: int,
    engine: str,
    clusters: int = 1,
    gossip_period: float | None = None,
    cores: float | None = None,
    lossy: bool = False,
    calls: int = 0,
) -> Pace:
    """Returns the default gossip period and phase lengths for a number of peers.

    ``engine`` is ``processes`` or ``virtual``. The length of the join phase depends on ``gossip_period``, if one is
    configured. ``cores`` defaults to those of this computer. ``lossy`` says whether messages can be lost or delayed.
    ``calls`` is the result of ``calls_among`` against a malicious learner, and otherwise 0.
    """
    if gossip_period is not None:
        period = gossip_period
    elif table.named(engine).has_virtual_network:
        period = VIRTUAL_PERIOD_SECONDS
    else:
        period = max(LEAST_PERIOD_SECONDS, peers / (TICKS_A_CORE * (cores or os.cpu_count() or 1)))
    processes = peers if table.named(engine).has_processes else 0  # with the virtual clock, work takes no time
    join, exchange, closing, report = _LOSSY_SECONDS if lossy else (0.0,) * 4
    calling, pausing = (
        (calls / CALLS_A_SECOND, MIN_POLLS_LEFT * peers / MAX_POLLS_PER_SECOND) if calls and processes else (0.0, 0.0)
    )
    periods = JOIN_PERIODS + max(0, clusters - FEW_CLUSTERS) / CLUSTERS_A_PERIOD
    return Pace(
        gossip_period=period,
        join=max(join, JOIN_SECONDS + periods * period),
        exchange=max(exchange, 5.0 + processes / COMMITS_A_SECOND + calling),
        closing=max(closing, 4.0 + processes / CLOSINGS_A_SECOND),
        report=max(report, 4.0 + processes / REPORTS_A_SECOND, pausing),
    )


def calls_among(sizes: Sequence[int]) -> int:
    """Returns the number of calls if all members of clusters of these sizes call each other."""
    return sum(size * (size - 1) for size in sizes)


def configured(config: Config, *, peers: int, engine: str, clusters: int, pairs: int = 0, calls: int = 0) -> Pace:
    """Returns the length of each phase: the value in ``config`` if it is set, otherwise the default of ``phases``. On
    the engine ``processes``, the defaults are extended by the time for ``pairs`` pairwise masks and for ``calls``."""
    if config.conditions.affect_messages and config.network.clock == "simulated":
        engine = "virtual"  # the deadlines decide what a lossy round loses, and that must not depend on the cores
    masking = pairs / PAIRS_A_SECOND if table.named(engine).has_processes else 0.0
    given = config.exchange.deadlines
    default = phases(
        peers=peers,
        engine=engine,
        clusters=clusters,
        gossip_period=config.network.gossip_period,
        lossy=config.conditions.affect_messages,
        calls=calls,
    )
    join = default.join + masking
    if table.named(engine).has_virtual_network and config.network.discovery == "gossip" and config.exchange.quorum != 0:
        # Joining ends when gossip has spread, so the deadline must not come first. For processes, see the launcher.
        join = max(join, JOIN_SECONDS + gossip_survey.MAX_PERIODS * default.gossip_period)
    return Pace(
        gossip_period=default.gossip_period,
        join=join if given.join is None else given.join,
        exchange=default.exchange + masking if given.exchange is None else given.exchange,
        closing=default.closing + masking if given.closing is None else given.closing,
        report=default.report + masking / 2 if given.report is None else given.report,
        clock=config.network.clock,
        processes=sharing.processes(peers, config.network.peers_per_process),
    )
