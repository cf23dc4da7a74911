"""``LabelDPClassifier`` gives the probabilities of the true class, or none.

All draws are seeded. Over other seeds, the expected share of the rare class divided by the true one has a standard
deviation of up to about 0.08, so a bound of 0.25 would fail about once in 500 times.
"""

import pickle

import numpy as np
import pandas as pd
import pytest
from scipy import sparse
from scipy.special import softmax
from sklearn.base import BaseEstimator, ClassifierMixin
from sklearn.compose import make_column_transformer
from sklearn.ensemble import RandomForestClassifier
from sklearn.feature_extraction.text import CountVectorizer
from sklearn.linear_model import LogisticRegression, SGDClassifier
from sklearn.metrics import get_scorer, log_loss, roc_auc_score
from sklearn.naive_bayes import GaussianNB
from sklearn.neighbors import KNeighborsClassifier
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import OneHotEncoder
from sklearn.svm import SVC, LinearSVC

from p2p_labeldp import Accountant, LabelDPClassifier, release_labels
from p2p_labeldp.learning import held_out_calibration

pytestmark = [
    pytest.mark.medium,
    pytest.mark.filterwarnings("ignore::p2p_labeldp.errors.PrivacyWarning", "ignore:epsilon has no effect"),
]

FOREST = RandomForestClassifier(20, random_state=0)  # its leaves of one row memorise the noise


def rows(count, classes=2, seed=0):
    """The last class is rare. It has about 6 % of the rows of two classes."""
    rng = np.random.default_rng(seed)
    features = rng.normal(size=(count, 2))
    logits = np.outer(features[:, 1], np.arange(classes) % 2 * (classes > 2))
    logits[:, -1] = 1.5 * features[:, 0] - 3.6 + np.log(classes - 1)
    return features, (logits + rng.gumbel(size=logits.shape)).argmax(axis=1)


def fitted(estimator=None, classes=2, count=6000, **arguments):
    noise = {} if "mechanism" in arguments else {"flip": 0.05}
    return LabelDPClassifier(estimator, cluster_size=50, random_state=0, **noise, **arguments).fit(
        *rows(count, classes)
    )


def share_ratio(model, features, labels):
    return model.predict_proba(features)[:, -1].mean() / np.mean(labels == labels.max())


def check_consistency(model, features):
    probabilities, decisions = model.predict_proba(features), model.decision_function(features)
    assert probabilities.sum(axis=1) == pytest.approx(1)
    assert np.exp(model.predict_log_proba(features)) == pytest.approx(probabilities)
    assert (model.classes_[probabilities.argmax(axis=1)] == model.predict(features)).all()
    logits = np.outer(decisions, [0, 1]) if len(model.classes_) == 2 else decisions
    assert softmax(logits, axis=1) == pytest.approx(probabilities)


class OnlyPredicts(ClassifierMixin, BaseEstimator):
    def fit(self, X, y):
        self.top_ = y.max()
        return self

    def predict(self, X):
        return np.where(X[:, 0] > 1, self.top_, 0)


@pytest.mark.parametrize("classes", [2, 4])
@pytest.mark.parametrize(
    "inner",
    [None, FOREST, GaussianNB(), KNeighborsClassifier(), LinearSVC(), SGDClassifier(random_state=0), OnlyPredicts()],
    ids=lambda inner: type(inner).__name__,
)
def test_any_classifier_expects_as_many_rare_labels_as_occur(inner, classes):
    model = fitted(inner, classes)
    features, labels = rows(10_000, classes, seed=1)
    assert share_ratio(model, features, labels) == pytest.approx(1, abs=0.25)
    check_consistency(model, features[:200])
    if hasattr(model.estimator_, "predict_proba"):
        assert log_loss(labels, model.predict_proba(features)) < log_loss(
            labels, model.estimator_.predict_proba(features)
        )


