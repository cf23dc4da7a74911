"""Labels that are numbers: ``examples/ratings.py``, and the verdicts and refusals that point to its section."""

import json
import runpy
import sys
from pathlib import Path
from types import SimpleNamespace

import numpy as np
import pandas as pd
import pytest
from sklearn.metrics import r2_score

from p2p_labeldp import ConfigurationError, LabelDPClassifier, plan_roster, release_labels, simulate
from p2p_labeldp.cli.app import main
from p2p_labeldp.data.labels import RATINGS_RECIPE, LabelSpace
from p2p_labeldp.engines import population
from p2p_labeldp.results.verdict import with_advice_on_numbers
from tests.support.exact_counts import exact_verdict

PROGRAM = str(Path(__file__).parents[1] / "examples" / "ratings.py")
example = SimpleNamespace(**runpy.run_path(PROGRAM))


def survey(people, seed):
    """Returns an invented table whose rating depends on two of its three columns."""
    rng = np.random.default_rng(seed)
    table = pd.DataFrame(rng.normal(size=(people, 3)).round(2), columns=["a", "b", "c"])
    satisfaction = 3.4 + 0.7 * table["a"] + 0.35 * table["b"] + rng.normal(size=people)
    return table.assign(rating=satisfaction.round().clip(1, 5).astype(int))


def save_run(folder, table, *options):
    table.to_csv(folder.with_suffix(".csv"), index=False)
    command = ["run", str(folder.with_suffix(".csv")), "--label", "rating", "--engine", "population", "--seed", "1"]
    main([*command, "--out", str(folder), *options])
    return folder


def run_program(folder, monkeypatch):
    new_rows = folder.with_name("new.csv")
    survey(3, seed=1).to_csv(new_rows, index=False)
    monkeypatch.setattr(sys, "argv", [PROGRAM, str(new_rows), str(folder)])
    runpy.run_path(PROGRAM, run_name="__main__")


@pytest.fixture(scope="module")
def saved(tmp_path_factory):
    as_in_a_real_round = ["--adversary", "malicious", "--set", "mechanism.tolerated_loss=0.25"]
    folder = tmp_path_factory.mktemp("ratings") / "run"
    return save_run(folder, survey(2000, seed=0), "--classes", "5,4,3,2,1", *as_in_a_real_round)


@pytest.mark.slow
def test_a_hardly_useful_model_points_to_expected_ratings_that_explain_much_of_the_variance(saved):
    verdict = json.loads((saved / "result.json").read_text(encoding="utf-8"))["verdict"]
    assert verdict["usefulness"] == "hardly useful"
    assert RATINGS_RECIPE in verdict["advice"][0]
    others = survey(5000, seed=1)
    assert r2_score(others["rating"], example.expected_ratings(saved, others)) > 0.2  # the best possible is about 0.35


@pytest.mark.slow
def test_the_program_prints_the_mean_and_a_rating_for_each_row(saved, monkeypatch, capsys):
    run_program(saved, monkeypatch)
    first, _, *ratings = capsys.readouterr().out.splitlines()
    mean, margin = map(float, first.partition(": ")[2].split(" ± "))
    assert abs(mean - survey(2000, seed=0)["rating"].mean()) < margin < 0.2
    assert [1 < float(rating) < 5 for rating in ratings] == [True] * 3


@pytest.mark.slow
@pytest.mark.parametrize(
    ("options", "problem"),
    [
        (["--set", "learner.method=plain"], "needs the method risk"),
        (["--mechanism", "masked_counts"], "no reports of flipped labels"),
        (["--set", "conditions.leaving=0.9"], "no reports of flipped labels"),
        (["--classes", "1,2,3,4,5,unsure"], "all numbers"),
    ],
)
def test_the_program_refuses_a_run_that_would_give_wrong_ratings(options, problem, tmp_path, monkeypatch):
    folder = save_run(tmp_path / "run", survey(150, seed=0), *options)
    with pytest.raises(SystemExit, match=problem):
        run_program(folder, monkeypatch)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("shares", "sizes", "epsilon"),
    [
        ([0.05, 0.05, 0.1, 0.3, 0.5], [20, 50, 50, 200] * 3, 1.0),
        ([0.5, 0, 0, 0, 0.5], [50] * 20, 3.0),
        ([0.03, 0, 0, 0, 0.97], [50, 50], 6.0),
    ],
    ids=["mostly satisfied", "divided", "a rare rating and hardly any flips"],
)
def test_the_margin_of_the_mean_holds_and_is_not_much_too_wide(shares, sizes, epsilon):
    """The margin holds in at least 98.5 % of such trials, so another seed would fail with a probability below 1e-4."""
    rng = np.random.default_rng(0)
    values = np.array([1, 2, 3, 5, 10])
    labels = rng.permutation(np.repeat(range(5), np.round(np.multiply(shares, sum(sizes))).astype(int)))
    clusters = np.repeat(range(len(sizes)), sizes)
    flips = [plan_roster(size, epsilon, 0.25, num_classes=5, rule="malicious").flip_probability for size in sizes]
    result = {
        "shares": [{"label": str(value)} for value in values],
        "clusters": [{"id": number, "flip_probability": flip} for number, flip in enumerate(flips)],
        "pools": sizes,
    }
    found = []
    for seed in range(300):
        reported = population.play(labels, clusters, flips, seed=seed, num_classes=5).reports
        arrived = rng.random(len(labels)) > 0.2
        reports = pd.DataFrame({"cluster": clusters, "label": reported})[arrived]
        found.append(example.mean_with_margin(result, reports))
    means, margins = np.transpose(found)
    errors = abs(means - values[labels].mean())
    assert np.mean(errors <= margins) >= 0.95
    assert margins.mean() < 3 * np.quantile(errors, 0.95)


@pytest.mark.parametrize(
    ("classes", "is_right", "points_there"),
    [
        (("1", "2.5", "-3"), False, True),
        (("1", "2", "3"), True, False),
        (("1", "2", "many"), False, False),
        (("0", "1"), False, False),
    ],
    ids=["numbers", "a useful model", "a word", "two classes"],
)
def test_only_a_poor_verdict_on_several_numbers_gets_the_advice_and_its_rating_stays(classes, is_right, points_there):
    labels = np.arange(300) % len(classes)
    predicted = labels if is_right else np.zeros_like(labels)
    verdict = exact_verdict(predicted, labels, label_space=LabelSpace(classes=classes), flip=0.1)
    advised = with_advice_on_numbers(verdict)
    assert any(RATINGS_RECIPE in advice for advice in advised.advice) == points_there
    assert (advised.usefulness, advised.sentence) == (verdict.usefulness, verdict.sentence)


@pytest.mark.parametrize("call", [simulate, release_labels, LabelDPClassifier().fit])
def test_the_refusal_of_a_measurement_points_there_and_that_of_many_words_does_not(call):
    rng = np.random.default_rng(0)
    features, measurements = rng.normal(size=(300, 2)), rng.normal(size=300)
    with pytest.raises((ConfigurationError, ValueError), match=RATINGS_RECIPE):
        call(features, measurements)
    with pytest.raises(ConfigurationError, match="too many") as refusal:
        call(features, np.array([f"town {number % 100}" for number in range(300)]))
    assert RATINGS_RECIPE not in str(refusal.value)
