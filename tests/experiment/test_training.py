"""A rare label in a user's table gets risks that rank well, are calibrated and flag cases. All runs are seeded."""

import json
import pickle
import random
from dataclasses import replace

import numpy as np
import pytest
from scipy.special import expit
from sklearn.base import clone

import p2p_labeldp
from p2p_labeldp import config, experiment
from p2p_labeldp.cli import main
from p2p_labeldp.data import user_tables
from p2p_labeldp.experiment import run_round, training
from p2p_labeldp.learning import erm
from p2p_labeldp.mechanisms.masked_feature_sums import MaskedFeatureSums
from p2p_labeldp.results import held_out_counts, saved_model
from p2p_labeldp.results.run_directory import RunDirectory

WITH_RISKS = ["resampling", "masked_counts", "masked_feature_sums", "uniform_rr", "none"]


def people(rows, seed):
    """Returns features and true risks. One marker is skewed, one is U-shaped, and 7 % are ill."""
    normal = np.random.default_rng(seed).normal(size=(rows, 3))
    features = np.column_stack([np.exp(normal[:, 0]), normal[:, 1:]]).round(3)
    return features, expit(-4.1 + 1.3 * normal[:, 0] + 0.6 * normal[:, 1] ** 2)


FEATURES, RISKS = people(5000, 0)
ILL = np.random.default_rng(1).random(len(RISKS)) < RISKS
NEW, NEW_RISKS = people(5000, 2)


@pytest.fixture(scope="module")
def file(tmp_path_factory):
    path = tmp_path_factory.mktemp("table") / "people.csv"
    rows = (f"{a},{b},{c},{'ill' if ill else 'well'}\n" for (a, b, c), ill in zip(FEATURES, ILL, strict=True))
    path.write_text("marker,sodium,noise,state\n" + "".join(rows))
    return path


@pytest.fixture(scope="module")
def table(file):
    return user_tables.load(str(file), label="state")  # the rare class is the first


def settings(kind="resampling", model="logistic_regression", **data):
    mechanism = {"kind": kind} | ({} if kind == "none" else {"target_epsilon": 1.0})
    sections = {"data": {"name": user_tables.NAME, **data}, "clusters": {"count": 40}, "learner": {"model": model}}
    return config.from_mapping(sections | {"mechanism": mechanism})


def run(table, *arguments, seed=0, **data):
    return experiment.run(settings(*arguments, **data), engine="population", seed=seed, table=table)


@pytest.mark.slow
@pytest.mark.parametrize("kind", WITH_RISKS)
def test_scores_are_risks_and_the_threshold_finds_cases(table, kind):
    done = run(table, kind)
    risks, flagged = done.model.predict_proba(NEW)[:, 0], done.model.predict(NEW) == 0
    slack = 2 if kind == "uniform_rr" else 1  # its noise is several times that of the others
    assert risks.mean() == pytest.approx(NEW_RISKS.mean(), abs=0.015 * slack)
    assert np.average(flagged, weights=1 - NEW_RISKS) == pytest.approx(0.1, abs=0.02)
    assert np.average(flagged, weights=NEW_RISKS) > 0.5
    assert done.result.verdict.usefulness.value == "useful"
    assert done.result.verdict.risk.case == "ill"


@pytest.mark.slow
def test_terms_find_a_u_shape_that_a_straight_line_misses(table):
    low, middle, high = run(table).model.predict_proba([[1, -2.2, 0], [1, 0, 0], [1, 2.2, 0]])[:, 0]
    assert min(low, high) > 2 * middle


@pytest.mark.medium
def test_the_labels_of_feature_sums_are_drawn_from_the_risks(table):
    assert np.mean(run(table, "masked_feature_sums").noisy.labels == 0) == pytest.approx(ILL.mean(), abs=0.02)


@pytest.mark.slow
@pytest.mark.parametrize("name", erm.MODELS)
def test_saved_model_python_and_verdict_flag_the_same_rows(table, name, tmp_path):
    done = run(table, "resampling", name, peers=1500)
    experiment.save_run(done, RunDirectory(tmp_path))
    saved, split = saved_model.load(tmp_path), experiment.split_of(done.config, seed=0, table=table)
    scores = saved.scores(split.test_features)
    assert np.allclose(scores, done.model.predict_proba(split.test_features))
    assert (saved.predicted(scores) == done.model.predict(split.test_features)).all()
    assert done.result.verdict.classes[0].found == ((saved.predicted(scores) == 0) & (split.test_labels == 0)).sum() > 0
    assert (np.diff(scores[np.argsort(done.model.raw_scores(split.test_features)), 1]) > -1e-12).all()


