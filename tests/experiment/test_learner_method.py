"""``learner.method`` is used or refused on every path that trains, and the result names it. All runs are seeded."""

import json
from pathlib import Path

import numpy as np
import pytest
from sklearn.datasets import load_breast_cancer
from support.network.free_ports import free_ports

import p2p_labeldp
from p2p_labeldp import ConfigurationError, config, experiment
from p2p_labeldp.cli import main
from p2p_labeldp.data import user_tables
from p2p_labeldp.experiment import training
from p2p_labeldp.experiment.real_round import public_round
from p2p_labeldp.learning import erm
from p2p_labeldp.results import result, run_directory, saved_model

pytestmark = pytest.mark.filterwarnings("ignore::p2p_labeldp.errors.PrivacyWarning")

X, Y = load_breast_cancer(return_X_y=True)
X = X[:, :6]
QUICK = ["--engine", "population", "--seed", "0", "--quiet"]
RISK = "learner.method=risk"
CORRECTED = "learner.method=corrected"
MASKED_RISK = ["--set", "mechanism.kind=masked_counts", "--set", RISK]


@pytest.fixture(autouse=True)
def _table(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    np.savetxt("rows.csv", np.c_[X, Y], fmt="%g", delimiter=",", header="a,b,c,d,e,f,ill", comments="")


def test_a_configuration_without_a_method_is_saved_as_before():
    default, plain = config.load("breast-cancer"), config.load("breast-cancer", ["learner.method=plain"])
    assert json.loads(config.canonical_json(default))["learner"] == {"model": "logistic_regression"}
    assert config.config_hash(default) != config.config_hash(plain)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("mechanism", "method", "fitted_to"),
    [
        ("resampling", None, "each report with the mean features of its cluster"),
        ("resampling", "plain", "each report as it is"),
        ("uniform_rr", "risk", "each report as it is"),
        ("uniform_rr", "plain", "each report as it is"),
        ("uniform_rr", "corrected", "each report with the mechanism's corrected loss"),
        ("masked_counts", "risk", "the noisy sums"),
        ("masked_counts", "plain", "the noisy sums"),
        ("masked_feature_sums", "risk", "the noisy sums"),
        ("masked_feature_sums", "plain", "labels that are derived from the noisy sums"),
    ],
)
def test_the_result_names_the_method_and_the_saved_model_agrees(mechanism, method, fitted_to):
    settings = {"mechanism": {"kind": mechanism}, "learner": {"method": method} if method else {}}
    chosen = config.from_mapping({"data": {"csv": "rows.csv", "label": "ill"}, **settings})
    done = experiment.run(chosen, engine="population", seed=0)
    learner = done.result.learner
    assert (learner.method, learner.fitted_to, learner.converged) == (method or "risk", fitted_to, True)
    with run_directory.claimed("out") as directory:
        experiment.save_run(done, directory)
    saved = saved_model.load("out")
    assert (saved.calibration is None) == (method in ("plain", "corrected"))
    assert saved.scores(X) == pytest.approx(done.model.predict_proba(X))
    assert result.from_json(Path("out/result.json").read_text()).learner == learner


@pytest.mark.parametrize("model", erm.MODELS)
@pytest.mark.slow
def test_a_plain_model_of_a_table_is_shown_saved_verified_and_predicts(model, capsys):
    settings = ["--set", "learner.method=plain", "--set", f"learner.model={model}"]
    assert main(["run", "rows.csv", "--label", "ill", *QUICK, *settings, "--verbose", "--out", "out"]) == 0
    line = f"method plain: {model.replace('_', ' ')}, fitted to each report as it is"
    assert line in capsys.readouterr().out
    assert main(["verify", "out"]) == main(["predict", "out", "rows.csv"]) == main(["report", "out"]) == 0
    assert "scores are not probabilities" in capsys.readouterr().err
    assert line in Path("out/report.html").read_text()


@pytest.mark.medium
@pytest.mark.parametrize("method", ["plain", "risk"])
def test_a_table_and_the_same_rows_by_name_get_the_same_model(method):
    chosen = config.load("breast-cancer", [f"learner.method={method}"])
    named = experiment.run(chosen, engine="population", seed=0)
    features, labels = load_breast_cancer(return_X_y=True)
    table = experiment.prepare(chosen, engine="population", seed=0, table=user_tables.from_arrays(features, labels))
    rows = named.noisy.features
    assert named.result.learner.method == method
    assert training.fit(table, named.noisy).predict_proba(rows) == pytest.approx(named.model.predict_proba(rows))


@pytest.mark.medium
def test_the_default_is_plain_by_name_and_where_risks_are_impossible():
    assert p2p_labeldp.simulate(data="breast-cancer", seed=0).result.learner.method == "plain"
    assert p2p_labeldp.simulate(X=X, y=Y, mechanism="cluster_rr", seed=0).result.learner.method == "plain"


@pytest.mark.medium
@pytest.mark.parametrize("how", [{"method": "plain"}, {"settings": {"learner.method": "plain"}}])
def test_simulate_takes_the_method_as_an_argument_or_a_setting(how):
    done = p2p_labeldp.simulate(X=X, y=Y, seed=0, **how)
    assert done.result.learner.method == "plain"
    with pytest.raises(ConfigurationError, match=r"^method: 'risk' given, but settings\['learner.method'\] is 'plain'"):
        p2p_labeldp.simulate(X=X, y=Y, method="risk", settings={"learner.method": "plain"})


