"""Composition of several rounds with fresh flips of the same labels, using Google's dp-accounting.

Fresh flips make the rounds independent given the labels, so their privacy losses add up. Rounds that reuse the flips
are not independent: they count as one round with more reports (see ``reports`` in ``cluster``).

True labels are the same in every round, so ``branch_and_bound`` searches for the number of ones among them that
maximises the composed loss. It bounds a whole range of such numbers by one dominating pair of distributions, which
still dominates after composition (Zhu, Dong, Wang 2022, theorem on dominating pairs). The small probability that this
bound fails is added to delta once per round.

dp-accounting rounds losses up to a grid. This module avoids two of its pitfalls:
``from_two_probability_mass_functions`` assumes a symmetric pair by default and then under-reports, and it accepts
masses that do not sum to one. Composing truncates, so that eps(delta) is infinite for delta below about 1e-15; basic
composition is used there.
"""

import math
from typing import Any

import numpy as np

from p2p_labeldp.accounting import library
from p2p_labeldp.accounting.distributions import branch_and_bound
from p2p_labeldp.accounting.distributions.exact_loss import checked_cluster, loss_at_delta
from p2p_labeldp.accounting.distributions.hockey_stick import Pair
from p2p_labeldp.accounting.distributions.lower_tail import TAIL, mixture_pair
from p2p_labeldp.accounting.ledger import privacy_profile
from p2p_labeldp.accounting.ranges import check_count, check_delta
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.mechanisms.randomized_response import local_epsilon

INTERVAL = 1e-4  # step of the loss grid for eps of order 1; proportionally finer for smaller losses
MAX_LOSS = 3000.0  # total over all rounds; the loss grid then takes a gigabyte
MANY_ROUNDS = 200  # from here on, one bound for all true labels is composed: faster, but epsilon is about 1% larger


def fresh_rounds_epsilon(
    *, cluster_size: int, flip_probability: float, rounds: int, delta: float, reports: int | None = None
) -> float:
    """Returns the smallest eps of R ``rounds`` with fresh flips and draws, for the worst labels, rounded up.

    For rosters, use ``Accountant.labels`` with ``adversary`` instead, once for each round. This function assumes that
    all members take part, so it can understate the loss of real rounds, in which some may be missing.

    ``delta`` is for all rounds together.

    Raises:
        ConfigurationError: The losses of so many rounds would not fit in memory.
    """
    cluster = checked_cluster(cluster_size, flip_probability, reports)
    count = check_count(rounds, "rounds")
    target = check_delta(delta)
    single = loss_at_delta(cluster, target).epsilon
    if count == 1 or single == math.inf:
        return single
    basic = count * loss_at_delta(cluster, target / count).epsilon  # at delta/R each: basic composition
    if target < 1e-13 or basic == 0:
        return basic
    local = local_epsilon(cluster.flip_probability)
    if count * local > MAX_LOSS:
        raise ConfigurationError(
            f"{count} given; at this flip probability, at most {int(MAX_LOSS / local)} rounds with fresh flips"
            " can be accounted for",
            field="rounds",
        )
    if count >= MANY_ROUNDS or not privacy_profile.is_affordable(cluster):
        one_round = privacy_profile.losses(privacy_profile.of_cluster(cluster))
        remaining = target - count * privacy_profile.CONVOLUTION_ERROR
        if remaining <= 0:
            return basic
        return min(basic, float(one_round.self_compose(count).get_epsilon_for_delta(remaining)))
    interval = min(INTERVAL, INTERVAL * basic)

    def evaluate(low: int, high: int, fine: bool, floor: float) -> tuple[float, int]:
        if fine:
            return math.inf, 0  # there is no finer bound, so have the block split
        mixture, exceeded = cluster.block(low, high, TAIL)
        losses = _loss_distribution(mixture_pair(mixture), interval)
        return float(losses.self_compose(count).get_epsilon_for_delta(target - count * exceeded)), 1

    worst = branch_and_bound.worst_count(cluster.pool, evaluate, lambda best: 1e-4 * best)
    return min(basic, worst.value)


def _loss_distribution(pair: Pair, interval: float) -> Any:
    """Returns dp-accounting's distribution of ln(left/right) under ``left``, losses rounded up."""
    library.require()
    from dp_accounting.pld import pld_pmf

    left, _, losses = pair.losses()
    infinite = ~np.isfinite(losses)
    steps = np.ceil(losses[~infinite] / interval).astype(np.int64)
    masses: dict[int, float] = {}
    for step, mass in zip(steps.tolist(), left[~infinite].tolist(), strict=True):
        masses[step] = masses.get(step, 0.0) + mass
    return pld_pmf.create_pmf(masses, interval, float(left[infinite].sum()) + pair.omitted, True)
