"""Training with three or more classes, on every path that trains. All runs are seeded."""

import io
from pathlib import Path

import numpy as np
import pytest
from sklearn.datasets import load_digits, load_wine, make_blobs
from sklearn.linear_model import LogisticRegression
from sklearn.metrics import balanced_accuracy_score
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import StandardScaler

import p2p_labeldp
from p2p_labeldp import config, experiment
from p2p_labeldp.cli import main
from p2p_labeldp.data import user_tables
from p2p_labeldp.experiment import run_round, training
from p2p_labeldp.experiment.real_round import public_round
from p2p_labeldp.learning import cluster_means, erm
from p2p_labeldp.results import run_files, saved_model

pytestmark = pytest.mark.filterwarnings("ignore::p2p_labeldp.errors.PrivacyWarning")

X, Y = load_wine(return_X_y=True)
WIDE = make_blobs(600, 200, centers=6, cluster_std=15, random_state=0)
MEANS = "each report with the mean features of its cluster"


@pytest.fixture
def _table(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    np.savetxt("rows.csv", np.c_[X, Y], fmt="%g", delimiter=",", header=",".join("abcdefghijklmy"), comments="")


def played(rows, *, count, seed=0, **settings):
    chosen = config.from_mapping({"data": {"name": user_tables.NAME}, "clusters": {"count": count}, **settings})
    prepared = experiment.prepare(chosen, engine="population", seed=seed, table=user_tables.from_arrays(*rows))
    return prepared, run_round.play(prepared, run_round.NoProgress()).noisy


def weakly_penalised(features, labels):
    model = LogisticRegression(alpha=10, max_iter=1000)
    return make_pipeline(StandardScaler(), model).fit(features, labels)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("given", "method"),
    [
        ({}, "risk"),
        ({"method": "means"}, "means"),
        ({"model": "naive_bayes", "method": "risk"}, "risk"),
        ({"mechanism": "uniform_rr", "method": "risk"}, "risk"),
        ({"X": None, "y": None, "data": "wine", "method": "risk"}, "risk"),
        ({"model": "naive_bayes"}, "plain"),
        ({"method": "plain"}, "plain"),
        ({"mechanism": "uniform_rr"}, "corrected"),
        ({"mechanism": "masked_counts"}, "plain"),
        ({"X": None, "y": None, "data": "wine"}, "plain"),
        ({"X": None, "y": None, "data": "wine", "method": "means"}, "means"),
        ({"y": Y == 0, "method": "means"}, "means"),
        *[({"mechanism": key, "method": "means"}, "means") for key in ("uniform_rr", "masked_counts", "cluster_rr")],
    ],
)
def test_risk_is_the_default_for_logistic_regression_on_resampled_tables_and_means_works_everywhere(given, method):
    result = p2p_labeldp.simulate(**{"X": X, "y": Y} | given, epsilon=2.0, seed=0).result
    assert result.learner.method == method
    assert result.accuracy.private > 0.7


@pytest.mark.slow
@pytest.mark.parametrize("model", erm.MODELS)
def test_a_saved_model_of_means_scores_like_the_fitted_one(model):
    prepared, noisy = played((X, Y), count=5, learner={"model": model, "method": "means"})
    fitted = training.fit(prepared, noisy)
    reading = public_round.reading_of(prepared)
    arrays = saved_model.files(fitted, noisy, reading)[run_files.MODEL]
    saved = saved_model.SavedModel(reading=reading, arrays=dict(np.load(io.BytesIO(arrays))))
    assert (saved.predicted(saved.scores(X)) == fitted.predict(X)).all()


@pytest.mark.slow
@pytest.mark.usefixtures("_table")
def test_a_run_names_the_method_and_is_verified_and_predicts(capsys):
    options = ["--engine", "population", "--seed", "0", "--verbose", "--out", "out"]
    assert main(["run", "rows.csv", "--label", "y", *options]) == 0
    line = f"method risk: logistic regression, fitted to {MEANS}, then recalibrated"
    assert line in " ".join(capsys.readouterr().out.split())
    assert main(["verify", "out"]) == main(["predict", "out", "rows.csv"]) == main(["report", "out"]) == 0
    assert "scores are probabilities" in capsys.readouterr().err
    assert line in Path("out/report.html").read_text(encoding="utf-8")


def test_a_deployed_learner_of_a_table_uses_risk():
    reading = public_round.numbers(13, user_tables.from_arrays(X, Y).label_space)
    public = public_round.of_features(config.from_mapping({"data": {"name": "rows"}}), X, reading, suggest=True)
    assert training.choose_method(public.prepared()) == "risk"


