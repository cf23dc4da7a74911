"""The effects of a result, on each route. A fixed seed's interval misses with a chance of 5 %, so the tests allow twice
its width, which is missed less than once in 10,000."""

import asyncio
import json
import pickle
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from scipy.special import expit, logit

from p2p_labeldp import open_round, simulate, take_part
from p2p_labeldp.cli import main
from p2p_labeldp.data.user_tables.columns.column_readings import CategoryColumn, ListColumn, NumberColumn
from p2p_labeldp.results import feature_odds
from p2p_labeldp.results.result import NoisyReports, from_json
from p2p_labeldp.results.share_intervals import ReportCounts

_RNG = np.random.default_rng(0)
X = pd.DataFrame({"age": _RNG.normal(55, 12, 4000).round(), "ward": _RNG.choice([*"abc"], 4000, p=[0.3, 0.5, 0.2])})
Y = (_RNG.random(4000) < expit(0.05 * (X.age - 55) + (X.ward == "c") - 0.5)).astype(int)
TRUTH = {"age": 0.5, "ward=a": 0.0, "ward=c": 1.0}


def assert_near_truth(effects, sign=1):
    frame = effects.frame().set_index("feature")
    assert list(frame.index) == list(TRUTH)
    assert (abs(np.log(frame.odds_ratio) - sign * pd.Series(TRUTH)) < np.log(frame.high / frame.low)).all()
    assert (np.log(frame.high / frame.low) < [0.5, 1.2, 1.2]).all()


def of_true_labels(features, labels, columns, classes=("no", "yes")):
    rows = len(labels)
    noisy = NoisyReports(peers=range(rows), clusters=np.zeros(rows, dtype=int), features=features, labels=labels * 1)
    counts = ReportCounts(counts=np.ones((1, 2)), members=np.array([rows]), flips=np.zeros(1), is_resampled=False)
    return feature_odds.of_two_classes(noisy, counts, classes, columns)


