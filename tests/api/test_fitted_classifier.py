"""Other libraries get correct numbers from ``as_classifier()``, and are refused a result that they would misread."""

import asyncio
import pickle

import numpy as np
import pytest
from sklearn.base import clone
from sklearn.frozen import FrozenEstimator
from sklearn.metrics import get_scorer
from sklearn.pipeline import make_pipeline
from support.network import own_clock
from support.results.scikit_learn_tools import check_refusals, check_tools

from p2p_labeldp import ConfigurationError, federate, load_model, open_round, simulate, take_part
from p2p_labeldp.api.simulated import Simulated
from p2p_labeldp.learning.erm import MODELS

RANDOM = np.random.default_rng(0)
X = RANDOM.normal(size=(300, 2))
RANKS = (X.sum(axis=1) + RANDOM.normal(size=300) / 2).argsort().argsort()
UNSORTED = ["well", "ill"]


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
    assert model.predict_proba(X) == pytest.approx(done.predict_proba(X)[:, ::-1])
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


def call_as_a_library(method):
    """Calls a method from an installed package that never asks for scikit-learn's tags."""
    library = {"__name__": "conformal.sets"}
    exec(compile("def call(method, X): return method(X)", "site-packages/conformal/sets.py", "exec"), library)
    return library["call"](method, X)


def check_scores_are_refused_to_a_library(result):
    with pytest.raises(ConfigurationError, match=r"not sorted.*conformal\.sets.*as_classifier\(\)"):
        call_as_a_library(result.predict_proba)
    assert call_as_a_library(result.as_classifier().predict_proba) == pytest.approx(result.predict_proba(X)[:, ::-1])
    assert call_as_a_library(result.predict).tolist() == result.predict(X).tolist()  # these have no order


@pytest.mark.parametrize(("classes", "labels"), [(UNSORTED, "text"), ([1, 0], "as given")], ids=str)
def test_another_library_gets_no_scores_of_unsorted_classes(classes, labels):
    check_scores_are_refused_to_a_library(simulated(classes, labels=labels))


@pytest.mark.parametrize("classes", [["ill", "well"], [2, 10]], ids=str)
def test_another_library_gets_the_scores_of_sorted_classes(classes):
    done = simulated(classes)
    assert call_as_a_library(done.predict_proba) == pytest.approx(done.as_classifier().predict_proba(X))


def test_a_result_is_not_fitted_to_true_labels():
    with pytest.raises(ConfigurationError, match=r"cannot be fitted again.*FrozenEstimator"):
        clone(simulated(UNSORTED)).fit(X, labels_of(UNSORTED))


@pytest.mark.slow
def test_the_tools_are_right_for_private_updates(tmp_path):
    settings = {"updates.rounds": 2, "updates.sampling_rate": 1}  # with sampling, finding the noise takes seconds
    model = federate(X=X, y=labels_of(UNSORTED), classes=UNSORTED, settings=settings, seed=0)
    check_refusals(model, X, labels_of(UNSORTED))
    check_scores_are_refused_to_a_library(model)
    check_tools(model.as_classifier(), X, labels_of(UNSORTED), sorted(UNSORTED))
    model.save(tmp_path / "run")
    assert np.array_equal(load_model(tmp_path / "run").predict_proba(X), model.predict_proba(X)[:, ::-1])
    assert np.array_equal(model.as_classifier().predict_proba(X), model.predict_proba(X)[:, ::-1])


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
    assert load_model(tmp_path / "run").predict_proba(ages) == pytest.approx(results[0].predict_proba(ages)[:, ::-1])
    assert results[0].as_classifier().predict_proba(ages) == pytest.approx(results[0].predict_proba(ages)[:, ::-1])
