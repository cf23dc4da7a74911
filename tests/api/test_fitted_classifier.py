"""Other libraries get correct numbers from ``as_classifier()``, and are refused a result that they would misread."""

import asyncio
import operator
import pickle
from functools import partial

import numpy as np
import pandas as pd
import pytest
from sklearn.base import clone
from sklearn.frozen import FrozenEstimator
from sklearn.metrics import get_scorer, roc_auc_score
from sklearn.pipeline import make_pipeline
from support.network import own_clock
from support.results.scikit_learn_tools import check_refusals, check_tools

from p2p_labeldp import (
    ConfigurationError,
    FederatedModel,
    LabelDPClassifier,
    federate,
    load_model,
    open_round,
    release_labels,
    simulate,
    take_part,
)
from p2p_labeldp.api.simulated import Simulated
from p2p_labeldp.learning.erm import MODELS

RANDOM = np.random.default_rng(0)
X = RANDOM.normal(size=(300, 2))
RANKS = (X.sum(axis=1) + RANDOM.normal(size=300) / 2).argsort().argsort()
UNSORTED = ["well", "ill"]
FEW_UPDATES = {"updates.rounds": 2, "updates.sampling_rate": 1}  # with sampling, finding the noise takes seconds


def labels_of(classes):
    return np.array(classes)[RANKS * len(classes) // len(RANKS)]


def simulated(classes, **arguments):
    return simulate(X=X, y=labels_of(classes), classes=classes, epsilon=8.0, clusters=5, seed=1, **arguments)


@pytest.mark.slow
@pytest.mark.parametrize("arguments", [{}, {"labels": "as given"}], ids=["default", "as given"])
@pytest.mark.parametrize(
    "classes", [UNSORTED, [0, 1], [1, 0], [True, False], [2.0, 10.0], ["2", "10"], ["low", "medium", "high"]], ids=str
)
def test_the_tools_are_right_for_any_type_and_order_of_classes(classes, arguments):
    done = pickle.loads(pickle.dumps(simulated(classes, **arguments)))
    assert list(map(str, done.classes_)) == list(map(str, classes))
    check_tools(done.as_classifier(), X, labels_of(classes), sorted(classes))


@pytest.mark.slow
@pytest.mark.parametrize(("classes", "arguments"), [(["ill", "well"], {}), ([0, 1], {"labels": "as given"})], ids=str)
def test_the_tools_take_a_result_whose_classes_are_sorted_and_have_the_type_of_y(classes, arguments):
    check_tools(simulated(classes, **arguments), X, labels_of(classes), classes)


@pytest.mark.slow
@pytest.mark.parametrize("labels", ["text", "as given"])
@pytest.mark.parametrize("classes", [UNSORTED, [1, 0], [True, False], ["2", "10"]], ids=str)
def test_the_classifier_has_sorted_classes_with_the_type_of_y(classes, labels):
    done = simulated(classes, labels=labels)
    model = pickle.loads(pickle.dumps(done.as_classifier()))
    assert repr(model.classes_.tolist()) == repr(sorted(classes))
    assert model.predict_proba(X) == pytest.approx(done.model.predict_proba(X)[:, ::-1])
    assert np.mean(model.predict(X) == labels_of(classes)) == done.score(X, labels_of(classes)) > 0.7


@pytest.mark.slow
@pytest.mark.parametrize("name", MODELS)
def test_the_classifier_predicts_like_every_kind_of_model(name):
    done = simulated(["low", "medium", "high"], model=name)
    assert done.as_classifier().predict(X).tolist() == done.predict(X).tolist()


@pytest.mark.medium
@pytest.mark.parametrize(
    ("classes", "arguments"),
    [
        (UNSORTED, {}),
        (["low", "medium", "high"], {}),
        ([1, 0], {"labels": "as given"}),
        ([2, 10], {"labels": "text"}),  # these texts are not sorted
        ([10, 2], {"labels": "text"}),  # they are, but the values of y are not
    ],
    ids=str,
)
def test_the_tools_refuse_a_result_that_they_would_misread(classes, arguments):
    check_refusals(simulated(classes, **arguments), X, labels_of(classes))


@pytest.mark.parametrize("wrap", [FrozenEstimator, make_pipeline])
def test_a_wrapper_does_not_hide_the_refusal(wrap):
    with pytest.raises(ConfigurationError, match=r"as_classifier\(\)"):
        get_scorer("neg_log_loss")(wrap(simulated(UNSORTED)), X, labels_of(UNSORTED))


def test_without_the_refusal_a_scorer_would_reverse_the_auc(monkeypatch):
    done = simulated(UNSORTED)
    auc = get_scorer("roc_auc")(done.as_classifier(), X, labels_of(UNSORTED))
    assert auc > 0.8
    monkeypatch.setattr(Simulated, "_has_sorted_classes", lambda _result: True)
    assert get_scorer("roc_auc")(done, X, labels_of(UNSORTED)) == pytest.approx(1 - auc)


def call_as_a_library(method, rows):
    """Calls a method from an installed package that never asks for scikit-learn's tags."""
    library = {"__name__": "conformal.sets"}
    exec(compile("def call(method, X): return method(X)", "site-packages/conformal/sets.py", "exec"), library)
    return library["call"](method, rows)


def check_scores_are_refused(result, rows=X):
    for call in (operator.call, call_as_a_library):
        with pytest.raises(ConfigurationError, match=r"^classes: \[.*\] are not sorted.*as_classifier\(\)"):
            call(result.predict_proba, rows)
        assert call(result.as_classifier().predict_proba, rows).shape == (len(rows), 2)
        assert len(call(result.predict, rows)) == len(rows)  # these have no order


@pytest.mark.parametrize(("classes", "labels"), [(UNSORTED, "text"), ([1, 0], "as given")], ids=str)
def test_no_caller_gets_the_scores_of_unsorted_classes(classes, labels):
    check_scores_are_refused(simulated(classes, labels=labels))


@pytest.mark.parametrize("classes", [["ill", "well"], [2, 10]], ids=str)
def test_every_caller_gets_the_scores_of_sorted_classes(classes):
    done = simulated(classes)
    for call in (operator.call, call_as_a_library):
        assert call(done.predict_proba, X) == pytest.approx(done.as_classifier().predict_proba(X))


def check_order_of_numpy(model, rows, y):
    assert model.classes_.tolist() == np.unique(y).tolist()
    for column, label in enumerate(np.unique(y)):
        assert roc_auc_score(y == label, model.predict_proba(rows)[:, column]) > 0.7


@pytest.mark.slow
@pytest.mark.parametrize("rows", [X, pd.DataFrame(X, columns=["a", "b"])], ids=["array", "frame"])
@pytest.mark.parametrize(
    "classes", [["2", "10"], ["9", "10", "-1"], [10, 2], ["a", " b"], [True, False], UNSORTED], ids=str
)
def test_without_classes_a_simulation_has_the_order_of_numpy(classes, rows):
    y = labels_of(classes)
    done = simulate(rows, y, epsilon=8.0, clusters=10, model="naive_bayes", seed=1)
    for model in (done, done.as_classifier()):
        check_order_of_numpy(model, rows, y)
    assert done.score(done.noisy.features, done.classes_[done.noisy.labels]) > 0.5  # the reports have that order too


@pytest.mark.medium
def test_a_release_and_a_classifier_have_the_order_of_numpy():
    y = labels_of(["2", "10"])
    for classes in (None, ["2", "10"]):
        assert release_labels(X, y, classes=classes).classes.tolist() == ["10", "2"]
        check_order_of_numpy(LabelDPClassifier(epsilon=8.0, classes=classes).fit(X, y), X, y)


@pytest.mark.slow
@pytest.mark.parametrize("rows", [X, pd.DataFrame(X, columns=["a", "b"])], ids=["array", "frame"])
@pytest.mark.parametrize("classes", [["2", "10"], [2, 10]], ids=str)
def test_private_updates_have_the_order_of_numpy_also_after_saving(tmp_path, classes, rows):
    y = labels_of(classes)
    model = federate(rows, y, epsilon=8.0, settings=FEW_UPDATES, seed=0)
    model.save(tmp_path / "run")
    for same in (model, model.as_classifier(), FederatedModel.load(tmp_path / "run"), load_model(tmp_path / "run")):
        check_order_of_numpy(same, rows, y)


@pytest.mark.slow
@pytest.mark.parametrize("train", [simulate, partial(federate, settings=FEW_UPDATES)], ids=["simulate", "federate"])
def test_the_classes_of_a_file_have_the_type_and_order_that_pandas_gives_them(tmp_path, train):
    rows, y = pd.DataFrame(X, columns=["a", "b"]), labels_of([2, 10])
    rows.assign(grade=y).to_csv(tmp_path / "grades.csv", index=False)
    done = train(data=tmp_path / "grades.csv", label="grade", epsilon=8.0, seed=0)
    for model in (done, done.as_classifier()):
        check_order_of_numpy(model, rows, y)


def test_a_result_is_not_fitted_to_true_labels():
    with pytest.raises(ConfigurationError, match=r"cannot be fitted again.*FrozenEstimator"):
        clone(simulated(UNSORTED)).fit(X, labels_of(UNSORTED))


@pytest.mark.slow
def test_the_tools_are_right_for_private_updates(tmp_path):
    model = federate(X=X, y=labels_of(UNSORTED), classes=UNSORTED, settings=FEW_UPDATES, seed=0)
    check_refusals(model, X, labels_of(UNSORTED))
    check_scores_are_refused(model)
    check_tools(model.as_classifier(), X, labels_of(UNSORTED), sorted(UNSORTED))
    model.save(tmp_path / "run")
    check_scores_are_refused(FederatedModel.load(tmp_path / "run"))
    assert np.array_equal(load_model(tmp_path / "run").predict_proba(X), model.as_classifier().predict_proba(X))


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore::UserWarning")  # the round is open, and its delta is large
def test_the_tools_are_right_for_a_real_round(tmp_path, own_state):
    """The model separates the classes unless a label is flipped, which happens less than once in a million runs."""
    ages = [[age] for age in (20, 21, 22, 23, 70, 71, 72, 73)]
    labels = np.repeat(UNSORTED, 4).tolist()
    common = {"classes": UNSORTED, "listen": "127.0.0.1:0"}
    settings = {"clusters.minimum_size": 3, "mechanism.flip_probability": 1e-7}
    results = []

    async def play():
        arguments = {"peers": 8, "clusters": 2, "settings": settings, "out": tmp_path / "run"}
        async with open_round(ages, **arguments, **common) as learner:
            own = {"learner": learner.address, "max_epsilon": 20.0, "max_local_epsilon": 20.0, "minimum_size": 3}
            peers = [take_part(ages[i], labels[i], key=tmp_path / f"{i}.key", **own, **common) for i in range(8)]
            await asyncio.gather(*peers)
            results.append(await learner.result())

    own_clock.run(play(), step=0.5, limit=10**5)
    check_refusals(results[0], ages, labels)
    check_tools(results[0].as_classifier(), ages, labels, sorted(UNSORTED))
    check_scores_are_refused(results[0], ages)
    scores = results[0].as_classifier().predict_proba(ages)
    assert load_model(tmp_path / "run").predict_proba(ages) == pytest.approx(scores)
