"""Scenarios of patient rounds, whose parties are frozen, down or cut off for minutes to hours.

In most of them everybody comes back and nobody lies, so every cluster must get its pool. The others add the faults of
``any`` to a round with a short patience, to check that waiting gives a cheating learner nothing.
"""

import random
from collections.abc import Callable
from dataclasses import replace

from p2p_labeldp.engines.fault_simulation import presets
from p2p_labeldp.engines.faults import LEARNER, AnyFault, Crash, Latency, Loss, Partition, Stop
from p2p_labeldp.engines.interface import LocalRound

PRESET = "pauses"
_PATIENCE_SECONDS, _SHORT_PATIENCE_SECONDS = 21_600, 600
_SHORTEST_SECONDS = 60.0
_LONGEST_SHARE = 0.4  # of the patience; with six hours, that is longer than joining can last
_ANY_SHARE, _LOSSY_SHARE = 0.25, 0.3
_EVENTS_OF_PEERS = ("JoinedAs", "GatheredThese", "CommittedTo", "Flipped", "AskedFor", "TookPool", "ReportedAs")
_EVENTS_OF_THE_LEARNER = ("Heard", "Introduced", "Rostered", "Pooled", "Certified", "AcceptedFrom")


def draw(
    local: LocalRound, rng: random.Random, *, lasts: float, faults_of: Callable[[str], tuple[AnyFault, ...]]
) -> tuple[LocalRound, tuple[AnyFault, ...]]:
    """Returns the round with a patience, and its faults.

    Without faults, the round is over after ``lasts`` seconds. ``faults_of`` draws the faults of another preset.
    """
    has_any = rng.random() < _ANY_SHARE
    patience = _SHORT_PATIENCE_SECONDS if has_any else _PATIENCE_SECONDS
    faults = [fault for _ in range(rng.randint(1, 3)) for fault in _pause(rng, len(local), lasts, patience)]
    if has_any:
        faults += faults_of(presets.ANY)
    elif rng.random() < _LOSSY_SHARE:
        faults += [Loss(probability=0.1), Latency(law="exponential", seconds=0.05)]
    return replace(local, terms=local.terms.patient(patience, keep_join=has_any)), tuple(faults)


def _pause(rng: random.Random, peers: int, lasts: float, patience: float) -> list[AnyFault]:
    """Draws a pause of the learner or of several peers, as if they shared a computer."""
    share = rng.random() ** 3  # most pauses are short, because a long one costs more time to simulate
    seconds = round(_SHORTEST_SECONDS * (_LONGEST_SHARE * patience / _SHORTEST_SECONDS) ** share)
    parties = [LEARNER] if rng.random() < 0.3 else sorted(rng.sample(range(peers), rng.randint(1, peers)))
    start = round(rng.uniform(0.5, lasts), 3)
    match rng.choice((Stop, Crash, Partition)).__name__:
        case "Stop":
            return [Stop(party=party, start=start, seconds=seconds) for party in parties]
        case "Crash":
            about = rng.choice(_EVENTS_OF_THE_LEARNER if parties == [LEARNER] else _EVENTS_OF_PEERS)
            before = rng.random() < 0.4
            return [
                Crash(party=one, effect=0, about=about, before=before, away=seconds, moved=False) for one in parties
            ]
        case _:
            others = tuple(party for party in range(LEARNER, peers) if party not in parties)
            return [Partition(start=start, seconds=seconds, sources=tuple(parties), targets=others, one_way=False)]
