"""Exact privacy of the Gaussian mechanism: two normal distributions with variance 1 whose means are mu apart.

delta(eps) = Phi(mu/2 - eps/mu) - e^eps Phi(-mu/2 - eps/mu)      (Balle, Wang, ICML 2018, theorem 8)

The factor e^eps could overflow, so it is never computed. Let s = mu/2 - eps/mu, t = mu/2 + eps/mu and
erfcx(x) = e^(x^2) erfc(x). Since t^2 - s^2 = 2 eps, the second term equals the first term times
erfcx(t/sqrt(2)) / erfcx(-s/sqrt(2)). Epsilon is found by bisection, which returns the upper end of its interval.
"""

import math
from collections.abc import Callable

import numpy as np
import numpy.typing as npt
import scipy  # loads its slow parts at their first use

from p2p_labeldp.accounting.bisection import doubled, interval, smallest
from p2p_labeldp.accounting.ranges import check_delta, check_epsilon
from p2p_labeldp.errors import check_number

Reals = npt.NDArray[np.float64]

TOLERANCE = 1e-10
"""Relative width at which bisection stops."""


def delta(mu: float | Reals, epsilon: float) -> Reals:
    """Returns delta at ``epsilon`` for each ``mu`` > 0, the sensitivity divided by the noise's standard deviation."""
    means = np.asarray(mu, dtype=np.float64)
    eps = check_epsilon(epsilon)
    s = means / 2 - eps / means
    t = means / 2 + eps / means
    ratio = scipy.special.erfcx(t / math.sqrt(2)) / scipy.special.erfcx(-s / math.sqrt(2))
    return np.asarray(scipy.special.ndtr(s) * np.maximum(0.0, 1.0 - ratio))  # ratio reaches 1 only by rounding


def epsilon(mu: float, delta_: float) -> float:
    """Returns the smallest epsilon at ``delta_`` for ``mu`` > 0, rounded up. It is infinite for delta 0."""
    check_number(mu, "mu", above=0)
    return least_epsilon(lambda eps: float(delta(mu, eps)), check_delta(delta_))


def least_epsilon(profile: Callable[[float], float], delta_: float) -> float:
    """Returns the smallest epsilon, rounded up, at which the decreasing function ``profile`` is at most ``delta_``.

    It is infinite for delta 0.
    """

    def holds(eps: float) -> bool:
        return profile(eps) <= delta_

    if delta_ == 0:
        return math.inf
    return 0.0 if holds(0.0) else smallest(holds, *doubled(holds), precision=TOLERANCE)


def largest_mu(epsilon_: float, delta_: float) -> float:
    """Returns the largest ratio mu of sensitivity to noise that gives (``epsilon_``, ``delta_``)-privacy.

    The result is rounded down, and ``delta_`` must be in (0, 1). Adaptive Gaussian releases compose to one Gaussian
    release, whose mu^2 is the sum of theirs (Dong, Roth and Su, arXiv 1905.02383, corollary 3.3).
    """
    check_number(delta_, "delta", above=0, below=1)

    def exceeds(mu: float) -> bool:
        return not float(delta(mu, epsilon_)) <= delta_

    return interval(exceeds, *doubled(exceeds), precision=TOLERANCE)[0]
