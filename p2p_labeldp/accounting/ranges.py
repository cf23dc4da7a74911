"""Range checks for the accountants. Each returns the value, or raises an error with the field and its range."""

from p2p_labeldp.errors import ConfigurationError, check_integer, check_number
from p2p_labeldp.mechanisms.randomized_response import check_flip_probability

LEAST_FLIP = 1e-300
"""Smallest flip probability that is evaluated. Below it, products underflow and e^eps is close to overflow."""


def check_count(value: int, field: str, least: int = 1) -> int:
    """Returns ``value`` if it is an integer of at least ``least``."""
    return check_integer(value, field, least=least)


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
