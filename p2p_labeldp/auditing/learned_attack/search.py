"""Searches for the best attack on a mechanism, in five stages.

1. ``suspects`` proposes members, each with some labels of the others.
2. These pairs of data sets race against each other, which decides the member.
3. That member races against itself among many labels of the others.
4. The winner gets more rounds, to which the classifiers are fitted. A race has too few rounds to notice a rare leak, so
   two pairs join it: the leading suspect, and the winning member among equal labels, which is often the worst case.
5. The last rounds all go to the best pair, and choose its score and threshold. The more they are, the rarer the event
   can be, and rare events give the largest bounds.

A race is successive halving: all pairs get a few rounds, the best of them get more, and so on.
Thus a gross leak is found among many pairs, and most rounds still go to the close decisions.
"""

from collections.abc import Callable, Iterable
from dataclasses import dataclass

import numpy as np

from p2p_labeldp.auditing.learned_attack import other_labels, scores, suspects
from p2p_labeldp.auditing.learned_attack.black_box import BlackBox
from p2p_labeldp.auditing.learned_attack.data_sets import DataSetPair
from p2p_labeldp.auditing.learned_attack.thresholds import FinalCount, ScoreEvent, best_threshold
from p2p_labeldp.auditing.observations import Array

# The shares of the stages in the rounds.
_SUSPECTS = 0.25
_RACE = 0.15
_VARIED_LABELS = 0.05
_FINAL = 0.2
_THRESHOLD = 0.2

# Gains in epsilon for which a less plain attack is preferred. The final has fewer rounds, so more of a gain is luck.
_GAIN_OF_A_SCORE = 0.01
_GAIN_OF_A_PAIR = 0.03

_HEATS = 3
_SURVIVORS = 0.25  # of a heat
_LEAST_ROUNDS = 8  # on each data set of a heat
_VARIED_SHARE = 0.3  # of the others, whose labels are drawn anew to learn which of them matter


@dataclass(frozen=True, slots=True)
class LearnedAttack:
    """Two data sets, and the event that tells them apart. Its score is one of the ``fitted`` ones."""

    pair: DataSetPair
    event: ScoreEvent
    fitted: list[scores.ReportScore]

    def __str__(self) -> str:
        return f"{self.pair}; the guess rests on {self.event.score.name}"


@dataclass(frozen=True, slots=True, kw_only=True)
class AttackSearch:
    """A search that runs about so many ``rounds`` of the mechanism. ``progress`` gets the name of each stage.

    The last stage gets at least ``last_rounds``, so that it can choose an event as rare as the count can afford.
    """

    box: BlackBox
    rounds: int
    last_rounds: int
    count: FinalCount
    rng: np.random.Generator
    progress: Callable[[str], None]

    def best_attack(self) -> LearnedAttack:
        box = self.box
        self.progress("finding the most exposed member")
        leader, *further = suspects.suspects(box, int(_SUSPECTS * self.rounds), self.count, self.rng)
        usual = DataSetPair.of(0, (0, 1), np.full(box.size, 0 if box.classes == 2 else 2))  # the worst for resampling
        first = self._race([usual, leader, *further])
        self.progress("finding the worst labels of the others")
        systematic = other_labels.systematic(first.pair, box.classes, self.rng)
        second = self._race([first.pair, *self._varied(first), *systematic])
        self.progress("fitting classifiers")
        finalists = list(dict.fromkeys([first.pair.among_equals(), leader, second.pair]))
        reports = self._run(finalists, _FINAL)
        attacks = [self._attack(*finalist, with_classifiers=True) for finalist in zip(finalists, reports, strict=True)]
        winner = _plainest_of_the_best(attacks, _GAIN_OF_A_PAIR)
        (reports,) = box.reports_of([winner.pair], max(int(_THRESHOLD * self.rounds), self.last_rounds) // 2)
        return self._choose(winner.pair, winner.fitted, np.ascontiguousarray(reports))

    def _race(self, entrants: Iterable[DataSetPair]) -> LearnedAttack:
        pairs = list(dict.fromkeys(entrants))
        reports = np.empty((len(pairs), 2, 0, self.box.size), dtype=self.box.dtype)
        for _ in range(_HEATS):
            reports = np.concatenate([reports, self._run(pairs, _RACE / _HEATS)], axis=2)
            attacks = [self._attack(*entrant) for entrant in zip(pairs, reports, strict=True)]
            order = np.argsort([-attack.event.expected_epsilon for attack in attacks], kind="stable")
            survivors = order[: max(2, round(_SURVIVORS * len(pairs)))]
            pairs = [pairs[number] for number in survivors]
            reports = reports[survivors]
        return attacks[order[0]]

    def _run(self, pairs: list[DataSetPair], share: float) -> Array:
        return self.box.reports_of(pairs, max(_LEAST_ROUNDS, int(share * self.rounds / (2 * len(pairs)))))

    def _attack(self, pair: DataSetPair, reports: Array, *, with_classifiers: bool = False) -> LearnedAttack:
        """Fits scores to half of the rounds, and chooses a score and its threshold on the other half."""
        fitting, choosing = (np.ascontiguousarray(reports[:, half::2]) for half in range(2))
        clues = scores.Clues.of(fitting, pair, self.box.classes)
        candidates = scores.quick_scores(self.box, clues, fitting)
        if with_classifiers:
            candidates += scores.classifiers(self.box, clues, fitting)
        return self._choose(pair, candidates, choosing)

    def _choose(self, pair: DataSetPair, fitted: list[scores.ReportScore], reports: Array) -> LearnedAttack:
        events = (best_threshold(score, reports, self.count) for score in fitted)
        return _plainest_of_the_best([LearnedAttack(pair, event, fitted) for event in events], _GAIN_OF_A_SCORE)

    def _varied(self, attack: LearnedAttack) -> list[DataSetPair]:
        """Changes random labels of the others, and returns the data sets with those changes that help the attack."""
        box = self.box
        pair = attack.pair
        labels = np.tile(pair.rows.astype(box.dtype), (max(_LEAST_ROUNDS, int(_VARIED_LABELS * self.rounds / 2)), 1))
        is_varied = self.rng.random(labels.shape, dtype=np.float32) < _VARIED_SHARE
        is_varied[:, pair.member] = False
        labels = np.where(is_varied, self.rng.integers(0, box.classes, size=labels.shape, dtype=box.dtype), labels)
        return other_labels.exposing(pair, labels, attack.event.occurs(box.reports(labels)), box.classes)


def _plainest_of_the_best(attacks: list[LearnedAttack], gain: float) -> LearnedAttack:
    """Returns the first attack that is about as good as any. Plain ones come first, because a user can follow them."""
    best = max(attack.event.expected_epsilon for attack in attacks)
    return next(attack for attack in attacks if attack.event.expected_epsilon >= best - gain)
