"""Chooses the parameters of PrivUnit2 for an epsilon: the cap's ``log_gap`` and the exact epsilon.

Let p be the probability of drawing from the cap, and let P, M and gamma be the cap's mass, first moment and threshold.
For a given cap, the exact epsilon determines p; see ``direction``.

``exact`` sets the exact epsilon to the requested epsilon. With p eliminated, the debiasing constant is

    m(gamma) = (e^eps - 1) M / (1 + (e^eps - 1) P),     dm/dgamma = m (d-1) (m - gamma) / (1 - gamma^2)

so m rises while m > gamma and falls afterwards. The only optimum is the fixed point m(gamma) = gamma. There the output
has norm 1/gamma and covariance (1/gamma^2 - 1)/d times the identity.

``theorem1`` follows Theorem 1 of the paper. It spends eps0 on the odds log(p/(1-p)), and bounds gamma by a sufficient
condition at e = eps - eps0:

(16a) gamma <= (e^e - 1)/(e^e + 1) sqrt(pi/(2(d-1))), or
(16b) e >= log(d)/2 + log 6 - (d-1)/2 log(1-gamma^2) + log gamma and gamma >= sqrt(2/d).

``theorem1`` searches for the split with the smallest error. It reproduces the paper and is never better than ``exact``.

Source: Bhowmick et al., arXiv 1812.00984, Theorem 1, equations (15), (16a), (16b). The fixed point is derived in this
project.
"""

import math
from collections.abc import Callable

from scipy.optimize import brentq, minimize_scalar

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.mechanisms.log_odds import check_epsilon, just_below, log_expm1, log_sigmoid
from p2p_labeldp.optional.updates.mechanisms.spherical_cap import Cap, cap, check_dimension, log_beta_half

Cost = Callable[[float], float]
"""Epsilon that Theorem 1 charges for a cap with the given log_gap."""

_HALF = math.log(0.5)


def exact(dimension: int, epsilon: float) -> tuple[float, float]:
    """Returns the fields ``log_gap`` and ``epsilon_exact`` of the most accurate PrivUnit2 for ``epsilon``.

    In one dimension, every cap gives binary randomized response. The cap's threshold is then set to tanh(epsilon/2).
    """
    check_dimension(dimension)
    target = just_below(check_epsilon(epsilon))
    if dimension == 1:
        gamma = math.tanh(0.5 * target)
        decay = math.exp(-target)
        log_gap = math.log1p(-gamma * gamma) if gamma < 0.5 else math.log(4.0) - target - 2.0 * math.log1p(decay)
        return log_gap, target
    log_excess = log_expm1(target)

    def surplus(log_gap: float) -> float:
        """Returns a number with the sign of m - gamma, the debiasing constant minus the cap's threshold.

        For small caps, m and gamma round to 1, so it compares 1 - r with 1 - m r / gamma; ``Cap`` defines r.
        """
        c = cap(dimension, log_gap)
        balance = log_excess + c.log_mass
        if log_gap < _HALF:
            return c.log_slack - log_sigmoid(-balance)
        return log_sigmoid(balance) - c.log_ratio

    a = 0.5 * (dimension - 1)
    if surplus(_HALF) > 0.0:
        return _find_root(surplus, -(target + 20.0) / a, _HALF), target
    # m at threshold 0 is a lower bound of the largest m; slightly reduced for rounding errors
    start = math.tanh(0.5 * target) / (a * math.exp(log_beta_half(a))) * (1.0 - 1e-9)
    log_gamma = _find_root(lambda x: surplus(math.log1p(-math.exp(2.0 * x))), math.log(start), 0.5 * _HALF)
    return math.log1p(-math.exp(2.0 * log_gamma)), target


def theorem1(dimension: int, epsilon: float) -> tuple[float, float]:
    """Like ``exact``, but limited to the parameters that Theorem 1 of Bhowmick et al. allows for ``epsilon``.

    Raises:
        ConfigurationError: ``dimension`` is below 3, where condition (16a) does not bound the privacy loss.
    """
    if check_dimension(dimension) < 3:
        raise ConfigurationError(
            f"{dimension} given; calibration 'theorem1' needs at least 3 dimensions; use calibration 'exact'",
            field="dimension",
        )
    target = just_below(check_epsilon(epsilon))
    limit = math.sqrt(math.pi / (2.0 * (dimension - 1)))

    def cost_16a(log_gap: float) -> float:
        return 2.0 * math.atanh(math.sqrt(-math.expm1(log_gap)) / limit)

    def cost_16b(log_gap: float) -> float:
        log_gamma = 0.5 * math.log(-math.expm1(log_gap))
        return 0.5 * math.log(dimension) + math.log(6.0) - 0.5 * (dimension - 1) * log_gap + log_gamma

    def level(log_gap: float, cost: Cost) -> float:
        c = cap(dimension, log_gap)  # at most the target in exact arithmetic, by Theorem 1
        return min(target, target - cost(log_gap) + c.log_complement - c.log_mass)

    best = (math.inf, 0.0, 0.0)
    # (16a) is searched in gamma, and (16b), where gamma can be close to 1, in -log_gap
    branches: list[tuple[Cost, Callable[[float], float], float, float]] = [
        (cost_16a, lambda gamma: math.log1p(-gamma * gamma), 0.0, limit * math.tanh(0.5 * target)),
    ]
    low = -math.log1p(-2.0 / dimension)
    high = 2.0 * target / (dimension - 1)
    if high > low and cost_16b(-low) < target:
        branches.append((cost_16b, lambda depth: -depth, low, _find_root(lambda x: cost_16b(-x) - target, low, high)))
    for cost, gap_at, low, high in branches:

        def error(x: float, cost: Cost = cost, gap_at: Callable[[float], float] = gap_at) -> float:
            return -log_constant(cap(dimension, gap_at(x)), level(gap_at(x), cost))

        found = minimize_scalar(error, bounds=(low, high), method="bounded", options={"xatol": 1e-7 * (high - low)})
        log_gap = gap_at(float(found.x))
        best = min(best, (float(found.fun), log_gap, level(log_gap, cost)))
    return best[1:]


def log_constant(c: Cap, level: float) -> float:
    """Returns log m <= 0, the log of the debiasing constant, for the cap ``c`` and the exact epsilon ``level``.

    With odds p/(1-p) = e^level P/(1-P), m = M [p/P - (1-p)/(1-P)] and E[V | u] = m u (equation (15)). P, M and gamma
    are the cap's mass, first moment and threshold. To avoid cancellation, m is calculated as (gamma/r) * (1 -
    (1-p)/(1-P)), with r = gamma P / M.
    """
    balance = log_expm1(level) + c.log_mass
    return min(0.0, c.log_gamma + log_sigmoid(balance) - c.log_ratio)


def _find_root(function: Callable[[float], float], low: float, high: float) -> float:
    return float(brentq(function, low, high, xtol=1e-15, rtol=1e-15))
