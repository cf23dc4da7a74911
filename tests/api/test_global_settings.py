"""No value of ``sklearn.set_config`` changes a model of ours, or lets a fit fail after its release."""

import numpy as np
import pandas as pd
import pytest
import sklearn
from sklearn.linear_model import LogisticRegression
from sklearn.naive_bayes import MultinomialNB
from sklearn.neighbors import KNeighborsClassifier

from p2p_labeldp import LabelDPClassifier, simulate
from p2p_labeldp.learning import cluster_means
from p2p_labeldp.learning.erm import MODELS

pytestmark = [pytest.mark.medium, pytest.mark.filterwarnings("ignore::p2p_labeldp.errors.PrivacyWarning")]

RANDOM = np.random.default_rng(0)
X = pd.DataFrame(RANDOM.normal(size=(400, 3)), columns=["age", "dose", "weight"])
LABELS = {classes: pd.qcut(X["age"] + RANDOM.normal(size=400), classes, labels=False) for classes in (2, 3)}
OTHER_VALUES = {
    "array_api_dispatch": [True],
    "assume_finite": [True],
    "display": ["text"],
    "enable_cython_pairwise_dist": [False],
    "enable_metadata_auto_requests": [False],
    "enable_metadata_routing": [True],
    "pairwise_dist_chunk_size": [32],
    "print_changed_only": [False],
    "skip_parameter_validation": [True],
    "sparse_interface": ["sparray"],
    "transform_output": ["pandas", "polars"],
    "working_memory": [1],
}


def test_every_setting_is_listed():
    assert OTHER_VALUES.keys() == sklearn.get_config().keys()


def outputs(labels):
    mechanisms = ("resampling", "uniform_rr", "masked_counts", "masked_feature_sums")
    for mechanism in mechanisms:
        yield LabelDPClassifier(mechanism=mechanism, random_state=0).fit(X, labels).decision_function(X)
    yield simulate(X, labels, seed=0, engine="population").predict_proba(X)


@pytest.mark.filterwarnings("ignore:anyone who knows the seed")
@pytest.mark.parametrize("classes", LABELS)
@pytest.mark.parametrize(("name", "value"), [(name, one) for name, values in OTHER_VALUES.items() for one in values])
def test_a_setting_changes_no_prediction(name, value, classes, monkeypatch):
    monkeypatch.setenv("SCIPY_ARRAY_API", "1")  # without it, scikit-learn refuses `array_api_dispatch`
    with sklearn.config_context(**{name: value}):
        changed = list(outputs(LABELS[classes]))
    for one, usual in zip(changed, outputs(LABELS[classes]), strict=True):
        assert one == pytest.approx(usual, abs=1e-3)


@pytest.mark.filterwarnings("ignore:anyone who knows the seed")
@pytest.mark.parametrize("classes", LABELS)
@pytest.mark.parametrize("method", ["plain", "means", "risk", "corrected"])
def test_every_model_of_a_run_ignores_the_form_of_output(method, classes):
    is_corrected = method == "corrected"
    settings = {"learner.method": method, "mechanism.kind": "uniform_rr" if is_corrected else "resampling"}
    for model in ["logistic_regression"] if is_corrected else MODELS:
        with sklearn.config_context(transform_output="polars"):
            run = simulate(X, LABELS[classes], model=model, seed=0, engine="population", settings=settings)
            assert len(run.predict(X)) == len(X)


def with_cell(value):
    features = X.abs()
    features.iloc[1, 1] = value  # not among 200 evenly spaced rows
    return features


@pytest.mark.parametrize(
    ("estimator", "features"),
    [
        pytest.param(None, with_cell(np.nan), id="gap"),
        pytest.param(LogisticRegression(alpha=-1), X, id="parameter"),
        pytest.param(MultinomialNB(), with_cell(-1), id="one negative value"),
        pytest.param(KNeighborsClassifier(500), X, id="fails only in predict"),
    ],
)
def test_a_fault_that_could_be_known_spends_no_labels(estimator, features):
    model = LabelDPClassifier(estimator)
    with (
        sklearn.config_context(assume_finite=True, skip_parameter_validation=True),
        pytest.raises(ValueError, match=r"NaN|alpha|No label was released"),
    ):
        model.fit(features, LABELS[2], groups=np.arange(400) % 4)
    assert not model.accountant_.parts


def test_the_default_model_is_tried_before_the_release(monkeypatch):
    monkeypatch.setattr(cluster_means, "fit", lambda *_arguments: 1 / 0)
    model = LabelDPClassifier()
    with pytest.raises(ZeroDivisionError, match="No label was released"):
        model.fit(X, LABELS[3])
    assert not model.accountant_.parts
