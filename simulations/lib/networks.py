"""Convolutional networks for images, with JAX. Gradients of many peers are computed together.

Definition. An image of s x s pixels and c channels passes through blocks of

    convolution k x k with f filters, zero-padded to keep the size; maximum over 2 x 2 pixels; max(0, .);
    and, if ``normalised``, local response normalisation: x_i / (1 + (alpha/9) sum over |j-i| <= 4 of x_j^2)^beta,
    alpha = 0.001, beta = 0.75 (Krizhevsky, Sutskever, Hinton, "ImageNet classification", 2012, section 3.3),

then through dense layers with max(0, .) between them to one logit for each class. The loss is cross-entropy. The
parameter vector holds the layers in order, weights before biases, in the shapes (k, k, in, out) and (in, out), C order.

    network    image        filters   dense           parameters
    ``MNIST``  28 x 28 x 1  32, 64    1024, 10        3,274,634
    ``CIFAR``  24 x 24 x 3  64, 64    384, 192, 10    1,068,298   normalised

The numbers of parameters are those of Bhowmick et al., arXiv 1812.00984, section 5. The layers here are our own choice,
and give the same numbers.

JAX comes with the extra ``jax`` and is imported when it is first needed. Without it, gradients and predictions raise
``ConfigurationError``. Gradients are float32; calculate norms in float64.
"""

import math
from collections.abc import Iterator
from dataclasses import dataclass
from functools import lru_cache
from typing import Any

import numpy as np
import numpy.typing as npt

from p2p_labeldp import randomness
from p2p_labeldp.errors import ConfigurationError, check_integer
from p2p_labeldp.optional.updates.mechanisms.norms import Vector
from p2p_labeldp.optional.updates.models.regression import Features, Labels
from p2p_labeldp.randomness import Stream

Rows = npt.NDArray[np.float32]

NEIGHBOURS, ALPHA, BETA = 4, 1e-3, 0.75
"""Constants of local response normalisation."""

PREDICTED_AT_ONCE = 500
_START = 2  # number in the stream DATA, for training


@dataclass(frozen=True, slots=True, kw_only=True)
class Network:
    """Convolutional network for square images. It holds the architecture; parameters are passed to its methods.

    Args:
        side: Width and height s of an image, in pixels; divisible by 2 once for each convolution.
        channels: Number c of channels of an image.
        filters: Number f of filters of each convolution.
        dense: Units of each dense layer. The last number is that of the classes.
        kernel: Width and height k of a convolution kernel, odd.
        normalised: Whether each convolution block ends with local response normalisation.
    """

    side: int
    channels: int
    filters: tuple[int, ...]
    dense: tuple[int, ...]
    kernel: int = 5
    normalised: bool = False

    def __post_init__(self) -> None:
        for name in ("side", "channels", "filters", "dense", "kernel"):
            value = getattr(self, name)
            for one in value if isinstance(value, tuple) else (value,):
                check_integer(one, name, least=1)
        if not self.dense or self.dense[-1] < 2:
            raise ConfigurationError(
                f"{self.dense} given; the last entry is the number of classes and must be at least 2", field="dense"
            )
        if self.kernel % 2 == 0:
            raise ConfigurationError(f"{self.kernel} given; it must be an odd number", field="kernel")
        if self.side % 2 ** len(self.filters):
            raise ConfigurationError(
                f"{self.side} given; a multiple of {2 ** len(self.filters)} is needed, as each pooling halves the side",
                field="side",
            )

    @property
    def inputs(self) -> int:
        """Length of an input row: pixels row by row, with the channels of a pixel together."""
        return self.side * self.side * self.channels

    @property
    def shapes(self) -> tuple[tuple[int, ...], ...]:
        """Shapes of weights and biases, layer by layer."""
        shapes: list[tuple[int, ...]] = []
        width = self.channels
        for filters in self.filters:
            shapes += [(self.kernel, self.kernel, width, filters), (filters,)]
            width = filters
        width *= (self.side >> len(self.filters)) ** 2
        for units in self.dense:
            shapes += [(width, units), (units,)]
            width = units
        return tuple(shapes)

    @property
    def dimension(self) -> int:
        """Number of parameters."""
        return sum(math.prod(shape) for shape in self.shapes)

    def initial(self, seed: int) -> Vector:
        """Returns weights from N(0, 2 / inputs of a unit) and biases of 0 (He et al., "Delving deep into rectifiers",
        2015)."""
        rng = randomness.numpy_generator(seed, Stream.DATA, _START)
        parts = [
            np.zeros(shape) if len(shape) == 1 else rng.standard_normal(shape) * math.sqrt(2 / math.prod(shape[:-1]))
            for shape in self.shapes
        ]
        return np.concatenate([part.ravel() for part in parts])

    def gradient(self, parameters: Vector, features: Features, labels: Labels) -> Vector:
        """Returns the gradient of the mean loss over one peer's rows, shape (dimension,)."""
        (rows,) = self.gradients(parameters, features[None], labels[None])
        return rows.astype(np.float64)

    def gradients(self, parameters: Vector, features: Features, labels: Labels, *, block: int = 1) -> Iterator[Rows]:
        """Yields the gradient of the mean loss over each peer's rows: n vectors of shape (dimension,).

        Args:
            features: m flattened images for each of n peers, shape (n, m, inputs).
            labels: Their classes, shape (n, m).
            block: Number of peers whose gradients are computed and held in memory at once. On one CPU core, 1 is
                fastest, because convolutions with a different kernel for each peer are slow there.
        """
        if features.ndim != 3 or features.shape[2] != self.inputs or labels.shape != features.shape[:2]:
            raise ConfigurationError(
                f"shapes {features.shape} and {labels.shape} given; (n, m, {self.inputs}) and (n, m) are needed",
                field="features",
            )
        weights = self._layers(parameters)
        gradients_of, _ = _compiled(self)
        for start in range(0, len(features), block):
            chosen = np.minimum(np.arange(start, start + block), len(features) - 1)  # JAX compiles once for each size
            layers = gradients_of(weights, self._images(features[chosen]), labels[chosen].astype(np.int32))
            parts = [np.asarray(layer) for layer in layers]
            for i in range(min(block, len(features) - start)):
                yield np.concatenate([part[i].ravel() for part in parts])

    def logits(self, parameters: Vector, features: Features) -> Rows:
        """Returns logits, shape (m, classes)."""
        weights = self._layers(parameters)
        _, logits_of = _compiled(self)
        pieces = np.array_split(features, max(1, math.ceil(len(features) / PREDICTED_AT_ONCE)))
        return np.concatenate([np.asarray(logits_of(weights, self._images(piece))) for piece in pieces])

    def predict(self, parameters: Vector, features: Features) -> npt.NDArray[np.int64]:
        """Returns the class with the largest logit."""
        return np.asarray(self.logits(parameters, features).argmax(axis=1), dtype=np.int64)

    def _layers(self, parameters: Vector) -> list[Any]:
        """Splits the vector into layers, in float32, on JAX's device."""
        jax = _jax()
        ends = np.cumsum([math.prod(shape) for shape in self.shapes])
        parts = np.split(np.asarray(parameters, dtype=np.float32), ends[:-1])
        return [jax.numpy.asarray(part.reshape(shape)) for part, shape in zip(parts, self.shapes, strict=True)]

    def _images(self, features: Features) -> Rows:
        return features.reshape(*features.shape[:-1], self.side, self.side, self.channels).astype(np.float32)