def test_the_estimator_is_the_ordinary_model_of_one_release_and_expects_too_many():
    model = fitted(LogisticRegression())
    features, labels = rows(6000)
    assert (model.labels_ == release_labels(features, labels, flip=0.05, cluster_size=50, seed=0).y).all()
    assert model.estimator_.coef_ == pytest.approx(LogisticRegression().fit(features, model.labels_).coef_)
    assert share_ratio(model.estimator_, features, labels) > 1.5
    assert len(model.accountant_.parts) == 1


@pytest.mark.parametrize("inner", [None, FOREST, LinearSVC(), GaussianNB()], ids=lambda inner: type(inner).__name__)
def test_the_auc_is_that_of_the_estimator(inner):
    model = fitted(inner, count=2000)
    features, labels = rows(2000, seed=1)
    own = get_scorer("roc_auc")(model.estimator_, features, labels)
    assert roc_auc_score(labels, model.predict_proba(features)[:, 1]) == pytest.approx(own)


def test_tiny_probabilities_keep_their_ranks():
    model = fitted(LogisticRegression(), count=2000)
    far = np.column_stack([np.linspace(-200, -100, 5), np.zeros(5)])
    assert (np.diff(model.predict_proba(far)[:, 1]) > 0).all()


def test_the_chance_variation_of_a_forest_is_not_magnified(monkeypatch):
    features, labels = rows(10_000, seed=1)
    model = fitted(FOREST)
    assert share_ratio(model, *rows(6000)) == pytest.approx(1, abs=0.25)  # on the rows that it has memorised
    monkeypatch.setattr(held_out_calibration, "_reproduced_share", lambda _scores, _held_out: 1.0)
    assert log_loss(labels, model.predict_proba(features)) < log_loss(labels, fitted(FOREST).predict_proba(features))


@pytest.mark.parametrize(
    ("mechanism", "classes"),
    [("uniform_rr", 2), ("uniform_rr", 4), ("masked_counts", 2), ("masked_counts", 4), ("masked_feature_sums", 2)],
)
def test_other_mechanisms_whose_noise_is_known_give_the_true_share(mechanism, classes):
    model = fitted(
        classes=classes, count=10_000, mechanism=mechanism, epsilon=3.0 if mechanism == "uniform_rr" else 1.0
    )
    assert share_ratio(model, *rows(10_000, classes, seed=1)) == pytest.approx(1, abs=0.25)


@pytest.mark.filterwarnings("ignore")
@pytest.mark.parametrize(
    ("mechanism", "classes"), [("cluster_rr", 2), ("one_stage_rr", 2), ("two_stage_rr", 3), ("masked_feature_sums", 3)]
)
def test_a_mechanism_whose_noise_cannot_be_undone_gives_no_probabilities(mechanism, classes):
    model = fitted(FOREST, classes, count=500, mechanism=mechanism)
    features, _ = rows(50)
    assert not hasattr(model, "predict_log_proba")
    with pytest.raises(AttributeError) as caught:
        model.predict_proba(features)
    assert "estimator_ has the scores" in str(caught.value.__cause__)
    assert (model.predict(features) == model.estimator_.predict(features)).all()
    assert len(model.decision_function(features)) == 50


def test_masked_counts_do_not_inflate_a_class_that_most_clusters_lack():
    """Labels cannot be drawn from a negative count, so the released ones have too many of such a class."""
    features, _ = rows(20_000)
    labels = 1 * (np.arange(20_000) % 100 == 0)
    model = LabelDPClassifier(mechanism="masked_counts", cluster_size=50, random_state=0).fit(features, labels)
    assert model.labels_.mean() > 1.4 * labels.mean()
    assert share_ratio(model, features, labels) == pytest.approx(1, abs=0.4)  # three standard deviations


def test_a_classifier_that_needs_all_rows_is_kept_but_gives_no_probabilities():
    model = fitted(KNeighborsClassifier(190), count=200)
    assert len(model.predict(rows(5)[0])) == 5
    with pytest.raises(AttributeError) as caught:
        model.predict_proba(rows(5)[0])
    assert "n_neighbors" in str(caught.value.__cause__)


