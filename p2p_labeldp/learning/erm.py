"""Trains any scikit-learn classifier on the reported labels with its ordinary loss.

This is the last step of Algorithm 2 (Esfandiari, Mirrokni, Syed, Vassilvitskii, arXiv 2110.02159v1). The reports are
already private, so models can be fitted to them any number of times at no further cost.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

import numpy as np
import numpy.typing as npt

from p2p_labeldp import randomness
from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.errors import check_choice
from p2p_labeldp.learning import cluster_means, convergence, penalty
from p2p_labeldp.learning.dp_sgd import Labels, check_examples
from p2p_labeldp.learning.penalty import LOGISTIC_C
from p2p_labeldp.learning.scaling import fitted_scaler, training_rows, within_reach
from p2p_labeldp.randomness import Stream
from p2p_labeldp.user_io.hidden_warnings import hiding

CORRECTED = "logistic_regression"
"""The only model that a corrected loss can be fitted with. The others learn the noisy labels themselves."""
_LEAST_VARIANCE = 1e-20  # of a standardised feature


def fit(
    model_name: str,
    features: npt.NDArray[np.float64],
    labels: Labels,
    *,
    label_space: LabelSpace,
    seed: int,
    noise: float = 0.0,
) -> Any:
    """Fits standard scaling and a classifier.

    A class without a reported label is never predicted. If all labels are of one class, it is always predicted.
    A solver that reaches its limit of iterations is reported through ``convergence.report``.

    Args:
        model_name: A key of ``MODELS``.
        features: Feature matrix, shape (n, d), finite.
        labels: Reported labels as indices into ``label_space``, shape (n,).
        label_space: The public classes.
        seed: Seed of the run. The classifier's ``random_state`` derives from it (``Stream.DATA``, number 2).
        noise: How noisy the labels are, as ``penalty`` measures it. More noise strengthens the penalty.

    Returns:
        A fitted scikit-learn pipeline. ``predict`` takes unscaled rows, as given here.

    Raises:
        ConfigurationError: The model is unknown, there are no rows, lengths differ, or a label is outside the label
            space.
    """
    from sklearn.pipeline import make_pipeline

    model = _make_classifier(model_name, features, labels, label_space, seed, noise)
    scaler = fitted_scaler(features)
    with reporting_limit(model):
        model.fit(training_rows(scaler, features), labels)
    return _with_some_variance(make_pipeline(scaler, model))


def fit_means(
    model_name: str,
    features: npt.NDArray[np.float64],
    labels: Labels,
    clusters: npt.NDArray[np.int64],
    *,
    label_space: LabelSpace,
    seed: int,
    shares: npt.NDArray[np.float64] | None = None,
) -> Any:
    """Like ``fit``, but with the mean row of each report's cluster. ``cluster_means.fit`` has the other arguments."""
    model = _make_classifier(model_name, features, labels, label_space, seed, penalty.RESAMPLED)
    with reporting_limit(model):
        return _with_some_variance(cluster_means.fit(model, features, labels, clusters, shares=shares))


def _with_some_variance(pipeline: Any) -> Any:
    """Keeps naive Bayes from dividing by 0. It smooths by the largest variance, and all features can be constant."""
    if hasattr(pipeline[-1], "var_"):
        pipeline[-1].var_ = np.maximum(pipeline[-1].var_, _LEAST_VARIANCE)
    return pipeline


def _make_classifier(
    model_name: str, features: npt.NDArray[np.float64], labels: Labels, label_space: LabelSpace, seed: int, noise: float
) -> Any:
    check_choice(model_name, "learner.model", MODELS)
    check_examples(features, labels, len(label_space))
    from sklearn.dummy import DummyClassifier

    if len(np.unique(labels)) == 1:
        return DummyClassifier(strategy="most_frequent")
    model_seed = randomness.generator_seed(seed, Stream.DATA, 2)
    model = MODELS[model_name](model_seed, len(labels))
    inverse_strength = penalty.inverse_strength(classes=len(label_space), features=features.shape[1], noise=noise)
    needs_stronger_penalty = model_name == CORRECTED and inverse_strength < LOGISTIC_C
    if needs_stronger_penalty:
        model.set_params(alpha=1 / inverse_strength)
    return model


