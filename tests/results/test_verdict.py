"""Whether a model is called useful depends on what it finds, not on its accuracy alone."""

import msgspec
import numpy as np
import pytest
from scipy.special import expit
from sklearn.linear_model import LogisticRegression
from sklearn.metrics import roc_auc_score

from p2p_labeldp import simulate
from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.experiment import single_cluster
from p2p_labeldp.reports.terminal import result_table
from p2p_labeldp.results.saved_run import corrected_verdict
from p2p_labeldp.results.verdict import Usefulness, is_poor
from tests.support.exact_counts import exact_figures, exact_verdict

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
    return exact_verdict(predicted, labels[test], label_space=LabelSpace(classes=classes), flip=FLIP)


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
    assert verdict.advice == judged(0.5, 0).advice  # it must not suggest choosing rows by their label


@pytest.mark.parametrize("share", [0.05, 0.2, 0.5])
def test_a_model_without_signal_is_of_no_use(share):
    assert judged(share, 0).usefulness is Usefulness.NONE


def test_three_classes_are_counted_one_by_one():
    verdict = judged(0.6, 3, classes=("a", "b", "c"))
    assert verdict.usefulness is Usefulness.USEFUL
    assert [one.label for one in verdict.classes] == ["a", "b", "c"]
    assert sum(one.rows for one in verdict.classes) == 2000


def test_one_row_of_a_third_class_does_not_decide_the_verdict():
    labels, predicted = np.repeat([0, 1, 2], [134, 45, 1]), np.repeat([0, 1], [154, 26])
    verdict = exact_verdict(predicted, labels, label_space=LabelSpace(classes=("a", "b", "c")), flip=FLIP)
    assert verdict.usefulness is Usefulness.USEFUL
    assert verdict.sentence.endswith("finds no row of 'c'")
    assert str(verdict).startswith("The model is useful at this epsilon, but finds no row of 1 of its 3 classes: ")


def counted(rows, found, **arguments):
    """Judges a model of two classes that finds so many of the rows of each."""
    labels = np.repeat([0, 1], rows)
    predicted = np.repeat([0, 1, 1, 0], [found[0], rows[0] - found[0], found[1], rows[1] - found[1]])
    return exact_verdict(predicted, labels, label_space=LabelSpace(classes=("ill", "well")), flip=FLIP, **arguments)


@pytest.mark.parametrize(
    ("found", "usefulness"), [((39, 25), "hardly useful"), ((39, 36), "hardly useful"), ((39, 46), "useful")]
)
def test_a_model_must_beat_the_best_constant(found, usefulness):
    verdict = counted((39, 75), found)
    assert (verdict.usefulness.value, verdict.commonest) == (usefulness, "well")
    assert verdict.sentence.endswith("always predicting 'well' gets 75")


@pytest.mark.parametrize(("rows", "found"), [((1, 1), (1, 1)), ((2, 2), (2, 2)), ((3, 3), (3, 3)), ((5, 5), (4, 4))])
def test_a_few_right_rows_are_not_enough_to_be_useful(rows, found):
    verdict = counted(rows, found)
    assert verdict.usefulness is Usefulness.HARDLY
    assert verdict.sentence.endswith("too few to be sure")


def test_the_baseline_of_a_run_is_that_of_the_held_out_rows_although_most_reports_have_the_other_class():
    settings = {"data.peers": 100}
    result = simulate(data="breast-cancer", settings=settings, clusters=5, epsilon=0.1, seed=3).result
    rows = {one.label: one.rows for one in result.verdict.classes}
    assert rows == {"malignant": 39, "benign": 75}
    assert (result.verdict.commonest, result.accuracy.majority) == ("benign", 75 / 114)
    assert result.verdict.usefulness is not Usefulness.USEFUL


@pytest.mark.parametrize(
    "rating", ["useful at this epsilon", "useful at this epsilon, but finds no row of 1 of its 3 classes"]
)
def test_a_verdict_that_was_saved_with_a_worse_constant_is_corrected(rating):
    right = counted((39, 75), (39, 25))
    sentence = f"{rating}: 64 of 114 held-out rows are right; always predicting 'ill' gets 39"
    saved = msgspec.structs.replace(right, usefulness=Usefulness.USEFUL, commonest="ill", sentence=sentence)
    assert corrected_verdict(saved) == right
    assert corrected_verdict(right) == right


def test_a_saved_model_of_a_single_cluster_is_not_useful_although_it_beats_the_constant():
    sentence = "useful only by chance with a single cluster: the reported labels do not depend on the features"
    verdict = corrected_verdict(msgspec.structs.replace(counted((39, 75), (39, 75)), sentence=sentence))
    assert (verdict.usefulness, verdict.sentence) == (Usefulness.HARDLY, f"hardly {sentence}")


@pytest.mark.parametrize(("found", "poor"), [((3, 4), False), ((2, 2), True)])
def test_a_model_that_lacks_only_held_out_rows_is_not_poor(found, poor):
    verdict = counted((4, 4), found)
    assert verdict.usefulness is not Usefulness.USEFUL
    assert is_poor(verdict) == poor