MNIST = Network(side=28, channels=1, filters=(32, 64), dense=(1024, 10))
CIFAR = Network(side=24, channels=3, filters=(64, 64), dense=(384, 192, 10), normalised=True)
MNIST_PARAMETERS, CIFAR_PARAMETERS = 3_274_634, 1_068_298
"""Numbers of parameters in the paper."""


def _jax() -> Any:
    try:
        import jax
    except ImportError as exc:
        raise ConfigurationError(
            "a network needs JAX; install it with: pip install 'p2p-labeldp[jax]'", field="model"
        ) from exc
    return jax


@lru_cache(maxsize=8)
def _compiled(network: Network) -> tuple[Any, Any]:
    """Returns the compiled functions ``gradients(layers, images, labels)`` and ``logits(layers, images)``.

    For n peers with m rows each, ``gradients`` takes images (n, m, side, side, channels) and labels (n, m).
    """
    jax = _jax()
    jnp = jax.numpy
    near = np.abs(np.subtract.outer(*[np.arange(max(network.filters, default=1))] * 2)) <= NEIGHBOURS

    def logits(layers: list[Any], images: Any) -> Any:
        x, rest = images, list(layers)
        for _ in network.filters:
            weights, biases, *rest = rest
            x = jax.lax.conv_general_dilated(x, weights, (1, 1), "SAME", dimension_numbers=("NHWC", "HWIO", "NHWC"))
            m, s, _, f = x.shape
            x = jax.nn.relu(x.reshape(m, s // 2, 2, s // 2, 2, f).max(axis=(2, 4)) + biases)
            if network.normalised:
                scale = ALPHA / (2 * NEIGHBOURS + 1)
                x = x / (1 + scale * (x * x) @ near[:f, :f].astype(np.float32)) ** BETA
        x = x.reshape(len(x), -1)
        while rest:
            weights, biases, *rest = rest
            x = x @ weights + biases
            x = jax.nn.relu(x) if rest else x
        return x

    def loss(layers: list[Any], images: Any, labels: Any) -> Any:
        log_probabilities = jax.nn.log_softmax(logits(layers, images))
        return -jnp.mean(jnp.take_along_axis(log_probabilities, labels[:, None], axis=1))

    return jax.jit(jax.vmap(jax.grad(loss), (None, 0, 0))), jax.jit(logits)
