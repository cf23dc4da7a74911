"""No model around a private classifier, and no step before it, learns from the true labels."""

import copy
import warnings
from contextlib import suppress

import numpy as np
import pytest
from joblib import parallel_config
from sklearn.base import BaseEstimator, ClassifierMixin, TransformerMixin, clone
from sklearn.calibration import CalibratedClassifierCV
from sklearn.compose import make_column_transformer
from sklearn.decomposition import PCA
from sklearn.discriminant_analysis import LinearDiscriminantAnalysis
from sklearn.ensemble import BaggingClassifier, StackingClassifier, VotingClassifier
from sklearn.experimental import enable_halving_search_cv  # noqa: F401  adds two searches to `all_estimators`
from sklearn.feature_selection import RFE, SelectFromModel, SelectKBest, VarianceThreshold
from sklearn.frozen import FrozenEstimator
from sklearn.impute import IterativeImputer
from sklearn.linear_model import LinearRegression, LogisticRegression
from sklearn.model_selection import (
    FixedThresholdClassifier,
    GridSearchCV,
    KFold,
    TunedThresholdClassifierCV,
    cross_val_predict,
    cross_val_score,
    cross_validate,
    learning_curve,
    permutation_test_score,
    validation_curve,
)
from sklearn.multiclass import OneVsOneClassifier
from sklearn.neighbors import KNeighborsClassifier
from sklearn.pipeline import Pipeline, make_pipeline, make_union
from sklearn.preprocessing import FunctionTransformer, StandardScaler, TargetEncoder
from sklearn.utils import all_estimators

from p2p_labeldp import Accountant, LabelDPClassifier
from p2p_labeldp.api import outer_models
from p2p_labeldp.errors import PrivacyError

pytestmark = [pytest.mark.medium, pytest.mark.filterwarnings("ignore")]

RANDOM = np.random.default_rng(0)
X, Y = RANDOM.normal(size=(120, 3)), RANDOM.integers(2, size=120)
TWO_COLUMNS = np.column_stack([Y, RANDOM.integers(2, size=120)])
ESTIMATORS = dict(all_estimators())
REFUSAL = "would release the labels again; .*; for a trial that is not private, give random_state$"

# How each model gets the classifier: by a parameter of this name, or by a function.
REFUSED = {
    **dict.fromkeys(
        [
            *("AdaBoostClassifier", "AdaBoostRegressor", "BaggingClassifier", "BaggingRegressor"),
            *("CalibratedClassifierCV", "TunedThresholdClassifierCV", "SelfTrainingClassifier"),
            *("OneVsOneClassifier", "OneVsRestClassifier"),
            *("ClassifierChain", "RegressorChain", "MultiOutputRegressor", "RANSACRegressor", "IterativeImputer"),
            *("RFE", "RFECV", "SelectFromModel", "SequentialFeatureSelector"),
        ],
        "estimator",
    ),
    **dict.fromkeys(["GradientBoostingClassifier", "GradientBoostingRegressor"], "init"),
    **dict.fromkeys(
        ["StackingClassifier", "StackingRegressor", "VotingClassifier", "VotingRegressor"],
        lambda model: {"estimators": [("private", model)]},
    ),
    # It does not use its member for a constant column of its random code, and all 40 are constant once in 2^40.
    "OutputCodeClassifier": lambda model: {"estimator": model, "code_size": 20},
    "TransformedTargetRegressor": "regressor",
    "FixedThresholdClassifier": "estimator",
    "MultiOutputClassifier": "estimator",
    "GridSearchCV": lambda model: {"estimator": model, "param_grid": {}, "cv": 2},
    "HalvingGridSearchCV": lambda model: {"estimator": model, "param_grid": {}, "cv": 2},
    "RandomizedSearchCV": lambda model: {"estimator": model, "param_distributions": {}, "cv": 2},
    "HalvingRandomSearchCV": lambda model: {
        "estimator": model,
        "param_distributions": {},
        "cv": 2,
        "min_resources": 100,
    },
}


def fit_around(name, how, model, **parameters):
    outer = ESTIMATORS[name](**(how(model) if callable(how) else {how: model}))
    outer.set_params(**{key: value for key, value in parameters.items() if key in outer.get_params(deep=False)})
    return outer.fit(X, TWO_COLUMNS if name.startswith("MultiOutput") or name.endswith("Chain") else Y)


