"""A cross-validation or a search with the private classifier gives true scores or an error."""

import numpy as np
import pandas as pd
import pytest
from joblib import parallel_config
from sklearn.linear_model import LogisticRegression
from sklearn.model_selection import (
    GridSearchCV,
    KFold,
    RandomizedSearchCV,
    RepeatedStratifiedKFold,
    cross_val_predict,
    cross_val_score,
    cross_validate,
    learning_curve,
)
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import StandardScaler

from p2p_labeldp import Accountant, LabelDPClassifier
from p2p_labeldp.api import folds
from p2p_labeldp.errors import BudgetExhausted, ConfigurationError, PrivacyError

pytestmark = [pytest.mark.medium, pytest.mark.filterwarnings("ignore")]

RANDOM = np.random.default_rng(0)
X, Y = RANDOM.normal(size=(180, 2)), RANDOM.integers(2, size=180)
GRID = {"clusters": [1, 3]}
THREE = KFold(3)


def with_rare_class(rows):
    labels = Y.copy()
    labels[rows] = 2
    return labels


SPREAD = with_rare_class([3, 10, 70, 100, 130, 170])
IN_ONE_FOLD = with_rare_class([3, 10, 21, 33, 40, 55])


@pytest.mark.parametrize("n_jobs", [None, 2])
@pytest.mark.parametrize(
    "labels",
    [SPREAD, IN_ONE_FOLD, pd.Series(SPREAD, dtype="Int64"), pd.Series(SPREAD).map(str), SPREAD[:, None]],
    ids=["spread", "in one fold", "nullable", "texts", "column"],
)
def test_a_search_with_a_class_of_six_rows_has_scores(labels, n_jobs):
    with parallel_config("threading"):
        search = GridSearchCV(LabelDPClassifier(), GRID, cv=THREE, n_jobs=n_jobs).fit(X, labels)
    assert np.isfinite(search.cv_results_["mean_test_score"]).all()
    assert len(search.classes_) == 3


def test_a_nested_search_and_predictions_accept_that_class_too():
    search = GridSearchCV(make_pipeline(StandardScaler(), LabelDPClassifier()), {}, cv=KFold(2))
    assert np.isfinite(cross_val_score(search, X, SPREAD, cv=THREE)).all()
    assert cross_val_predict(LabelDPClassifier(), X, IN_ONE_FOLD, cv=THREE, method="predict_proba").min() > 0


def test_a_class_that_is_rare_among_all_rows_is_refused_before_the_first_fold():
    model = LabelDPClassifier()
    with pytest.raises(PrivacyError, match="the class 2 has fewer than 5 rows"):
        GridSearchCV(model, GRID, cv=THREE).fit(X, with_rare_class([3, 10, 21]))  # the first fold trains on none
    assert not model.accountant_.parts


TOOLS = {
    "search": lambda model: GridSearchCV(model, {}, cv=THREE, refit=False).fit(X, Y),
    "random search": lambda model: RandomizedSearchCV(model, {}, cv=THREE, refit=False, n_jobs=2).fit(X, Y),
    "scores": lambda model: cross_val_score(make_pipeline(StandardScaler(), model), X, Y, cv=THREE),
    "nested": lambda model: cross_val_score(GridSearchCV(model, {}, cv=KFold(2)), X, Y, cv=THREE),
    "curve": lambda model: learning_curve(model, X, Y, cv=THREE, train_sizes=[1.0]),
}


def for_two_fits():
    return LabelDPClassifier(mechanism="uniform_rr", accountant=Accountant(budget=(2.5, 1e-9)))


@pytest.mark.parametrize("tool", TOOLS)
def test_a_refusal_of_a_late_fold_is_raised(tool):
    with parallel_config("threading"), pytest.raises(BudgetExhausted):
        TOOLS[tool](for_two_fits())


def test_without_the_defence_it_becomes_nan(monkeypatch):
    monkeypatch.setattr(folds, "raise_errors", lambda _frames: None)
    assert np.isnan(TOOLS["search"](for_two_fits()).best_score_)


def test_a_score_that_the_user_has_chosen_for_errors_stays():
    assert cross_val_score(for_two_fits(), X, Y, cv=THREE, error_score=-1)[2] == -1


@pytest.mark.parametrize(
    ("grid", "scoring", "error", "words"),
    [
        ({"clusters": [1, 500]}, None, ConfigurationError, "^clusters: 500 given"),
        ({"estimator": [None, LogisticRegression(alpha=-1)]}, None, ValueError, "'alpha' parameter"),
        ({"mechanism": ["uniform_rr", "cluster_rr"]}, "neg_log_loss", AttributeError, "predict_proba"),
    ],
)
def test_a_candidate_without_a_score_is_not_dropped(grid, scoring, error, words):
    with pytest.raises(error, match=words):
        GridSearchCV(LabelDPClassifier(), grid, scoring=scoring, cv=KFold(2)).fit(X, Y)


def test_a_search_whose_score_is_undefined_in_a_fold_does_not_release_for_its_first_candidate():
    model, labels = LabelDPClassifier(), IN_ONE_FOLD == 2
    search = GridSearchCV(model, GRID, scoring="roc_auc", cv=THREE)
    with pytest.raises(ConfigurationError, match=r"^scoring: every candidate has scored NaN"):
        search.fit(X, labels)
    assert len(model.accountant_.parts) == 6
    assert np.isfinite(search.set_params(scoring="accuracy").fit(X, labels).best_score_)


@pytest.mark.parametrize("cv", [None, 3, RepeatedStratifiedKFold(n_splits=2, n_repeats=1)], ids=str)
def test_models_of_stratified_folds_are_not_handed_out(cv):
    model = LabelDPClassifier()
    with pytest.raises(PrivacyError, match=r"^cv: cross_validate would .*; give cv=KFold\(5\)"):
        cross_validate(model, X, Y, cv=cv, return_estimator=True)
    with parallel_config("threading"), pytest.raises(PrivacyError, match=r"^cv: cross_val_predict would"):
        cross_val_predict(make_pipeline(model), X, Y, cv=cv, n_jobs=2)
    assert not model.accountant_.parts


def test_stratified_folds_give_scores_and_others_give_models_too():
    assert np.isfinite(cross_val_score(LabelDPClassifier(), X, Y, cv=2)).all()
    assert len(cross_validate(LabelDPClassifier(), X, Y, cv=KFold(2), return_estimator=True)["estimator"]) == 2


@pytest.mark.slow
def test_folds_in_other_processes_are_refused_with_the_way_out():
    with pytest.raises(PrivacyError, match="threading"):
        cross_val_score(LabelDPClassifier(), X, Y, n_jobs=2)
