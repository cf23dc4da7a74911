"""DP-SGD baseline: multinomial logistic regression with clipped, noisy gradients.

A curator who sees all labels trains the model and releases only the model. ``accounting.dp_sgd`` computes its
guarantee. (Abadi et al., "Deep learning with differential privacy", CCS 2016.)

The gradient of one example is the outer product (p - e_y) x^T, so its norm is |p - e_y| |x|. All examples of a batch
are clipped by multiplying rows with weights, and no gradient of a single example is computed.

The noisy sum of each batch is released on a public grid with exact Gaussian noise (``noise_grid``), so its last digits
reveal nothing.
"""

import math
from dataclasses import dataclass
from typing import Any

import numpy as np
import numpy.typing as npt

from p2p_labeldp.errors import ConfigurationError, check_number
from p2p_labeldp.mechanisms.noise_grid import NoiseGrid, enlarged

Features = npt.NDArray[np.floating[Any]]
Labels = npt.NDArray[np.integer[Any]]
Weights = npt.NDArray[np.float64]


@dataclass(frozen=True, slots=True, kw_only=True)
class DPSGD:
    """Trains a multinomial logistic regression with DP-SGD.

    Args:
        noise_multiplier: Standard deviation of the noise divided by ``clip``, at least 0; 0 is not private.
        clip: Norm to which each example's gradient is clipped, above 0.
        sampling_probability: Probability that an example is in a batch, above 0 and at most 1.
        steps: Number of steps, T.
        learning_rate: Step size for the gradient of the mean loss, above 0.
        l2: Weight of the penalty l2/2 |W|^2, at least 0.
    """

    noise_multiplier: float
    clip: float
    sampling_probability: float
    steps: int
    learning_rate: float
    l2: float = 0.0

    def __post_init__(self) -> None:
        check_positive(clip=self.clip, learning_rate=self.learning_rate, steps=self.steps)
        check_number(self.noise_multiplier, "noise_multiplier", least=0)
        check_number(self.l2, "l2", least=0)
        check_number(self.sampling_probability, "sampling_probability", above=0, most=1)

    def fit(self, features: Features, labels: Labels, *, num_classes: int, rng: np.random.Generator) -> Weights:
        """Trains the model, starting from weights of 0.

        Args:
            features: Feature matrix, shape (n, d).
            labels: True labels, shape (n,), 0 to K - 1.
            num_classes: Number of classes, K, including classes that do not occur in ``labels``.
            rng: Draws batches and noise. A seeded generator gives no privacy.

        Returns:
            Weights, shape (K, d + 1), the intercept last; see ``predict``.
        """
        check_examples(features, labels, num_classes)
        weights: Weights = np.zeros((num_classes, features.shape[1] + 1))
        expected = self.sampling_probability * len(features)  # public, unlike the actual size of a batch
        grid = self._grid(len(features), weights.size) if self.noise_multiplier > 0 else None
        for _ in range(self.steps):
            batch = np.flatnonzero(rng.random(len(features)) < self.sampling_probability)
            total = clipped_sum(with_ones(features[batch]), labels[batch], weights, self.clip)
            if grid:
                total = grid.release(grid.to_grid(total), rng)
            weights = weights - self.learning_rate * (total / expected + self.l2 * weights)
        return np.asarray(weights)

    def _grid(self, examples: int, dimension: int) -> NoiseGrid:
        """Returns the ``NoiseGrid`` for gradient sums, with a little more noise than ``noise_multiplier * clip``.

        One more example changes the exact sum by at most ``clip``. The extra noise covers three rounding errors.
        Rounding to the grid moves each coordinate by up to one step. A sum of n gradients in doubles is off by at most
        n^2 2^-53 ``clip``, on each of two neighbouring data sets. And the same gradient, computed in another batch, can
        differ by 2^-40 of its length.
        """
        errors = examples * (examples * 2.0**-52 + 2.0**-40)
        sensitivity = self.clip * (1 + errors)
        return NoiseGrid(
            enlarged(self.noise_multiplier * sensitivity, sensitivity=sensitivity, rounding=math.sqrt(dimension))
        )


def predict(weights: Weights, features: Features) -> npt.NDArray[np.int64]:
    """Returns the most probable class of each row, shape (n,)."""
    return np.asarray((features @ weights[:, :-1].T + weights[:, -1]).argmax(axis=1), dtype=np.int64)


def with_ones(features: Features) -> npt.NDArray[np.float64]:
    """Returns rows with a constant 1 appended, float64."""
    return np.concatenate([features, np.ones((len(features), 1))], axis=1, dtype=np.float64)


def residuals(rows: npt.NDArray[np.float64], labels: Labels, weights: Weights) -> npt.NDArray[np.float64]:
    """Returns the predicted probabilities minus the one-hot labels, shape (n, K)."""
    logits = rows @ weights.T
    powers = np.exp(logits - logits.max(axis=1, keepdims=True))
    powers /= powers.sum(axis=1, keepdims=True)
    powers[np.arange(len(labels)), labels] -= 1.0
    return np.asarray(powers)


def clipped_sum(rows: npt.NDArray[np.float64], labels: Labels, weights: Weights, clip: float) -> Weights:
    """Returns the sum of the rows' gradients, each clipped to norm ``clip``; shape (K, width of a row)."""
    gaps = residuals(rows, labels, weights)
    norms = np.sqrt(np.einsum("nk,nk->n", gaps, gaps) * np.einsum("nd,nd->n", rows, rows))
    gaps *= np.minimum(1.0, clip / np.maximum(norms, 1e-300))[:, None]
    return np.asarray(gaps.T @ rows)


def check_positive(**values: float) -> None:
    """Raises ``ConfigurationError`` unless all values are finite numbers above 0."""
    for name, value in values.items():
        check_number(value, name, above=0)


def check_examples(features: Features, labels: Labels, num_classes: int) -> None:
    """Raises ``ConfigurationError`` unless there are rows, each with one label from 0 to ``num_classes`` - 1."""
    if features.ndim != 2 or labels.shape != features.shape[:1] or not len(labels):
        raise ConfigurationError(
            f"shapes {features.shape} and {labels.shape} given; (n, d) and (n,) with n >= 1 are needed", field="labels"
        )
    if labels.dtype.kind not in "iu" or not 0 <= labels.min() <= labels.max() < num_classes:
        raise ConfigurationError(f"each label must be a class index from 0 to {num_classes - 1}", field="labels")
