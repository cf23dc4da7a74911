"""Privacy guarantee of secure aggregation (a masked sum) with fewer honest members than its noise was planned for.

Noise shares are sized so that h of them add up to discrete Laplace noise of scale t (``mechanisms.noise_shares``). The
shares of r honest members add up to the difference of two Polya variables of shape r/h. If P is the distribution of
each variable, their difference has the distribution

    D(k) = sum over j of P(j) P(j + k)

Changing a count by one changes the probability of an outcome by a factor of at most D(0)/D(1) if r < h, and of e^(1/t)
otherwise. With more than two classes a changed label changes two counts. Delta stays 0 in both cases.

This assumes that the learner sees only the sum. If the malicious members exceed the corruption threshold, they can help
the learner to unmask a single member's vector; then r = 1.

Source: Harrison, Manurangsi, "Infinitely divisible noise for differential privacy" (arXiv 2504.05202).
"""

import math
from fractions import Fraction

import numpy as np

from p2p_labeldp.accounting.ranges import check_count
from p2p_labeldp.mechanisms.masked_counts import Group, MaskedCounts
from p2p_labeldp.mechanisms.randomized_response import check_classes

ROUNDING = 1e-9
"""Safety margin on the log ratio of two sums of positive numbers, whose rounding errors are below 1e-11."""
TAIL = 40.0
"""The Polya distribution is truncated where its probabilities fall below e^-TAIL times that of 0."""


def epsilon(*, honest: int, shares: int, noise_scale: Fraction, num_classes: int) -> float:
    """Returns epsilon at delta = 0 against all parties except the honest members in the sum.

    Args:
        honest: Number of honest members in the sum, including the member whose label is protected.
        shares: h, number of shares that make up the whole noise.
        noise_scale: t, scale of the whole noise.
    """
    check_count(honest, "honest")
    check_count(shares, "shares")
    changed = 1 if check_classes(num_classes) == 2 else 2
    if honest >= shares:
        return changed / float(noise_scale)
    return changed * (math.log(_max_likelihood_ratio(honest / shares, 1 / float(noise_scale))) + ROUNDING)


def local_epsilon(mechanism: MaskedCounts, group: Group) -> float:
    """Returns the epsilon that a member's own noise share guarantees, even if all other parties collude."""
    return epsilon(honest=1, shares=group.honest, noise_scale=mechanism.noise_scale, num_classes=mechanism.num_classes)


def _max_likelihood_ratio(shape: float, rate: float) -> float:
    """Returns P(noise = 0)/P(noise = 1), the largest likelihood ratio for a difference of two Polya variables."""
    k = np.arange(math.ceil(TAIL / rate) + 2)
    logs = np.concatenate(([0.0], np.cumsum(np.log((shape + k[:-1]) / (1 + k[:-1])) - rate)))
    p = np.exp(logs)
    return float((p * p).sum() / (p[1:] * p[:-1]).sum())
