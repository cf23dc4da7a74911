"""Discrete Laplace noise, drawn exactly with integers only.

Definition. P(k) = (1 - a)/(1 + a) a^|k| on the integers, with a = e^(-1/scale). If two counts differ by one, the
probability of any outcome differs by a factor of at most e^(1/scale), and some outcomes reach this factor.

Laplace noise in floating point has gaps and clusters in its last bits, which reveal the count it was added to (Mironov,
CCS 2012). Here the scale is a rational number, and every random decision compares integers. The magnitude is geometric,
and is built from Bernoulli(e^-x) trials (``_bernoulli_exp``). In units of the scale, its fractional part x is drawn
uniformly and accepted with probability e^-x. Its integer part counts the consecutive successes of Bernoulli(1/e). A
random sign would make 0 twice as likely as it should be, so a negative 0 is drawn again. Source: Canonne, Kamath,
Steinke, "The discrete Gaussian for differential privacy" (arXiv 2004.00010), section 5.
"""

import math
import random
from fractions import Fraction

from p2p_labeldp.errors import ConfigurationError, check_number

MAX_SCALE = 10**9
"""Largest noise scale, in counts. It exceeds the size of any cluster."""
RESOLUTION = 1 << 40
"""Calculated scales are rounded up to a multiple of 1/RESOLUTION."""


def check_scale(scale: Fraction) -> Fraction:
    """Returns ``scale`` if it is a fraction above 0 and at most 10^9."""
    if not isinstance(scale, Fraction) or not 0 < scale <= MAX_SCALE:
        raise ConfigurationError(
            f"{scale!r} given; it must be a Fraction above 0 and at most {MAX_SCALE}", field="noise_scale"
        )
    return scale


def scale_up(scale: float) -> Fraction:
    """Rounds ``scale`` up to a multiple of 2^-40, so that the noise is never less than calculated."""
    check_number(scale, "noise_scale", above=0, most=MAX_SCALE)
    return Fraction(math.ceil(Fraction(scale) * RESOLUTION), RESOLUTION)


def draw(scale: Fraction, rng: random.Random) -> int:
    """Draws an integer k with probability proportional to exp(-|k| / scale).

    Args:
        scale: Scale of the noise, in counts.
        rng: ``random.SystemRandom()`` in a deployment. A seeded generator gives no privacy.
    """
    width = scale.numerator
    step = scale.denominator
    while True:
        remainder = rng.randrange(width)
        if not _bernoulli_exp(remainder, width, rng):
            continue
        runs = 0
        while _bernoulli_exp(1, 1, rng):
            runs += 1
        magnitude = (remainder + width * runs) // step
        is_negative = rng.getrandbits(1)
        if not (is_negative and magnitude == 0):
            return -magnitude if is_negative else magnitude


def _bernoulli_exp(numerator: int, denominator: int, rng: random.Random) -> bool:
    """Returns True with probability e^-x, x = numerator/denominator <= 1.

    It runs trials k = 1, 2, ... with success probability x/k, and returns whether the first failure has an odd k.
    """
    k = 1
    while rng.randrange(denominator * k) < numerator:
        k += 1
    return k % 2 == 1
