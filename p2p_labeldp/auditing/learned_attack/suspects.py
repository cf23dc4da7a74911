"""Finds the members whose labels show most in the reports.

Attacking each member in turn would take too many rounds. So all members are examined in the same rounds. In each round
most of them have a common label, and some random ones have another. For each member, we compare the rounds in which
it had another label with those in which it had the common one, by the frequencies of many simple events.

A mechanism may leak only if nearly all labels are equal, or only if they are mixed. So this is done with each class as
the common one, and with several numbers of members that differ.
"""

import itertools
from collections.abc import Iterator
from typing import NamedTuple

import numpy as np

from p2p_labeldp.auditing.learned_attack import other_labels
from p2p_labeldp.auditing.learned_attack.black_box import BlackBox
from p2p_labeldp.auditing.learned_attack.data_sets import DataSetPair
from p2p_labeldp.auditing.learned_attack.thresholds import FinalCount, angle, standard_error
from p2p_labeldp.auditing.observations import Array, Flags, Reals

_MOST_REPORTS = 2048  # members times classes; time and memory grow with the square of this number
_MOST_COMMON_LABELS = 10
_QUANTILES = (0.01, 0.05, 0.2, 0.5, 0.8, 0.95, 0.99)
_LUCK = 3.0  # standard errors by which the best of thousands of events is assumed to look too good
_STANDS_OUT = 5.0  # median absolute deviations above the median member


class _Mixture(NamedTuple):
    """So many ``rounds`` in which all but the ``differing`` members have the ``common`` label."""

    common: int
    differing: int
    rounds: int


class _Exposure(NamedTuple):
    """A member by its place among the watched ones, two labels, and the ``event`` that tells these apart best."""

    place: int
    labels: tuple[int, int]
    event: int
    expected_epsilon: float


