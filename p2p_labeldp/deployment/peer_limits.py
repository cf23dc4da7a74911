"""The limits that ``deploy`` gives its peers of labels, so that the learner cannot ask for more than was planned."""

import math
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace

from p2p_labeldp.accounting import masked_sums
from p2p_labeldp.accounting.planning import roster_delta
from p2p_labeldp.deployment.shard import ShardLimits
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.experiment import PreparedRun
from p2p_labeldp.mechanisms.masked_counts import MaskedCounts
from p2p_labeldp.mechanisms.randomized_response import local_epsilon
from p2p_labeldp.protocol import roster
from p2p_labeldp.results import worst_cluster
from p2p_labeldp.results.peer_guarantee import PeerGuarantee

_MISSING = 8
"""Rosters that lack up to so many members are planned too. A larger roster usually needs fewer flips, but its smallest
pool is rounded up to a whole number, so one with a few members less can need slightly fewer."""


def of_round(prepared: PreparedRun, sizes: Sequence[int], colluders: int) -> ShardLimits:
    """Returns the limits of the policy, and otherwise what the round with clusters of these ``sizes`` needs.

    The smallest cluster is the round's minimum and not the smallest of ``sizes``, so that a cluster can still do
    without some peers that never start. Masked counts tolerate a number of ``colluders``, and the peers insist on it,
    so that a learner gains nothing by serving only a few of them.
    """
    config = prepared.config
    policy = config.policy
    # A curious roster has its epsilon only for peers that trust the learner; the others would refuse it.
    has_epsilon_limit = (config.mechanism.target_epsilon, policy.epsilon, policy.colluder_epsilon) != (None, None, None)
    epsilon = config.mechanism.target_epsilon if policy.epsilon is None else policy.epsilon
    local_limit = policy.local_epsilon
    if local_limit is None:
        planned = _largest_local_epsilon(prepared, sizes, colluders)
        if math.isfinite(planned):
            local_limit = math.ceil(planned * 1e6) / 1e6  # another computer may round differently
    insists = colluders > 0 and policy.colluders is None
    return ShardLimits(
        max_epsilon=epsilon,
        max_local_epsilon=local_limit,
        colluders=colluders if insists else policy.colluders,
        max_colluder_epsilon=epsilon if insists else policy.colluder_epsilon,
        minimum_size=prepared.study.terms.minimum_size,
        trust_learner=config.exchange.adversary == "curious" and has_epsilon_limit,
        mechanism=config.mechanism.kind,
    )


def guarantee_of(prepared: PreparedRun, sizes: Sequence[int], limits: ShardLimits) -> PeerGuarantee:
    """Returns the guarantee of a round in which all peers join. Its local epsilon is the most that they accept."""
    parameters = prepared.deployed_terms
    resamples = prepared.config.resamples
    epsilon = prepared.config.mechanism.target_epsilon
    if epsilon is None:
        epsilon = worst_cluster.largest_epsilon([roster.plan_for(size, parameters) for size in set(sizes)])
    return PeerGuarantee(
        epsilon=epsilon,
        delta=roster_delta(min(sizes)) if resamples else 0.0,
        local_epsilon=math.inf if limits.max_local_epsilon is None else limits.max_local_epsilon,
        adversary=parameters.adversary if resamples else None,
        open_to_all=False,
        exchange=resamples,
    )


def _largest_local_epsilon(prepared: PreparedRun, sizes: Sequence[int], colluders: int) -> float:
    """Returns the largest local epsilon that an honest learner's rosters can have."""
    parameters = prepared.deployed_terms
    mechanism = prepared.mechanism
    minimum_size = parameters.minimum_size
    if isinstance(mechanism, MaskedCounts):  # the more members share the noise, the less each one adds
        summing = replace(mechanism, colluders=colluders)
        largest_size = sum(sizes) if summing.is_one_group(parameters.quorum) else max(sizes)
        groups = [summing.group(largest_size)]
        with suppress(ConfigurationError):  # smaller groups can have too few honest members for any sum
            groups.extend(
                summing.group(size)
                for size in range(largest_size - 1, max(largest_size - _MISSING, minimum_size) - 1, -1)
            )
        return max(masked_sums.local_epsilon(summing, group) for group in groups)
    # At a very small or very large epsilon, the smallest rosters are the ones with the fewest flips.
    candidates = {*sizes, *range(max(sizes) - _MISSING, max(sizes)), *range(minimum_size, minimum_size + _MISSING)}
    possible_sizes = [size for size in candidates if minimum_size <= size <= max(minimum_size, *sizes)]
    roster.plan_together(possible_sizes, parameters)
    flip = min(roster.plan_for(size, parameters).flip_probability for size in possible_sizes)
    return local_epsilon(flip, len(parameters.classes))
