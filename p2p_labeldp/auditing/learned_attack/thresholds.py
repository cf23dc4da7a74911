"""Turns a score into an event, and predicts the bound that the event will give."""

import math
from dataclasses import dataclass
from typing import Any

import numpy as np

from p2p_labeldp.auditing.learned_attack.scores import ReportScore
from p2p_labeldp.auditing.observations import Array, Flags, Reals

# The best of many thresholds looks better than it is, above all if its event has hardly occurred on one data set.
_LUCK = 1.25  # standard errors that are taken off
_UNSEEN = 3  # occurrences that are added


@dataclass(frozen=True, slots=True, kw_only=True)
class FinalCount:
    """What is known of the final count: its ``delta``, and the ``margin`` that its confidence will cost.

    Margins are angles. The arcsine of the root of a frequency has the standard error 1 / (2 sqrt(rounds)) whatever the
    probability is, so one margin serves common and rare events.
    """

    delta: float
    margin: float

    def epsilons(self, likely: Any, unlikely: Any, doubt: tuple[Any, Any]) -> Reals:
        """Returns the bound to expect of events with these two ``angle``s, each moved by its ``doubt``."""
        low = np.sin(np.maximum(likely - doubt[0] - self.margin, 0.0)) ** 2
        high = np.sin(np.minimum(unlikely + doubt[1] + self.margin, math.pi / 2)) ** 2
        return np.asarray(np.log(np.maximum(low - self.delta, 1e-30) / high))


def angle(frequencies: Any) -> Reals:
    """Returns the arcsine of the root of each frequency."""
    return np.asarray(np.arcsin(np.sqrt(frequencies)))


def standard_error(rounds: Any) -> Any:
    """Returns that of an ``angle``."""
    return 0.5 / np.sqrt(rounds)


@dataclass(frozen=True, slots=True, kw_only=True)
class ScoreEvent:
    """The event that a score is at least the ``threshold`` if ``likelier`` is 1, or at most that if it is 0.

    Args:
        likelier: The data set on which the event is more likely, 0 or 1.
        expected_epsilon: The bound that it promises. It only serves to compare events.
    """

    score: ReportScore
    likelier: int
    threshold: float
    expected_epsilon: float

    def occurs(self, reports: Array) -> Flags:
        """Returns for each round whether the event has occurred."""
        values = self.score.of(reports)
        return values >= self.threshold if self.likelier else values <= self.threshold


def best_threshold(score: ReportScore, reports: Array, count: FinalCount) -> ScoreEvent:
    """Returns the most promising tail of a score, on ``reports`` that it was not fitted to, shape (2, rounds, size)."""
    rounds = reports.shape[1]
    values = [score.of(of_data_set) for of_data_set in reports]
    doubt = _LUCK * standard_error(rounds)
    events = []
    for likelier, sign in (1, 1.0), (0, -1.0):
        ordered = [np.sort(sign * values[data_set]) for data_set in (likelier, 1 - likelier)]
        thresholds = np.unique(ordered[0])
        likely, unlikely = (rounds - np.searchsorted(part, thresholds) for part in ordered)
        epsilons = count.epsilons(
            angle(likely / rounds), angle((unlikely + _UNSEEN) / (rounds + _UNSEEN)), (doubt, doubt)
        )
        best = int(epsilons.argmax())
        threshold = sign * float(thresholds[best])
        events.append(
            ScoreEvent(score=score, likelier=likelier, threshold=threshold, expected_epsilon=float(epsilons[best]))
        )
    return max(events, key=lambda event: event.expected_epsilon)
