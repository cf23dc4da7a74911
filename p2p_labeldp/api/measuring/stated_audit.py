"""Audits the epsilon that a mechanism other than resampling states, for both ``audit`` and ``measure``."""

from __future__ import annotations

import itertools
import math
from collections.abc import Callable
from dataclasses import asdict
from typing import Any

import numpy as np
import numpy.typing as npt

from p2p_labeldp.api.measuring.resampling_audit import counting
from p2p_labeldp.auditing.mechanism import Mechanism, Sampler, measured_epsilon
from p2p_labeldp.auditing.noisy_counts import audit_count
from p2p_labeldp.engines.population_source import unwatched
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.mechanisms.interface import LabelMechanism
from p2p_labeldp.mechanisms.masked_counts import MaskedCounts
from p2p_labeldp.randomness import ShareWords

TRIALS = 20_000
"""Default number of releases on each data set. One takes 0.07 to 0.4 ms, and two classes have eight data sets."""


def audit_stated(
    mechanism: LabelMechanism | Mechanism,
    *,
    size: int,
    trials: int,
    seed: int,
    confidence: float,
    progress: Callable[[str], None],
    on_rounds: Callable[[int], None] = unwatched,
    delta: float | None = None,
    honest: int | None = None,
) -> dict[str, Any]:
    """Returns a lower bound on epsilon, and a verdict that fails if the bound is above the stated epsilon.

    Masked counts are audited by their noisy count, with the noise of ``honest`` members; by default the fewest that
    the guarantee allows for. Other mechanisms are audited by the labels that they release for one cluster.
    """
    stated, seen = getattr(mechanism, "epsilon", math.inf), "the released labels of one cluster"
    delta = getattr(mechanism, "delta", 0.0) if delta is None else delta
    at: dict[str, Any] = {"trials": trials, "delta": delta, "confidence": confidence}
    if isinstance(mechanism, MaskedCounts):
        drawn, seen = counting(trials, progress, on_rounds), "one noisy count"
        bound = audit_count(_noisy_counts(mechanism, size=size, honest=honest, seed=seed, drawn=drawn), **at)
    else:
        if not isinstance(mechanism, Mechanism):
            data_sets = 2 * min(size, 2) * mechanism.num_classes * (mechanism.num_classes - 1)
            mechanism = Sampler(mechanism, counting(data_sets * trials, progress, on_rounds))
        bound = measured_epsilon(mechanism, cluster_size=size, rng=np.random.default_rng([seed, size]), **at)
    failed = ("epsilon",) if bound.epsilon_lower > stated else ()
    verdict = {"verdict": "fail" if failed else "pass", "failed": failed, "threshold": 1 - confidence}
    reason = f"an estimate needs resampling; this audit sees only {seen}"
    return {**asdict(bound), **verdict, "epsilon": stated, "conformance": {}, "no_interval": reason}


def _noisy_counts(
    mechanism: MaskedCounts, *, size: int, honest: int | None, seed: int, drawn: Callable[[int], None]
) -> Callable[[int, int], npt.NDArray[np.int64]]:
    """Returns a function that adds the noise of the honest members to a true count, as peers draw it."""
    group, numbers = mechanism.group(size), itertools.count()
    members = group.honest if honest is None else honest
    if not 1 <= members <= size:
        raise ConfigurationError(f"{members} given; it must be from 1 to {size}", field="honest")

    def draw(true: int, rounds: int) -> npt.NDArray[np.int64]:
        number, total = next(numbers), np.full(rounds, true)
        for member in range(members):
            total += mechanism.vector(
                0, row=0, length=rounds, group=group, words=ShareWords(seed, number, first=member)
            )
        drawn(rounds)
        return total

    return draw
