"""Scenarios with relaying: peers are outbound-only, connect only briefly, or get messages that were tampered with.

They add these three things to the scenarios of ``pauses``. So in most of them everybody comes back and nobody is
Byzantine, and every cluster must get its pool. The others have the faults of ``any`` too. ``letter_run`` simulates
them.

Those are the scenarios of the even seeds. The odd seeds have the rounds of ``visit_faults``, whose peers connect
hourly.
"""

import random
from collections.abc import Callable
from dataclasses import replace

from msgspec import structs

from p2p_labeldp.config import Conditions
from p2p_labeldp.engines.interface import LocalRound
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.optional.fault_search import pauses, visit_faults
from p2p_labeldp.runtime.virtual.faults import LEARNER, AnyFault, Crash, Tampering, Visits

PRESET = "letters"
MAIL_SECONDS = 60  # the shortest grace period of ``pauses`` has room for ten times as many
_SHARES_WITHOUT_PORT = 0.3, 0.6, 1.0, 1.0
_SHARES_OF_VISITORS = 0.0, 0.5, 1.0
_TAMPERING_SHARE = 0.2
_CRASH_SHARE = 0.3


def draw(
    local: LocalRound, rng: random.Random, *, lasts: float, faults_of: Callable[[str], tuple[AnyFault, ...]]
) -> tuple[LocalRound, tuple[AnyFault, ...]]:
    """Returns the round with relaying, and its faults. The arguments are those of ``pauses.draw``.

    Raises:
        ConfigurationError: The rosters are not made against a malicious learner.
    """
    if local.terms.adversary != "malicious":
        raise ConfigurationError("letters need the adversary malicious; leave it out", field="--adversary")
    if local.seed is not None and local.seed % 2:
        return visit_faults.draw(local, rng)
    conditions = Conditions(without_port=rng.choice(_SHARES_WITHOUT_PORT))
    visitors = rng.choice(_SHARES_OF_VISITORS)
    local = replace(local, terms=structs.replace(local.terms, mail=MAIL_SECONDS), conditions=conditions)
    if visitors:
        lasts += MAIL_SECONDS
    local, drawn = pauses.draw(local, rng, lasts=lasts, faults_of=faults_of)
    faults = list(drawn)
    for peer in range(len(local)):
        if not conditions.has_port(peer) and rng.random() < visitors:
            faults.append(Visits(party=peer, away=round(rng.uniform(0.1, 0.9) * MAIL_SECONDS, 3)))
    if rng.random() < _CRASH_SHARE:
        effect = rng.randrange(3 * len(local))
        before = rng.random() < 0.5
        faults.append(Crash(party=LEARNER, effect=effect, about="Posted", before=before, away=1.0, moved=False))
    if rng.random() < _TAMPERING_SHARE:
        faults.append(Tampering(probability=rng.choice((0.05, 0.3))))
    return local, tuple(faults)
