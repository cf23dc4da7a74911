"""Scenarios of the guide's round whose peers connect hourly, with its real timeouts and realistic churn.

All peers are outbound-only, and nobody is Byzantine. Each peer connects briefly once an hour (a *visit*), mostly from a
scheduler and so in the same minute. Others stay online for a part of each hour instead, and are then closed. Some join
late, are away for a night, or never come back. The learner's process keeps running while its network is down, which to
the learner looks as if everybody had left. ``visit_run`` simulates these scenarios.
"""

import random
from dataclasses import replace

from msgspec import structs

from p2p_labeldp.config import Conditions
from p2p_labeldp.config.sections import Exchange
from p2p_labeldp.engines.interface import LocalRound
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.virtual.faults import LEARNER, Absence, AnyFault, Closing, Partition, Restart, Staggering

HOUR = 3600
MAIL_SECONDS = 5400, 9000  # with the second, one visit may fail
_LONG_JOIN_HOURS = 8
_VISITS_AFTER_ROSTER = 5
_LONG_JOIN_SHARE = 0.4
_STAGGERED_SHARE = 0.3
_NIGHT_SHARE = 0.3
_VANISHING_SHARE = 0.3
_RESTART_SHARE = 0.3
_SHARES_THAT_STAY_ONLINE = 0.0, 0.0, 0.5, 1.0
_ONLINE_SECONDS = 20, 100, 1200
_OUTAGES = (0, 1, 1, 2)
_OUTAGE_HOURS = (1, 1, 1, 2, 5)
_NIGHT_HOURS = 8, 23


def draw(local: LocalRound, rng: random.Random) -> tuple[LocalRound, tuple[AnyFault, ...]]:
    """Returns the round with the default times of a deployed learner, or with longer joining, and its faults."""
    mail = rng.choice(MAIL_SECONDS)
    peers = range(len(local))
    is_long = rng.random() < _LONG_JOIN_SHARE
    terms = structs.replace(local.terms, mail=mail)
    if is_long:
        terms = terms.slowed(1.0, joining=_LONG_JOIN_HOURS * HOUR / terms.deadlines.join)
    terms = terms.with_grace_period(
        Exchange(mail=mail).patience_seconds(usual=waiting.PATIENCE_SECONDS), keep_join=is_long
    )
    signed = int(terms.deadlines.join // HOUR) if is_long or not terms.quorum else 0  # about the hour of the rosters

    def group() -> list[int]:
        return sorted(rng.sample(peers, rng.randint(1, len(peers) // 2)))

    def any_hour() -> int:
        """Returns a time shortly before one of the round's full hours."""
        return rng.randint(max(signed - 2, 1), signed + _VISITS_AFTER_ROSTER) * HOUR - 60

    faults: list[AnyFault] = []
    if rng.random() < _STAGGERED_SHARE:
        faults.append(Staggering(seconds=HOUR))
    if is_long:
        faults += [Absence(party=peer, start=0, seconds=rng.randrange(4, _LONG_JOIN_HOURS) * HOUR) for peer in group()]
    if rng.random() < _VANISHING_SHARE:
        start = rng.choice((HOUR, any_hour()))
        faults += [Absence(party=peer, start=start, seconds=None) for peer in group()]
    if rng.random() < _NIGHT_SHARE:
        start = rng.choice(((signed + 1) * HOUR, any_hour()))
        seconds = rng.randint(*_NIGHT_HOURS) * HOUR
        faults += [Absence(party=peer, start=start, seconds=seconds) for peer in group()]
    for _ in range(rng.choice(_OUTAGES)):
        seconds = rng.choice(_OUTAGE_HOURS) * HOUR
        faults.append(Partition(start=any_hour(), seconds=seconds, sources=(LEARNER,), targets=tuple(peers)))
    if rng.random() < _RESTART_SHARE:
        start = any_hour() + rng.randrange(HOUR)
        faults.append(Restart(party=LEARNER, start=start, away=rng.choice((1, HOUR)), moved=False))
    staying_share = rng.choice(_SHARES_THAT_STAY_ONLINE)
    faults += [
        Closing(party=peer, seconds=rng.choice(_ONLINE_SECONDS)) for peer in peers if rng.random() < staying_share
    ]
    return replace(local, terms=terms, conditions=Conditions(without_port=1.0)), tuple(faults)
