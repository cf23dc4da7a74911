"""A fit that did not converge is reported once, and no other warning of a fit is hidden."""

import json
import warnings
from functools import partial
from pathlib import Path

import numpy as np
import pytest
from scipy.optimize import brentq
from scipy.special import expit
from sklearn.datasets import load_breast_cancer
from sklearn.exceptions import ConvergenceWarning
from sklearn.linear_model import LogisticRegression
from sklearn.svm import LinearSVC
from support.commands.printed_output import words_of

import p2p_labeldp
from p2p_labeldp import config, experiment
from p2p_labeldp.cli import main
from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.experiment import training
from p2p_labeldp.learning import convergence, corrected_logistic, corrected_loss, erm, from_sums, label_sums, risk_model

X, Y = load_breast_cancer(return_X_y=True)
X = X[:, :6]
RUN = ["run", "breast-cancer", "--engine", "population", "--quiet"]
WORDS = "did not converge"


def stop_early(monkeypatch, solver="plain"):
    """Gives one of the real solvers too few steps."""
    if solver == "plain":
        monkeypatch.setitem(erm.MODELS, "logistic_regression", lambda *_: LogisticRegression(max_iter=1))
    elif solver == "svm":
        monkeypatch.setitem(erm.MODELS, "linear_svm", lambda *_: LinearSVC(max_iter=1))
    elif solver == "means":
        monkeypatch.setattr(risk_model, "LogisticRegression", lambda **_: LogisticRegression(max_iter=1))
    elif solver == "corrected":
        short = partial(corrected_logistic.CorrectedLogisticRegression, max_iter=1)
        monkeypatch.setattr(corrected_logistic, "CorrectedLogisticRegression", short)
    elif solver == "label sums":
        monkeypatch.setattr(label_sums, "_MOST_STEPS", 2)
    else:
        monkeypatch.setattr(from_sums, "minimise", partial(corrected_loss.minimise, max_iterations=1))


def warned(function, **arguments):
    """Returns the result of the call, and its warnings about convergence."""
    with warnings.catch_warnings(record=True, action="always") as caught:
        found = function(**arguments)
    return found, [one for one in caught if one.category is ConvergenceWarning]


@pytest.mark.medium
@pytest.mark.parametrize(
    ("solver", "arguments"),
    [
        ("plain", {"method": "plain"}),
        ("svm", {"model": "linear_svm"}),
        ("means", {}),
        ("corrected", {"method": "corrected", "mechanism": "uniform_rr"}),
        ("label sums", {"mechanism": "masked_counts"}),
        ("feature sums", {"method": "plain", "mechanism": "masked_feature_sums"}),
    ],
)
def test_python_gets_one_warning_at_its_own_line_and_the_result_says_it(monkeypatch, solver, arguments):
    stop_early(monkeypatch, solver)
    done, [warning] = warned(p2p_labeldp.simulate, X=X, y=Y, seed=0, **arguments)
    assert (str(warning.message), warning.filename) == (convergence.NOT_CONVERGED, __file__)
    assert not done.result.learner.converged
    assert WORDS in words_of(repr(done))


@pytest.mark.slow
def test_terminal_json_and_report_page_say_it_once(monkeypatch, capsys, tmp_path):
    stop_early(monkeypatch)
    assert main([*RUN, "--out", str(tmp_path / "out")]) == 0
    assert "".join(capsys.readouterr()).count(WORDS) == 1
    assert main([*RUN, "--json"]) == 0
    out, err = capsys.readouterr()
    assert (json.loads(out)["learner"]["converged"], err.count(WORDS)) == (False, 1)
    assert main(["report", str(tmp_path / "out")]) == 0
    assert Path(tmp_path, "out", "report.html").read_text().count(WORDS) == 1


@pytest.mark.parametrize(
    ("function", "arguments"),
    [(p2p_labeldp.compare, {"trials": 2}), (p2p_labeldp.measure, {"sizes": [32, 64], "trials": 100, "steps": 0})],
)
@pytest.mark.slow
def test_many_fits_give_one_warning(monkeypatch, function, arguments):
    stop_early(monkeypatch)
    found, [warning] = warned(function, data="breast-cancer", seed=0, **arguments)
    assert WORDS in str(warning.message)
    assert not found.rows[0].converged


@pytest.mark.slow
def test_the_fit_to_true_labels_is_only_in_a_seeded_result(monkeypatch):
    honest = training.non_private_model

    def unconverged(prepared):
        with monkeypatch.context() as patch:
            stop_early(patch)
            return honest(prepared)

    monkeypatch.setattr(training, "non_private_model", unconverged)
    run = partial(experiment.run, config.load("breast-cancer"), engine="population")
    seeded, [warning] = warned(run, seed=0)
    assert str(warning.message) == convergence.BASELINE_NOT_CONVERGED
    assert (seeded.result.learner.converged, seeded.result.learner.baseline_converged) == (True, False)
    private, caught = warned(run, seed=None)
    assert (private.result.learner.converged, private.result.learner.baseline_converged, caught) == (True, None, [])
    assert len(warned(private.yardsticks)[1]) == 1


def test_a_fit_settles_although_noise_has_made_the_sum_of_the_labels_negative():
    """Undamped steps would jump between two intercepts, on either side of the one that fits."""
    terms, noise = np.linspace(-1, 1, 48)[:, None], 50.0
    weights, totals = label_sums.directions(terms, noise).T, np.array([-13.0, 0.0])

    def gradient(intercept):
        risk = expit(intercept)
        spread = risk * (1 - risk)
        covariance = spread * weights @ weights.T + noise * np.eye(2)
        misfit = totals - risk * weights.sum(axis=1)
        return (
            spread * weights.sum(axis=1) @ np.linalg.solve(covariance, misfit) - intercept / label_sums._INTERCEPT_PRIOR
        )

    with convergence.watched() as fits:
        fitted = label_sums.LabelSums(weights=weights, totals=totals, variance=noise).fit(terms)
    assert fits.converged
    assert fitted == pytest.approx([brentq(gradient, -10, 0), 0.0], abs=0.003)


def test_the_estimator_passes_on_the_warning_of_its_classifier():
    classifier = p2p_labeldp.LabelDPClassifier(LogisticRegression(max_iter=1), random_state=0)
    assert len(warned(classifier.fit, X=X, y=Y)[1]) == 1


def test_other_warnings_of_a_model_are_not_hidden(monkeypatch):
    class Loud(LogisticRegression):
        def fit(self, *arguments):
            warnings.warn("fit", FutureWarning, stacklevel=1)
            return super().fit(*arguments)

        def decision_function(self, rows):
            warnings.warn("score", FutureWarning, stacklevel=1)
            return super().decision_function(rows)

    monkeypatch.setitem(erm.MODELS, "loud", lambda *_: Loud())
    classes, sums = LabelSpace(classes=("a", "b")), label_sums.LabelSums.of_reports(np.arange(len(Y)), Y, 0.0)
    with pytest.warns(FutureWarning, match="fit"):
        model = erm.fit("loud", X, Y, label_space=classes, seed=0)
    for score in (erm.predictions, training.scores):
        with pytest.warns(FutureWarning, match="score"):
            score(model, X)
    with pytest.warns(FutureWarning):
        risk_model.fit("loud", X, Y, sums, label_space=classes, seed=0)