def test_a_model_of_a_single_cluster_is_never_useful(monkeypatch):
    monkeypatch.setattr(single_cluster, "_advise_more_clusters", lambda _prepared: "use several clusters")
    verdict = single_cluster.explain_verdict(counted((39, 75), (39, 75)), None)
    assert verdict.usefulness is Usefulness.HARDLY
    assert verdict.sentence.endswith("only by chance")


def ranked(risks, cases):
    """Judges risks with the threshold 0.1."""
    risk = exact_figures(risks, cases, case="yes", threshold=0.1, calibrated=True)
    space = LabelSpace(classes=("no", "yes"))
    return exact_verdict((risks > 0.1).astype(int), cases.astype(int), label_space=space, flip=0, risk=risk)


@pytest.mark.medium
@pytest.mark.parametrize(
    ("cases", "auc", "usefulness"),
    [
        (46, 0.78, "useful"),
        (12, 0.76, "hardly useful"),
        (3, 1.0, "hardly useful"),
        (300, 0.65, "hardly useful"),
        (46, 0.55, "of no use"),
        (46, 0.2, "of no use"),
        (1, 0.9, "of no use"),
    ],
)
def test_two_classes_are_rated_by_the_auc_and_the_number_of_cases(cases, auc, usefulness):
    """No row is above the threshold, so recall would call every model of no use."""
    risks = np.append(np.linspace(0.001, 0.05, 1500), np.full(cases, 0.00101 + 0.049 * auc))
    verdict = ranked(risks, np.arange(len(risks)) >= 1500)
    assert verdict.risk.auc.value == auc
    assert verdict.usefulness.value == usefulness


@pytest.mark.slow
def test_the_intervals_of_true_risks_cover_the_truth():
    """Each interval should cover in 95 of 100 tables; fewer than 87 would have a probability below 1 in 1,000."""
    rng = np.random.default_rng(0)
    risks = expit(-3 + 1.2 * rng.normal(size=800))
    auc = roc_auc_score(np.repeat([1, 0], 800), np.tile(risks, 2), sample_weight=np.append(risks, 1 - risks))
    found = [ranked(risks, rng.random(800) < risks).risk for _ in range(100)]
    for name, truth in {"auc": auc, "observed_to_expected": 1, "slope": 1}.items():
        assert sum(getattr(one, name).low <= truth <= getattr(one, name).high for one in found) >= 87, name
    assert np.mean([one.auc.high - one.auc.low for one in found]) < 0.15


def test_risks_that_are_too_extreme_have_a_slope_below_one():
    rng = np.random.default_rng(0)
    odds = -2 + rng.normal(size=5000)
    assert ranked(expit(2 * odds), rng.random(5000) < expit(odds)).risk.slope.value == pytest.approx(0.5, abs=0.05)


def test_a_model_that_ranks_well_is_shown_beside_a_constant_with_more_right_rows():
    risks = np.append(np.linspace(0.001, 0.12, 900), np.full(100, 0.11))
    verdict = ranked(risks, np.arange(1000) >= 900)
    assert verdict.usefulness is Usefulness.USEFUL
    assert "Always predicting 'no' gets 0.900" in result_table.rated(verdict, "The accuracy is 0.849.").rest


def of_counts(rows, found):
    labels = np.repeat(np.arange(len(rows)), rows)
    is_right = np.concatenate([np.arange(total) < right for total, right in zip(rows, found, strict=True)])
    predicted = np.where(is_right, labels, (labels + 1) % len(rows))
    return exact_verdict(predicted, labels, label_space=LabelSpace(classes=tuple("abcd"[: len(rows)])), flip=FLIP)


def test_a_model_whose_interval_contains_the_constant_is_not_useful_even_if_it_was_saved_so():
    verdict = of_counts([71, 43], [45, 33])
    assert verdict.usefulness is Usefulness.HARDLY
    assert verdict.sentence.endswith("gets 71, but the held-out rows are too few to be sure")
    saved = msgspec.structs.replace(verdict, usefulness=Usefulness.USEFUL, sentence="useful at this epsilon: 78 of 114")
    assert corrected_verdict(saved).sentence == "hardly useful at this epsilon: 78 of 114"


@pytest.mark.parametrize("found", [37, 45])
def test_a_lead_within_the_interval_is_not_enough(found):
    assert of_counts([39, 75], [39, found]).usefulness is Usefulness.HARDLY


def test_a_model_whose_interval_is_above_the_constant_is_not_called_no_better():
    verdict = of_counts([40, 40, 3, 3], [27, 27, 0, 0])
    assert verdict.interval[0] > verdict.constant_accuracy
    assert verdict.usefulness is Usefulness.HARDLY


def test_the_plain_words_are_those_of_the_given_advice():
    verdict = judged(0.5, 0.0, rows=600)
    [on_flipping_alone] = [text for text in verdict.advice if "uniform_rr" in text]
    assert verdict.plain_advice.keys() <= set(verdict.advice)
    plain = verdict.advising(["ask more people", on_flipping_alone]).plain_advice
    assert list(plain) == [on_flipping_alone]
    assert "for simulations only" in plain[on_flipping_alone]
