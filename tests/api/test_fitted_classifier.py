"""Other libraries get correct numbers from a result and from its ``as_classifier()``."""

import asyncio
import pickle
from dataclasses import replace

import numpy as np
import pytest
from sklearn.base import clone
from sklearn.frozen import FrozenEstimator
from sklearn.metrics import get_scorer, roc_auc_score
from sklearn.pipeline import make_pipeline
from support.network import own_clock
from support.results.scikit_learn_tools import check_refusals, check_tools

from p2p_labeldp import ConfigurationError, FederatedModel, federate, load_model, open_round, simulate, take_part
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
@pytest.mark.parametrize(
    "classes", [UNSORTED, [0, 1], [1, 0], [True, False], [2.0, 10.0], ["2", "10"], ["low", "medium", "high"]], ids=str
)
def test_the_tools_are_right_for_any_type_and_order_of_classes(classes):
    done = pickle.loads(pickle.dumps(simulated(classes)))
    for model in (done, pickle.loads(pickle.dumps(done.as_classifier()))):
        assert repr(model.classes_.tolist()) == repr(sorted(classes))
        assert np.mean(model.predict(X) == labels_of(classes)) == done.score(X, labels_of(classes)) > 0.6
        check_tools(model, X, labels_of(classes), sorted(classes))


def test_the_last_column_is_the_class_that_a_metric_expects():
    assert roc_auc_score(labels_of(UNSORTED), simulated(UNSORTED).predict_proba(X)[:, 1]) > 0.8


@pytest.mark.medium
def test_names_are_sorted_as_texts_and_the_classifier_keeps_the_type_of_y():
    done = simulated([2, 10], labels="text")
    check_tools(done, X, labels_of(["2", "10"]), ["10", "2"])
    assert done.as_classifier().classes_.tolist() == [2, 10]
    assert done.as_classifier().predict_proba(X) == pytest.approx(done.predict_proba(X)[:, ::-1])


@pytest.mark.slow
@pytest.mark.parametrize("name", MODELS)
def test_the_classifier_predicts_like_every_kind_of_model(name):
    done = simulated(["low", "medium", "high"], model=name)
    assert done.as_classifier().predict(X).tolist() == done.predict(X).tolist()


def pickled_earlier():
    return replace(simulated(UNSORTED), _sorts_classes=False)


@pytest.mark.medium
@pytest.mark.filterwarnings("ignore")
def test_an_earlier_result_keeps_its_order_and_refuses_the_tools_that_would_misread_it():
    done = pickled_earlier()
    assert done.classes_.tolist() == UNSORTED
    assert done.predict_proba(X) == pytest.approx(done.as_classifier().predict_proba(X)[:, ::-1])
    check_refusals(done, X, labels_of(UNSORTED))


@pytest.mark.parametrize("wrap", [FrozenEstimator, make_pipeline])
def test_a_wrapper_does_not_hide_the_refusal(wrap):
    with pytest.raises(ConfigurationError, match=r"as_classifier\(\)"):
        get_scorer("neg_log_loss")(wrap(pickled_earlier()), X, labels_of(UNSORTED))


def test_a_result_is_not_fitted_to_true_labels():
    with pytest.raises(ConfigurationError, match=r"cannot be fitted again.*FrozenEstimator"):
        clone(simulated(UNSORTED)).fit(X, labels_of(UNSORTED))


@pytest.mark.slow
def test_the_tools_are_right_for_private_updates(tmp_path):
    settings = {"updates.rounds": 2, "updates.sampling_rate": 1}  # with sampling, finding the noise takes seconds
    classes = ["low", "medium", "high"]  # the order that sorts them is not its own inverse
    model = federate(X=X, y=labels_of(classes), classes=classes, settings=settings, seed=0)
    check_tools(model, X, labels_of(classes), sorted(classes))
    model.save(tmp_path / "run")
    loaded = FederatedModel.load(tmp_path / "run", classes=model.classes_)
    for same in (model.as_classifier(), load_model(tmp_path / "run"), loaded):
        assert np.array_equal(same.predict_proba(X), model.predict_proba(X))
        assert np.array_equal(same.predict(X), model.predict(X))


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
        arguments = {"epsilon": 20.0, "peers": 8, "clusters": 2, "settings": settings, "out": tmp_path / "run"}
        async with open_round(ages, **arguments, **common) as learner:
            own = {"learner": learner.address, "max_epsilon": 20.0, "max_local_epsilon": 20.0, "minimum_size": 3}
            peers = [take_part(ages[i], labels[i], key=tmp_path / f"{i}.key", **own, **common) for i in range(8)]
            await asyncio.gather(*peers)
            results.append(await learner.result())

    own_clock.run(play(), step=0.5, limit=10**5)
    check_tools(results[0], ages, labels, sorted(UNSORTED))
    assert load_model(tmp_path / "run").predict_proba(ages) == pytest.approx(results[0].predict_proba(ages))
    assert results[0].as_classifier().predict_proba(ages) == pytest.approx(results[0].predict_proba(ages))