def test_scores_for_pairs_of_classes_are_not_taken_for_those_of_classes():
    features = np.random.default_rng(0).normal(size=(600, 1))
    labels = np.digitize(features[:, 0], [-0.5, 0.5])
    model = LabelDPClassifier(SVC(decision_function_shape="ovo"), random_state=0).fit(features, labels)
    assert model.score(features, labels) > 0.8


def words_of(features):
    return [f"level{level}" for level in np.digitize(features[:, 0], [-1, 0, 1, 2])]


FORMS = {
    "texts": (words_of, make_pipeline(CountVectorizer(), LogisticRegression())),
    "sparse": (sparse.coo_array, LogisticRegression()),
    "frame": (
        lambda features: pd.DataFrame({"level": words_of(features), "gap": np.nan}, index=-np.arange(len(features))),
        make_pipeline(make_column_transformer((OneHotEncoder(), ["level"])), LogisticRegression()),
    ),
}


@pytest.mark.parametrize("form", FORMS)
def test_with_groups_the_features_can_be_anything_that_the_estimator_reads(form):
    convert, inner = FORMS[form]
    features, labels = rows(6000)
    groups = features[:, 0].argsort().argsort() // 50
    model = LabelDPClassifier(inner, flip=0.05, random_state=0).fit(convert(features), labels, groups=groups)
    with pytest.raises((TypeError, ValueError), match="give groups= to fit"):
        model.fit(convert(features), labels)
    new, new_labels = rows(10_000, seed=1)
    assert share_ratio(model, convert(new), new_labels) == pytest.approx(1, abs=0.25)
    check_consistency(pickle.loads(pickle.dumps(model)), convert(new[:200]))


@pytest.mark.filterwarnings("ignore")
def test_features_that_the_estimator_cannot_read_cost_no_release():
    features, labels = rows(1000)
    features[1, 0] = np.nan
    model = LabelDPClassifier(LogisticRegression())
    with pytest.raises(ValueError, match="NaN"):
        model.fit(features, labels, groups=np.arange(1000) % 5)
    assert not model.accountant_.parts


def test_a_class_without_any_label_is_improbable():
    features, labels = rows(1000)
    model = LabelDPClassifier(LinearSVC(), classes=[0, 1, 2], flip=1e-6, accountant=Accountant(), random_state=0)
    probabilities = model.fit(features, labels).predict_proba(features)
    assert 2 not in model.labels_
    assert probabilities[:, 2].mean() < 0.002


def test_a_classifier_of_an_earlier_version_predicts_as_its_estimator():
    model = fitted(FOREST, count=500)
    for name in ("_calibration", "_obstacle", "_needs_numbers"):
        delattr(model, name)
    features, _ = rows(50)
    assert (model.predict_proba(features) == model.estimator_.predict_proba(features)).all()
    assert (model.predict(features) == model.estimator_.predict(features)).all()


@pytest.mark.parametrize("form", [np.asarray, pd.DataFrame])
def test_a_forest_that_has_memorised_the_flips_gives_the_true_share_on_its_training_rows_too(form):
    rng = np.random.default_rng(0)
    features = rng.normal(size=(6000, 5))
    labels = (2 * features[:, 0] + rng.logistic(size=6000) > 4).astype(int)
    model = LabelDPClassifier(FOREST, mechanism="uniform_rr", epsilon=2, random_state=0).fit(form(features), labels)
    model = pickle.loads(pickle.dumps(model))
    assert share_ratio(model, form(features), labels) == pytest.approx(1, abs=0.25)
    check_consistency(model, form(features[:50]))
    mixed = np.vstack([features[:50], rng.normal(size=(50, 5))])
    one_by_one = [model.predict_proba(form(row[None]))[0] for row in mixed[::20]]
    assert model.predict_proba(form(mixed))[::20] == pytest.approx(np.array(one_by_one))
