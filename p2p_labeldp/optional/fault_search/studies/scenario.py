"""Draws a small study and its faults from a seed."""

import random
from dataclasses import dataclass

import msgspec

from p2p_labeldp import randomness
from p2p_labeldp.errors import check_integer
from p2p_labeldp.optional.fault_search import presets
from p2p_labeldp.optional.fault_search.scenario import WORLD, generator
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.runtime.virtual.faults import LEARNER, RELAY, AnyFault, Crash, Lie, Partition, Stop

LEAST_SITES = 3
MOST_SITES = 64
PHASE_SECONDS = 10.0
STUDY_SECONDS = 160.0
ROWS = (1, 1, 2, 3, 5, 12)  # of a site; one site can have more rows than all others together

ABOUT_VOTES = ("two_pools", "changes_the_pool", "forged_votes", "false_void")
OF_THE_LEARNER = (*ABOUT_VOTES, "other_encodings", "second_round", "wrong_clocks", "blocks", "restarts", "erases_state")
OF_THE_RELAY = ("drops", "replays", "alters")
"""The attacks that ``lies`` explains."""

_WRITES_OF_A_SITE = (
    "EnteredRound",
    "JoinedAs",
    "Flipped",
    "GotSealedLabels",
    "Voted",
    "SentReports",
    "GotReceipts",
    "EndedIn",
    "LeftRound",
)
_WRITES_OF_THE_LEARNER = ("Proposed", "HeardVote", "AcceptedFrom", "Abstained")
_ONCE_A_ROUND = ("EnteredRound", "Voted", "SentReports", "GotReceipts", "LeftRound", "Proposed")
_BUSY_SECONDS = 2.0  # without faults, a round is over by then; so most partitions and stops must begin earlier
_SPAN = Deadlines(join=PHASE_SECONDS, exchange=2 * PHASE_SECONDS, closing=3 * PHASE_SECONDS, report=6 * PHASE_SECONDS)


@dataclass(frozen=True, slots=True, kw_only=True)
class StudyScenario:
    """A study to simulate. ``clusters`` has the cluster of each row of each site. The parties of faults are sites."""

    seed: int
    clusters: tuple[tuple[int, ...], ...]
    tolerated_loss: float
    attempts: int
    faults: tuple[AnyFault, ...]


def draw(seed: int, preset: str, *, sites: int) -> StudyScenario:
    """Draws the scenario of a seed. Its faults are those of ``presets``, adapted to a study.

    Raises:
        ConfigurationError: The preset is unknown, or the seed or the number of sites is out of range.
    """
    check_integer(sites, "--sites", least=LEAST_SITES, most=MOST_SITES)
    rng = generator(randomness.check_seed(seed), WORLD)
    count = rng.choice((1, 2))
    clusters = [[rng.randrange(count) for _ in range(rng.choice(ROWS))] for _ in range(sites)]
    for rows in clusters[:LEAST_SITES]:  # so that there is a first round
        rows[0] = 0
    faults = presets.draw(preset, rng, peers=sites, deadlines=_SPAN, adversary="malicious")
    return StudyScenario(
        seed=seed,
        clusters=tuple(map(tuple, clusters)),
        tolerated_loss=rng.choice((0.05, 0.25, 0.25, 0.4)),
        attempts=rng.choice((1, 2, 3)),
        faults=tuple(_in_a_study(fault, rng) for fault in faults),
    )


def _in_a_study(fault: AnyFault, rng: random.Random) -> AnyFault:
    match fault:
        case Lie(party=party) if party == LEARNER:
            return Lie(party=LEARNER, how=rng.choice(OF_THE_LEARNER))
        case Lie():  # a malicious site is outside the guarantee
            return Lie(party=RELAY, how=rng.choice(OF_THE_RELAY))
        case Crash():
            about = fault.about and rng.choice(_WRITES_OF_THE_LEARNER if fault.party == LEARNER else _WRITES_OF_A_SITE)
            effect = 0 if about in _ONCE_A_ROUND else rng.randrange(3 if about else presets.EFFECTS // 2)
            return msgspec.structs.replace(fault, about=about, effect=effect, moved=False)
        case Partition() | Stop() if rng.random() < 0.75:
            return msgspec.structs.replace(fault, start=round(rng.uniform(0.0, _BUSY_SECONDS), 3))
    return fault
