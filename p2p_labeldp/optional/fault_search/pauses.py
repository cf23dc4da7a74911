"""Scenarios with a grace period, whose parties are suspended, asleep, restarted or partitioned for minutes to hours.

In most of them everybody comes back and nobody is Byzantine, so every cluster must get its pool. The others add the
faults of ``any`` to a round with a short grace period, to check that waiting gives a malicious learner nothing.

The hardest cases combine several faults, such as a learner that restarts while some members sleep. So a later pause
often begins during an earlier one. In some rounds the peers have no bootstrap addresses, and depend on the learner to
find each other. In others an expected peer never comes, so that joining lasts until its deadline.
"""

import random
from collections.abc import Callable
from dataclasses import replace

from msgspec import structs

from p2p_labeldp.engines.interface import LocalRound
from p2p_labeldp.optional.fault_search import presets
from p2p_labeldp.runtime.virtual.faults import (
    LEARNER,
    AnyFault,
    Crash,
    Latency,
    LeaveAndReturn,
    Loss,
    Partition,
    Restart,
    Sleep,
    Stop,
)

PRESET = "pauses"
_PATIENCE_SECONDS = 21_600
_SHORT_PATIENCE_SECONDS = 600
_SHORTEST_SECONDS = 60.0
_LONG_JOIN_SECONDS = 300.0  # of a round that lacks a peer; the usual two hours would only cost time to simulate
_LONGEST_SHARE = 0.4  # of the grace period; with six hours, that is longer than joining can last
_ANY_SHARE = 0.25
_LOSSY_SHARE = 0.3
_NO_CONTACTS_SHARE = 0.4
_NO_QUORUM_SHARE = 0.15
_DURING_SHARE = 0.5
_MOVED_SHARE = 0.4
_EVENTS_OF_PEERS = ("JoinedAs", "GatheredThese", "CommittedTo", "Flipped", "AskedFor", "TookPool", "ReportedAs")
_EVENTS_OF_THE_LEARNER = ("Heard", "Introduced", "Recorded", "Rostered", "Pooled", "Certified", "AcceptedFrom")


def draw(
    local: LocalRound, rng: random.Random, *, lasts: float, faults_of: Callable[[str], tuple[AnyFault, ...]]
) -> tuple[LocalRound, tuple[AnyFault, ...]]:
    """Returns the round with a grace period, and its faults.

    Without faults, the round is over after ``lasts`` seconds. ``faults_of`` draws the faults of another preset.
    """
    has_any = rng.random() < _ANY_SHARE
    patience = _SHORT_PATIENCE_SECONDS if has_any else _PATIENCE_SECONDS
    faults: list[AnyFault] = []
    longest = lasts
    for _ in range(rng.randint(1, 3)):
        share = rng.random() ** 3  # most pauses are short, because a long one costs more time to simulate
        seconds = round(_SHORTEST_SECONDS * (_LONGEST_SHARE * patience / _SHORTEST_SECONDS) ** share)
        start = round(rng.uniform(0.5, longest if rng.random() < _DURING_SHARE else lasts), 3)
        faults += _draw_pause(rng, len(local), start, seconds)
        longest = max(longest, seconds)
    if has_any:
        faults += faults_of(presets.ANY)
    elif rng.random() < _LOSSY_SHARE:
        faults += [Loss(probability=0.1), Latency(law="exponential", seconds=0.05)]
    if not has_any and local.terms.fan_out and rng.random() < _NO_CONTACTS_SHARE:
        local = replace(local, neighbours=[[] for _ in local.neighbours])
    if not has_any and rng.random() < _NO_QUORUM_SHARE:
        longer = local.terms.slowed(1.0, joining=_LONG_JOIN_SECONDS / local.terms.deadlines.join)
        return replace(local, terms=structs.replace(longer, quorum=len(local) + 1, patience=patience)), tuple(faults)
    return replace(local, terms=local.terms.with_grace_period(patience, keep_join=has_any)), tuple(faults)


def _draw_pause(rng: random.Random, peers: int, start: float, seconds: float) -> list[AnyFault]:
    """Draws a pause of the learner or of several peers, as if they shared a computer."""
    parties = [LEARNER] if rng.random() < 0.3 else sorted(rng.sample(range(peers), rng.randint(1, peers)))
    of_peers = parties != [LEARNER]
    moved = of_peers and rng.random() < _MOVED_SHARE  # the peers are given the learner's address, so it cannot change
    match rng.choice(("stop", "sleep", "crash", "partition", "restart", "leave" if of_peers else "restart")):
        case "stop":
            return [Stop(party=party, start=start, seconds=seconds) for party in parties]
        case "sleep":
            return [Sleep(party=party, start=start, seconds=seconds) for party in parties]
        case "crash":
            about = rng.choice(_EVENTS_OF_PEERS if of_peers else _EVENTS_OF_THE_LEARNER)
            before = rng.random() < 0.4
            return [
                Crash(party=party, effect=0, about=about, before=before, away=seconds, moved=moved) for party in parties
            ]
        case "restart":
            away = rng.choice((1, seconds))
            if of_peers and rng.random() < 0.3:
                parties.append(LEARNER)
            return [Restart(party=party, start=start, away=away, moved=moved and party != LEARNER) for party in parties]
        case "leave":
            return [LeaveAndReturn(party=party, start=start, away=seconds) for party in parties]
        case _:
            others = tuple(party for party in range(LEARNER, peers) if party not in parties)
            return [Partition(start=start, seconds=seconds, sources=tuple(parties), targets=others, one_way=False)]
