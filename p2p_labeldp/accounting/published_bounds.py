"""The epsilon that the paper states, which ``measure`` shows for comparison. This package does not guarantee it."""

import math

from p2p_labeldp.accounting.ranges import check_count, check_flip


def paper_epsilon(*, cluster_size: int, flip_probability: float) -> float:
    """Returns the epsilon that arXiv 2110.02159v1 states for s members and flip probability f: (f s)^(-1/2).

    For a roster, use ``planning.roster_epsilon`` instead. This value is not a guarantee.

    The paper states (eps, 1/s^2)-label privacy of its Algorithm 2 for eps < 1, if every cluster has s >= 1/(phi eps^2)
    users and the flip probability is of the order of phi. It omits constants and logarithms, so the result is only an
    order of magnitude. A result of 1 or more is returned as infinity, because the paper does not cover it.
    """
    product = check_count(cluster_size, "cluster_size") * check_flip(flip_probability)
    return 1 / math.sqrt(product) if product > 1 else math.inf
