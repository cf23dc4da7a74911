"""Closed-form bound on delta for s members with flip probability f, used where exact calculations take too long.

With probability 2f a flipped label is a fair random bit, and otherwise it is the true label. Let the learner see all
flipped labels of the cluster in random order, and which of the other members report their true label. More information
never lowers a hockey-stick divergence.

1. C ~ Bin(s - 1, 2f) other members have fair bits. C is at least c, except with probability ``TAIL``. More fair bits
   only hide more, so c of them are assumed.
2. The learner sees H ~ Bin(c, 1/2) plus the flipped label of the victim. P(H = t)/P(H = t - 1) = (c - t + 1)/t. So for
   the flipped label, with k = floor((c + 1)/(1 + e^x)),

       delta'(x) = P(H <= k) - e^x P(H <= k - 1).

3. For the true label, delta(eps) = (1 - f - e^eps f) delta'(x) at e^x = (e^eps (1 - f) - f)/(1 - f - e^eps f).

The resulting epsilon exceeds the exact one by a factor of up to 2 sqrt(1 - f) for one round, and of up to sqrt(2
(1 - f)) if the same flipped labels are reported in many rounds.
"""

import math

import numpy as np

from p2p_labeldp.accounting.distributions.binomial import Floats
from p2p_labeldp.mechanisms.log_odds import MAX_EXPONENT
from p2p_labeldp.mechanisms.randomized_response import local_epsilon

TAIL = 1e-20
"""Probability that there are fewer fair bits than assumed. It is added to delta."""
ERROR = 1e-6
"""Allowance for the relative error of SciPy's binomial tails.

Compared with 40-digit values, the error was up to 3e-7.
"""
MOST_BITS = 2 * 10**8
"""Maximum number of fair bits that are counted, because ``ERROR`` was measured only up to this number."""
STEPS = 50
"""Number of bisection steps in the search for epsilon."""


def deltas(size: int, flip_probability: float, epsilons: Floats) -> Floats:
    """Returns an upper bound on a cluster's delta against the learner, for each of ``epsilons``."""
    from scipy import special

    ratio = np.exp(np.minimum(epsilons, MAX_EXPONENT))
    keep = np.maximum(0.0, 1 - flip_probability - ratio * flip_probability)
    mean = (size - 1) * 2 * flip_probability
    # Chernoff: P(C < mean - x) <= exp(-x^2/(2 mean))
    bits = min(MOST_BITS, math.floor(mean - math.sqrt(-2 * mean * math.log(TAIL))))
    if bits < 1:
        return keep
    odds = (ratio * (1 - flip_probability) - flip_probability) / np.where(keep > 0, keep, 1.0)
    last = np.floor((bits + 1) / (1 + odds))
    zero = special.bdtr(last, bits, 0.5)
    one = np.where(last > 0, special.bdtr(np.maximum(last - 1, 0), bits, 0.5), 0.0)
    bounds: Floats = np.minimum(keep, keep * (zero * (1 + ERROR) - odds * one * (1 - ERROR)) + TAIL)
    return bounds


def epsilon(size: int, flip_probability: float, delta: float) -> float:
    """Returns an upper bound of epsilon at ``delta``; at most the local epsilon."""
    low, high = 0.0, local_epsilon(flip_probability)
    if high == math.inf:
        return high
    for _ in range(STEPS):
        middle = (low + high) / 2
        if float(deltas(size, flip_probability, np.array([middle]))[0]) <= delta:
            high = middle
        else:
            low = middle
    return high
