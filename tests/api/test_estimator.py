"""A scikit-learn classifier whose fits are counted, and labels that are released once."""

import copy
import pickle

import numpy as np
import pandas as pd
import pytest
from joblib import parallel_config
from sklearn.datasets import load_breast_cancer
from sklearn.discriminant_analysis import LinearDiscriminantAnalysis
from sklearn.ensemble import StackingClassifier
from sklearn.linear_model import LogisticRegression
from sklearn.model_selection import GridSearchCV, KFold, cross_val_score
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import MinMaxScaler, StandardScaler
from sklearn.svm import LinearSVC
from sklearn.utils.estimator_checks import check_estimator

from p2p_labeldp import Accountant, LabelDPClassifier, release_labels, simulate
from p2p_labeldp.errors import BudgetExhausted, ConfigurationError, PrivacyError

X, Y = load_breast_cancer(return_X_y=True)
TRIAL = pytest.mark.filterwarnings("ignore:random_state is set")
SHORT = LogisticRegression(max_iter=20)


def rows(n=120, seed=0):
    random = np.random.default_rng(seed)
    features = random.normal(size=(n, 2))
    return features, np.where(features.sum(axis=1) > 0, "yes", "no")


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore::p2p_labeldp.errors.PrivacyWarning")  # the checks use seeds and sorted rows
@pytest.mark.parametrize("inner", [None, LinearSVC(random_state=0)], ids=repr)
def test_scikit_learn_accepts_it(inner):
    check_estimator(LabelDPClassifier(inner, random_state=0), on_skip=None)


def test_predictions_have_the_type_of_the_labels():
    features, words = rows()
    for labels in (words, np.where(words == "yes", 2.0, 1.0), words == "yes"):
        model = LabelDPClassifier(epsilon=5.0).fit(features, labels)
        assert model.predict(features).dtype == labels.dtype
        assert model.score(features, labels) > 0.6
        assert model.predict_proba(features).shape == (120, 2)


def test_a_fit_keeps_its_target_and_uses_all_of_it():
    assert LabelDPClassifier(epsilon=1.0).fit(*rows()).epsilon_ <= 1.0
    model = LabelDPClassifier(epsilon=1.0, tolerated_loss=0).fit(*rows())
    assert 0.99 < model.epsilon_ <= 1.0 < model.local_epsilon_
    assert model.delta_ == 1 / np.bincount(model.clusters_).min() ** 2
    assert model.accountant_.epsilon() == model.epsilon_


@pytest.mark.slow
@TRIAL
def test_every_fit_of_a_trial_with_folds_is_counted():
    features, labels = rows()
    model = LabelDPClassifier(SHORT, clusters=2, random_state=0)
    cross_val_score(make_pipeline(MinMaxScaler(), model), features, labels, cv=3)
    assert len(model.accountant_.parts) == 3
    once, spent = LabelDPClassifier(SHORT).fit(features, labels).epsilon_, model.accountant_.epsilon()
    assert once < spent < 3 * once
    GridSearchCV(model, {"epsilon": [0.5, 1.0]}, cv=3).fit(features, labels)
    assert len(model.accountant_.parts) == 3 + 2 * 3 + 1
    assert model.accountant_.epsilon() > spent


@pytest.mark.slow
def test_ids_of_peers_show_that_a_label_was_not_in_every_fit():
    features, labels = rows()
    known, unknown = LabelDPClassifier(SHORT, clusters=2), LabelDPClassifier(SHORT, clusters=2)
    for used, _ in KFold(3).split(features):
        known.fit(features[used], labels[used], peers=used)
        unknown.fit(features[used], labels[used])
    assert "3 releases, each label in at most 2" in repr(known.accountant_)
    assert known.accountant_.epsilon(1e-3) < unknown.accountant_.epsilon(1e-3)


