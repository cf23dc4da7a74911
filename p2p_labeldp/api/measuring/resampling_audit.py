"""Audits one cluster of resampling, for both ``audit`` and ``measure``. It chooses the rounds' source and the method.

| code under test | lower bound and verdict | interval |
|---|---|---|
| the population engine, or a user's mechanism | many plain rounds | umbrella sampling |
| real peers, on ``virtual`` or ``processes`` | a few rounds of many clusters | their flip rate |
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import numpy as np

from p2p_labeldp.accounting import cluster
from p2p_labeldp.auditing import audit as audits
from p2p_labeldp.auditing.error_bars.estimate import Estimate, NoInterval
from p2p_labeldp.auditing.error_bars.flip_rate import by_flip_rate
from p2p_labeldp.auditing.error_bars.umbrella import by_umbrella_sampling
from p2p_labeldp.auditing.mechanism import Mechanism, Source
from p2p_labeldp.engines import population_source
from p2p_labeldp.engines.peer_source import NetworkSource

LEAST_TRIALS_OF_PEERS = 3
"""Smallest number of audited clusters of real peers: one each in which no member, one member and all have label 1."""
_ROUND_NUMBERS = 1 << 10
"""Round numbers reserved for each size of a sweep. Its audit uses three."""


def silent(text: str) -> None:
    """Default progress callback, which does nothing."""


def counting(
    trials: int, progress: Callable[[str], None], on_rounds: Callable[[int], None] = population_source.unwatched
) -> Callable[[int], None]:
    """Returns a callback for each batch of plain rounds. It passes the batch's size on, and their sum as text."""
    done = 0

    def drawn(rounds: int) -> None:
        nonlocal done
        done += rounds
        on_rounds(rounds)
        progress(f"{done:,} of {trials:,} rounds done")

    return drawn


def audit_cluster(
    code: NetworkSource | Mechanism | None,
    *,
    size: int,
    flip: float,
    trials: int,
    steps: int,
    seed: int,
    confidence: float,
    delta: float | None = None,
    in_sweep: bool = False,
    drawn: Callable[[int], None] | None = None,
    progress: Callable[[str], None] = silent,
) -> tuple[audits.Audit, dict[str, Any]]:
    """Returns the audit, and its record with the exact ``epsilon``, the estimate, and a verdict that considers both.

    Args:
        code: Real peers, a user's mechanism, or None for the population engine.
        size: Number of members.
        flip: Flip probability that the code states.
        trials: Number of plain rounds of the cluster.
        steps: Length of umbrella sampling; 0 turns it off.
        seed: Seed of all random choices.
        confidence: Confidence of the lower bound and of the interval.
        delta: Default: 1/size^2.
        in_sweep: Whether other sizes have the same seed. The plain rounds then get random numbers of their own.
        drawn: Gets the size of each batch of the population engine's rounds. Default: ``counting``.
        progress: Gets the state of the work as text, very often.
    """
    at: dict[str, Any] = {"delta": audits.default_delta(size) if delta is None else delta, "confidence": confidence}
    if isinstance(code, NetworkSource):
        rounds = code.draw_rounds(labels=audits.none_one_or_all(code.whole_rounds(trials), size))
        audit, steps = audits.audit_of_rounds(rounds, flip_probability=flip, **at), 0
    else:
        if code is None:
            first_round = size * _ROUND_NUMBERS + 1 if in_sweep else 0
            code = engine = population_source.PopulationSource(
                cluster_size=size,
                flip_probability=flip,
                seed=seed,
                first_round=first_round,
                drawn=drawn or counting(trials, progress),
            )
            ones, whole = engine.draw_ones, engine.draw_rounds
        else:
            rng = np.random.default_rng([seed, size if in_sweep else 6])
            source = Source(mechanism=code, cluster_size=size, rng=rng)
            ones, whole = source.ones, source.rounds
        audit = audits.audit(ones, cluster_size=size, flip_probability=flip, trials=trials, draw_rounds=whole, **at)
    try:
        if not isinstance(code, NetworkSource):
            rng = np.random.default_rng([seed, size, 2])
            estimate = by_umbrella_sampling(code, cluster_size=size, steps=steps, rng=rng, progress=progress, **at)
        elif audit.conformance.failed:
            raise NoInterval("the peers failed a conformance test")
        else:
            estimate = by_flip_rate(rounds, code.words(rounds.shape[0]), **at)
        if audit.bound.epsilon_lower > (estimate.epsilon_measured_high or 0.0):
            raise NoInterval("plain rounds prove a larger epsilon than this method found")
    except NoInterval as reason:
        estimate = Estimate(no_interval=str(reason))
    exact = cluster.epsilon(cluster_size=size, flip_probability=flip, delta=at["delta"])
    record = {**audit.record(), **estimate.record(), "epsilon": exact, "steps": steps}
    if estimate.certain > exact:
        record |= {"verdict": "fail", "failed": [*record["failed"], "epsilon"]}
    return audit, record
