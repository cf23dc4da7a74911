"""Range checks for the accountants. Each returns the value, or raises an error with the field and its range."""

from p2p_labeldp.defaults import MAX_ACCOUNTED_SIZE
from p2p_labeldp.errors import ConfigurationError, check_integer, check_number
from p2p_labeldp.mechanisms.randomized_response import check_flip_probability

LEAST_FLIP = 1e-300
"""Smallest flip probability that is evaluated. Below it, products underflow and e^eps is close to overflow."""
ROUGH = 3e-3
"""Relative tolerance of the deltas of a profile that is composed with others. The total rises by about as much."""


def check_count(value: int, field: str, least: int = 1) -> int:
    """Returns ``value`` if it is an integer of at least ``least``."""
    return check_integer(value, field, least=least)


def check_size(size: int) -> int:
    """Returns the size of a cluster if it is from 1 to ``MAX_ACCOUNTED_SIZE``, so that accounting takes seconds."""
    return check_integer(size, "cluster_size", least=1, most=MAX_ACCOUNTED_SIZE)


def check_colluders(colluders: int, size: int) -> int:
    """Returns ``colluders`` if it is from 0 to ``size`` - 1, so that a member remains to be protected."""
    return check_integer(colluders, "colluders", least=0, most=size - 1)


def check_epsilon(epsilon: float, field: str = "epsilon") -> float:
    """Returns ``epsilon`` if it is finite and at least 0."""
    return check_number(epsilon, field, least=0)


def check_target(epsilon: float, field: str = "target_epsilon") -> float:
    """Returns ``epsilon`` if it is finite and above 0."""
    if check_epsilon(epsilon, field) == 0:
        raise ConfigurationError("0 given; a positive finite number is needed", field=field)
    return float(epsilon)


def usual_delta(size: int) -> float:
    """Returns 1/s^2, the delta of a cluster of s members. ``planning.roster_delta`` also checks the size."""
    return 1 / size**2


def check_delta(delta: float, field: str = "delta") -> float:
    """Returns ``delta`` if it is in [0, 1)."""
    return check_number(delta, field, least=0, below=1)


def check_flip(flip_probability: float, num_classes: int = 2) -> float:
    """Returns ``flip_probability`` if it is between 0 and (K - 1)/K for K classes.

    A value below ``LEAST_FLIP`` becomes 0. This is safe, because it can only overstate the privacy loss.
    """
    flip = check_flip_probability(flip_probability, num_classes)
    return flip if flip >= LEAST_FLIP else 0.0


def check_given_flip(flip_probability: float, num_classes: int = 2) -> float:
    """Like ``check_flip``, for a value that a user asks about. It is refused where that would round it to 0."""
    if check_flip(flip_probability, num_classes) != flip_probability:
        raise ConfigurationError(
            f"{flip_probability} given; it must be 0 or at least {LEAST_FLIP}", field="flip_probability"
        )
    return float(flip_probability)