@pytest.mark.medium
@pytest.mark.parametrize(
    "arguments",
    [
        {},
        {"cluster_size": 30},
        {"groups": X.ward + (X.age // 10).clip(3, 7).astype(str)},
        {"settings": {"conditions.leaving": 0.2, "mechanism.tolerated_loss": 0.35}},
        {"settings": {"exchange.kind": "permute"}},
        {"mechanism": "uniform_rr"},
        {"mechanism": "masked_counts"},
        {"mechanism": "none"},
    ],
    ids=["default", "size", "groups", "leaving", "shuffler", "flipping", "masked counts", "no privacy"],
)
def test_a_round_finds_the_planted_effects(arguments):
    effects = simulate(X, Y, test_size=0, seed=0, **arguments).result.effects
    assert effects.label == "1"
    assert [(one.unit, one.compared_with) for one in effects.features] == [(10, None), *[(None, "ward=b")] * 2]
    assert_near_truth(effects)


@pytest.mark.medium
def test_divided_clusters_of_equal_rows_find_them_too():
    rounded = X.assign(age=X.age.round(-1))
    assert_near_truth(simulate(rounded, Y, cluster_size=30, test_size=0, seed=0).result.effects)


@pytest.mark.medium
@pytest.mark.parametrize("mechanism", ["cluster_rr", "masked_feature_sums", "two_stage_rr"])
def test_other_mechanisms_say_that_they_have_none(mechanism):
    effects = simulate(X[:300], Y[:300], mechanism=mechanism, seed=0).result.effects
    assert (effects.features, effects.frame().reason.tolist()) == ([], ["this mechanism has no estimate of them"])


@pytest.mark.parametrize(
    ("classes", "label", "sign"), [(("1", "0"), "1", -1), (("0", "1"), "1", 1), (("well", "ill"), "ill", 1)]
)
def test_the_odds_are_those_of_the_named_class(classes, label, sign):
    features = np.column_stack([X.age, pd.get_dummies(X.ward)]).astype(float)
    columns = [NumberColumn(name="age"), CategoryColumn(name="ward", categories=tuple("abc"))]
    effects = of_true_labels(features, Y.to_numpy(), columns, classes)
    assert effects.label == label
    assert_near_truth(effects, sign)


def test_each_kind_of_column_says_what_it_compares():
    rng = np.random.default_rng(0)
    coins = rng.integers(2, size=(1000, 6))
    numbers = [rng.normal(0, 2e4, 1000), coins[:, 0], 1 + coins[:, 1], 1e12 + rng.normal(0, 0.02, 1000)]
    features = np.column_stack([*numbers, coins[:, 2:5], 1e300 * coins[:, 5], np.full(1000, 0.1)])
    columns = [
        NumberColumn(name="income", marked=True, median=30.5),
        *feature_odds.plain_columns(["code", "time"], 2),
        CategoryColumn(name="sex", categories=("f", "m")),
        ListColumn(name="pets", choices=("cat", "dog"), separator=";"),
        *feature_odds.plain_columns(["huge", "same"], 2),
    ]
    found = of_true_labels(features, rng.random(1000) < 0.5, columns).features
    assert [(one.feature, one.compared_with or one.unit, one.odds_ratio is None) for one in found] == [
        ("income", 10_000, False),
        ("income missing", "the median, 30.5", False),
        ("code", 1, False),
        ("time", 0.01, False),
        ("sex=m", "sex=f", False),
        ("pets=cat", "not chosen", False),
        ("pets=dog", "not chosen", False),
        ("huge", 1e300, False),
        ("same", 1, True),
    ]


@pytest.mark.parametrize(
    ("width", "reason"),
    [(0, "no features were reported"), (100, ""), (101, "there are 101 features, and the limit is 100")],
)
def test_a_table_with_too_many_features_or_none_says_why_it_has_no_effects(width, reason):
    features = np.random.default_rng(0).normal(size=(4000, width))
    effects = of_true_labels(features, Y.to_numpy(), feature_odds.plain_columns(None, width))
    assert (effects.reason, len(effects.features)) == (reason, 0 if reason else width)


@pytest.mark.medium
def test_three_classes_have_none():
    assert simulate(X[:300], np.arange(300) % 3, seed=0).result.effects is None


@pytest.mark.medium
def test_the_command_the_function_a_pickle_and_the_page_have_the_same(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    named = X.rename(columns={"age": "<b>age"})
    named.assign(ill=Y).to_csv("table.csv", index=False)
    run = ["run", "table.csv", "--label", "ill", "--classes", "1,0", "--engine", "population", "--seed", "0"]
    assert main([*run, "--verbose", "--out", "saved"]) == 0
    printed = " ".join(capsys.readouterr().out.split())
    text = Path("saved/result.json").read_text(encoding="utf-8")
    effects = from_json(text).effects
    assert json.loads(text)["effects"]["label"] == "1"
    assert pickle.loads(pickle.dumps(simulate(named, Y, classes=[1, 0], seed=0))).result.effects == effects
    age = effects.features[0]
    stated = f"{age.odds_ratio:.2f} ({age.interval[0]:.2f} to {age.interval[1]:.2f})"
    assert f"<b>age per 10 {stated}" in printed
    assert main(["report", "saved", "--out", "page.html"]) == 0
    page = Path("page.html").read_text(encoding="utf-8")
    assert f">{stated}</td>" in page
    assert "The odds of &#39;1&#39; rise with &#39;&lt;b&gt;age&#39; and &#39;ward=c&#39;." in page
    assert "<b>age" not in page
    assert (page.count("associations"), printed.count("associations")) == (1, 1)


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore::p2p_labeldp.errors.PrivacyWarning", "ignore:anyone can join")
def test_a_real_learner_has_the_odds_ratio_of_its_two_clusters(tmp_path):
    """A real round has no seed. Less than once in 1,000, a cluster reports so few of a class that nothing is stated."""
    rows = [[place % 2] for place in range(80)]
    common = {"classes": [0, 1], "listen": "127.0.0.1:0"}

    async def played():
        async with open_round(rows, epsilon=2.0, peers=80, clusters=2, **common) as learner:
            peers = [
                take_part(
                    row, place // 40, learner=learner.address, key=tmp_path / f"{place}.key", max_epsilon=2, **common
                )
                for place, row in enumerate(rows)
            ]
            await asyncio.gather(*peers)
            return await learner.result()

    done = asyncio.run(played())
    flip = done.result.clusters[0].flip_probability
    reported = np.array([done.noisy.labels[done.noisy.features[:, 0] == value].mean() for value in (0, 1)])
    [expected] = np.diff(logit((reported - flip) / (1 - 2 * flip)))
    [effect] = done.result.effects.features
    assert np.log(effect.odds_ratio) == pytest.approx(expected, abs=0.02)
