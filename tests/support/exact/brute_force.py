"""Reference values from the definitions: enumerates every flip and selection of a small cluster, in fractions."""

import math
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable
from fractions import Fraction
from itertools import combinations_with_replacement, product

Law = dict[object, Fraction]


def divergence(left: Law, right: Law, exp_epsilon: Fraction) -> Fraction:
    """Hockey-stick: sum over outcomes of [left - e^eps right]_+."""
    scale = math.lcm(*{p.denominator for law in (left, right) for p in law.values()})  # whole numbers are faster
    first, second = ({o: p.numerator * (scale // p.denominator) for o, p in law.items()} for law in (left, right))
    above, below = exp_epsilon.as_integer_ratio()
    return Fraction(sum(max(0, below * p - above * second.get(o, 0)) for o, p in first.items()), below * scale)


def flips(labels: Iterable[int], flip: Fraction) -> Iterable[tuple[tuple[int, ...], Fraction]]:
    """Every vector of flipped binary labels with its probability."""
    labels = tuple(labels)
    for flipped in product((0, 1), repeat=len(labels)):
        probability = Fraction(1)
        for true, output in zip(labels, flipped, strict=True):
            probability *= flip if true != output else 1 - flip
        yield flipped, probability


def _enumerated(
    weighted_flips: Iterable[tuple[tuple[int, ...], Fraction]], size: int, peers: int, view: Callable
) -> Law:
    """Returns the distribution of ``view(flipped, draws)`` if each of ``peers`` draws one of ``size`` members."""
    weighted = list(weighted_flips)
    denominator = math.lcm(*(probability.denominator for _, probability in weighted))
    counts: Counter = Counter()  # whole numbers add up much faster than fractions
    for flipped, probability in weighted:
        weight = int(probability * denominator)
        for draws in product(range(size), repeat=peers):
            counts[view(flipped, draws)] += weight
    return {seen: Fraction(count, denominator * size**peers) for seen, count in counts.items()}


def reports_by_reporter(labels: Iterable[int], flip: Fraction, reports: int) -> Law:
    """Returns the distribution of the learner's view, which is the report of each member."""
    labels = tuple(labels)
    return _enumerated(
        flips(labels, flip), len(labels), reports, lambda flipped, draws: tuple(flipped[i] for i in draws)
    )


def worst(laws: dict[int, tuple[Law, Law]], exp_epsilon: Fraction) -> Fraction:
    """Returns the largest delta over label counts k and both directions.

    ``laws[k]`` are the distributions for the victim's labels 0 and 1.
    """
    return max(max(divergence(p, q, exp_epsilon), divergence(q, p, exp_epsilon)) for p, q in laws.values())


def k_class_worst(num_classes: int, size: int, flip: Fraction, exp_epsilon: Fraction) -> Fraction:
    """Returns delta for K classes: victim label 0 against 1, with the worst histogram of the other labels."""
    other = flip / (num_classes - 1)
    channel = [[1 - flip if i == j else other for j in range(num_classes)] for i in range(num_classes)]
    worst_value = Fraction(0)
    for others in combinations_with_replacement(range(num_classes), size - 1):
        pair = []
        for victim in (0, 1):
            histograms: Law = {(0,) * num_classes: Fraction(1)}
            for label in (victim, *others):
                histograms = _add_one(histograms, channel[label])
            reported: Law = defaultdict(Fraction)
            for histogram, probability in histograms.items():
                law: Law = {(0,) * num_classes: probability}
                for _ in range(size):
                    law = _add_one(law, [Fraction(count, size) for count in histogram])
                for outcome, mass in law.items():
                    reported[outcome] += mass
            pair.append(reported)
        worst_value = max(worst_value, divergence(*pair, exp_epsilon), divergence(*reversed(pair), exp_epsilon))
    return worst_value


def _add_one(histograms: Law, probabilities: list[Fraction]) -> Law:
    grown: Law = defaultdict(Fraction)
    for histogram, mass in histograms.items():
        for label, probability in enumerate(probabilities):
            if probability:
                one_more = tuple(count + (i == label) for i, count in enumerate(histogram))
                grown[one_more] += mass * probability
    return grown


def k_class_flips(
    labels: Iterable[int], flip: Fraction, num_classes: int
) -> Iterable[tuple[tuple[int, ...], Fraction]]:
    """Every vector of flipped labels with its probability."""
    labels = tuple(labels)
    for flipped in product(range(num_classes), repeat=len(labels)):
        probability = Fraction(1)
        for true, output in zip(labels, flipped, strict=True):
            probability *= 1 - flip if true == output else flip / (num_classes - 1)
        yield flipped, probability


def roster_view(
    labels: tuple[int, ...], flip: Fraction, num_classes: int, *, size: int, holding: int, colluders: int = 0
) -> Law:
    """Returns the distribution of the learner's view if only the first ``len(labels)`` members of a roster answer.

    The last ``colluders`` of these members give the learner their flipped label, their selected member, their answer
    and the requests that they got. The learner sees which members hold no answer. If fewer than ``holding`` members
    hold one, the learner gets only the colluders' data.
    """
    pool = len(labels)
    colluding = range(pool - colluders, pool)

    def view(flipped, draws):
        held = [flipped[i] if i < pool else None for i in draws]
        seen = None
        if sum(label is not None for label in held) >= holding:
            seen = tuple((label, i if i in colluding else None) for label, i in zip(held, draws, strict=True))
        known = tuple((flipped[i], draws[i], held[i]) for i in colluding)
        asked = tuple(peer for peer, i in enumerate(draws) if i in colluding)
        return seen, known, asked

    return _enumerated(k_class_flips(labels, flip, num_classes), size, size, view)


def coalition_view(
    victim: int, honest: tuple[int, ...], colluders: tuple[int, ...], flip: Fraction, query_logs: bool
) -> Law:
    """Returns the distribution of the view of the learner and the colluding members.

    Member 0 is the victim. The other honest members follow, then the colluders. The learner knows the colluders'
    flipped labels and selected members, and with query logs also the requests that they got. Each member reports the
    sealed label that it received.
    """
    labels = (victim, *honest, *colluders)
    size, first = len(labels), 1 + len(honest)

    def view(flipped, draws):
        seen = tuple((i, flipped[i]) for i in draws[first:])
        reports = tuple((flipped[i], i if query_logs and i >= first else None) for i in draws[:first])
        return flipped[first:], seen, reports

    return _enumerated(flips(labels, flip), size, size, view)
