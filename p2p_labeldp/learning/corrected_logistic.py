"""Classifier whose loss corrects for label noise. Importing it imports scikit-learn, which takes about a second."""

import warnings
from collections.abc import Sequence
from typing import Any, Self

import numpy as np
import numpy.typing as npt
from scipy.special import softmax
from sklearn.base import BaseEstimator, ClassifierMixin
from sklearn.exceptions import ConvergenceWarning
from sklearn.utils.multiclass import check_classification_targets
from sklearn.utils.validation import check_is_fitted, validate_data

from p2p_labeldp.errors import ConfigurationError, check_number
from p2p_labeldp.learning.corrected_loss import MAX_ITERATIONS, TOLERANCE, SoftLoss, minimise, scores, soft_targets

L2 = 1e-3


class CorrectedLogisticRegression(ClassifierMixin, BaseEstimator):  # type: ignore[misc]  # scikit-learn ships no types
    """Multinomial logistic regression on labels that were redrawn from known distributions.

    Minimises the mean loss of ``corrected_loss`` plus l2/2 times the squared weights, including intercepts, by L-BFGS.

    Args:
        classes: The public classes, in the order of the distributions' columns. By default, the classes of the labels
            it is fitted to, as usual in scikit-learn. These labels are released, so this costs no privacy, but a class
            without a noisy label is then missing.
        l2: Weight of the penalty, above 0. A scikit-learn classifier with C has l2 = 1/(C n).
        fit_intercept: Whether there is an intercept.
        tol: The fit stops when no entry of the gradient is larger; above 0.
        max_iter: After this many iterations the fit stops with a ``ConvergenceWarning``.

    Attributes:
        classes_: The K class labels.
        coef_: Weight of each feature for each class, shape (K, d).
        intercept_: Intercept of each class, shape (K,); zeros if there is no intercept.
        n_iter_: Number of iterations.
    """

    def __init__(
        self,
        *,
        classes: Sequence[Any] | None = None,
        l2: float = L2,
        fit_intercept: bool = True,
        tol: float = TOLERANCE,
        max_iter: int = MAX_ITERATIONS,
    ) -> None:
        self.classes = classes
        self.l2 = l2
        self.fit_intercept = fit_intercept
        self.tol = tol
        self.max_iter = max_iter

    def fit(
        self,
        X: npt.ArrayLike,  # noqa: N803  scikit-learn's name
        y: npt.ArrayLike,
        *,
        distributions: npt.NDArray[np.float64] | None = None,
        correction: float = 0.0,
    ) -> Self:
        """Fits the classifier to noisy labels.

        Args:
            X: Features, shape (n, d).
            y: Noisy labels, shape (n,).
            distributions: Distribution from which labels were redrawn: one per row, shape (n, K), or one for all rows,
                shape (K,).
            correction: Strength of the correction in [0, 1): 0 for none, the redraw probability for an unbiased loss.

        Raises:
            ValueError: scikit-learn refuses the data, or a label is not one of the classes.
            ConfigurationError: Distributions, correction or parameters do not fit.
        """
        features, noisy = validate_data(self, X, y, dtype=[np.float64, np.float32])
        check_classification_targets(noisy)
        if self.classes is None:
            self.classes_, labels = np.unique(noisy, return_inverse=True)
        else:
            self.classes_ = np.asarray(self.classes)
            labels = self._indices(noisy)
        targets = soft_targets(
            labels, num_classes=len(self.classes_), distributions=distributions, correction=correction
        )
        return self._minimise(features, targets)

    def fit_targets(self, X: npt.ArrayLike, targets: npt.NDArray[np.float64]) -> Self:  # noqa: N803  scikit-learn's name
        """Fits the classifier to soft targets, shape (n, K), rows summing to 1.

        The columns belong to ``classes``, by default 0 to K - 1.
        """
        features = validate_data(self, X, dtype=[np.float64, np.float32])
        self.classes_ = np.arange(targets.shape[1]) if self.classes is None else np.asarray(self.classes)
        if targets.shape != (len(features), len(self.classes_)):
            raise ConfigurationError(
                f"shape {targets.shape} given; {(len(features), len(self.classes_))} is needed", field="targets"
            )
        return self._minimise(features, targets)

    def decision_function(self, X: npt.ArrayLike) -> npt.NDArray[np.float64]:  # noqa: N803  scikit-learn's name
        """Returns logits, shape (n, K). With two classes it returns the second minus the first, shape (n,)."""
        logits = self._logits(X)
        return logits[:, 1] - logits[:, 0] if logits.shape[1] == 2 else logits

    def predict_proba(self, X: npt.ArrayLike) -> npt.NDArray[np.float64]:  # noqa: N803  scikit-learn's name
        """Returns probabilities of the classes, shape (n, K)."""
        return np.asarray(softmax(self._logits(X), axis=1))

    def predict(self, X: npt.ArrayLike) -> npt.NDArray[Any]:  # noqa: N803  scikit-learn's name
        """Returns the most probable class of each row, shape (n,)."""
        best = self._logits(X).argmax(axis=1)
        return np.asarray(self.classes_[best])

    def _indices(self, noisy: npt.NDArray[Any]) -> npt.NDArray[np.intp]:
        matches = noisy[:, None] == self.classes_
        if unknown := noisy[~matches.any(axis=1)].tolist():
            raise ValueError(f"label {unknown[0]!r} is not one of the classes {self.classes_.tolist()}")
        return np.asarray(matches.argmax(axis=1))

    def _minimise(self, features: npt.NDArray[Any], targets: npt.NDArray[np.float64]) -> Self:
        for name in ("l2", "tol", "max_iter"):
            check_number(getattr(self, name), name, above=0)
        loss = SoftLoss(features=features, targets=targets, l2=self.l2, intercept=self.fit_intercept)
        minimum = minimise(loss, tolerance=self.tol, max_iterations=self.max_iter)
        if not minimum.converged:
            warnings.warn(
                f"stopped after {minimum.iterations} iterations without converging; increase max_iter or l2",
                ConvergenceWarning,
                stacklevel=3,
            )
        width = features.shape[1]
        self.coef_ = minimum.weights[:, :width]
        self.intercept_ = minimum.weights[:, width] if self.fit_intercept else np.zeros(len(self.classes_))
        self.n_iter_ = minimum.iterations
        return self

    def _logits(self, X: npt.ArrayLike) -> npt.NDArray[np.float64]:  # noqa: N803  scikit-learn's name
        check_is_fitted(self)
        features = validate_data(self, X, reset=False, dtype=[np.float64, np.float32])
        return scores(features, np.c_[self.coef_, self.intercept_], True)
