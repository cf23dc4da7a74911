"""No model of scikit-learn around a private classifier, and no step before it, learns from the true labels."""

import pickle
import warnings
from contextlib import suppress

import numpy as np
import pytest
from joblib import parallel_config
from sklearn.base import BaseEstimator, ClassifierMixin, MetaEstimatorMixin, TransformerMixin, clone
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
from sklearn.model_selection import GridSearchCV, KFold, TunedThresholdClassifierCV, cross_val_score
from sklearn.multiclass import OneVsOneClassifier
from sklearn.neighbors import KNeighborsClassifier
from sklearn.pipeline import make_pipeline, make_union
from sklearn.preprocessing import StandardScaler, TargetEncoder
from sklearn.utils import all_estimators

from p2p_labeldp import Accountant, LabelDPClassifier
from p2p_labeldp.api import outer_models
from p2p_labeldp.errors import PrivacyError

pytestmark = [pytest.mark.medium, pytest.mark.filterwarnings("ignore")]

RANDOM = np.random.default_rng(0)
X, Y = RANDOM.normal(size=(120, 3)), RANDOM.integers(2, size=120)
TWO_COLUMNS = np.column_stack([Y, RANDOM.integers(2, size=120)])
ESTIMATORS = dict(all_estimators())
REFUSAL = "would use the true labels"

# How each model gets the classifier: by a parameter of this name, or by a function.
REFUSED = {
    **dict.fromkeys(
        [
            *("AdaBoostClassifier", "AdaBoostRegressor", "BaggingClassifier", "BaggingRegressor"),
            *("CalibratedClassifierCV", "TunedThresholdClassifierCV", "SelfTrainingClassifier"),
            *("OneVsOneClassifier", "OneVsRestClassifier", "OutputCodeClassifier"),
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
    "TransformedTargetRegressor": "regressor",
}
PASSING = {
    "Pipeline": lambda model: {"steps": [("scale", StandardScaler()), ("private", model)]},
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
FIT_NO_CLASSIFIER = {
    *("ColumnTransformer", "FeatureUnion", "FrozenEstimator"),
    *("LinearDiscriminantAnalysis", "QuadraticDiscriminantAnalysis"),  # their estimator is one of a covariance
    *("ExtraTreesClassifier", "ExtraTreesRegressor", "RandomForestClassifier", "RandomForestRegressor"),
    *("IsolationForest", "RandomTreesEmbedding"),
}


def fit_around(name, how, model, **parameters):
    outer = ESTIMATORS[name](**(how(model) if callable(how) else {how: model}))
    outer.set_params(**{key: value for key, value in parameters.items() if key in outer.get_params(deep=False)})
    return outer.fit(X, TWO_COLUMNS if name.startswith("MultiOutput") or name.endswith("Chain") else Y)


def takes_a_model(kind):
    """A parameter shows that by its name, or by the methods that scikit-learn requires of its value."""
    constraints = getattr(kind, "_parameter_constraints", {})
    rules = [rule for listed in constraints.values() if isinstance(listed, list) for rule in listed]
    names = kind._get_param_names()
    return (
        issubclass(kind, MetaEstimatorMixin)
        or "steps" in names
        or any("fit" in getattr(rule, "methods", ()) for rule in rules)
        or any(word in name for name in names for word in ("estimator", "transformer", "classifier", "regressor"))
    )


def test_every_meta_estimator_of_scikit_learn_is_classified():
    found = {name for name, kind in ESTIMATORS.items() if takes_a_model(kind)}
    assert found == {*REFUSED, *PASSING, *FIT_NO_CLASSIFIER}


@pytest.mark.parametrize("n_jobs", [None, 2])
@pytest.mark.parametrize("name", REFUSED)
def test_a_model_that_learns_from_labels_is_refused_before_a_release(name, n_jobs):
    private = LabelDPClassifier()
    error, words = PrivacyError, f"{REFUSAL}.*; (put it inside|train it)"
    if name == "AdaBoostClassifier":  # it refuses the classifier first
        error, words = ValueError, "doesn't support sample_weight"
    for member in (private, make_pipeline(StandardScaler(), private), GridSearchCV(private, {}, n_jobs=n_jobs)):
        with parallel_config("threading"), pytest.raises(error, match=words):
            fit_around(name, REFUSED[name], member, n_jobs=n_jobs)
    assert not private.accountant_.parts


@pytest.mark.parametrize("name", PASSING)
def test_a_model_that_passes_labels_on_is_fitted_and_counted(name):
    private = LabelDPClassifier()
    assert len(fit_around(name, PASSING[name], private).predict(X)) == len(X)
    assert private.accountant_.parts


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


NESTED = {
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


def test_a_frozen_classifier_can_be_scored_and_used_inside_another(frozen):
    assert np.isfinite(cross_val_score(frozen, X, Y)).all()
    assert len(LabelDPClassifier(stack(frozen, cv=2)).fit(X, Y).accountant_.parts) == 1


def test_without_the_refusal_a_stack_gives_the_labels_away_and_a_stored_one_still_predicts(monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(outer_models, "refuse", lambda _frames: None)
        stored = pickle.dumps(stack(LabelDPClassifier(), cv=KFold(2)).fit(X, Y))
    loaded = pickle.loads(stored)
    assert loaded.score(X, Y) > 0.7  # with 120 random labels, guessing reaches that with a probability below 1e-5
    clone(loaded)


@pytest.mark.parametrize(
    "inner",
    [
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


class Tagged(TransformerMixin, BaseEstimator):
    def fit(self, X, y):
        return self

    def transform(self, X):
        return X

    def __sklearn_tags__(self):
        tags = super().__sklearn_tags__()
        tags.target_tags.required = True
        return tags


class IgnoresLabels(Tagged):
    __sklearn_tags__ = BaseEstimator.__sklearn_tags__


READERS = {
    "TargetEncoder": make_column_transformer((StandardScaler(), [0]), remainder=make_pipeline(TargetEncoder())),
    "SelectKBest": make_union(PCA(1), SelectKBest(k=1)),
    "LinearDiscriminantAnalysis": LinearDiscriminantAnalysis(),
    "RFE": RFE(LogisticRegression()),
    "SelectFromModel": SelectFromModel(LogisticRegression()),
    "Tagged": Tagged(),
}


@pytest.mark.parametrize("name", READERS)
def test_an_earlier_step_that_reads_labels_is_refused(name):
    private = LabelDPClassifier()
    for last in (private, make_pipeline(StandardScaler(), private), GridSearchCV(private, {}, n_jobs=2)):
        with parallel_config("threading"), pytest.raises(PrivacyError, match=rf"^{name} before .*pipeline\({name}"):
            make_pipeline(READERS[name], StandardScaler(), last).fit(X, Y)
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