@contextmanager
def reporting_limit(classifier: Any) -> Iterator[None]:
    """Reports through ``convergence`` if the block fits ``classifier`` and its solver reaches ``max_iter``.

    This replaces the solver's own warning, whose advice is about arguments that a user of this package cannot set. All
    other warnings pass.
    """
    from sklearn.exceptions import ConvergenceWarning

    max_iterations = getattr(classifier, "max_iter", None)
    solver_warnings = (
        f"lbfgs failed to converge.*status=1|Liblinear failed to converge|stopped after {max_iterations} iterations"
    )
    with hiding(solver_warnings, ConvergenceWarning):
        yield
    if max_iterations is not None and np.max(classifier.n_iter_) >= max_iterations:
        convergence.report()


def allowing_constant_features() -> np.errstate:
    """Returns a context for scoring rows. If all features are constant, naive Bayes divides by a variance of 0."""
    return np.errstate(divide="ignore", invalid="ignore")


def fit_targets(features: npt.NDArray[np.float64], targets: npt.NDArray[np.float64]) -> Any:
    """Fits standard scaling and the corrected logistic regression, with the penalty that suits the targets' noise.

    Args:
        features: Feature matrix, shape (n, d), finite.
        targets: Soft targets, shape (n, K), rows summing to 1; see ``corrected_loss``.

    Returns:
        A fitted scikit-learn pipeline that predicts indices from 0 to K - 1.
    """
    from sklearn.pipeline import make_pipeline

    from p2p_labeldp.learning.corrected_logistic import CorrectedLogisticRegression

    rows, classes = targets.shape
    noise = penalty.noise_of_targets(targets)
    inverse_strength = penalty.inverse_strength(classes=classes, features=features.shape[1], noise=noise)
    # For two classes scikit-learn penalises one weight vector. The softmax splits it into two halves.
    penalty_factor = 2 if classes == 2 else 1
    l2 = penalty_factor / (inverse_strength * rows)
    scaler = fitted_scaler(features)
    model = CorrectedLogisticRegression(l2=l2)
    with reporting_limit(model):
        model.fit_targets(scaler.transform(features), targets)
    return make_pipeline(scaler, model)


def predictions(model: Any, features: npt.NDArray[np.float64]) -> Labels:
    """Returns the class that the model predicts for each row."""
    with allowing_constant_features():
        return np.asarray(model.predict(within_reach(model, features)))


def accuracy(model: Any, features: npt.NDArray[np.float64], labels: Labels) -> float:
    """Returns the share of rows whose label the model predicts."""
    return float(np.mean(predictions(model, features) == labels))


def _logistic_regression(seed: int, rows: int) -> Any:
    from sklearn.linear_model import LogisticRegression

    return LogisticRegression(alpha=1 / LOGISTIC_C, max_iter=1000, random_state=seed)


def _linear_svm(seed: int, rows: int) -> Any:
    from sklearn.svm import LinearSVC

    return LinearSVC(random_state=seed)


def _naive_bayes(seed: int, rows: int) -> Any:
    from sklearn.naive_bayes import GaussianNB

    return GaussianNB()


def _random_forest(seed: int, rows: int) -> Any:
    from sklearn.ensemble import RandomForestClassifier

    # Leaves of at least five rows, because a leaf of one row would memorise a noisy label.
    return RandomForestClassifier(n_estimators=100, min_samples_leaf=5, random_state=seed, n_jobs=1)


def _nearest_neighbours(seed: int, rows: int) -> Any:
    from sklearn.neighbors import KNeighborsClassifier

    return KNeighborsClassifier(n_neighbors=min(15, rows))  # the majority of fifteen labels tolerates a few flips


MODELS: dict[str, Callable[[int, int], Any]] = {
    "logistic_regression": _logistic_regression,
    "linear_svm": _linear_svm,
    "naive_bayes": _naive_bayes,
    "random_forest": _random_forest,
    "nearest_neighbours": _nearest_neighbours,
}
"""Factory for each model name. It takes a seed and the number of rows, and returns an unfitted classifier."""
