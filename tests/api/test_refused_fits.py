"""A fit that is refused, or that fails, leaves the classifier as it was."""

import numpy as np
import pandas as pd
import pytest
from sklearn.exceptions import NotFittedError
from sklearn.linear_model import LogisticRegression
from sklearn.utils.class_weight import compute_sample_weight

from p2p_labeldp import Accountant, LabelDPClassifier
from p2p_labeldp.errors import BudgetExhausted, ConfigurationError, PrivacyError

pytestmark = pytest.mark.filterwarnings("ignore")

RNG = np.random.default_rng(0)
X = pd.DataFrame(RNG.normal(size=(200, 2)), columns=["age", "marker"])
Y = 1 * (X["age"] + 2 * RNG.normal(size=200) > 0).to_numpy()
OTHER = X[["marker", "age"]].assign(weight=RNG.normal(size=200))


class Interrupted(LogisticRegression):
    """Passes the trial before the release, whose labels follow a feature."""

    def fit(self, X, y):
        if super().fit(X, y).score(X, y) < 0.9:
            raise KeyboardInterrupt
        return self


class Storing(LogisticRegression):
    def fit(self, X, y):
        self.rows_ = X
        return super().fit(X, y)


class Silent:
    def fit(self, X, y):
        return self


FAILURES = {
    "budget": ({"accountant": Accountant(budget=(0.1, 1e-6))}, Y, BudgetExhausted),
    "parameter": ({"epsilon": -1}, Y, ConfigurationError),
    "no predictions": ({"estimator": Silent()}, Y, ConfigurationError),
    "sorted rows": ({}, np.sort(Y), PrivacyError),
    "revealing column": ({}, 1 * (X["age"] > 0), PrivacyError),
    "one class": ({}, 0 * Y, ValueError),
    "continuous labels": ({}, Y + 0.5, ValueError),
    "after the release": ({"estimator": Interrupted()}, 2 * Y, KeyboardInterrupt),
}


@pytest.mark.parametrize("failure", FAILURES)
@pytest.mark.parametrize("other", [OTHER, OTHER.to_numpy()], ids=["frame", "array"])
def test_a_fitted_model_stays_as_it_was(failure, other):
    parameters, labels, error = FAILURES[failure]
    model = LabelDPClassifier().fit(X, Y)
    probabilities, before = model.predict_proba(X), dict(vars(model.set_params(**parameters)))
    with pytest.raises(error):
        model.fit(other, labels)
    assert vars(model).keys() == before.keys()
    assert all(value is before[name] for name, value in vars(model).items())
    assert (model.predict_proba(X) == probabilities).all()


@pytest.mark.parametrize("failure", FAILURES)
def test_a_new_model_stays_unfitted(failure):
    parameters, labels, error = FAILURES[failure]
    model = LabelDPClassifier(**parameters)
    with pytest.raises(error):
        model.fit(X, labels)
    for method in (model.predict, model.predict_proba, model.predict_log_proba, model.decision_function):
        with pytest.raises(NotFittedError):
            method(X)


def test_the_account_remembers_a_release_whose_training_has_failed():
    model = LabelDPClassifier(Interrupted())
    with pytest.raises(KeyboardInterrupt):
        model.fit(X, Y)
    assert len(model.accountant_.parts) == 1


def test_weights_are_refused_and_do_not_become_the_clusters():
    model, weights = LabelDPClassifier(), compute_sample_weight("balanced", Y)
    with pytest.raises(TypeError, match="takes 3 positional arguments but 4 were given"):
        model.fit(X, Y, weights)
    with pytest.raises(TypeError, match="'sample_weight'; its arguments are X, y, groups"):
        model.fit(X, Y, sample_weight=weights)
    assert not model.accountant_.parts


def test_a_column_that_reveals_the_label_is_refused_unless_it_is_kept():
    revealing = X.assign(treated=Y)
    with pytest.raises(PrivacyError, match=r"'treated'.*keep="):
        LabelDPClassifier().fit(revealing, Y)
    assert LabelDPClassifier(keep=["treated"]).fit(revealing, Y).n_features_in_ == 3


def test_the_estimator_does_not_get_the_index_of_a_frame():
    model = LabelDPClassifier(Storing()).fit(X.set_axis(Y.argsort().argsort()), Y)
    assert model.estimator_.rows_.index.tolist() == list(range(200))
