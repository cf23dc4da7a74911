"""An audit of the noise that protects held-out labels. It sees only released tables, and knows no formula of the noise.

Two sets of held-out labels differ in one row. The attack guesses the set towards which all the counts lean that tell
the two apart, and the project's Clopper-Pearson bound turns its successes into a lower bound on epsilon.

Seeds are fixed. With another one, the bound of correct noise would exceed epsilon with probability at most 1e-6. Every
other limit is at least seven standard deviations from the expected bound.
"""

import random
from fractions import Fraction

import numpy as np
import pytest

from p2p_labeldp.auditing.lower_bound import Tally, lower_bound
from p2p_labeldp.mechanisms import discrete_laplace
from p2p_labeldp.results import held_out_counts

pytestmark = pytest.mark.slow

ROWS = 30
TRIALS = 10_000  # for each set of labels
SCORES = np.linspace(0, 1, ROWS)
CASES = {
    "two classes": (2, 1, None),
    "two classes with scores": (2, 1, SCORES),
    "three classes, a hit becomes a miss": (3, 1, None),
    "three classes, a miss becomes another": (3, 2, None),
}
"""The number of classes, the class that is predicted for the changed row, and the scores. Its label is 1, or else 0."""


def audited(case, epsilon):
    """Returns the lower bound on the epsilon of ``held_out_counts.count``."""
    classes, prediction, scores = CASES[case]
    predicted = np.append(np.arange(ROWS - 1) * classes // ROWS, prediction)
    neighbours = [np.append(np.arange(ROWS - 1) % classes, label) for label in (1, 0)]
    rng = random.Random(0)

    def released(labels):
        return held_out_counts.count(predicted, labels, classes=classes, epsilon=epsilon, scores=scores, rng=rng).table

    with pytest.MonkeyPatch.context() as patch:  # the attacker knows all other labels, and so both exact tables
        patch.setattr(discrete_laplace, "draw", lambda scale, rng: 0)
        exact = [released(labels) for labels in neighbours]
    tables = [np.array([released(labels) for _ in range(TRIALS)]) for labels in neighbours]

    def tally(own, other):
        towards = np.sign(exact[own] - exact[other])
        hits = [int(((tables[one] - exact[own]) * towards >= 0).all(axis=1).sum()) for one in (own, other)]
        return Tally(direction=str(own), hits=hits[0], trials=TRIALS, hits_neighbour=hits[1], trials_neighbour=TRIALS)

    return lower_bound(tally(0, 1), tally(1, 0), delta=0.0, confidence=1 - 1e-6).epsilon_lower


@pytest.mark.parametrize("case", CASES)
def test_the_bound_is_near_epsilon_and_not_above_it(case):
    assert 0.6 < audited(case, 1.0) <= 1.0


def test_a_larger_epsilon_is_kept_too():
    assert 1.6 < audited("two classes", 2.0) <= 2.0


@pytest.mark.parametrize("case", ["two classes", "three classes, a hit becomes a miss"])
def test_two_thirds_of_the_noise_are_found(case, monkeypatch):
    draw = discrete_laplace.draw
    monkeypatch.setattr(discrete_laplace, "draw", lambda scale, rng: draw(scale * Fraction(2, 3), rng))
    assert audited(case, 1.0) > 1.0


def test_noise_that_forgets_the_second_changed_count_is_found(monkeypatch):
    monkeypatch.setattr(held_out_counts, "_sensitivity", lambda classes: 1)
    assert audited("three classes, a miss becomes another", 1.0) > 1.0