@pytest.mark.slow
def test_commands_show_the_figures_and_predict_names_its_threshold(file, tmp_path, capsys):
    out = str(tmp_path / "run")
    options = ["--label", "state", "--clusters", "40", "--engine", "population", "--seed", "0", "--out", out]
    assert main(["run", str(file), *options, "--verbose"]) == 0
    risk = json.loads((tmp_path / "run/result.json").read_text())["verdict"]["risk"]
    auc, percent = "{value:.2f} ({low:.2f} to {high:.2f})".format(**risk["auc"]), f"{100 * risk['threshold']:g} %"
    shown = capsys.readouterr().out
    assert all(text in shown for text in (auc, "observed / expected", f"flagged above {percent}"))
    assert main(["report", out]) == 0
    page = (tmp_path / "run/report.html").read_text(encoding="utf-8")
    assert all(text in page for text in (auc, 'id="r1-calibration"', "the mechanism “uniform rr” fits"))
    capsys.readouterr()
    assert main(["predict", out, str(file)]) == 0
    scored, said = capsys.readouterr()
    assert f"'ill' is predicted above a risk of {percent}" in said
    assert 0.1 < np.mean([line.split(",")[4] == "ill" for line in scored.splitlines()[1:]]) < 0.2


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["resampling", "masked_counts", "masked_feature_sums"])
def test_other_true_training_labels_change_no_saved_file_if_the_output_is_fixed(table, kind, tmp_path, monkeypatch):
    chosen, outputs = settings(kind, peers=1000), []
    prepared = experiment.prepare(chosen, engine="population", seed=None, table=table)

    def once(release):
        return lambda *arguments: outputs[0] if outputs else outputs.append(release(*arguments)) or outputs[0]

    owner, name = (MaskedFeatureSums, "release") if kind == "masked_feature_sums" else (run_round, "play")
    monkeypatch.setattr(owner, name, once(getattr(owner, name)))
    count = held_out_counts.count  # the noise on the held-out labels is a mechanism's output too
    monkeypatch.setattr(held_out_counts, "count", lambda *given, **named: count(*given, **named, rng=random.Random(0)))
    files = []
    for labels in (prepared.split.train_labels, 1 - prepared.split.train_labels):
        split, local = replace(prepared.split, train_labels=labels), replace(prepared.study, labels=labels)
        other = replace(prepared, split=split, study=local)
        monkeypatch.setattr(experiment.preparation, "prepare", lambda *_, other=other, **__: other)
        done = experiment.run(chosen, engine="population", seed=None)
        done.result.seconds.clear()
        folder = tmp_path / str(len(files))
        folder.mkdir()
        experiment.save_run(done, RunDirectory(folder))
        files.append({path.name: path.read_bytes() for path in folder.iterdir()})
    assert "model.npz" in files[0]
    assert files[0] == files[1]


@pytest.mark.slow
def test_shuffled_labels_are_of_no_use_and_the_advice_names_each_other_trust(table):
    verdict = run(replace(table, labels=np.random.default_rng(0).permutation(table.labels))).result.verdict
    assert verdict.usefulness.value == "of no use"
    assert all(f"--mechanism {kind}" in " ".join(verdict.advice) for kind in WITH_RISKS[1:4])
    assert "--mechanism resampling" not in " ".join(verdict.advice)


@pytest.mark.medium
def test_a_mechanism_with_unknown_noise_is_judged_by_its_auc_but_gives_no_risks(table):
    done = run(table, "cluster_rr")
    assert not hasattr(done.model, "calibration_")
    assert done.result.verdict.risk.auc.low > 0.5
    assert done.result.verdict.risk.observed_to_expected is None


@pytest.mark.medium
def test_built_in_data_keep_their_model():
    done = experiment.run(config.load("breast-cancer"), engine="population", seed=0)
    assert not hasattr(done.model, "calibration_")
    assert done.result.verdict.risk is None


@pytest.mark.slow
def test_the_model_of_simulate_is_a_scikit_learn_pipeline():
    done = p2p_labeldp.simulate(X=FEATURES[:1500], y=ILL[:1500], seed=0)
    assert 0.08 < done.predict(NEW).mean() < 0.2
    assert (pickle.loads(pickle.dumps(done.model)).predict(NEW) == done.predict(NEW)).all()
    assert clone(done.model).fit(FEATURES, ILL.astype(int)).score(FEATURES, ILL) > 0.9


@pytest.mark.slow
def test_compare_has_the_auc_of_each_mechanism():
    found = p2p_labeldp.compare(X=FEATURES[:1000], y=ILL[:1000], trials=2, seed=0)
    aucs = {row.key: row.auc for row in found.rows}
    assert aucs.pop("majority") == 0.5
    assert min(aucs["none"], aucs["masked_feature_sums"], aucs["dp_sgd"]) > 0.65
    assert "Highest AUC" in repr(found)


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore::RuntimeWarning:sklearn")
@pytest.mark.parametrize("name", ["logistic_regression", "naive_bayes"])
@pytest.mark.parametrize("flip", [0.0, 0.5])
@pytest.mark.parametrize("labels", [[0] * 6, [1] * 6, [0, 1] * 3])
@pytest.mark.parametrize("features", [np.ones((6, 2)), np.arange(12.0).reshape(6, 2)])
def test_few_or_uninformative_reports_give_finite_risks(table, name, flip, labels, features):
    clusters = np.repeat([0, 5], 3)
    noisy = run_round.NoisyReports(
        peers=range(6), clusters=clusters, features=features, labels=np.array(labels), flips={0: flip, 5: flip}
    )
    model = training.fit_reports(noisy, name, label_space=table.label_space)
    assert np.isfinite(model.predict_proba(features)).all()
    if flip == 0 and len(set(labels)) == 1:
        assert model.predict(features).tolist() == labels
