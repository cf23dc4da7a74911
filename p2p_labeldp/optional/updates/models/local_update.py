"""Computes and clips one peer's model update, before it is privatised.

Definition. Starting from the model parameters theta, take s steps of gradient descent at rate r on the mean loss of the
peer's own rows. The update is (theta - theta_s) / (r s): the mean of the gradients on the way, and for one step the
gradient. An update that is not finite is refused first, because a test ``norm > limit`` does not catch NaN. Then the
whole vector is clipped to norm r_max. Clipping layer by layer would bound a different norm than the one that is
accounted for.

Source: Bhowmick et al., arXiv 1812.00984, section 4; McMahan et al., "Communication-efficient learning of deep
networks", 2017 (several local steps).
"""

from dataclasses import dataclass

import numpy as np

from p2p_labeldp.errors import check_integer, check_number
from p2p_labeldp.optional.updates.mechanisms.norms import Vector, clip, clip_rows
from p2p_labeldp.optional.updates.models.regression import Features, Labels, Model


@dataclass(frozen=True, slots=True, kw_only=True)
class LocalUpdate:
    """Computes a peer's clipped update by local steps of gradient descent.

    Args:
        max_radius: Norm r_max to which the update is clipped, above 0.
        steps: Number s of local steps, at least 1.
        rate: Step size r of the local steps, above 0. A single step does not depend on it.
    """

    model: Model
    max_radius: float
    steps: int = 1
    rate: float = 0.1

    def __post_init__(self) -> None:
        check_number(self.max_radius, "max_radius", above=0)
        check_number(self.rate, "rate", above=0)
        check_integer(self.steps, "steps", least=1)

    def compute(self, parameters: Vector, features: Features, labels: Labels) -> Vector:
        """Returns the clipped update, shape (dimension,). The arguments are those of ``Model.gradient``.

        Raises:
            ConfigurationError: An entry of the update is NaN or infinite.
        """
        return clip(self._unclipped(parameters, features, labels), self.max_radius, self.model.dimension)

    def compute_many(self, parameters: Vector, features: Features, labels: Labels) -> Vector:
        """Returns the updates of n peers, shape (n, dimension), for features (n, m, d) and a model of ``MODELS``.

        An update that is not finite becomes zeros, which is what a peer sends then: staying away would reveal it.
        """
        updates = self._unclipped(parameters, features, labels)
        updates[~np.isfinite(updates).all(axis=1)] = 0.0
        return clip_rows(updates, self.max_radius, self.model.dimension)

    def _unclipped(self, parameters: Vector, features: Features, labels: Labels) -> Vector:
        with np.errstate(over="ignore", invalid="ignore"):  # a warning would depend on the data
            total = gradient = self.model.gradient(parameters, features, labels)
            for _ in range(self.steps - 1):
                parameters = parameters - self.rate * gradient
                gradient = self.model.gradient(parameters, features, labels)
                total = total + gradient
        return total / self.steps
