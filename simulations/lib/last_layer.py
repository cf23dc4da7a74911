"""Trains only the last layer of a network: a softmax over fixed features.

A row x has k numbers, the last of which is 1. Its logits are U x, with U of shape (classes, k), and the loss is
cross-entropy. The parameters are U in C order. The gradients of many clients are float32 products of arrays. So a round
with thousands of clients costs about as much as their private reports, and needs no JAX.
"""

from collections.abc import Iterator
from dataclasses import dataclass

import numpy as np
import numpy.typing as npt

from p2p_labeldp.optional.updates.models.regression import Labels, Vector

Rows = npt.NDArray[np.float32]


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class LastLayer:
    """The last layer.

    Args:
        start: Initial parameters, shape (classes, k): a pretrained layer, or zeros.
    """

    start: Vector

    @property
    def dimension(self) -> int:
        """Number of parameters."""
        return self.start.size

    def initial(self, seed: int) -> Vector:
        """Returns ``start`` as a vector, for every seed."""
        return self.start.ravel().copy()

    def gradients(self, parameters: Vector, features: Rows, labels: Labels, *, block: int = 100) -> Iterator[Rows]:
        """Yields the gradient of each client's mean loss, n vectors of shape (dimension,).

        Args:
            parameters: Shape (dimension,).
            features: Shape (n, m, k): m rows of each of n clients.
            labels: Shape (n, m).
            block: Number of clients whose gradients are computed at a time.
        """
        rows = features.shape[1]
        for first in range(0, len(features), block):
            x, y = features[first : first + block], labels[first : first + block]
            gaps = np.exp(self._log_probabilities(parameters, x))
            clients, each = np.indices(y.shape)
            gaps[clients, each, y] -= 1.0
            yield from (gaps.transpose(0, 2, 1) @ x / np.float32(rows)).reshape(len(x), -1)

    def predict(self, parameters: Vector, features: Rows) -> npt.NDArray[np.int64]:
        """Returns the most likely class of each row, shape (n,)."""
        return np.asarray(self._log_probabilities(parameters, features).argmax(axis=-1), dtype=np.int64)

    def measure(self, parameters: Vector, features: Rows, labels: Labels) -> tuple[float, float]:
        """Returns the accuracy and the mean loss in nats for rows of shape (n, k) with labels of shape (n,)."""
        logs = self._log_probabilities(parameters, features)
        of_label = logs[np.arange(len(labels)), labels]
        return float((logs.argmax(axis=-1) == labels).mean()), float(-of_label.mean(dtype=np.float64))

    def _log_probabilities(self, parameters: Vector, features: Rows) -> Rows:
        logits = features @ parameters.reshape(self.start.shape).astype(np.float32).T
        logits -= logits.max(axis=-1, keepdims=True)
        return np.asarray(logits - np.log(np.exp(logits).sum(axis=-1, keepdims=True)))
