"""Which score judges a model, and when its accuracy would mislead."""

import numpy as np
import pytest

from p2p_labeldp import simulate
from p2p_labeldp.cli import main
from p2p_labeldp.learning.calibration import case_and_threshold
from p2p_labeldp.reports.html import page
from p2p_labeldp.reports.terminal import layout, result_table
from p2p_labeldp.results import saved_run
from p2p_labeldp.results.leading_score import Score, flags_rare_cases, leading_score


@pytest.mark.parametrize(
    ("has_auc", "is_built_in", "method", "expected"),
    [
        (True, False, None, Score.AUC),
        (True, False, "plain", Score.AUC),
        (True, True, "risk", Score.AUC),
        (True, True, None, Score.ACCURACY),
        (True, True, "means", Score.ACCURACY),
        (False, False, "risk", Score.ACCURACY),
    ],
)
def test_auc_judges_two_classes_unless_they_are_trained_as_in_the_paper(has_auc, is_built_in, method, expected):
    assert leading_score(has_auc=has_auc, is_built_in=is_built_in, method=method) is expected


def test_model_that_knows_nothing_has_the_constant_accuracy_and_half_the_auc():
    assert [score.without_knowledge(0.9) for score in (Score.ACCURACY, Score.AUC)] == [0.9, 0.5]


@pytest.mark.parametrize("share", [0.03, 0.19, 0.21, 0.5])
def test_rare_cases_are_flagged_where_the_model_lowers_its_threshold(share):
    _, threshold = case_and_threshold(np.tile([1 - share, share], (100, 1)))
    assert flags_rare_cases(Score.AUC, constant_accuracy=1 - share) == (threshold < 0.5)


def test_model_without_risks_flags_no_rare_cases():
    assert not flags_rare_cases(Score.AUC, constant_accuracy=0.97, method="plain")
    assert not flags_rare_cases(Score.ACCURACY, constant_accuracy=0.97)


def table_with(shares, rows=400):
    """Returns features and labels, which have these shares. The features tell the classes apart."""
    rng = np.random.default_rng(0)
    labels = rng.permutation(np.repeat(np.arange(len(shares)), np.round(rows * np.array(shares)).astype(int)))
    return rng.normal(size=(rows, 2)) + np.outer(labels, [2.1, 2.1]), labels


@pytest.mark.medium
def test_only_a_seeded_run_has_all_digits_of_its_auc_and_the_auc_without_privacy():
    X, y = table_with([0.5, 0.5])
    seeded, private = (simulate(X, y, engine="population", clusters=8, seed=seed).result for seed in (0, None))
    assert round(seeded.accuracy.auc, 2) == seeded.verdict.risk.auc.value != seeded.accuracy.auc
    assert seeded.accuracy.auc_non_private > 0.9
    assert private.accuracy.auc is private.accuracy.auc_non_private is None


def model_section(result, **options):
    return " ".join(layout.as_text(result_table.sections(result, **options)[1:2], width=80).split())


def saved(tmp_path, shares, seeds):
    table = tmp_path / "t.csv"
    np.savetxt(table, np.column_stack(table_with(shares)), delimiter=",", header="a,b,ill", comments="", fmt="%g")
    for seed in seeds:
        options = f"--label ill --engine population --clusters 8 --seed {seed} --quiet"
        assert main(["run", str(table), *options.split(), "--out", str(tmp_path / str(seed))]) == 0
    return [saved_run.read(tmp_path / str(seed)) for seed in seeds]


@pytest.mark.medium
@pytest.mark.parametrize(("shares", "has_accuracy"), [([0.9, 0.1], False), ([0.5, 0.5], True)], ids=["rare", "even"])
def test_run_and_report_lead_with_the_auc_and_its_baselines(tmp_path, shares, has_accuracy):
    runs = saved(tmp_path, shares, seeds=range(3))
    result = runs[0].result
    said = model_section(result)
    scores = result.accuracy
    assert f"The AUC is {scores.auc:.3f}, and {scores.auc_non_private:.3f} without privacy; guessing gets 0.5." in said
    assert ("accuracy" in said, "wrongly flags" in said) == (has_accuracy, not has_accuracy)
    assert "guessing gets 0.5. The accuracy is" in model_section(result, verbose=True)
    html = page.render(runs, [""] * 3)
    assert f"; without privacy {scores.auc_non_private:.2f}; guessing 0.50." in html
    assert ("AUC of the runs" in html, "Accuracy of the runs" in html) == (True, False)
    assert ("Accuracy on held-out rows" in html) == has_accuracy
