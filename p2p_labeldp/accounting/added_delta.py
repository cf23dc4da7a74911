"""Terms that are added to a roster's delta because its main formula omits them."""

from __future__ import annotations

import math

from p2p_labeldp.accounting.probes import cut_off_delta
from p2p_labeldp.mechanisms.resampling import INDEX_BIAS

MAX_EXPONENT = 700.0  # keeps e^eps within the range of a double


def added_delta(
    size: int,
    holding_minimum: int,
    flip_probability: float,
    epsilon: float,
    num_classes: int = 2,
    *,
    draws: int | None = None,
) -> float:
    """Returns the delta for the bias of 64-bit random numbers, plus the delta for a learner that cuts peers off (see
    ``probes``).

    s draws of a member are each within s/2^64 of uniform in total variation, and s flips within (K-1)/2^64 of their
    probability. A total variation of x costs at most (1 + e^eps) x.

    Args:
        size: s, members of the roster.
        holding_minimum: h. Peers report only if at least this many hold an answer.
        flip_probability: Probability f that a label is flipped.
        epsilon: At least 0.
        num_classes: Number of classes, K.
        draws: Number of member selections whose bias is counted; s if None.
    """
    numbers = size * ((size if draws is None else draws) + num_classes - 1)
    uneven = numbers * INDEX_BIAS * (1 + math.exp(min(epsilon, MAX_EXPONENT)))
    return uneven + cut_off_delta(size, holding_minimum, flip_probability, epsilon, num_classes)
