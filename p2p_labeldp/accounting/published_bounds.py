"""Published bounds and approximations, for comparison only. Nothing here is a guarantee of this package."""

import math

from p2p_labeldp.accounting.ranges import check_count, check_delta, check_flip, check_target
from p2p_labeldp.errors import ConfigurationError


def paper_epsilon(*, cluster_size: int, flip_probability: float) -> float:
    """Returns the epsilon that arXiv 2110.02159v1 states for s members and flip probability f: (f s)^(-1/2).

    For a roster, use ``planning.roster_epsilon`` instead. This value is not a guarantee.

    The paper states (eps, 1/s^2)-label privacy of its Algorithm 2 for eps < 1, if every cluster has s >= 1/(phi eps^2)
    users and the flip probability is of the order of phi. It omits constants and logarithms, so the result is only an
    order of magnitude. A result of 1 or more is returned as infinity, because the paper does not cover it.
    """
    product = check_count(cluster_size, "cluster_size") * check_flip(flip_probability)
    return 1 / math.sqrt(product) if product > 1 else math.inf


def paper_cluster_size(*, epsilon: float, flip_probability: float) -> float:
    """Returns 1/(f eps^2), the cluster size that arXiv 2110.02159v1 requires; see ``paper_epsilon``.

    This size guarantees nothing. To see whether a roster is large enough, use ``planning.roster_epsilon``.

    Raises:
        ConfigurationError: f = 0, or eps not in (0, 1).
    """
    target, f = check_target(epsilon, "epsilon"), check_flip(flip_probability)
    if f == 0 or target >= 1:
        raise ConfigurationError(
            "the published bound needs an epsilon below 1 and a flip probability above 0", field="epsilon"
        )
    return 1 / (f * target**2)


def rule_of_thumb_flip(*, cluster_size: int, epsilon: float) -> float:
    """Estimates the flip probability that s members need as c ln(s)/(s eps^2), at most 1/2. It is no guarantee.

    For a roster, use ``planning.plan_roster`` instead.

    Use it only to sanity-check a plan. The constant c is 2 for eps <= 0.5 (enough up to s = 10^5), 3.3 for other eps <
    1 (enough for all tabulated values), and 1 for eps >= 1.
    """
    size, target = check_count(cluster_size, "cluster_size", least=2), check_target(epsilon, "epsilon")
    constant = 2.0 if target <= 0.5 else 3.3 if target < 1 else 1.0
    return min(0.5, constant * math.log(size) / (size * target**2))


def gaussian_epsilon(*, cluster_size: int, flip_probability: float, delta: float) -> float:
    """Approximates a cluster's epsilon by that of a Gaussian mechanism. The result is too small to be a bound.

    For a roster, use ``planning.roster_epsilon`` instead. This value is not a guarantee.

    For s members and flip probability f, the ratio of sensitivity to noise is mu = (1-2f)/sqrt(2 s f (1-f)), and
    delta(eps) = Phi(mu/2 - eps/mu) - e^eps Phi(-mu/2 - eps/mu) (Balle, Wang 2018).
    """
    from p2p_labeldp.accounting.dp_sgd import gaussian  # imports SciPy, which is slow

    size = check_count(cluster_size, "cluster_size")
    f, target = check_flip(flip_probability), check_delta(delta)
    if f == 0.5:
        return 0.0
    if f == 0 or target == 0:
        return math.inf
    mu = (1 - 2 * f) / math.sqrt(2 * size * f * (1 - f))
    return gaussian.epsilon(mu, target)
