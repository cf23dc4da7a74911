"""Interface of models that are trained by updates, and two regressions.

A model has a flat vector of parameters and a gradient of a peer's loss. The interface is small so that anything
differentiable fits. Parameters are sent, clipped and privatised as one vector, whatever the model's layers. ``MODELS``
names the models that a manifest can contain.

A model of ``MODELS`` also computes the gradients of n peers at once, if the features and the labels have a first axis
of length n. The parameters can have one too. Each gradient has the same digits as that of a peer alone, because the
products are taken peer by peer.

- ``LogisticRegression``: two classes, one weight vector and an intercept, d + 1 parameters
- ``MultinomialRegression``: K classes by softmax, K (d + 1) parameters
"""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Protocol, runtime_checkable

import numpy as np
import numpy.typing as npt

from p2p_labeldp.errors import check_choice, check_integer
from p2p_labeldp.optional.updates.mechanisms.norms import Vector

Features = npt.NDArray[np.float64]
Labels = npt.NDArray[np.integer[Any]]


@runtime_checkable
class Model(Protocol):
    """A model of ``dimension`` parameters. Its methods have no side effects."""

    @property
    def dimension(self) -> int:
        """Number of parameters of all layers."""

    def initial(self, seed: int) -> Vector:
        """Returns the initial parameters, shape (dimension,). They are public, so the seed need not be secret."""

    def gradient(self, parameters: Vector, features: Features, labels: Labels) -> Vector:
        """Returns the gradient of the mean loss of one peer's rows, shape (dimension,).

        ``features`` are the peer's rows, shape (m, d) with m >= 1. ``labels`` are their classes as indices, shape (m,).
        """

    def predict(self, parameters: Vector, features: Features) -> npt.NDArray[np.int64]:
        """Returns the most probable class of each row, shape (m,)."""


@dataclass(frozen=True, slots=True, kw_only=True)
class LogisticRegression:
    """Binary logistic regression with an intercept and the unregularised log loss."""

    features: int

    def __post_init__(self) -> None:
        check_integer(self.features, "features", least=1)

    @property
    def dimension(self) -> int:
        return self.features + 1

    def initial(self, seed: int) -> Vector:
        return np.zeros(self.dimension)  # a convex loss needs no random start

    def gradient(self, parameters: Vector, features: Features, labels: Labels) -> Vector:
        """Returns the gradient of the mean loss: the mean of (probability of class 1 - label) (x, 1) over rows x."""
        with np.errstate(over="ignore", invalid="ignore"):  # the caller refuses the result before clipping
            logits = (features @ parameters[..., :-1, None])[..., 0] + parameters[..., -1:]
            return _mean_gradient((_sigmoid(logits) - labels)[..., None], features)

    def predict(self, parameters: Vector, features: Features) -> npt.NDArray[np.int64]:
        """Returns class 1 for rows with a positive logit, otherwise class 0."""
        return np.asarray(features @ parameters[:-1] + parameters[-1] > 0, dtype=np.int64)


@dataclass(frozen=True, slots=True, kw_only=True)
class MultinomialRegression:
    """Softmax regression with one weight vector for each class, although one of the vectors is redundant."""

    features: int
    classes: int

    def __post_init__(self) -> None:
        check_integer(self.features, "features", least=1)
        check_integer(self.classes, "classes", least=2)

    @property
    def dimension(self) -> int:
        return self.classes * (self.features + 1)

    def initial(self, seed: int) -> Vector:
        return np.zeros(self.dimension)  # a convex loss needs no random start

    def gradient(self, parameters: Vector, features: Features, labels: Labels) -> Vector:
        """Returns the mean of (class probabilities - one-hot label) (x, 1)^T over rows x, flattened class by class."""
        with np.errstate(over="ignore", invalid="ignore"):
            logits = self._logits(parameters, features)
            residuals = np.exp(logits - logits.max(axis=-1, keepdims=True))
            residuals /= residuals.sum(axis=-1, keepdims=True)
            residuals[*np.indices(labels.shape, sparse=True), labels] -= 1.0
            return _mean_gradient(residuals, features)

    def predict(self, parameters: Vector, features: Features) -> npt.NDArray[np.int64]:
        return np.asarray(self._logits(parameters, features).argmax(axis=1), dtype=np.int64)

    def _logits(self, parameters: Vector, features: Features) -> Vector:
        weights = parameters.reshape(*parameters.shape[:-1], self.classes, self.features + 1)
        return np.asarray(features @ weights[..., :-1].mT + weights[..., None, :, -1])


def _mean_gradient(residuals: Vector, features: Features) -> Vector:
    """Returns the mean of residual (x, 1)^T over rows x, flattened. ``residuals`` has a column for each logit."""
    weights = np.concatenate([residuals.mT @ features, residuals.sum(axis=-2)[..., None]], axis=-1)
    return np.asarray(weights.reshape(*features.shape[:-2], -1) / features.shape[-2])


def _sigmoid(x: Vector) -> Vector:
    small = np.exp(-np.abs(x))
    return np.asarray(np.where(x >= 0, 1.0, small) / (1.0 + small))


def _make_logistic_model(features: int, classes: int) -> Model:
    if classes == 2:
        return LogisticRegression(features=features)
    return MultinomialRegression(features=features, classes=classes)


MODELS: dict[str, Callable[[int, int], Model]] = {"logistic_regression": _make_logistic_model}
"""Factory for each model name that a manifest can contain. It takes the numbers of features and classes."""


def build(name: str, *, features: int, classes: int) -> Model:
    """Returns the model with the given name, which must be one of ``MODELS``."""
    check_choice(name, "model", MODELS)
    check_integer(classes, "classes", least=2)
    return MODELS[name](features, classes)
