"""How long one round takes among people who are online for a part of the day, and how many of them report.

    python benchmarks/come_and_go.py shifts [--seeds 10]
    python benchmarks/come_and_go.py outages [--seeds 5]

Both run 60 outbound-only peers on the virtual network, at real lengths and with the tolerated loss of a real round.
``real_shifts.py`` has real peers.

``shifts`` opens the round on a Monday. Each peer is started at the beginning of its working day of eight hours, and is
closed at its end. There are three time zones, so the peers are never all online together. Expected: at least nine in
ten spent labels are reported, unless ``exchange.mail`` is shorter than the absences.

``outages`` is the simulation that a user can run with ``[conditions]``. Each peer is offline for two thirds of the
time, in outages of 16 hours on average, and ``exchange.mail`` is two days. Expected, as means: at least 57 reports
within 15 days, and at most 7,000 messages for each peer.
"""

import argparse
import random
import sys
import warnings
from dataclasses import dataclass, replace

import numpy as np
from no_open_port import HOUR, Round, generator

from p2p_labeldp import config, run
from p2p_labeldp.events import Accepted, Signed

DAY = 24 * HOUR
PEERS, CLUSTERS = 60, 2
SHIFT_HOURS = 8
LEAST_REPORTED_SHARE = 0.9
LEAST_REPORTS, MOST_DAYS, MOST_MESSAGES = 57, 15, 7000


@dataclass(frozen=True, kw_only=True)
class People:
    """When people are online. ``missed`` is the share of their working days on which they stay away."""

    name: str
    mail_days: float
    zones: int = 3
    working_days: int = 7
    missed: float = 0.0
    never_coming: int = 0
    at_weekends: int = 0  # peers that come on all seven days
    is_mail_enough: bool = True

    def list_shifts(self, peer: int, rng: random.Random, *, days: int) -> list[tuple[float, float]]:
        """Returns when a peer is started and closed. Both times vary by up to an hour."""
        working_days = 7 if peer >= PEERS - self.at_weekends else self.working_days
        shifts = []
        for day in range(days if peer >= self.never_coming else 0):
            if day % 7 < working_days and rng.random() >= self.missed:
                begin = day * DAY + peer % self.zones * SHIFT_HOURS * HOUR
                shifts.append((begin + HOUR * rng.random(), begin + (SHIFT_HOURS - rng.random()) * HOUR))
        return shifts


_WEEKDAYS = People(name="on weekdays, with absences", mail_days=3, working_days=5, missed=0.1)
PEOPLE = (
    People(name="every day", mail_days=1.5),
    _WEEKDAYS,
    replace(_WEEKDAYS, name="... in one time zone", zones=1),
    replace(_WEEKDAYS, name="... and 6 never come", never_coming=6),
    replace(_WEEKDAYS, name="... and 6 also at weekends", at_weekends=6),
    replace(_WEEKDAYS, name="... and 6 also at weekends", at_weekends=6, mail_days=1, is_mail_enough=False),
)


def play_shifts(people: People, seed: int) -> tuple[float, ...]:
    """Returns the spent labels, the reports, the days of the rosters and of the last report, and a peer's messages."""
    played = Round(PEERS, clusters=CLUSTERS, mail=int(people.mail_days * DAY), seed=seed)
    network = played.network
    limit = played.cast.opened.manifest.limit
    rng = generator(seed)
    for peer, keys in enumerate(played.cast.rings):
        for begin, end in people.list_shifts(peer, rng, days=int(limit // DAY)):
            network.at(begin, played.start, peer)
            network.at(end, network.kill, keys.peer_id)
    network.run(limit)

    signed_at = min(event.at for event in network.events if isinstance(event, Signed))
    reported_at = max((event.at for event in network.events if isinstance(event, Accepted)), default=np.nan)
    messages = np.mean([played.messages[keys.peer_id] for keys in played.cast.rings])
    return played.spent, len(played.learner.reports), signed_at / DAY, reported_at / DAY, messages


def shifts(seeds: int) -> bool:
    holds = True
    print(f"{'people come':28} mail/days  spent  reports  rosters/day  last report/day  messages")
    for people in PEOPLE:
        rounds = [play_shifts(people, seed) for seed in range(seeds)]
        spent, reports, signed, reported, messages = np.nanmean(rounds, axis=0)
        figures = f"{spent:6.1f} {reports:8.1f} {signed:12.1f} {reported:16.1f} {messages:9,.0f}"
        print(f"{people.name:28} {people.mail_days:9g} {figures}", flush=True)
        holds &= reports >= LEAST_REPORTED_SHARE * spent or not people.is_mail_enough
    return holds


def play_outages(seed: int) -> tuple[float, ...]:
    """Returns the reports, the days of the round, and the messages for each peer."""
    settings = {
        "data.peers": PEERS,
        "conditions.without_port": 1,
        "conditions.outage_share": 0.67,
        "conditions.outage_seconds": 16 * HOUR,
        "exchange.mail": 2 * DAY,
        "mechanism.tolerated_loss": 0.25,
    }
    chosen = config.load("breast-cancer", overrides=[f"{key}={value}" for key, value in settings.items()])
    result = run(chosen, engine="virtual", seed=seed).result
    days = sum(result.seconds[phase] for phase in ("join", "exchange", "closing", "report")) / DAY
    return result.conditions.reports, days, result.messages / PEERS


def outages(seeds: int) -> bool:
    warnings.simplefilter("ignore")  # of the known seed
    rounds = []
    print("seed  reports   days  messages")
    for seed in range(seeds):
        rounds.append(play_outages(seed))
        print("{:4} {:8} {:6.1f} {:9,.0f}".format(seed, *rounds[-1]), flush=True)
    reports, days, messages = np.mean(rounds, axis=0)
    print(f"mean {reports:8.1f} {days:6.1f} {messages:9,.0f}")
    return reports >= LEAST_REPORTS and days <= MOST_DAYS and messages <= MOST_MESSAGES


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("what", choices=("shifts", "outages"))
    parser.add_argument("--seeds", type=int, help="rounds of each kind")
    given = parser.parse_args()
    holds = shifts(given.seeds or 10) if given.what == "shifts" else outages(given.seeds or 5)
    return 0 if holds else 1


if __name__ == "__main__":
    sys.exit(main())
