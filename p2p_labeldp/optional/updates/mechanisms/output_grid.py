"""Rounds privatised directions to a public grid, because their last floating-point digits leak information.

If two doubles almost cancel, their sum ends in zeros, and a product does not. So the last digits of an output
coordinate, a sum of signal and noise, show whether the true coordinate is zero and how large it is, at any epsilon.
(For Laplace noise: Mironov, "On significance of the least significant bits for differential privacy", CCS 2012.) On the
grid, every direction has the same possible outputs. A step is about 2^-30 of the output's length, 2^22 times the
spacing of doubles. The probabilities of a coordinate's values can still differ from those over the reals by about
2^-22.

Gaussian noise on sums is exact instead: see ``noise_grid``.
"""

import math

import numpy as np

from p2p_labeldp.optional.updates.mechanisms.norms import CHUNK, Vector

GRID_BITS = 30


def on_grid(out: Vector, length: float) -> Vector:
    """Rounds each entry, in place, to the nearest multiple of 2^-30 times the power of two above ``length``.

    Args:
        out: Contiguous array to round, of any shape.
        length: Typical length of an output. It must be public or released itself.
    """
    step = math.ldexp(1.0, math.frexp(length)[1] - GRID_BITS)
    flat = out.reshape(-1)
    for start in range(0, flat.size, CHUNK):
        x = flat[start : start + CHUNK]
        x *= 1.0 / step  # a power of two: exact
        np.rint(x, out=x)
        x *= step
    return out


def stretch(dimension: int) -> float:
    """Returns a bound on the length that ``on_grid`` can add to a vector, as a share of its ``length`` argument."""
    return math.sqrt(dimension) * 2.0**-GRID_BITS