@pytest.mark.slow
@pytest.mark.parametrize("method", ["means", "plain"])
def test_the_model_without_privacy_keeps_its_rows_and_its_weak_penalty(method):
    prepared, _ = played(WIDE, count=12, learner={"method": method})
    expected = weakly_penalised(prepared.split.train_features, prepared.split.train_labels)
    assert training.non_private_model(prepared)[-1].coef_ == pytest.approx(expected[-1].coef_)


@pytest.mark.slow
def test_two_classes_keep_the_weak_penalty():
    prepared, noisy = played((WIDE[0], WIDE[1] % 2), count=12, learner={"method": "plain"})
    expected = weakly_penalised(noisy.features, noisy.labels)
    assert training.fit(prepared, noisy)[-1].coef_ == pytest.approx(expected[-1].coef_)


@pytest.mark.slow
@pytest.mark.parametrize(
    "settings", [{}, {"learner": {"method": "plain"}}, {"mechanism": {"kind": "uniform_rr", "target_epsilon": 2.0}}]
)
def test_many_features_are_not_overfitted(settings):
    prepared, noisy = played(WIDE, count=12, **settings)
    overfitted = training.held_out_accuracy(prepared, weakly_penalised(noisy.features, noisy.labels))
    assert training.held_out_accuracy(prepared, training.fit(prepared, noisy)) > overfitted + 0.08


@pytest.mark.slow
@pytest.mark.parametrize("name", ["digits", "few features"])
def test_an_uneven_table_keeps_its_balanced_accuracy(name):
    if name == "digits":
        features, labels = load_digits(return_X_y=True)
        kept = np.random.default_rng(0).random(len(labels)) < 0.15 ** (labels / 9)
        rows, count = (features[kept], labels[kept]), 17
    else:
        rows, count = make_blobs([1600, 300, 100], 6, cluster_std=5, random_state=1), 26
    gains = []
    for seed in range(3):
        prepared, noisy = played(rows, count=count, seed=seed)
        split, models = prepared.split, (training.fit(prepared, noisy), weakly_penalised(noisy.features, noisy.labels))
        ours, weak = (balanced_accuracy_score(split.test_labels, one.predict(split.test_features)) for one in models)
        gains.append(ours - weak)
    assert np.mean(gains) > 0


@pytest.mark.slow
def test_compare_gives_each_mechanism_the_better_method():
    found = {
        method: {row.key: row for row in p2p_labeldp.compare(X=X, y=Y, trials=2, seed=0, method=method).rows}
        for method in (None, "corrected", "means", "risk")
    }
    usual = found[None]
    assert (usual["resampling"].method, usual["none"].method, found["means"]["none"].method) == (
        "risk",
        "risk",
        "plain",
    )
    for key in ("uniform_rr", "cluster_rr", "two_stage_rr", "masked_counts"):
        tried = [found[method][key] for method in ("corrected", "means", "risk") if key in found[method]]
        assert len(tried) == (3 if key == "uniform_rr" else 2)
        assert usual[key] == max(tried, key=lambda row: row.accuracy)
    assert sum(row.method == "means" for row in usual.values()) > 1


@pytest.mark.slow
def test_flipping_alone_and_no_privacy_get_the_terms_too():
    rows = np.random.default_rng(0).normal(size=(600, 1))
    labels = np.digitize(abs(rows[:, 0]), [0.45, 1.0])  # no straight line separates these classes
    compared = {row.key: row for row in p2p_labeldp.compare(X=rows, y=labels, epsilon=3.0, trials=2, seed=0).rows}
    for key in ("resampling", "uniform_rr", "none"):
        assert compared[key].method == "risk"
        assert compared[key].accuracy > 0.65


@pytest.mark.slow
def test_measure_trains_a_table_with_risk():
    assert p2p_labeldp.measure(X=X, y=Y, sizes=[24], trials=100, steps=0).rows[0].learner_method == "risk"


@pytest.mark.slow
@pytest.mark.parametrize(("mechanism", "epsilon"), [("resampling", 1.0), ("uniform_rr", 2.0)])
def test_the_classifier_does_not_overfit_many_features(mechanism, epsilon):
    (rows, tested), (labels, true) = (np.split(one, [480]) for one in WIDE)
    model = p2p_labeldp.LabelDPClassifier(mechanism=mechanism, epsilon=epsilon, random_state=0).fit(rows, labels)
    assert cluster_means.is_fitted_to_means(model.estimator_) == (mechanism == "resampling")
    assert model.score(tested, true) > weakly_penalised(rows, model.labels_).score(tested, true) + 0.08
