"""Proposes labels for the other members, among which the attacked member may be most exposed.

There are far too many ways to label the others to try them all. So we try those that matter if a mechanism treats
all members alike, and learn from rounds with random labels which single members matter.
"""

import itertools
from collections.abc import Iterator
from dataclasses import replace

import numpy as np

from p2p_labeldp.auditing.learned_attack.data_sets import DataSetPair
from p2p_labeldp.auditing.observations import Array, Flags

_CLEARLY = 3.0  # standard errors
_MOST_COUNTS = 65  # numbers of members with one label; up to this size, a cluster gets them all
_MOST_CLASSES = 10  # whose combinations are tried


def exposing(pair: DataSetPair, labels: Array, occurred: Flags, classes: int) -> list[DataSetPair]:
    """Changes those of the others' labels that clearly affect how well an event shows the member's label.

    Returns one pair for the event, and one for its opposite.

    Args:
        labels: True labels of rounds in which they vary at random, shape (rounds, size).
        occurred: Whether the event occurred in each round.
    """
    data_sets = [labels[:, pair.member] == label for label in pair.labels]
    if not all(rounds.any() for rounds in data_sets):
        return []
    pairs = []
    for event in occurred, ~occurred:
        # The weight of a round is what it adds to the logarithm of the ratio of the event's two frequencies.
        rates = [(event[rounds].sum() + 1) / (rounds.sum() + 2) for rounds in data_sets]
        first, second = (
            rounds * (event / rate - 1) / rounds.sum() for rounds, rate in zip(data_sets, rates, strict=True)
        )
        weights = (first - second if rates[0] > rates[1] else second - first).astype(np.float32)
        weights -= weights.mean()
        effects = np.array([_effects(weights, labels == label) for label in range(classes)])
        pairs.append(pair.among(np.where(effects.max(axis=0) > _CLEARLY, effects.argmax(axis=0), pair.rows[0])))
    return pairs


def _effects(weights: np.ndarray, has_label: Flags) -> np.ndarray:
    """Returns for each member the sum of the weights of the rounds in which it has a label, in standard errors."""
    share = has_label.mean(axis=0)
    return np.asarray(weights @ has_label / np.sqrt((weights @ weights) * share * (1 - share) + 1e-30))


def systematic(pair: DataSetPair, classes: int, rng: np.random.Generator) -> Iterator[DataSetPair]:
    """Yields the member among others that all have one label, that take turns, and that mix its two labels.

    With more than two classes, it also yields the member with other labels of its own.
    """
    size = len(pair.others) + 1
    tried = sorted({*pair.labels, *rng.permutation(classes)[:_MOST_CLASSES].tolist()})
    for label in tried:
        yield pair.among(np.full(size, label))
    for shift in range(2):
        yield pair.among((np.arange(size) + shift) % classes)
    ranks = rng.permutation(size - 1)
    for count in _counts(size - 1):
        yield replace(pair, others=tuple(np.where(ranks < count, pair.labels[1], pair.labels[0]).tolist()))
    for labels in itertools.combinations(tried, 2):
        yield replace(pair, labels=labels)


def _counts(others: int) -> list[int]:
    """Returns numbers from 0 to ``others``: all, or those near the ends and near a tie, and some between them."""
    if others < _MOST_COUNTS:
        return list(range(others + 1))
    low = {*range(5), *np.linspace(0, others // 2, 9).astype(int).tolist(), others // 2 - 1}
    return sorted(low | {others - count for count in low})
