"""The limits that ``deploy`` gives its peers of labels, so that the learner cannot ask for more than was planned."""

import math
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace

from p2p_labeldp.accounting import masked_sums
from p2p_labeldp.deployment.shard import ShardLimits
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.experiment import PreparedRun
from p2p_labeldp.mechanisms.masked_counts import MaskedCounts
from p2p_labeldp.mechanisms.randomized_response import local_epsilon
from p2p_labeldp.protocol import roster

_MISSING = 8
"""Rosters that lack up to so many members are planned too. A larger roster usually needs fewer flips, but its smallest
pool is rounded up to a whole number, so one with a few members less can need slightly fewer."""


def of_round(prepared: PreparedRun, sizes: Sequence[int], colluders: int) -> ShardLimits:
    """Returns the limits of the policy, and otherwise what the round with clusters of these ``sizes`` needs.

    The smallest cluster is the round's minimum and not the smallest of ``sizes``, so that a cluster can still do
    without some peers that never start. Masked counts tolerate a number of ``colluders``, and the peers insist on it,
    so that a learner gains nothing by serving only a few of them.
    """
    chosen, policy = prepared.config, prepared.config.policy
    # A curious roster has its epsilon only for peers that trust the learner; the others would refuse it.
    limited = (chosen.mechanism.target_epsilon, policy.epsilon, policy.colluder_epsilon) != (None, None, None)
    epsilon = chosen.mechanism.target_epsilon if policy.epsilon is None else policy.epsilon
    local = policy.local_epsilon
    if local is None and math.isfinite(planned := _largest_local_epsilon(prepared, sizes, colluders)):
        local = math.ceil(planned * 1e6) / 1e6  # another computer may round differently
    insists = colluders > 0 and policy.colluders is None
    return ShardLimits(
        max_epsilon=epsilon,
        max_local_epsilon=local,
        colluders=colluders if insists else policy.colluders,
        max_colluder_epsilon=epsilon if insists else policy.colluder_epsilon,
        minimum_size=prepared.study.terms.minimum_size,
        trust_learner=chosen.exchange.adversary == "curious" and limited,
        mechanism=chosen.mechanism.kind,
    )


def _largest_local_epsilon(prepared: PreparedRun, sizes: Sequence[int], colluders: int) -> float:
    """Returns the largest local epsilon that an honest learner's rosters can have."""
    parameters, mechanism = prepared.deployed_terms, prepared.mechanism
    least = parameters.minimum_size
    if isinstance(mechanism, MaskedCounts):  # the more members share the noise, the less each one adds
        summing = replace(mechanism, colluders=colluders)
        most = sum(sizes) if summing.is_one_group(parameters.quorum) else max(sizes)
        groups = [summing.group(most)]
        with suppress(ConfigurationError):  # smaller groups can have too few honest members for any sum
            groups.extend(summing.group(size) for size in range(most - 1, max(most - _MISSING, least) - 1, -1))
        return max(masked_sums.local_epsilon(summing, group) for group in groups)
    # At a very small or very large epsilon, the smallest rosters are the ones with the fewest flips.
    tried = {*sizes, *range(max(sizes) - _MISSING, max(sizes)), *range(least, least + _MISSING)}
    possible = [size for size in tried if least <= size <= max(least, *sizes)]
    roster.plan_together(possible, parameters)
    flip = min(roster.plan_for(size, parameters).flip_probability for size in possible)
    return local_epsilon(flip, len(parameters.classes))