@TRIAL
def test_threads_share_the_account_and_other_processes_refuse_to_release():
    features, labels = rows()
    for unsafe in (LabelDPClassifier(SHORT), LabelDPClassifier(SHORT, accountant=Accountant(), random_state=0)):
        with pytest.raises(PrivacyError, match="n_jobs=1"):
            pickle.loads(pickle.dumps(unsafe)).fit(features, labels)
    model = LabelDPClassifier(SHORT, random_state=0)
    with parallel_config("threading"):
        cross_val_score(model, features, labels, cv=2, n_jobs=2)
    assert len(model.accountant_.parts) == 2


@pytest.mark.slow
@TRIAL
def test_a_trial_gets_the_same_scores_in_other_processes():
    model = LabelDPClassifier(SHORT, random_state=0)
    here, there = (cross_val_score(model, *rows(), cv=2, n_jobs=n_jobs, error_score="raise") for n_jobs in (None, 2))
    assert np.array_equal(here, there)


@pytest.mark.medium
def test_a_budget_ends_the_fits():
    model = LabelDPClassifier(SHORT, accountant=Accountant(budget=(1.0, 1e-2)))
    model.fit(*rows())
    with pytest.raises(BudgetExhausted):
        model.fit(*rows())


def test_one_release_serves_any_number_of_models():
    released = release_labels(X, Y, epsilon=1.0)
    before = released.accountant.epsilon()
    scores = cross_val_score(
        LogisticRegression(max_iter=1000),
        MinMaxScaler().fit_transform(X),
        released.y,
        scoring=released.scorer("accuracy"),
    )
    assert 0.5 < scores.mean() < 1.1
    assert (len(released.accountant.parts), released.accountant.epsilon()) == (1, before)


def test_released_labels_say_that_a_seed_was_used():
    released = release_labels(X, Y, random_state=3)
    assert "Not private: a release used a known seed" in repr(released)


@pytest.mark.parametrize("mechanism", ["uniform_rr", "cluster_rr", "one_stage_rr", "two_stage_rr"])
def test_other_mechanisms_keep_the_same_target_at_delta_0(mechanism):
    released = release_labels(*rows(), epsilon=1.5, mechanism=mechanism)
    assert released.accountant.epsilon(0.0) <= 1.5
    assert set(released.y) <= {"no", "yes"}


def test_groups_are_the_clusters():
    features, labels = rows()
    released = release_labels([["text"]] * 120, labels, groups=features[:, 1] > 0)
    assert (released.cluster == (features[:, 1] > 0)).all()


@pytest.mark.parametrize(
    ("arguments", "line"),
    [
        ({"mechanism": "magic"}, "mechanism: 'magic' given"),
        ({"epsilon": 0}, "epsilon: 0 given"),
        ({"classes": ["no"]}, "classes: a label is in y but not in classes"),
        ({"groups": [1, 2]}, "groups: 2 given for 120 rows"),
        ({"peers": [1]}, "peers: 1 given for 120 rows"),
        ({"random_state": "a"}, "random_state: 'a' given"),
        ({"clusters": 500}, "clusters: 500 given"),
        ({"X": [["a"]] * 120}, "X: not all features are numbers"),
        ({"y": np.arange(120.0)}, "y: too many different values"),
        ({"y": [np.nan] * 120}, "y: a value is missing"),
    ],
)
def test_bad_input_is_one_line(arguments, line):
    features, labels = rows()
    with pytest.raises(ConfigurationError) as caught:
        release_labels(**{"X": features, "y": labels, **arguments})
    assert str(caught.value).startswith(line)


def test_copies_of_a_new_classifier_keep_its_account():
    for copied in (copy.copy, copy.deepcopy):
        model = LabelDPClassifier()
        copied(model).fit(*rows())
        assert len(model.accountant_.parts) == 1
    with pytest.raises(PrivacyError):
        pickle.loads(pickle.dumps(LabelDPClassifier())).fit(*rows())


def test_given_classes_take_the_type_of_the_labels_if_it_can_hold_them():
    features, words = rows()
    assert release_labels(features, (words == "yes") * 1.0, classes=[0, 1]).y.dtype == np.float64
    assert "perhaps" in release_labels(features, words, classes=["yes", "no", "perhaps"]).classes