TOOLS = {
    "clone": clone,
    "scores": lambda model: cross_val_score(model, X, Y, cv=2),
    "models": lambda model: cross_validate(model, X, Y, cv=KFold(2), return_estimator=True, n_jobs=2),
    "predictions": lambda model: cross_val_predict(model, X, Y, cv=list(KFold(2).split(X))),
    "learning curve": lambda model: learning_curve(model, X, Y, cv=2, train_sizes=[1.0]),
    "permutations": lambda model: permutation_test_score(model, X, Y, cv=2, n_permutations=1),
    "search": lambda model: GridSearchCV(model, {}, cv=2).fit(X, Y),
    "candidate": lambda model: GridSearchCV(Pipeline([("last", LogisticRegression())]), {"last": [model]}, cv=2).fit(
        X, Y
    ),
    "validation curve": lambda model: validation_curve(
        Pipeline([("last", model)]), X, Y, param_name="verbose", param_range=[False], cv=2
    ),
}


@pytest.mark.parametrize("tool", TOOLS)
def test_only_a_classifier_with_a_seed_can_be_cloned(tool):
    private, trial = LabelDPClassifier(), LabelDPClassifier(random_state=0)
    with parallel_config("threading"):
        for model in (private, make_pipeline(StandardScaler(), private)):
            with pytest.raises(PrivacyError, match=rf"each copy {REFUSAL}") as refusal:
                TOOLS[tool](model)
            assert "inside, as in LabelDPClassifier(GridSearchCV(...))" in str(refusal.value)
        TOOLS[tool](trial)
    assert not private.accountant_.parts
    assert tool == "clone" or trial.accountant_.parts


def test_a_search_cannot_take_the_seed_away():
    trial = LabelDPClassifier(random_state=0)
    with pytest.raises(ValueError, match="GridSearchCV around LabelDPClassifier"):  # all of its fits have failed
        GridSearchCV(trial, {"random_state": [None]}, cv=2).fit(X, Y)
    assert not trial.accountant_.parts


@pytest.mark.parametrize("n_jobs", [None, 2])
@pytest.mark.parametrize("name", REFUSED)
def test_a_model_that_learns_from_labels_is_refused_before_a_release(name, n_jobs):
    private = LabelDPClassifier()
    error, words = PrivacyError, REFUSAL
    if name == "AdaBoostClassifier":  # it refuses the classifier first
        error, words = ValueError, "doesn't support sample_weight"
    elif name in ("StackingRegressor", "VotingRegressor"):  # so do these
        error, words = ValueError, "should be a regressor"
    for member in (private, make_pipeline(StandardScaler(), private), GridSearchCV(private, {}, n_jobs=n_jobs)):
        with parallel_config("threading"), pytest.raises(error, match=words):
            fit_around(name, REFUSED[name], member, n_jobs=n_jobs)
    assert not private.accountant_.parts


def test_the_ways_out_for_a_threshold_and_for_two_columns_work():
    with pytest.raises(PrivacyError, match=r"first, and then only predict with FixedThresholdClassifier\(classifier"):
        fit_around("FixedThresholdClassifier", "estimator", LabelDPClassifier())
    with pytest.raises(PrivacyError, match="one classifier for each column of labels, and give them one accountant"):
        fit_around("MultiOutputClassifier", "estimator", LabelDPClassifier())
    spent = Accountant()
    first, _ = (LabelDPClassifier(accountant=spent).fit(X, column) for column in TWO_COLUMNS.T)
    predicted = FixedThresholdClassifier(first, threshold=0.5).predict(X)
    assert np.array_equal(predicted, first.predict_proba(X)[:, 1] >= 0.5)
    assert len(spent.parts) == 2


def stack(member, **parameters):
    return StackingClassifier([("member", member)], KNeighborsClassifier(1), passthrough=True, **parameters)


class OwnStack(StackingClassifier):
    def fit(self, X, y):
        return super().fit(X, y)


class OwnClassifier(LabelDPClassifier):
    def fit(self, X, y):
        return super().fit(X, y)


class Wrapper(ClassifierMixin, BaseEstimator):
    """Hides the tags of its model."""

    def __init__(self, model):
        self.model = model

    def fit(self, X, y):
        self.classes_ = self.model.fit(X, y).classes_
        return self

    def predict(self, X):
        return self.model.predict(X)


class ForeignStack(ClassifierMixin, BaseEstimator):
    """An ensemble of another library. It gets its member by the function ``take``, and memorises the labels."""

    def __init__(self, members, take):
        self.members = members
        self.take = take

    def fit(self, X, y):
        self.members_ = [self.take(member).fit(X, y) for member in self.members]
        self.last_ = KNeighborsClassifier(1).fit(X, y)
        return self

    def predict(self, X):
        return self.last_.predict(X)


