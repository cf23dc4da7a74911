"""Log-odds arithmetic, and random events that can be extremely rare.

An event of probability e^-800 cannot be drawn with one comparison: as a double this probability is 0, so the event
would never occur. A mechanism that has to answer at random with that probability would always output the true value,
and its epsilon would silently be infinite. So a rare event is drawn in stages of probability 1/e, which must all occur.
Most draws end at the first stage.

All comparisons are between integers, and probabilities are rounded up. Mechanisms draw "answer at random" this way, so
the rounding adds noise and costs no privacy.
"""

import math

import numpy as np
import numpy.typing as npt

from p2p_labeldp.errors import check_number

MIN_EPSILON = 1e-6
MAX_EPSILON = 1e5
"""Range of epsilon in which the mechanisms' constants are tested against 50-digit arithmetic."""

MAX_EXPONENT = 700.0
"""Largest epsilon whose e^epsilon is computed. A double overflows a little above it."""

_STAGE = math.exp(-1.0)


def check_epsilon(epsilon: float) -> float:
    """Returns ``epsilon`` if a mechanism can be calibrated to it."""
    return check_number(epsilon, "epsilon", least=MIN_EPSILON, most=MAX_EPSILON)


def factor_of(epsilon: float) -> float:
    """Returns e^epsilon, the factor in the definition of privacy, or e^700 for any larger epsilon.

    Every formula for delta takes its factor from here, so that no epsilon is too large for it. This errs on the safe
    side, because a guarantee for epsilon = 700 also holds for every larger one.
    """
    return math.exp(min(epsilon, MAX_EXPONENT))


def just_below(epsilon: float) -> float:
    """Returns ``epsilon`` minus a margin for the rounding errors of calibration, which are below 1e-14 (1 + eps)."""
    return epsilon - 2e-14 * (1.0 + epsilon)


def log_sigmoid(x: float) -> float:
    """Returns log(1 / (1 + e^-x)) without overflow."""
    return -math.log1p(math.exp(-x)) if x > 0.0 else x - math.log1p(math.exp(x))


def log_expm1(x: float) -> float:
    """Returns log(e^x - 1) for x > 0 without overflow."""
    return x + math.log(-math.expm1(-x))


def draw_events(probability: npt.ArrayLike, count: int, rng: np.random.Generator) -> npt.NDArray[np.bool_]:
    """Draws ``count`` independent events by comparing 62-bit integers.

    Args:
        probability: One for all events or one for each, at most 1. It is rounded up to a multiple of 2^-62.
        count: Number of events.
        rng: Source of randomness.
    """
    thresholds = np.ceil(np.ldexp(np.asarray(probability), 62)).astype(np.int64)
    return np.asarray(rng.integers(0, 2**62, size=count) < thresholds)


def draw_rare_events(log_probability: float, count: int, rng: np.random.Generator) -> npt.NDArray[np.bool_]:
    """Draws ``count`` independent events of probability exp(log_probability) <= 1."""
    occurred = np.zeros(count, dtype=np.bool_)
    possible = np.arange(count)
    while log_probability < -1.0 and possible.size:
        possible = possible[draw_events(_STAGE, possible.size, rng)]
        log_probability += 1.0
    if possible.size:
        occurred[possible[draw_events(math.exp(log_probability), possible.size, rng)]] = True
    return occurred
