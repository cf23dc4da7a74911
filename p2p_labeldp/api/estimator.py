"""A scikit-learn classifier that learns from privately released labels."""

from __future__ import annotations

import re
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from typing import Any, Self

import numpy as np
import numpy.typing as npt
from sklearn.base import BaseEstimator, ClassifierMixin, clone
from sklearn.dummy import DummyClassifier
from sklearn.linear_model import LogisticRegression
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import StandardScaler
from sklearn.utils.metaestimators import available_if
from sklearn.utils.multiclass import check_classification_targets
from sklearn.utils.validation import check_is_fitted, validate_data

from p2p_labeldp.accounting.ledger.releases import EVERYBODY, LEARNER
from p2p_labeldp.api import array_warnings, given_parameters, inner_classifier
from p2p_labeldp.api.accountant import Accountant, unrequested_accountant
from p2p_labeldp.api.common_arguments import ENCODE_FIRST, OWN_MODEL_RECIPE
from p2p_labeldp.api.released_labels import EPSILON, MINIMUM_SIZE, EpsilonLimit, UnusedEpsilon, release_labels
from p2p_labeldp.api.seeds import Seed
from p2p_labeldp.config.scopes import SUMS
from p2p_labeldp.data.labels import RATINGS_RECIPE
from p2p_labeldp.data.user_tables import vector_advice
from p2p_labeldp.events import Adversary
from p2p_labeldp.learning import cluster_means, penalty
from p2p_labeldp.learning.erm import l2_penalty
from p2p_labeldp.mechanisms.kinds import RESAMPLING
from p2p_labeldp.user_io.unknown_arguments import explains_arguments

_SEEDED = (
    "random_state is set, so this fit is not private, whatever epsilon_ says: the seed gives every flip, and a saved"
    " classifier contains it; use random_state=None for labels that need protection"
)
_TEXT_OR_GAP = re.compile(r".* (string|dtype) to float.*|dtype='numeric' is not [^.]*|Input X contains NaN|.*'NAType'")


def _inner_has(method: str) -> Callable[[LabelDPClassifier], bool]:
    """Returns a test of whether the inner classifier has ``method``. The default classifier has all of them."""

    def has(model: LabelDPClassifier) -> bool:
        inner = getattr(model, "estimator_", model.estimator)
        if isinstance(inner, DummyClassifier) and (model.estimator is None or hasattr(model.estimator, method)):
            return True  # it replaces the classifier if all released labels are equal
        return inner is None or hasattr(inner, method)

    return has


def _check_labels(y: npt.NDArray[Any]) -> None:
    """Adds a remedy to scikit-learn's refusal of continuous labels. Its checks expect its own words too."""
    try:
        check_classification_targets(y)
    except ValueError as exc:
        if np.issubdtype(y.dtype, np.floating):
            exc.args = (f"{exc} To estimate a number, see {RATINGS_RECIPE}",)
        raise


@contextmanager
def _advising_on(X: Any) -> Iterator[None]:
    """Adds a remedy to scikit-learn's refusal of features that are not plain numbers, and keeps the error's class."""
    try:
        yield
    except (TypeError, ValueError) as exc:
        if problem := vector_advice.about_form(X):  # scikit-learn advises toarray, also for a matrix of words
            in_pipeline = f"; for a table, see {OWN_MODEL_RECIPE}" if hasattr(X, "toarray") else ""
            exc.args = (f"X: {problem}{in_pipeline}",)
        elif refusal := _TEXT_OR_GAP.match(str(exc)):  # it advises models that accept gaps, but clustering does not
            exc.args = (f"X: {refusal[0]}; {ENCODE_FIRST}",)
        raise


