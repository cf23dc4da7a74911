"""Loss function that corrects for redrawn labels, as soft targets for multinomial logistic regression.

The channel (1 - lambda) I + lambda 1 q^T of ``mechanisms.redraw`` turns a label y into the noisy label y~. The
corrected loss

    l~(y~) = (l(y~) - beta sum_j q_j l(j)) / (1 - beta)

has the mean (1 - lambda') l(y) + lambda' sum_j q_j l(j) over the draw of y~, with lambda' = (lambda - beta)/(1 - beta).
It is unbiased at beta = lambda, and the ordinary loss of the noisy label at beta = 0. (Algorithm 1 of Esfandiari,
Mirrokni, Syed, Vassilvitskii, arXiv 2110.02159v1.) Because it is linear in the loss, it is the cross-entropy with soft
targets

    t = (e_y~ - beta q) / (1 - beta),    sum_j t_j = 1,    l~ = logsumexp(z) - <t, z>,    z = W x + b,

which is convex in (W, b) whatever the signs of t. Targets can be negative, so without a penalty the loss is unbounded
below: if the corrected frequency of a class is negative, its intercept would go to minus infinity. Hence the L2 term
also covers the intercept. scikit-learn's logistic regression accepts no negative sample weights, so the loss is
minimised here, by L-BFGS.
"""

from dataclasses import dataclass
from typing import Any

import numpy as np
import numpy.typing as npt

from p2p_labeldp.errors import ConfigurationError, check_number

Reals = npt.NDArray[np.floating[Any]]
Labels = npt.NDArray[np.integer[Any]]

_LINE_SEARCH_FAILED = 2  # a status of L-BFGS-B
MAX_ITERATIONS = 500
TOLERANCE = 1e-6
"""The minimiser stops when no entry of the gradient of the mean loss is larger. The noise has a much larger effect."""


def soft_targets(
    labels: Labels, *, num_classes: int, distributions: npt.NDArray[np.float64] | None = None, correction: float = 0.0
) -> npt.NDArray[np.float64]:
    """Returns targets whose cross-entropy corrects for label noise, shape (n, K). Entries can be negative.

    Args:
        labels: Noisy labels, shape (n,), 0 to K - 1.
        num_classes: Number of classes, K, including classes that do not occur in ``labels``.
        distributions: Distribution from which labels were redrawn: one per row, shape (n, K), or one for all rows,
            shape (K,). Optional if ``correction`` is 0.
        correction: Strength of the correction in [0, 1): 0 for none, the redraw probability for an unbiased loss.

    Raises:
        ConfigurationError: Shapes or labels do not fit, or the correction is out of range.
    """
    check_number(correction, "correction", least=0, below=1)
    if labels.ndim != 1 or labels.dtype.kind not in "iu":
        raise ConfigurationError(
            f"{labels.dtype} of shape {labels.shape} given; a one-dimensional array of integers is needed",
            field="labels",
        )
    if len(labels) and not 0 <= labels.min() <= labels.max() < num_classes:
        raise ConfigurationError(f"each label must be a class index from 0 to {num_classes - 1}", field="labels")
    targets = np.zeros((len(labels), num_classes))
    targets[np.arange(len(labels)), labels] = 1.0
    if correction == 0:
        return targets
    if distributions is None or distributions.shape not in ((num_classes,), targets.shape):
        description = "none" if distributions is None else f"shape {distributions.shape}"
        raise ConfigurationError(
            f"{description} given; ({num_classes},) or {targets.shape} is needed with a correction",
            field="distributions",
        )
    return (targets - correction * distributions) / (1.0 - correction)


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class SoftLoss:
    """Mean soft cross-entropy plus l2/2 (|W|^2 + |b|^2), as a function of flattened weights.

    Args:
        features: Feature matrix, shape (n, d), float64 or float32. Products use the same precision.
        targets: Target weight of each class, shape (n, K), rows summing to 1.
        l2: Weight of the penalty, above 0.
        intercept: Whether there is an intercept b.
    """

    features: Reals
    targets: npt.NDArray[np.float64]
    l2: float
    intercept: bool = True

    @property
    def shape(self) -> tuple[int, int]:
        """Shape of the weights: (K, d + 1) with the intercept last, or (K, d)."""
        return self.targets.shape[1], self.features.shape[1] + int(self.intercept)

    def __call__(self, flat: npt.NDArray[np.float64]) -> tuple[float, npt.NDArray[np.float64]]:
        """Returns value and gradient at ``flat``, the flattened weights of :attr:`shape`."""
        weights = flat.reshape(self.shape)
        logits = scores(self.features, weights, self.intercept)
        top = logits.max(axis=1, keepdims=True)
        powers = np.exp(logits - top)
        sums = powers.sum(axis=1, keepdims=True)
        rows = len(logits)
        value = float((np.log(sums) + top).sum() - np.einsum("nk,nk->", self.targets, logits)) / rows
        residual = powers / sums - self.targets
        gradient = np.empty_like(weights)
        width = self.features.shape[1]
        gradient[:, :width] = residual.T.astype(self.features.dtype, copy=False) @ self.features
        if self.intercept:
            gradient[:, width] = residual.sum(axis=0)
        gradient /= rows
        gradient += self.l2 * weights
        return value + 0.5 * self.l2 * float((weights**2).sum()), gradient.ravel()


def scores(features: Reals, weights: npt.NDArray[np.float64], intercept: bool) -> npt.NDArray[np.float64]:
    """Returns the logits W x + b of each row, shape (n, K). With ``intercept``, b is the last column of weights."""
    width = features.shape[1]
    product = (features @ weights[:, :width].T.astype(features.dtype, copy=False)).astype(np.float64, copy=False)
    logits: npt.NDArray[np.float64] = product + weights[:, width] if intercept else product
    return logits


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class Minimum:
    """Result of a minimisation.

    Args:
        weights: Weights at the minimum, in the shape ``SoftLoss.shape``.
        value: Value of the loss.
        iterations: Number of iterations.
        converged: Whether the gradient fell below the tolerance, or rounding kept the loss from falling further.
    """

    weights: npt.NDArray[np.float64]
    value: float
    iterations: int
    converged: bool


def minimise(loss: SoftLoss, *, tolerance: float = TOLERANCE, max_iterations: int = MAX_ITERATIONS) -> Minimum:
    """Minimises a loss by L-BFGS, starting from weights of 0.

    Args:
        loss: Loss to minimise.
        tolerance: The solver stops when no entry of the gradient exceeds this in absolute value.
        max_iterations: Largest number of iterations.
    """
    from scipy import optimize

    result = optimize.minimize(
        loss,
        np.zeros(loss.shape).ravel(),
        jac=True,
        method="L-BFGS-B",
        # ftol near rounding, because progress on noisy targets is slow; the gradient decides when to stop
        options={"maxiter": max_iterations, "maxfun": 4 * max_iterations, "gtol": tolerance, "ftol": 1e-15},
    )
    # The line search fails if a step gains less than the rounding error of the loss. A step gains about the square of
    # the gradient, so a smaller gradient cannot be reached, and the fit has converged.
    rounding = np.finfo(loss.features.dtype).eps * max(1.0, abs(result.fun))
    gradient = np.asarray(result.jac)
    stopped_by_rounding = result.status == _LINE_SEARCH_FAILED and np.abs(gradient).max() ** 2 <= rounding < np.inf
    return Minimum(
        weights=result.x.reshape(loss.shape),
        value=float(result.fun),
        iterations=int(result.nit),
        converged=bool(result.success or stopped_by_rounding),
    )
