"""Noisy projected SGD in one pass over the data, for amplification by iteration (``accounting.dp_sgd.iteration``).

Each step is w <- Proj(w - eta (g + Z)). g is the mean gradient of a batch that no other step uses, Z is Gaussian noise
with standard deviation sigma on each coordinate, and Proj projects onto a ball. Only the last weights are released. The
order of the examples is random and secret.

Gradients are not clipped: for K >= 3, a clipped step can increase the distance of two weight vectors, and the theorem
then does not hold. Instead, rows [x, 1] longer than R are scaled to length R, which uses public features only. The
cross-entropy of one row is then R^2/2-smooth (its Hessian in the logits is at most 1/2), and its gradient (p - e_y) x^T
has a norm of at most sqrt2 R. Therefore

- with eta <= 2/(R^2/2) = 4/R^2, no step increases the distance of two weight vectors;
- changing one label changes a batch's mean gradient by at most sqrt2 R/b, changing an example by at most 2 sqrt2 R/b.

The last step rounds to a public grid and adds exact noise (``noise_grid``), so the last digits of the released weights
reveal nothing. The noise of the earlier steps, which is not released, is drawn in doubles.
"""

import math
from dataclasses import dataclass

import numpy as np
import numpy.typing as npt

from p2p_labeldp.errors import check_number
from p2p_labeldp.learning.dp_sgd import Features, Labels, Weights, check_examples, check_positive, residuals, with_ones
from p2p_labeldp.mechanisms.noise_grid import NoiseGrid, enlarged


@dataclass(frozen=True, slots=True, kw_only=True)
class ProjectedSGD:
    """Trains a multinomial logistic regression with one pass of noisy projected SGD.

    Args:
        noise_scale: sigma, standard deviation of the noise on each coordinate of the mean gradient, at least 0.
        learning_rate: Step size, above 0 and at most 4 / ``feature_bound``^2.
        radius: Radius of the ball onto which the weights are projected, above 0.
        feature_bound: Norm R to which longer rows are scaled, after a 1 is appended for the intercept; above 0.
        batch_size: Number b of examples in a step, at least 1. An incomplete last batch is dropped.
        noise_only_steps: Steps without a gradient at the end, at least 0.
    """

    noise_scale: float
    learning_rate: float
    radius: float
    feature_bound: float
    batch_size: int = 1
    noise_only_steps: int = 0

    def __post_init__(self) -> None:
        check_positive(radius=self.radius, feature_bound=self.feature_bound, batch_size=self.batch_size)
        check_number(self.noise_scale, "noise_scale", least=0)
        check_number(self.noise_only_steps, "noise_only_steps", least=0)
        check_number(self.learning_rate, "learning_rate", above=0, most=4 / self.feature_bound**2)

    def label_sensitivity(self) -> float:
        """Returns the largest L2 change of a batch's mean gradient if one label changes."""
        return math.sqrt(2) * self.feature_bound / self.batch_size

    def example_sensitivity(self) -> float:
        """Returns the largest L2 change of a batch's mean gradient if one whole example is replaced."""
        return 2 * self.label_sensitivity()

    def steps(self, rows: int) -> int:
        """Returns the number of gradient steps for ``rows`` examples."""
        return rows // self.batch_size

    def fit(self, features: Features, labels: Labels, *, num_classes: int, rng: np.random.Generator) -> Weights:
        """Trains the model, starting from weights of 0. Arguments and result are those of ``DPSGD.fit``."""
        check_examples(features, labels, num_classes)
        order = rng.permutation(len(features))
        weights = np.zeros((num_classes, features.shape[1] + 1))
        gradient_steps = self.steps(len(features))
        steps = gradient_steps + self.noise_only_steps
        noise = self._noise(steps, weights.size) if self.noise_scale > 0 else 0.0
        for step in range(steps):
            if step < gradient_steps:
                batch = order[step * self.batch_size : (step + 1) * self.batch_size]
                rows = bounded(with_ones(features[batch]), self.feature_bound)
                gradient = residuals(rows, labels[batch], weights).T @ rows / self.batch_size
                weights -= self.learning_rate * gradient
            if noise and step == steps - 1:  # only these weights are released
                grid = NoiseGrid(noise)
                weights = grid.release(grid.to_grid(weights), rng)
            else:
                weights += noise * rng.standard_normal(weights.shape)
            weights *= min(1.0, self.radius / max(float(np.linalg.norm(weights)), 1e-300))
        return weights

    def _noise(self, steps: int, dimension: int) -> float:
        """Returns the standard deviation of each step's noise on the weights, enlarged to cover the final rounding.

        The last step rounds the weights to a grid, which adds sqrt(dimension) grid steps to the sensitivity. This
        matters most for the first example, whose effective sensitivity is only ``label_sensitivity`` / sqrt(steps).
        """
        sensitivity = self.label_sensitivity() / math.sqrt(max(1, steps))
        rounded = enlarged(self.noise_scale, sensitivity=sensitivity, rounding=math.sqrt(dimension))
        return self.learning_rate * rounded


def bounded(rows: npt.NDArray[np.float64], bound: float) -> npt.NDArray[np.float64]:
    """Scales rows longer than ``bound`` to that length."""
    lengths = np.linalg.norm(rows, axis=1, keepdims=True)
    return np.asarray(rows * np.minimum(1.0, bound / np.maximum(lengths, 1e-300)))