def suspects(box: BlackBox, rounds: int, count: FinalCount, rng: np.random.Generator) -> list[DataSetPair]:
    """Runs about so many ``rounds``, and returns the most exposed members, each with some labels of the others.

    The first pair has the member with the best single event, among others that all have one label.
    """
    mixtures = _mixtures(box, rounds, rng)
    all_labels = [_mixed_labels(box, mixture, rng) for mixture in mixtures]
    reports = box.reports(np.concatenate(all_labels))
    box.check_statistics(reports[:: max(1, len(reports) // 200)])
    all_reports = np.split(reports, np.cumsum([mixture.rounds for mixture in mixtures[:-1]]))
    watched = _watched_members(box, rng)
    ranked: list[tuple[float, DataSetPair]] = []
    for mixture, labels, reports in zip(mixtures, all_labels, all_reports, strict=True):
        events = _simple_events(box, reports, watched)
        for exposure in _most_exposed(labels[:, watched], events, mixture.common, box.classes, count):
            among_equals = DataSetPair.of(watched[exposure.place], exposure.labels, np.full(box.size, mixture.common))
            pairs = [among_equals]
            if mixture.differing > 1:
                for start in among_equals, among_equals.among(labels[0]):
                    pairs += other_labels.exposing(start, labels, events[:, exposure.event], box.classes)
            ranked += [(exposure.expected_epsilon, pair) for pair in pairs]
    return list(dict.fromkeys(pair for _, pair in sorted(ranked, key=lambda entry: -entry[0])))


def _mixtures(box: BlackBox, rounds: int, rng: np.random.Generator) -> list[_Mixture]:
    """Lets one member or a sixth of them differ from each common label, and as many as by chance from label 0.

    The last gets half of the rounds, because it is the most likely to contain any pattern of labels.
    """
    commons = sorted(rng.permutation(box.classes)[:_MOST_COMMON_LABELS].tolist())
    uneven = list(itertools.product(commons, sorted({1, max(1, box.size // 6)})))
    even = _Mixture(0, box.size - box.size // box.classes, rounds // 2)
    return [*(_Mixture(common, differing, rounds // (2 * len(uneven))) for common, differing in uneven), even]


def _mixed_labels(box: BlackBox, mixture: _Mixture, rng: np.random.Generator) -> Array:
    """Returns rounds in which so many random members differ, or one less. A wider range would blur the counts."""
    common, differing, rounds = mixture
    is_different = np.arange(box.size) < differing - np.arange(rounds)[:, None] % 2
    is_different = rng.permuted(is_different, axis=1)
    others = rng.integers(0, box.classes - 1, size=is_different.shape, dtype=box.dtype)
    return np.asarray(np.where(is_different, others + (others >= common), common), dtype=box.dtype)


def _watched_members(box: BlackBox, rng: np.random.Generator) -> Array:
    """Returns all members, or in a huge cluster the first, the last and some random ones."""
    most = max(2, _MOST_REPORTS // box.classes)
    if box.size <= most:
        return np.arange(box.size)
    return np.array([0, *np.sort(1 + rng.choice(box.size - 2, most - 2, replace=False)), box.size - 1])


def _simple_events(box: BlackBox, reports: Array, watched: Array) -> Flags:
    """Returns which events occurred in each round, a column for each.

    The first columns say that a watched member reports a class. The others say that the number of reports of a class,
    or one of the class's own statistics, lies in a tail.
    """
    classes = range(box.classes)
    summaries = np.column_stack([*((reports == label).sum(axis=1) for label in classes), box.statistics(reports)])
    cuts = np.quantile(summaries, _QUANTILES, axis=0, method="nearest")
    tails = [summaries > cut for cut in cuts] + [summaries < cut for cut in cuts]
    return np.hstack([*(reports[:, watched] == label for label in classes), *tails])


def _most_exposed(labels: Array, events: Flags, common: int, classes: int, count: FinalCount) -> Iterator[_Exposure]:
    """Yields the most exposed members, given the ``labels`` of the watched ones.

    The first has the best single event. Another can leak more through many reports together or through their counts, so
    the leader in each of these respects follows if it stands out.
    """
    as_numbers = events.astype(np.float32)

    def observed(label: int) -> tuple[Reals, Reals]:
        has_label = labels == label
        rounds = np.maximum(has_label.sum(axis=0, dtype=np.float32), 1)[:, None]
        return angle(has_label.T.astype(np.float32) @ as_numbers / rounds), standard_error(rounds)

    others = [label for label in range(classes) if label != common]
    usual, usual_error = observed(common)
    single_reports = labels.shape[1] * classes
    merits = np.empty((3, len(others), labels.shape[1]))
    best_events = np.empty(merits.shape, dtype=np.int64)
    for row, label in enumerate(others):
        changed, error = observed(label)
        epsilons = np.maximum(
            count.epsilons(changed, usual, (_LUCK * error, _LUCK * usual_error)),
            count.epsilons(usual, changed, (_LUCK * usual_error, _LUCK * error)),
        )
        squares = (changed - usual) ** 2 / (error**2 + usual_error**2)
        of_reports, of_tails = squares[:, :single_reports], squares[:, single_reports:]
        merits[:, row] = epsilons.max(axis=1), of_reports.sum(axis=1), of_tails.sum(axis=1)
        best_events[:, row] = (
            epsilons.argmax(axis=1),
            of_reports.argmax(axis=1),
            single_reports + of_tails.argmax(axis=1),
        )
    for respect, merit in enumerate(merits):
        deviations = merit - np.median(merit)
        if respect == 0 or deviations.max() > _STANDS_OUT * np.median(np.abs(deviations)):
            row, member = divmod(int(merit.argmax()), labels.shape[1])
            event = int(best_events[respect, row, member])
            epsilon = float(merits[0, row, member])
            yield _Exposure(member, (common, others[row]), event, epsilon)
            if classes > 2:  # two labels that no other member has can be easier to tell apart
                runner_up = next(int(other) for other in np.argsort(-merit[:, member]) if other != row)
                yield _Exposure(member, (others[runner_up], others[row]), event, epsilon)