@pytest.mark.slow
def test_compare_names_the_method_of_each_row_and_leaves_out_what_cannot_give_risks():
    usual, risks = (p2p_labeldp.compare(X=X, y=Y, trials=2, seed=0, method=method) for method in (None, "risk"))
    methods = {row.key: row.method for row in usual.rows}
    assert (methods["resampling"], methods["cluster_rr"], methods["dp_sgd"]) == ("risk", "plain", None)
    assert {row.method for row in risks.rows} == {"risk", None}
    assert len(risks.left_out) == len(usual.rows) - len(risks.rows) == 3


@pytest.mark.medium
def test_plain_is_ordinary_logistic_regression_on_flipped_labels_and_the_paper_has_the_corrected_loss():
    done = p2p_labeldp.simulate(X=X, y=Y, mechanism="uniform_rr", method="plain", seed=0)
    ordinary = erm.fit(erm.CORRECTED, done.noisy.features, done.noisy.labels, label_space=done.label_space, seed=0)
    assert done.predict_proba(X) == pytest.approx(ordinary.predict_proba(X))
    assert p2p_labeldp.simulate(data="iris", mechanism="uniform_rr", seed=0).result.learner.method == "corrected"


@pytest.mark.slow
def test_compare_gives_the_corrected_loss_to_the_mechanism_that_has_one_and_names_each_fit(capsys):
    assert main(["compare", "iris", "--trials", "2", "--seed", "0", "--set", CORRECTED]) == 0
    text = " ".join(capsys.readouterr().out.split())
    assert all(row in text for row in ("resampling plain 0.", "flipping alone corrected 0.", "DP-SGD - 0."))


@pytest.mark.medium
def test_curves_name_each_fit_in_the_table_the_figure_and_the_points():
    curves = p2p_labeldp.compare(data="iris", epsilons=[1, 2], trials=2, seed=0, method="corrected")
    assert "flipping alone, corrected" in repr(curves)
    assert curves.frame().set_index("key")["method"]["uniform_rr"].tolist() == ["corrected"] * 2
    notes = " ".join(" ".join(text.get_text() for text in curves.figure().axes[-1].texts).split())
    assert "plain for resampling, corrected for flipping alone" in notes


@pytest.mark.medium
def test_a_sweep_varies_the_mechanism_by_the_name_of_its_option_and_names_each_fit():
    done = p2p_labeldp.sweep("iris", vary={"mechanism": ["resampling", "uniform_rr"]}, trials=1)
    for entries in (done.rows, done.means):
        fits = [(entry["mechanism.kind"], entry["learner_method"]) for entry in entries]
        assert fits == [("resampling", "plain"), ("uniform_rr", "corrected")]
    assert "uniform_rr corrected" in " ".join(repr(done).split())
    caption = " ".join(done.figure().subfigs[1].texts[0].get_text().split())
    assert "plain for resampling, corrected for uniform_rr" in caption


@pytest.mark.slow
def test_measure_names_the_method():
    found = p2p_labeldp.measure(X=X, y=Y, sizes=[32], trials=100, steps=0, settings={"learner.method": "plain"})
    assert (found.rows[0].learner_method, found.rows[0].converged) == ("plain", True)
    assert "the method plain" in repr(found)


def test_the_file_for_a_deployed_learner_keeps_the_method():
    chosen = config.from_mapping({"data": {"csv": "rows.csv", "label": "ill"}, "learner": {"method": "plain"}})
    Path("a.public.json").write_text(public_round.of(experiment.prepare(chosen, engine="virtual", seed=0)).to_json())
    assert not training.has_risks(public_round.read("a.public.json").prepared())


@pytest.mark.medium
@pytest.mark.parametrize(
    ("command", "why"),
    [
        (["run", "iris", "--set", "learner.method=best"], "'best' given"),
        (["run", "iris", *MASKED_RISK], "needs two classes with this mechanism, but there are 3"),
        (["learner", "iris", *MASKED_RISK, "--listen", "127.0.0.1:{port}"], "needs two classes"),
        (["deploy", "compose", "iris", *MASKED_RISK, "--out", "d"], "needs two classes"),
        (["run", "breast-cancer", *QUICK, "--mechanism", "cluster_rr", "--set", RISK], "cannot correct"),
        (["measure", "--mechanism", "two_stage_rr", "--set", RISK, "--out", "m"], "cannot correct"),
        (["run", "iris", *QUICK, "--set", CORRECTED], "only the mechanism uniform_rr has a corrected loss"),
        (["run", "iris", *QUICK, "--mechanism", "masked_counts", "--set", CORRECTED], "only the mechanism uniform_rr"),
        (
            ["run", "iris", *QUICK, "--mechanism", "uniform_rr", "--model", "naive_bayes", "--set", CORRECTED],
            "naive_bayes has no",
        ),
        (["compare", "iris", "--model", "naive_bayes", "--set", CORRECTED], "naive_bayes has no"),
        (["measure", "iris", "--set", CORRECTED, "--out", "m"], "only the mechanism uniform_rr"),
        (["federate", "updates.toml"], "no effect on private updates"),
        (["learner", "updates.toml", "--listen", "127.0.0.1:{port}"], "no effect on private updates"),
    ],
)
def test_an_impossible_method_is_refused_in_one_line(command, why, capsys):
    Path("updates.toml").write_text('data.name = "iris"\nlearner.method = "plain"\nupdates.central_epsilon = 2.0\n')
    assert main([word.format(port=free_ports(1)[0]) for word in command]) == 2
    line = capsys.readouterr().err.splitlines()[-1]
    assert "learner.method: " in line
    assert why in line