class Builder(ClassifierMixin, BaseEstimator):
    """Creates the classifier in its fit."""

    def __init__(self, accountant=None):
        self.accountant = accountant

    def fit(self, X, y):
        self.model_ = LabelDPClassifier(accountant=self.accountant).fit(X, y)
        self.classes_ = self.model_.classes_
        return self

    def predict(self, X):
        return self.model_.predict(X)


NESTED = {
    "foreign stack": lambda model: ForeignStack([model], clone),
    "foreign stack that copies": lambda model: ForeignStack([make_pipeline(model)], copy.deepcopy),
    "foreign stack without copies": lambda model: ForeignStack([model], lambda member: member),
    "wrapper": Wrapper,
    "builder in a stack": lambda model: stack(Builder(model.accountant_)),
    "last model of a stack": lambda model: StackingClassifier([("plain", LogisticRegression())], model),
    "beside a plain voter": lambda model: VotingClassifier([("plain", KNeighborsClassifier(1)), ("private", model)]),
    "stack in a pipeline": lambda model: make_pipeline(StandardScaler(), stack(model)),
    "stack in a search": lambda model: GridSearchCV(stack(model), {}, n_jobs=2),
    "one candidate": lambda model: GridSearchCV(
        make_pipeline(Wrapper(None)), {"wrapper": [LogisticRegression(), stack(model)]}
    ),
    "subclass of a stack": lambda model: OwnStack([("member", model)]),
    "subclass of ours": lambda model: stack(OwnClassifier(accountant=model.accountant_)),
    "wrapper in bagging": lambda model: BaggingClassifier(Wrapper(model), n_jobs=2),
    "wrapper in pairs": lambda model: OneVsOneClassifier(Wrapper(model), n_jobs=2),
    "selector in a union": lambda model: make_pipeline(make_union(SelectFromModel(model)), LogisticRegression()),
}


@pytest.mark.parametrize("case", NESTED)
def test_a_nested_model_is_refused(case):
    private = LabelDPClassifier()
    with parallel_config("threading"), pytest.raises(PrivacyError, match=REFUSAL):
        NESTED[case](private).fit(X, Y)
    assert not private.accountant_.parts


@pytest.mark.slow
@pytest.mark.parametrize("case", ["stack in a search", "wrapper in bagging"])
def test_it_is_refused_in_another_process(case):
    with pytest.raises(PrivacyError, match=REFUSAL):
        NESTED[case](LabelDPClassifier()).fit(X, Y)


@pytest.fixture(scope="module")
def frozen():
    return FrozenEstimator(LabelDPClassifier().fit(X, Y))


FITTED = {
    "foreign stack": lambda model: ForeignStack([FrozenEstimator(model)], clone),
    "frozen last step": lambda model: make_pipeline(TargetEncoder(), FrozenEstimator(model)),
    "frozen pipeline": lambda model: stack(FrozenEstimator(make_pipeline(model))),
    "prefit stack": lambda model: stack(model, cv="prefit"),
    "prefit threshold": lambda model: TunedThresholdClassifierCV(model, cv="prefit", refit=False),
}


@pytest.mark.parametrize("case", FITTED)
def test_a_model_around_a_fitted_classifier_is_refused(case):
    with pytest.raises(PrivacyError, match=REFUSAL):
        FITTED[case](LabelDPClassifier().fit(X, Y)).fit(X, Y)


@pytest.mark.parametrize("name", sorted(REFUSED.keys() - {"AdaBoostClassifier"}))
def test_no_model_learns_around_a_frozen_classifier(name, frozen):
    with parallel_config("threading"), pytest.raises(PrivacyError, match=REFUSAL):
        fit_around(name, REFUSED[name], frozen, n_jobs=2)


def test_an_estimator_that_creates_the_classifier_is_a_program_like_any_other():
    assert len(make_pipeline(StandardScaler(), Builder()).fit(X, Y)[-1].model_.accountant_.parts) == 1
    with pytest.raises(PrivacyError, match=r"^TargetEncoder before"):
        make_pipeline(TargetEncoder(), Builder()).fit(X, Y)


def test_a_fitted_classifier_can_predict_during_other_fits_and_be_a_member_inside_another(frozen):
    assert FunctionTransformer(frozen.predict_proba).fit_transform(X).shape == (120, 2)
    assert len(LabelDPClassifier(stack(frozen, cv=2)).fit(X, Y).accountant_.parts) == 1


