"""Two small terms of a roster's delta: for the bias of 64-bit random numbers, and for peers that are cut off."""

from p2p_labeldp.accounting.roster_cases import Case
from p2p_labeldp.mechanisms.log_odds import factor_of
from p2p_labeldp.mechanisms.resampling import INDEX_BIAS


def added_delta(
    size: int,
    holding_minimum: int,
    flip_probability: float,
    epsilon: float,
    num_classes: int = 2,
    *,
    draws: int | None = None,
    case: Case = Case.MISSING,
) -> float:
    """Returns the extra delta for biased random numbers, and for a learner that cuts peers off (``legacy.cut_off``).

    Random choices are made from 64-bit integers. In total variation, each of the s selections of a member is within
    s/2^64 of uniform, and each of the s flips is within (K-1)/2^64 of its exact distribution. A total variation of x
    adds at most (1 + e^eps) x to delta.

    ``draws`` is the number of selections whose bias counts; s if None. The result is added to the delta of ``case``.
    """
    numbers = size * ((size if draws is None else draws) + num_classes - 1)
    bias = numbers * INDEX_BIAS * (1 + factor_of(epsilon))
    if case is Case.POOL:  # a peer that is cut off does not report, whatever it selected
        return bias
    # legacy: under the rule of 0.2.0, a learner gains by cutting peers off
    from p2p_labeldp.legacy.cut_off import cut_off_delta

    return bias + cut_off_delta(size, holding_minimum, flip_probability, epsilon, num_classes, case=case)
