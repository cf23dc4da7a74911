"""Gaussian noise rounded down to the integers, drawn exactly.

Definition. Let G be a real Gaussian with mean 0 and standard deviation S = 2^24. ``draw`` returns floor(G): the integer
z has a probability proportional to the integral of exp(-t^2 / (2 S^2)) over [z, z + 1]. Values beyond 13.5 S never
occur; a real Gaussian has them with probability 2e-41.

Why integers. If noise is added in floating point, some patterns of last digits can come only from certain inputs. A
release can then reveal its input for certain. For an integer x,

    x + floor(G) = floor(x + G),

so releasing x plus this noise is the real Gaussian mechanism on x, followed by rounding. Rounding is post-processing:
every theorem about real Gaussian noise holds unchanged, and no accountant needs an additional term.

Method. Marsaglia and Tsang's ziggurat (2000), on integers. Let f(x) be the integral above for x >= 0, divided by its
largest possible value 1. The region below f is covered by 256 layers of equal area V. Layer i is the rectangle
[0, X_i) x [F_i, F_i + V / X_i). A random 64-bit word selects a layer, a sign and an integer x below X_i, all uniform.
If the whole layer lies below f at x, then x is accepted. Otherwise a height within the layer is drawn, and x is
accepted if the height is below f(x). Heights that are too close to f(x) for floating point are compared exactly, with
as many further random bits as necessary.

The time of a draw depends a little on its values. ``draw`` therefore never draws fewer than 1,024 values at once, but
no protection against an adversary that measures time is claimed.
"""

from collections.abc import Callable
from decimal import Decimal, localcontext
from fractions import Fraction
from functools import cache

import numpy as np
import numpy.typing as npt

from p2p_labeldp.mechanisms.interface import Words

Integers = npt.NDArray[np.int64]
Doubles = npt.NDArray[np.float64]

SCALE_BITS = 24
"""Base-2 logarithm of the noise's standard deviation, in grid steps.

An update's coordinates span thousands of steps even at noise multiplier 100 and 3 million dimensions.
"""

SMALLEST_DRAW = 1024
"""Minimum number of values per draw, so that the time taken by a single value is hidden among others."""

_CHUNK = 1 << 14
"""Values that are handled at once, so that intermediate arrays stay in the processor's cache."""

_LAYER_BITS = 8
_LAYERS = 1 << _LAYER_BITS
_INDEX_SHIFT = np.uint64(64 - _LAYER_BITS - 1)
"""The highest bit of a word is the sign, the next eight are the layer, the lowest ones give x."""

_CLOSE = 1e-10
"""Heights this close to f(x), as a share of the layer's height, are compared exactly. Doubles err by 1e-11."""