class LabelDPClassifier(ClassifierMixin, BaseEstimator):  # type: ignore[misc]  # scikit-learn has no types
    """A scikit-learn classifier that releases the labels with label differential privacy, and trains on the result.

    Every row is a peer, whose features are public and whose label is private. Any other classifier can do the training.

    **Each fit releases the labels again**, and so costs more privacy. Clones share one accountant, so ``accountant_``
    also counts the fits of pipelines, ``cross_val_score`` and ``GridSearchCV``. To try many models at the price of one
    release, use ``release_labels``.

    **The account does not cover stratified splits.** With ``cv=5`` or ``stratify=y``, scikit-learn chooses the rows of
    a fit by their true labels, and the fitted model shows which rows it got. Use ``cv=KFold(5)`` instead.

    The order of the rows is public too, so it must not depend on the labels. ``fit`` issues the same warnings as
    ``release_labels``. It also warns if ``random_state`` is set, because the seed reveals every flip.

    A mistake in the inner classifier should cost no privacy, so its parameters are checked before the release. With an
    ``accountant``, it is also tried on a few rows with made-up labels.

    A given ``estimator`` is trained on each released label as it is, which a configuration calls the method ``plain``.
    The default one is too, except that it gets the method ``means`` for resampled labels of three or more classes.
    The inner classifier's warnings reach the caller unchanged, and ``predict_proba``, ``predict_log_proba`` and
    ``decision_function`` exist if it has them. For calibrated risks, use ``simulate`` with ``method="risk"``.

    Args:
        estimator: The classifier to train. Default: logistic regression on standardised features.
        epsilon: Target of each fit against the learner, at delta = 1/s^2 for a cluster of s rows.
        flip: For resampling, the flip probability of every cluster, in place of ``epsilon``. ``fit`` warns if it gives
            more than the default of ``epsilon``, and refuses that if you have given ``epsilon`` too.
        flip_probability: Another name of ``flip``.
        mechanism: Key of the mechanism that randomizes the labels, or your own class; see ``release_labels``.
        classes: The label space. Default: the values in ``y``, which makes public that they occur.
        clusters: Number of public clusters of the features. Default: a number that suits the number of rows.
        cluster_size: Clusters of this many rows or a few more, in place of ``clusters``.
        minimum_size: Clusters with fewer rows are merged. A smaller ``cluster_size`` lowers only the default.
        tolerated_loss: Fraction of a cluster that may fail to answer in a real round of this ``rule``.
        accountant: Records the releases. Default: a new one, shared by all clones.
        random_state: None uses randomness of the operating system. With a seed, the fit is repeatable and not private.
        adversary: ``malicious`` or ``curious`` for the flips that a real round with this ``tolerated_loss`` would need.
            By default a real round tolerates 0.25, so give that too. These flips allow for dropouts, but nobody drops
            out in a fit, so the accountant's epsilon can be a little below ``epsilon``.
        rule: The threat model, in place of ``adversary``; see ``release_labels``.

    After ``fit``: ``classes_``, ``estimator_``, ``labels_`` (as released), ``clusters_``, ``flip_probability_``,
    ``epsilon_``, ``delta_`` and ``local_epsilon_`` (of this fit), ``rule_`` (for which the flips were planned),
    ``accountant_`` (of all fits), ``n_features_in_`` and ``feature_names_in_``.

    Example:
        >>> from sklearn.datasets import load_wine
        >>> from sklearn.utils import shuffle
        >>> from p2p_labeldp import LabelDPClassifier
        >>> X, y = shuffle(*load_wine(return_X_y=True))  # they were sorted by label
        >>> model = LabelDPClassifier(epsilon=1.0).fit(X, y)
        >>> model.predict(X[:5]).shape
        (5,)
        >>> print(round(model.epsilon_, 2))
        1.0
    """

    # For a classifier that an earlier version has pickled.
    rule: str | None = None
    cluster_size: int | None = None
    flip: float | None = None
    flip_probability: float | None = None
    adversary: Adversary | None = None
    _given_names: frozenset[str] = frozenset()

    @explains_arguments
    @given_parameters.recorded
    def __init__(
        self,
        estimator: Any = None,
        *,
        epsilon: float = 1.0,
        flip: float | None = None,
        flip_probability: float | None = None,
        mechanism: str | object = "resampling",
        classes: Sequence[Any] | None = None,
        clusters: int | None = None,
        cluster_size: int | None = None,
        minimum_size: int = 20,
        tolerated_loss: float = 0.0,
        accountant: Accountant | None = None,
        random_state: Seed = None,
        adversary: Adversary | None = None,
        rule: str | None = None,
    ) -> None:
        self.estimator = estimator
        self.epsilon = epsilon
        self.flip = flip
        self.flip_probability = flip_probability
        self.mechanism = mechanism
        self.classes = classes
        self.clusters = clusters
        self.cluster_size = cluster_size
        self.minimum_size = minimum_size
        self.tolerated_loss = tolerated_loss
        self.accountant = accountant
        self.random_state = random_state
        self.adversary = adversary
        self.rule = rule

    def set_params(self, **params: Any) -> Self:
        """Sets parameters, as in scikit-learn. They count as given, like those of the constructor."""
        given_parameters.refuse_seed_of_ensemble(self, params)
        super().set_params(**params)
        self._given_names |= given_parameters.chosen(self, params)
        return self

    @property
    def accountant_(self) -> Accountant:
        """Account of all fits of this classifier and of its clones."""
        if self.accountant is not None:
            return self.accountant
        if "_shared_accountant" not in vars(self):
            self._shared_accountant = unrequested_accountant()
        return self._shared_accountant

    @explains_arguments
    def fit(
        self, X: Any, y: Any, groups: npt.ArrayLike | None = None, peers: Iterable[Hashable] | None = None
    ) -> LabelDPClassifier:
        """Releases the labels and trains on them. No row is held out.

        Args:
            X: Public features, shape (n, d), finite numbers. Encode texts and fill in missing values first.
            y: Private labels, shape (n,).
            groups: Public cluster of each row, shape (n,). Default: clusters of the features.
            peers: Ids of the labels' owners, shape (n,). With ids, each label is charged only for the fits that use it.

        Raises:
            ValueError: The data fail scikit-learn's input validation.
            ConfigurationError: A parameter is out of range.
            BudgetExhausted: The accountant's budget does not allow another fit.
        """
        given_parameters.refuse_own_values(self)
        frame = X if hasattr(X, "columns") else None  # warnings name its columns
        nullable = getattr(getattr(y, "dtype", None), "numpy_dtype", None)  # pandas' Int64 would become float
        with _advising_on(X):
            X, y = validate_data(self, X, y, ensure_min_samples=2)
        y = y if nullable is None else y.astype(nullable)
        _check_labels(y)
        if self.classes is None and np.unique(y).size == 1:
            raise ValueError("y has 1 class; 2 or more are needed, or name them with classes=[...]")
        if self.estimator is not None:
            inner_classifier.check(self.estimator)
            if self.accountant is not None:  # it can have a budget, which is worth the time of a trial
                inner_classifier.rehearse(
                    self._fit_inner, X, frame, inner_classifier.classes_of(y, classes=self.classes)
                )
        if self.random_state is not None:
            array_warnings.warn([_SEEDED])
        epsilon = self.epsilon
        if (self.flip is not None or self.flip_probability is not None) and epsilon == EPSILON:
            epsilon = EpsilonLimit(epsilon) if "epsilon" in self._given_names else UnusedEpsilon(epsilon)
        has_minimum = "minimum_size" in self._given_names or self.minimum_size != MINIMUM_SIZE
        released = release_labels(
            X if frame is None else frame,
            y,
            epsilon=epsilon,
            flip=self.flip,
            flip_probability=self.flip_probability,
            mechanism=self.mechanism,
            classes=self.classes,
            groups=groups,
            clusters=self.clusters,
            cluster_size=self.cluster_size,
            minimum_size=self.minimum_size if has_minimum else MINIMUM_SIZE,
            tolerated_loss=self.tolerated_loss,
            accountant=self.accountant_,
            peers=peers,
            random_state=self.random_state,
            adversary=self.adversary,
            rule=self.rule,
        )
        self.classes_ = released.classes
        self.labels_ = released.y
        self.clusters_ = released.cluster
        self.flip_probability_ = released.flip_probability
        self.rule_ = released.rule
        self.delta_ = released.delta
        self.epsilon_ = released.release.epsilon(LEARNER, self.delta_)
        self.local_epsilon_ = released.release.epsilon(EVERYBODY, 0.0)
        if self.estimator is None and np.unique(released.y).size > 1:
            self.estimator_ = self._fit_default(X)
            self._takes_frames = False
        else:
            self.estimator_, self._takes_frames = self._fit_inner(
                X, None if self.estimator is None else frame, released.y
            )
        return self

    def predict(self, X: Any) -> npt.NDArray[Any]:
        """Returns the most probable class of each row, in the dtype of the labels that were given to ``fit``."""
        check_is_fitted(self)
        predictions: npt.NDArray[Any] = self.estimator_.predict(self._validate_features(X))
        return predictions

    @available_if(_inner_has("predict_proba"))  # type: ignore[untyped-decorator]  # scikit-learn has no types
    def predict_proba(self, X: Any) -> npt.NDArray[np.float64]:
        """Returns class probabilities of the noisy label, not the true label: shape (n, K), ordered as ``classes_``."""
        check_is_fitted(self)
        return self._by_class(self.estimator_.predict_proba(self._validate_features(X)), absent=0.0)

    @available_if(_inner_has("predict_log_proba"))  # type: ignore[untyped-decorator]  # scikit-learn has no types
    def predict_log_proba(self, X: Any) -> npt.NDArray[np.float64]:
        """Returns the logarithms of ``predict_proba``; minus infinity for a class that no released label has."""
        check_is_fitted(self)
        with np.errstate(divide="ignore"):
            return self._by_class(self.estimator_.predict_log_proba(self._validate_features(X)), absent=-np.inf)

    @available_if(_inner_has("decision_function"))  # type: ignore[untyped-decorator]  # scikit-learn has no types
    def decision_function(self, X: Any) -> npt.NDArray[np.float64]:
        """Returns the inner classifier's scores: shape (n,) for the second of two classes, otherwise (n, K).

        The columns are ordered as ``classes_``. A class that no released label has gets a score below all others.
        """
        check_is_fitted(self)
        inner = self.estimator_
        checked = self._validate_features(X)
        if not hasattr(inner, "decision_function"):  # all released labels are equal, so all rows get the same score
            scores = self._by_class(inner.predict_proba(checked), absent=0.0)
            return scores[:, 1] - scores[:, 0] if len(self.classes_) == 2 else scores
        known: npt.NDArray[np.float64] = inner.decision_function(checked)
        if len(inner.classes_) == len(self.classes_):
            return known
        columns = np.column_stack([-known, known]) if known.ndim == 1 else known
        return self._by_class(columns, absent=float(np.finfo(np.float32).min))

    def score(self, X: Any, y: Any, sample_weight: Any = None) -> float:
        """Returns the accuracy on true labels. It reads them, so the result is not private."""
        accuracy: float = super().score(X, y, sample_weight)
        return accuracy

    def __sklearn_clone__(self) -> LabelDPClassifier:
        given_parameters.refuse_own_values(self)  # the copy would take them for given
        copy: LabelDPClassifier = super().__sklearn_clone__()
        copy._given_names |= self._given_names
        if self.accountant is None:
            copy._shared_accountant = self.accountant_
        return copy

    def __getstate__(self) -> dict[str, Any]:
        """Creates the accountant before the classifier is copied, so that the copy does not start its own."""
        return {**super().__getstate__(), **({} if self.accountant else {"_shared_accountant": self.accountant_})}

    def __sklearn_tags__(self) -> Any:
        tags = super().__sklearn_tags__()
        tags.classifier_tags.poor_score = True  # on the few rows of scikit-learn's checks
        return tags

    def _fit_default(self, array: Any) -> Any:
        """Returns logistic regression on the released labels, with the penalty and the method that suit their noise."""
        classes = len(self.classes_)
        resampled = self.mechanism == RESAMPLING
        if resampled:
            noise = penalty.RESAMPLED
        elif self.mechanism in SUMS:
            noise = penalty.SUMMED
        else:
            noise = penalty.noise_at(self.epsilon_, classes)
        c = penalty.inverse_strength(classes=classes, features=array.shape[1], noise=noise)
        model = LogisticRegression(**l2_penalty(c), max_iter=1000)
        if resampled and classes > 2:
            return cluster_means.fit(model, array, self.labels_, self.clusters_)
        return make_pipeline(StandardScaler(), model).fit(array, self.labels_)

    def _fit_inner(self, array: Any, frame: Any, labels: npt.NDArray[Any]) -> tuple[Any, bool]:
        """Returns the trained inner classifier, and whether it has taken the frame.

        It gets the frame first, so that it can select columns by name. Some classifiers can only index an array.
        """
        try:
            features = array if frame is None else frame
            return self._make_inner(labels).fit(features, labels), frame is not None
        except Exception:  # each library of frames has its own error for an index
            if frame is None:
                raise
            return self._fit_inner(array, None, labels)

    def _by_class(self, known: Any, *, absent: float) -> npt.NDArray[np.float64]:
        """Adds a column with the value ``absent`` for each class that the inner classifier has not seen."""
        columns = np.full((len(known), len(self.classes_)), absent, dtype=np.float64)
        columns[:, np.searchsorted(self.classes_, self.estimator_.classes_)] = known
        return columns

    def _validate_features(self, X: Any) -> Any:
        with _advising_on(X):
            array = validate_data(self, X, reset=False)
        return X if getattr(self, "_takes_frames", False) else array

    def _make_inner(self, labels: npt.NDArray[Any]) -> Any:
        if (labels == labels[0]).all():
            return DummyClassifier(strategy="most_frequent")  # others need two classes
        return clone(self.estimator)
