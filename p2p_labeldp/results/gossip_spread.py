"""How far gossip had spread when the learner signed the rosters, computed from the events of a round.

A local run has the events of all peers, which say exactly when each knew its whole cluster. A real learner has only the
replies to its own questions. It can miss a member that did not reply, and it notices the end of gossip a little late.
"""

from collections.abc import Iterable
from typing import Literal

import msgspec

from p2p_labeldp.events import Event, Gathered, Joined, Met, Name, Opened, Signed, Surveyed


class GossipResult(msgspec.Struct, frozen=True, kw_only=True):
    """The settings of gossip, and what it achieved. No number depends on a label or a selection."""

    discovery: Literal["gossip", "learner"]
    """The value of ``network.discovery``."""
    fan_out: int
    """Number of partners of a peer in each gossip period."""
    members: int
    """Number of peers in the rosters."""
    knew_cluster: int
    """Number of peers that had the records of their whole cluster from other peers when the rosters were signed."""
    periods: float | None
    """Gossip periods from the joining of the last peer until the last of those peers knew its whole cluster. If
    ``knew_cluster`` is below ``members``, gossip did not finish for the other peers. They are not counted here, so a
    worse network can then show fewer periods. Null if no peer knew its cluster, and from a real learner without a
    quorum."""

    def __str__(self) -> str:
        return sentence(self)


def of_events(events: Iterable[Event], *, fan_out: int) -> GossipResult | None:
    """Returns what the events say about gossip, or None if they contain no roster or too little about gossip.

    ``fan_out`` is that of ``RoundParameters``.
    """
    sizes: dict[int, int] = {}
    gathered: dict[Name, Gathered] = {}
    met: dict[tuple[Name, int], float] = {}  # when a peer first knew so many members
    survey = None
    period = 0.0
    joined = 0.0
    for event in events:
        if isinstance(event, Met):
            met.setdefault((event.peer, event.records), event.at)
        elif isinstance(event, Gathered):
            gathered[event.peer] = event
        elif isinstance(event, Joined):
            joined = max(joined, event.at)
        elif isinstance(event, Signed):
            sizes[event.cluster] = event.size
        elif isinstance(event, Surveyed):
            survey = event
        elif isinstance(event, Opened):
            period = event.gossip_period
    if not sizes:
        return None
    if gathered:
        whole = [
            (gathering.peer, gathering.records)
            for gathering in gathered.values()
            if gathering.records >= sizes.get(gathering.cluster, 2)
        ]
        last = max((met[key] for key in whole if key in met), default=None)
        knew = len(whole)
        periods = None
        if last is not None and period:
            periods = max(last - joined, 0.0) / period
    elif survey is not None:
        knew = survey.knew_cluster
        periods = survey.periods
    else:
        return None
    return GossipResult(
        discovery="gossip" if fan_out else "learner",
        fan_out=max(fan_out, 1),
        members=sum(sizes.values()),
        knew_cluster=knew,
        periods=None if periods is None else round(periods, 1),
    )


def sentence(gossip: GossipResult) -> str:
    """Returns the result in words, for the terminal and the report page."""
    knew = f"{gossip.knew_cluster:,} of {gossip.members:,} peers knew their whole cluster"
    if gossip.periods is not None:
        knew += f" after {gossip.periods:g} gossip periods"
    unfinished = gossip.members - gossip.knew_cluster
    if unfinished <= 0:
        return knew
    if gossip.discovery == "learner":
        return f"{knew}; the learner supplied the missing records"
    return f"{knew}; gossip did not finish for {unfinished:,}, and the learner supplied the missing records"