class RoundedGaussian:
    """Exact sampler of zero-mean Gaussian noise that is rounded down to an integer.

    Args:
        scale_bits: log2 of the standard deviation S, 5 to 24. Small values make all probabilities visible in tests.
    """

    def __init__(self, scale_bits: int = SCALE_BITS) -> None:
        self.scale = 1 << scale_bits
        self.reach = 27 * self.scale // 2
        self.area = Fraction(49431, 10**7) * self.scale + Fraction(1, 100)  # slightly more than the layers need
        widths, floors, sure = self._layers()
        self.widths = np.array(widths, dtype=np.uint64)
        self.sure = np.array(sure, dtype=np.uint64)
        self.floors = np.array([float(floor) for floor in floors])
        self._position_bits = np.uint64(64 - self.reach.bit_length())  # x * width then fits 64 bits
        self._position_mask = np.uint64((1 << int(self._position_bits)) - 1)
        self._signed_widths = np.tile(self.widths, 2)
        self._signed_sure = np.tile(self.sure, 2)

    def draw(self, count: int, words: Callable[[int], Words]) -> Integers:
        """Draws ``count`` independent Gaussian values, each rounded down to an integer.

        Args:
            count: Number of values.
            words: Returns the given number of uniformly random 64-bit words.
        """
        return self._draw(max(count, SMALLEST_DRAW), words)[:count]

    def _draw(self, count: int, words: Callable[[int], Words]) -> Integers:
        drawn = np.empty(count, dtype=np.int64)
        undecided_indices = []
        undecided_words = []
        for start in range(0, count, _CHUNK):
            chunk = words(min(_CHUNK, count - start))
            x, rest, layer = self._positions(chunk)
            signs = chunk.view(np.int64) >> 63
            np.bitwise_xor(x.view(np.int64), signs, out=drawn[start : start + chunk.size])  # x or -x - 1
            undecided_at = np.flatnonzero((x >= self._signed_sure[layer]) | (rest < np.uint64(self.reach)))
            undecided_indices.append(undecided_at + start)
            undecided_words.append(chunk[undecided_at])
        accepted = self._test_acceptance(np.concatenate(undecided_words), words)
        rejected = np.concatenate(undecided_indices)[~accepted]
        if rejected.size:
            drawn[rejected] = self._draw(rejected.size, words)
        return drawn

    def _positions(self, words: Words) -> tuple[Words, Words, npt.NDArray[np.int64]]:
        """Converts random 64-bit integers to candidate points of the ziggurat.

        Returns the position within the layer rounded down, its fractional bits, and an index of the layer and the sign.
        """
        layer = (words >> _INDEX_SHIFT).view(np.int64)
        x = words & self._position_mask
        x *= self._signed_widths[layer]
        rest = x & self._position_mask
        x >>= self._position_bits
        return x, rest, layer

    def _test_acceptance(self, undecided: Words, words: Callable[[int], Words]) -> npt.NDArray[np.bool_]:
        """Runs the full acceptance test for words that the fast test in ``_draw`` left undecided."""
        x, rest, layer = self._positions(undecided)
        layer &= _LAYERS - 1
        width = self.widths[layer]
        # Lemire, "Fast random integer generation in an interval" (2019): rejecting a few words makes x uniform.
        uniform = rest >= (self._position_mask % width + np.uint64(1)) % width
        heights = words(x.size)
        drawn = heights * 2.0**-64
        allowed = (self.density(x) - self.floors[layer]) * width / float(self.area)
        accepted = drawn < allowed
        for i in np.flatnonzero(np.abs(drawn - allowed) < _CLOSE):
            accepted[i] = self.is_below(int(x[i]), int(layer[i]), int(heights[i]), words)
        return np.asarray(accepted & uniform)

    def density(self, x: npt.ArrayLike) -> Doubles:
        """Returns ``exact_density`` in doubles, with a relative error below 1e-13. The series stops at ``scale``^-4."""
        square = ((np.asarray(x, dtype=np.float64) + 0.5) / self.scale) ** 2
        second = (square - 1) / (24 * self.scale**2)
        fourth = (square * square - 6 * square + 3) / (1920 * self.scale**4)
        return np.asarray(np.exp(-0.5 * square) * (1 + second + fourth))

    def exact_density(self, x: int) -> Decimal:
        """Returns the integral of exp(-t^2 / (2 S^2)) over [x, x + 1], S = ``scale``; relative error below 1e-30.

        The Taylor series of exp(-t^2 / (2 S^2)) around x + 1/2 is integrated term by term. The derivatives are Hermite
        polynomials of u = (x + 1/2) / S over powers of S; those of odd order cancel.
        """
        with localcontext(prec=60):
            u = (x + Decimal("0.5")) / self.scale
            scale = Decimal(self.scale)
            previous = Decimal(1)
            hermite = u
            total = Decimal(1)
            weight = Decimal(1)
            for k in range(1, 12):
                previous, hermite = hermite, u * hermite - (2 * k - 1) * previous
                weight /= 4 * scale * scale * (2 * k) * (2 * k + 1)
                total += hermite * weight
                previous, hermite = hermite, u * hermite - 2 * k * previous
            return (-u * u / 2).exp() * total

    def exact_floor(self, layer: int) -> Fraction:
        """Returns the height F_i at which a ziggurat layer starts: the total height of the layers below it."""
        return sum((self.area / int(width) for width in self.widths[:layer]), Fraction(0))

    def is_below(self, x: int, layer: int, height: int, words: Callable[[int], Words]) -> bool:
        """Returns whether a random point in a ziggurat layer is below the density at ``x``, by an exact comparison.

        Args:
            x: Horizontal position of the point: the candidate noise value.
            layer: Index of the layer.
            height: First 64 bits of the height as a share of the layer's height. More are drawn as needed.
            words: Returns the given number of uniformly random 64-bit integers.
        """
        density = Fraction(self.exact_density(x))
        bits = 64
        error = density / 10**28
        floor = self.exact_floor(layer)
        layer_height = self.area / int(self.widths[layer])
        while True:
            low, high = (floor + layer_height * Fraction(value, 1 << bits) for value in (height, height + 1))
            if high <= density - error:
                return True
            if low >= density + error:
                return False
            if high - low < error:  # the probability is below 1e-25 for each draw
                raise ArithmeticError(
                    "the noise sampler cannot accept or reject a random point that matches the density to 28 digits;"
                    " start the release again"
                )
            height = (height << 64) + int(words(1)[0])
            bits += 64

    def _layers(self) -> tuple[list[int], list[Decimal], list[int]]:
        """Returns each ziggurat layer's width, lower edge, and the width of its part that is wholly under the density.

        Decimal arithmetic gives the same tables, and so the same noise from the same random bits, on every platform.
        """
        widths = [self.reach]
        floors = [Decimal(0)]
        sure = []
        with localcontext(prec=40):
            area = Decimal(self.area.numerator) / self.area.denominator
            while True:
                top = floors[-1] + area / widths[-1]
                below = max(0, int(self.scale * (-2 * top.ln()).sqrt()) - 1) if top < 1 else 0
                sure.append(min(below, widths[-1]))
                if len(widths) == _LAYERS:
                    return widths, floors, sure
                widths.append(min(below + 3, self.reach))  # f(x) < top for all larger x
                floors.append(top)


@cache
def standard() -> RoundedGaussian:
    """Returns the sampler with standard deviation 2^24. Its tables take about 20 ms, once per process."""
    return RoundedGaussian()