def test_the_scorer_can_be_pickled():
    assert callable(pickle.loads(pickle.dumps(release_labels(*rows()).scorer())))


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("y", pd.Series(["a", None, "b"] * 40, dtype="string")),
        ("groups", [None, "a"] * 60),
        ("groups", np.zeros((120, 2))),
        ("clusters", 2.5),
        ("epsilon", "1"),
        ("classes", 2),
        ("peers", 3),
        ("accountant", 3),
    ],
)
def test_an_argument_of_another_type_is_named(name, value):
    features, labels = rows()
    with pytest.raises(ConfigurationError, match=f"^{name}: "):
        release_labels(**{"X": features, "y": labels, name: value})


@pytest.mark.medium
def test_a_simulation_reads_new_frames_as_it_read_the_first():
    ages = pd.array([None, *range(30, 59)] * 4, dtype="Int64")
    frame = pd.DataFrame({"age": ages, "sex": ["male", "female", "Male", "female"] * 30})
    with pytest.warns(UserWarning, match="alone reveals"):
        run = simulate(X=frame, y=[1, 0] * 60, epsilon=5.0, seed=0)
    encoded = np.column_stack([frame["age"].fillna(44), frame["age"].isna(), frame["sex"] == "female"])
    assert (run.predict(frame) == run.predict(encoded)).all()
    with pytest.raises(ConfigurationError, match=r"^X: sex 'other' was not in the training table"):
        run.predict(frame.assign(sex="other"))


@pytest.mark.slow
@TRIAL
def test_a_classifier_without_probabilities_has_an_auc():
    model = LabelDPClassifier(make_pipeline(StandardScaler(), LinearSVC()), epsilon=20.0, random_state=0)
    assert cross_val_score(model, X, Y, cv=KFold(2), scoring="roc_auc", error_score="raise").min() > 0.8


@pytest.mark.parametrize(
    ("present", "classes"), [([0, 2], [0, 1, 2]), ([0, 1, 3], [0, 1, 2, 3]), ([1], [0, 1]), ([1], [0, 1, 2])]
)
def test_scores_have_a_column_for_a_class_that_no_released_label_has(present, classes):
    features, labels = np.random.default_rng(0).normal(size=(24, 2)), np.resize(present, 24)
    model = LabelDPClassifier(LinearSVC(), classes=classes, epsilon=50.0, mechanism="uniform_rr")
    scores = model.fit(features, labels).decision_function(features)
    assert np.isfinite(scores).all()
    best = (scores > 0).astype(int) if len(classes) == 2 else scores.argmax(axis=1)
    assert (model.classes_[best] == model.predict(features)).all()


class Picky(LogisticRegression):
    """Like a classifier that oversamples, it needs a rare class."""

    def fit(self, X, y):
        if np.bincount(y).min() > 0.45 * len(y):
            raise ValueError("the classes are balanced")
        return super().fit(X, y)


@pytest.mark.parametrize(
    ("inner", "classes"),
    [
        pytest.param(StackingClassifier([("a", LogisticRegression())], cv=2), None, id="predict only after fit"),
        pytest.param(LinearDiscriminantAnalysis(priors=[0.45, 0.45, 0.1]), [0, 1, 2], id="a class that y lacks"),
        pytest.param(Picky(), None, id="a rare class"),
    ],
)
@pytest.mark.slow
@pytest.mark.filterwarnings("ignore::p2p_labeldp.errors.PrivacyWarning")
def test_the_checks_before_a_release_pass_every_classifier_that_can_be_trained(inner, classes):
    rng = np.random.default_rng(0)
    features, labels = rng.normal(size=(300, 2)), 1 * (rng.random(300) < 0.1)
    model = LabelDPClassifier(estimator=inner, classes=classes, accountant=Accountant(), random_state=1)
    assert len(model.fit(features, labels).predict(features)) == 300
