"""Whether a model is called useful depends on what it finds, not on its accuracy alone."""

import numpy as np
import pytest
from sklearn.linear_model import LogisticRegression

from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.results.verdict import Usefulness, commonest_class, verdict_of

FLIP = 0.03


def judged(share, strength, *, rows=6000, seed=0, classes=("no", "yes")):
    """Trains on flipped labels, of which ``share`` are not the first class, and judges a third of the rows."""
    rng = np.random.default_rng(seed)
    features = rng.normal(size=(rows, 3))
    score = strength * features[:, 0] + rng.normal(size=rows)
    bounds = np.quantile(score, [1 - share, 1 - share / 2][: len(classes) - 1])
    labels = np.searchsorted(bounds, score)
    noisy = np.where(rng.random(rows) < FLIP, (labels + 1) % len(classes), labels)
    train, test = slice(0, rows * 2 // 3), slice(rows * 2 // 3, rows)
    predicted = LogisticRegression().fit(features[train], noisy[train]).predict(features[test])
    commonest = commonest_class(noisy[train], np.zeros_like(noisy[train]), {0: FLIP}, len(classes))
    return verdict_of(predicted, labels[test], label_space=LabelSpace(classes=classes), commonest=commonest, flip=FLIP)


@pytest.mark.parametrize("share", [0.2, 0.5])
def test_a_model_that_finds_both_classes_is_useful(share):
    verdict = judged(share, 3)
    assert verdict.usefulness is Usefulness.USEFUL
    assert not verdict.advice


@pytest.mark.parametrize("share", [0.01, 0.02, 0.05])
def test_a_model_that_never_predicts_a_rare_class_is_of_no_use(share):
    """Its accuracy is 95 to 99 %, which is that of always predicting the other class."""
    verdict = judged(share, 0.3)
    assert verdict.usefulness is Usefulness.NONE
    assert verdict.interval[0] > 0.93
    assert any("rare" in advice for advice in verdict.advice)


@pytest.mark.parametrize("share", [0.05, 0.2, 0.5])
def test_a_model_without_signal_is_of_no_use(share):
    assert judged(share, 0).usefulness is Usefulness.NONE


def test_three_classes_are_counted_one_by_one():
    verdict = judged(0.6, 3, classes=("a", "b", "c"))
    assert verdict.usefulness is Usefulness.USEFUL
    assert [one.label for one in verdict.classes] == ["a", "b", "c"]
    assert sum(one.rows for one in verdict.classes) == 2000


def test_the_most_frequent_class_is_estimated_without_the_flips():
    """A cluster of 60 ones has f = .4: 24 of its reports are zeros. A cluster of 50 zeros has no flips."""
    labels = np.repeat([1, 0, 0], [36, 24, 50])
    clusters = np.repeat([0, 1], [60, 50])
    assert np.bincount(labels).argmax() == 0
    assert commonest_class(labels, clusters, {0: 0.4, 1: 0.0}, 2) == 1


def test_one_row_of_a_third_class_does_not_decide_the_verdict():
    labels, predicted = np.repeat([0, 1, 2], [134, 45, 1]), np.repeat([0, 1], [154, 26])
    verdict = verdict_of(predicted, labels, label_space=LabelSpace(classes=("a", "b", "c")), commonest=0, flip=FLIP)
    assert verdict.usefulness is Usefulness.USEFUL
    assert verdict.sentence.endswith("finds no row of 'c'")
