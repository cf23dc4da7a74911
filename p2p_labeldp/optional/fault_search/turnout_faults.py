"""Scenarios of rounds with relaying to which fewer peers come than expected, so that the learner merges clusters.

They are scenarios of ``pauses`` with several small clusters and an expected number of peers (``quorum``) that is never
reached. In most of them the learner's operator ends joining early. ``turnout_run`` simulates them.
"""

import random
from collections.abc import Callable
from dataclasses import replace

import numpy as np
from msgspec import structs

from p2p_labeldp.config import Conditions
from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.engines.interface import LocalRound
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.optional.fault_search import pauses
from p2p_labeldp.runtime.virtual.faults import LEARNER, AnyFault, Crash, EarlyStart

PRESET = "turnout"
MAIL_SECONDS = 50  # differs from that of the other presets, because the search recognises a scenario by it
_CLUSTERS = 1, 3, 5, 5, 8
_SHARES_WITHOUT_PORT = 0.7, 1.0, 1.0, 1.0
_JOIN_SECONDS = 100.0  # long enough for a peer to fall silent before the operator ends joining
_START_SHARE = 0.7
_CRASH_SHARE = 0.3


def draw(
    local: LocalRound, rng: random.Random, *, faults_of: Callable[[str], tuple[AnyFault, ...]]
) -> tuple[LocalRound, tuple[AnyFault, ...]]:
    """Returns the round and its faults. ``faults_of`` draws the faults of another preset.

    Raises:
        ConfigurationError: The rosters are not made against a malicious learner.
    """
    if local.terms.adversary != "malicious":
        raise ConfigurationError("a round with mail needs the adversary malicious; leave it out", field="--adversary")
    count = rng.choice(_CLUSTERS)
    centroids = np.array([[20.0 * cluster, 0.0] for cluster in range(count)])
    clustering = Clustering(
        mean=np.zeros(2), scale=np.ones(2), centroids=centroids, cluster_of_centroid=np.arange(count)
    )
    terms = structs.replace(
        local.terms.slowed(1.0, joining=_JOIN_SECONDS / local.terms.deadlines.join),
        clustering=clustering.to_payload(),
        mail=MAIL_SECONDS,
        quorum=2 * len(local),
    )
    sparse = replace(
        local,
        terms=terms,
        features=centroids[rng.choices(range(count), k=len(local))],
        conditions=Conditions(without_port=rng.choice(_SHARES_WITHOUT_PORT)),
    )
    start = round(rng.uniform(0.5, _JOIN_SECONDS / 2), 3)
    patient, drawn = pauses.draw(sparse, rng, lasts=start + MAIL_SECONDS / 2, faults_of=faults_of)
    faults = list(drawn)
    if rng.random() < _START_SHARE:
        faults.append(EarlyStart(start=start))
    if rng.random() < _CRASH_SHARE:
        faults.append(
            Crash(party=LEARNER, effect=0, about="Rostered", before=rng.random() < 0.5, away=1.0, moved=False)
        )
    terms = structs.replace(terms, patience=patient.terms.patience)  # hours of joining would only cost time
    return replace(patient, terms=terms), tuple(faults)