def test_without_the_refusal_a_stack_gives_the_labels_away(monkeypatch):
    monkeypatch.setattr(outer_models, "running_fits", lambda *_: [])
    assert NESTED["foreign stack without copies"](LabelDPClassifier()).fit(X, Y).score(X, Y) == 1


@pytest.mark.parametrize(
    "inner",
    [
        GridSearchCV(LogisticRegression(), {"alpha": [0.1, 1]}, cv=2),
        stack(LogisticRegression(), cv=2),
        CalibratedClassifierCV(LogisticRegression(), cv=2),
        TunedThresholdClassifierCV(LogisticRegression(), cv=2),
        make_pipeline(SelectKBest(k=2), LogisticRegression()),
    ],
    ids=lambda inner: type(inner).__name__,
)
def test_the_way_out_releases_once(inner):
    model = LabelDPClassifier(inner).fit(X, Y)
    assert (model.predict_proba(X).shape, len(model.accountant_.parts)) == ((120, 2), 1)


class IgnoresLabels(TransformerMixin, BaseEstimator):
    def fit(self, X, y=None):
        return self

    def transform(self, X):
        return X


class Untagged(IgnoresLabels):
    def fit(self, X, labels):
        return self


class OnlyTransforming(IgnoresLabels):
    def fit_transform(self, X, y):
        return X


class WithoutBase:
    def fit(self, X, y):
        return self

    def transform(self, X):
        return X


class Tagged(IgnoresLabels):
    def __sklearn_tags__(self):
        tags = super().__sklearn_tags__()
        tags.target_tags.required = True
        return tags


class DerivedPipeline(Pipeline):
    """Has its own ``fit``, like the pipeline of imbalanced-learn."""

    def fit(self, X, y=None):
        for _, step in self.steps[:-1]:
            X = step.fit_transform(X, y)
        self.steps[-1][1].fit(X, y)
        return self


READERS = {
    "TargetEncoder": make_column_transformer((StandardScaler(), [0]), remainder=make_pipeline(TargetEncoder())),
    "SelectKBest": make_union(PCA(1), SelectKBest(k=1)),
    "LinearDiscriminantAnalysis": LinearDiscriminantAnalysis(),
    "RFE": RFE(LogisticRegression()),
    "SelectFromModel": SelectFromModel(LogisticRegression()),
    "Tagged": Tagged(),
    "Untagged": make_union(Untagged()),
    "OnlyTransforming": OnlyTransforming(),
    "WithoutBase": make_pipeline(WithoutBase(), IgnoresLabels()),
}


@pytest.mark.parametrize("kind", [Pipeline, DerivedPipeline])
@pytest.mark.parametrize("name", READERS)
def test_an_earlier_step_that_reads_labels_is_refused(name, kind):
    private = LabelDPClassifier()
    for last in (private, make_pipeline(StandardScaler(), private)):
        with pytest.raises(PrivacyError, match=rf"^{name} before .*pipeline\({name}"):
            kind([("reader", READERS[name]), ("scaler", StandardScaler()), ("last", last)]).fit(X, Y)
    assert not private.accountant_.parts


def test_earlier_steps_that_read_no_labels_pass():
    other_labels = X[:, 0] > 0
    steps = [
        *(IterativeImputer(LinearRegression()), VarianceThreshold(), IgnoresLabels(), "passthrough"),
        FrozenEstimator(SelectKBest(k=3).fit(X, other_labels)),
        SelectFromModel(LogisticRegression().fit(X, other_labels), prefit=True),
    ]
    spent = Accountant()
    make_pipeline(*steps, LabelDPClassifier(accountant=spent)).fit(X, Y)
    assert len(spent.parts) == 1


class Unreadable:
    """Labels that note every attempt to use them."""

    was_read = False

    def __array__(self, *_arguments, **_options):
        self.was_read = True
        return Y

    def __len__(self):
        return len(self.__array__())


@pytest.mark.slow
def test_every_transformer_of_scikit_learn_that_reads_labels_is_recognised():
    missed = set()
    for name, kind in all_estimators("transformer"):
        labels = Unreadable()
        with warnings.catch_warnings(action="ignore"), suppress(Exception):  # it needs arguments or other features
            step = kind()
            step.fit(np.abs(X), labels)
        if labels.was_read and not list(outer_models.label_readers(step)):
            missed.add(name)
    assert missed == set()
