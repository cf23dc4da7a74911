"""Turns noisy counts into a distribution with a minimum probability tau.

Let c be the noisy counts of K classes in a cluster of n members. Clipping c/n to [tau, 1] and dividing by the sum would
not keep the minimum. If all members had one class, the other classes would get tau/(1 + (K-1) tau). If noise raised all
counts but one, that class could get tau/(tau + K - 1). Instead

    q = tau + (1 - K tau) v/sum(v),   v = max(min(c/n, 1) - tau, 0),

and q is uniform if v = 0 everywhere (all counts below the minimum, or an empty cluster). The arithmetic is exact, in
rational numbers, so min q >= tau for any noise.
"""

from collections.abc import Sequence
from fractions import Fraction

from p2p_labeldp.errors import ConfigurationError

Distribution = tuple[Fraction, ...]


def floor_of(floor: float | Fraction, num_classes: int) -> Fraction:
    """Checks a minimum class probability and converts it to a fraction, so that 0.1 is exactly a tenth."""
    most = Fraction(1, num_classes) if isinstance(floor, Fraction) else 1 / num_classes
    if isinstance(floor, bool) or not 0 <= floor <= most:  # NaN compares false
        raise ConfigurationError(
            f"{floor} given; it must be from 0 to 1/{num_classes} with {num_classes} classes", field="floor"
        )
    exact = floor if isinstance(floor, Fraction) else Fraction(repr(float(floor)))
    return min(exact, Fraction(1, num_classes))


def uniform(num_classes: int) -> Distribution:
    return (Fraction(1, num_classes),) * num_classes


def floored(counts: Sequence[int], size: int, floor: Fraction) -> Distribution:
    """Converts noisy counts to a distribution in which every class has probability at least ``floor``.

    Args:
        counts: Noisy count of each class; any integers.
        size: n, number of members of the cluster, at least 0.
        floor: Smallest probability of a class, 0 to 1/K for K classes.
    """
    excess = [max(0, min(count, size) * floor.denominator - floor.numerator * size) for count in counts]
    total = sum(excess)
    if total == 0:
        return uniform(len(counts))
    free = floor.denominator - len(counts) * floor.numerator
    return tuple(Fraction(floor.numerator * total + free * part, floor.denominator * total) for part in excess)
