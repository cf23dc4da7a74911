"""Draws faults for a user's nodes, as the dictionaries that ``run_nodes`` takes.

Nothing is known about the protocol, not even its timeouts. Faults that are spread evenly over all nodes and the whole
run then rarely meet at the one moment that matters. So each seed makes three choices first:

- **A period**, into which its crashes, stops and partitions fall. Most periods begin at 0, when all nodes act at once.
  Crashes are dense at its start and then thin out, so that some of them fit the protocol's timeouts, whatever they are.
- **The fragile nodes**, which are the only ones that crash. The others live long enough to notice what those forgot.
- **The kinds of faults.** Each kind is left out of many seeds, because one fault can hide the effect of another.

Half of the seeds have a *bridge*: one or two fragile nodes, which are all that connects two equal halves of the others.
Each half can then form a majority, and only the memory of the fragile nodes prevents a split brain.
"""

import random
from typing import Any

SHORTEST_PERIOD = 0.1  # as a fraction of the time that is left at its start
EARLIEST_CRASH = 0.005  # as a fraction of the period
EARLY_SHARE = 0.6  # of the periods that begin at 0
MOST_CRASHES = 60
MOST_STOPS = 3
MOST_PARTITIONS = 3
BRIDGE_SHARE = 0.5  # of the seeds, those that have a bridge
KIND_SHARE = 0.25  # of the seeds, those that have each further kind of fault


def draw(rng: random.Random, nodes: int, seconds: float) -> list[dict[str, Any]]:
    """Draws the faults of one run. All that have a start are over before ``seconds``.

    They are in the order in which a reduction should try to remove them. Removing a delay or a loss moves all later
    events, and the failure then comes again only while there are still many crashes. So these go first, and the
    earliest crashes go last.
    """
    period = _Period(rng, seconds)
    kinds = (_latency, _loss, _duplication, _reordering, _stops, _partitions)
    faults = [fault for kind in kinds if rng.random() < KIND_SHARE for fault in kind(rng, nodes, period)]
    order = rng.sample(range(nodes), nodes)
    if (half := (nodes - 1) // 2) and rng.random() < BRIDGE_SHARE:
        faults.append(_partition(period.whole(), order[:half], order[half : 2 * half], one_way=False))
        crashes = _crashes(rng, order[2 * half :], MOST_CRASHES, period)
    else:
        count = rng.choice((0, rng.randint(1, 5), rng.randint(1, MOST_CRASHES), MOST_CRASHES))
        crashes = _crashes(rng, order[: rng.randint(1, nodes)], count, period)
    return faults + sorted(crashes, key=lambda crash: -crash["start"])


class _Period:
    """The part of a run in which faults happen."""

    def __init__(self, rng: random.Random, seconds: float) -> None:
        usable = 0.97 * seconds  # rounding cannot move the end of a fault beyond `seconds`
        self._rng = rng
        self._start = 0.0 if rng.random() < EARLY_SHARE else rng.uniform(0.0, 0.9 * usable)
        self._length = (usable - self._start) * _log_uniform(rng, SHORTEST_PERIOD, 1.0)

    def seconds(self, least: float, most: float) -> float:
        """Draws a time between two fractions of the period."""
        return _round_to_digits(self._length * _log_uniform(self._rng, least, most), 3)

    def part(self, least: float, most: float) -> dict[str, float]:
        """Draws the start and the length of a fault, whose length is between two fractions of the period."""
        seconds = self.seconds(least, most)
        start = self._start + self._rng.random() * max(self._length - seconds, 0.0)
        return {"start": _round_to_digits(start, 5), "seconds": seconds}

    def early_part(self, longest: float) -> dict[str, float]:
        """Draws a start on a logarithmic scale, and a length of up to ``longest`` times the time until then."""
        share = _log_uniform(self._rng, longest / 10, longest)
        after = self._length * _log_uniform(self._rng, EARLIEST_CRASH, 1 / (1 + share))
        return {"start": _round_to_digits(self._start + after, 5), "seconds": _round_to_digits(share * after, 2)}

    def whole(self) -> dict[str, float]:
        """Returns the start and the length of a fault that lasts for the whole period."""
        return {"start": _round_to_digits(self._start, 5), "seconds": _round_to_digits(self._length, 3)}


def _log_uniform(rng: random.Random, least: float, most: float) -> float:
    return float(least * (most / least) ** rng.random())


def _round_to_digits(number: float, digits: int) -> float:
    """Keeps so many significant digits, because a person will read the faults of a failure."""
    return float(f"{number:.{digits}g}")


def _crashes(rng: random.Random, fragile: list[int], count: int, period: _Period) -> list[dict[str, Any]]:
    """Most are short, because a node must be back while the messages from before its crash still matter."""
    longest = rng.choice((0.01, 0.01, 0.03, 0.1, 1.0))
    return [{"fault": "down", "party": rng.choice(fragile), **period.early_part(longest)} for _ in range(count)]


def _stops(rng: random.Random, nodes: int, period: _Period) -> list[dict[str, Any]]:
    count = rng.randint(1, MOST_STOPS)
    return [{"fault": "stop", "party": rng.randrange(nodes), **period.part(0.03, 1.0)} for _ in range(count)]


def _partitions(rng: random.Random, nodes: int, period: _Period) -> list[dict[str, Any]]:
    faults = []
    for _ in range(rng.randint(1, MOST_PARTITIONS) if nodes > 1 else 0):
        order = rng.sample(range(nodes), nodes)
        first = rng.randrange(1, nodes)
        faults.append(_partition(period.part(0.1, 1.0), order[:first], order[first:], one_way=rng.random() < 0.4))
    return faults


def _partition(time: dict[str, float], sources: list[int], targets: list[int], *, one_way: bool) -> dict[str, Any]:
    return {"fault": "partition", **time, "sources": sorted(sources), "targets": sorted(targets), "one_way": one_way}


def _latency(rng: random.Random, _nodes: int, period: _Period) -> list[dict[str, Any]]:
    law = rng.choice(("uniform", "exponential", "pareto"))
    return [{"fault": "latency", "law": law, "seconds": period.seconds(0.003, 0.1)}]


def _loss(rng: random.Random, _nodes: int, _period: _Period) -> list[dict[str, Any]]:
    return [{"fault": "loss", "probability": rng.choice((0.01, 0.05, 0.2))}]


def _duplication(rng: random.Random, _nodes: int, period: _Period) -> list[dict[str, Any]]:
    return [{"fault": "duplication", "probability": rng.choice((0.05, 0.3)), "seconds": period.seconds(0.01, 1.0)}]


def _reordering(rng: random.Random, _nodes: int, period: _Period) -> list[dict[str, Any]]:
    return [{"fault": "reordering", "probability": rng.choice((0.05, 0.3)), "seconds": period.seconds(0.01, 1.0)}]
