"""Audits one cluster, for both ``audit`` and ``measure``. The code under test decides the method.

| code under test | lower bound and verdict | interval |
|---|---|---|
| resampling on the population engine, or a user's variant | many plain rounds | umbrella sampling |
| real peers, on ``virtual`` or ``processes`` | a few rounds of many clusters | their flip rate |
| masked counts | one noisy count | none |
| any other mechanism | the labels that it releases | none |
"""

from __future__ import annotations

import itertools
import math
from collections.abc import Callable
from dataclasses import asdict, dataclass
from typing import Any

import numpy as np
import numpy.typing as npt

from p2p_labeldp.accounting import cluster
from p2p_labeldp.auditing import audit as audits
from p2p_labeldp.auditing.error_bars.estimate import Estimate, NoInterval
from p2p_labeldp.auditing.error_bars.flip_rate import by_flip_rate
from p2p_labeldp.auditing.error_bars.umbrella import by_umbrella_sampling
from p2p_labeldp.auditing.mechanism import Mechanism, Sampler, Source, measured_epsilon
from p2p_labeldp.auditing.noisy_counts import audit_count
from p2p_labeldp.engines import population_source
from p2p_labeldp.engines.peer_source import NetworkSource
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.mechanisms.interface import LabelMechanism
from p2p_labeldp.mechanisms.masked_counts import MaskedCounts
from p2p_labeldp.randomness import ShareWords

LEAST_TRIALS_OF_PEERS = 3
"""Smallest number of audited clusters of real peers: one each in which no member, one member and all have label 1."""
RELEASES = 20_000
"""Default number of releases on each data set. One takes 0.07 to 0.4 ms, and two classes have eight data sets."""
_ROUND_NUMBERS = 1 << 10
"""Round numbers reserved for each size of a sweep. Its audit uses three."""


def silent(text: str) -> None:
    """Default progress callback, which does nothing."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ClusterAudit:
    """The settings of an audit. The fields are the arguments of ``audit``.

    ``in_sweep`` says that other sizes have the same seed. The plain rounds then get random numbers of their own.
    """

    size: int
    trials: int
    steps: int
    seed: int
    confidence: float
    delta: float | None = None
    in_sweep: bool = False
    progress: Callable[[str], None] = silent
    on_rounds: Callable[[int], None] = population_source.unwatched

    def of_resampling(self, code: NetworkSource | Mechanism | None, flip: float) -> tuple[audits.Audit, dict[str, Any]]:
        """Returns the audit, and its record with the exact ``epsilon``, the estimate, and a verdict on both.

        Args:
            code: Real peers, a user's mechanism, or None for the population engine.
            flip: Flip probability that the code states.
        """
        size, steps, seed = self.size, self.steps, self.seed
        delta = audits.default_delta(size) if self.delta is None else self.delta
        at: dict[str, Any] = {"delta": delta, "confidence": self.confidence}
        if isinstance(code, NetworkSource):
            rounds = code.draw_rounds(labels=audits.none_one_or_all(code.whole_rounds(self.trials), size))
            audit, steps = audits.audit_of_rounds(rounds, flip_probability=flip, **at), 0
        else:
            if code is None:
                first, drawn = size * _ROUND_NUMBERS + 1 if self.in_sweep else 0, self._counting(self.trials)
                code = engine = population_source.PopulationSource(
                    cluster_size=size, flip_probability=flip, seed=seed, first_round=first, drawn=drawn
                )
                ones, whole = engine.draw_ones, engine.draw_rounds
            else:
                rng = np.random.default_rng([seed, size if self.in_sweep else 6])
                source = Source(mechanism=code, cluster_size=size, rng=rng)
                ones, whole = source.ones, source.rounds
            audit = audits.audit(
                ones, cluster_size=size, flip_probability=flip, trials=self.trials, draw_rounds=whole, **at
            )
        try:
            if not isinstance(code, NetworkSource):
                rng = np.random.default_rng([seed, size, 2])
                estimate = by_umbrella_sampling(
                    code, cluster_size=size, steps=steps, rng=rng, progress=self.progress, **at
                )
            elif audit.conformance.failed:
                raise NoInterval("the peers failed a conformance test")
            else:
                estimate = by_flip_rate(rounds, code.words(rounds.shape[0]), **at)
            if audit.bound.epsilon_lower > (estimate.epsilon_measured_high or 0.0):
                raise NoInterval("plain rounds prove a larger epsilon than this method found")
        except NoInterval as reason:
            estimate = Estimate(no_interval=str(reason))
        exact = cluster.epsilon(cluster_size=size, flip_probability=flip, delta=delta)
        record = {**audit.record(), **estimate.record(), "epsilon": exact, "steps": steps}
        if estimate.certain > exact:
            record |= {"verdict": "fail", "failed": [*record["failed"], "epsilon"]}
        return audit, record

    def of_stated(self, mechanism: LabelMechanism | Mechanism, *, honest: int | None = None) -> dict[str, Any]:
        """Returns a record with a lower bound on epsilon. Its verdict fails if that is above the stated epsilon.

        Masked counts get the noise of ``honest`` members; by default the fewest that the guarantee allows for.
        """
        stated, seen = getattr(mechanism, "epsilon", math.inf), "the released labels of one cluster"
        delta = getattr(mechanism, "delta", 0.0) if self.delta is None else self.delta
        at: dict[str, Any] = {"trials": self.trials, "delta": delta, "confidence": self.confidence}
        if isinstance(mechanism, MaskedCounts):
            bound, seen = audit_count(self._noisy_counts(mechanism, honest), **at), "one noisy count"
        else:
            if not isinstance(mechanism, Mechanism):
                data_sets = 2 * min(self.size, 2) * mechanism.num_classes * (mechanism.num_classes - 1)
                mechanism = Sampler(mechanism, self._counting(data_sets * self.trials))
            rng = np.random.default_rng([self.seed, self.size])
            bound = measured_epsilon(mechanism, cluster_size=self.size, rng=rng, **at)
        failed = ("epsilon",) if bound.epsilon_lower > stated else ()
        verdict = {"verdict": "fail" if failed else "pass", "failed": failed, "threshold": 1 - self.confidence}
        reason = f"an estimate needs resampling; this audit sees only {seen}"
        return {**asdict(bound), **verdict, "epsilon": stated, "conformance": {}, "no_interval": reason}

    def _noisy_counts(self, mechanism: MaskedCounts, honest: int | None) -> Callable[[int, int], npt.NDArray[np.int64]]:
        """Returns a function that adds the noise of the honest members to a true count, as peers draw it."""
        group, numbers, drawn = mechanism.group(self.size), itertools.count(), self._counting(self.trials)
        members = group.honest if honest is None else honest
        if not 1 <= members <= self.size:
            raise ConfigurationError(f"{members} given; it must be from 1 to {self.size}", field="honest")

        def draw(true: int, rounds: int) -> npt.NDArray[np.int64]:
            number, total = next(numbers), np.full(rounds, true)
            for member in range(members):
                words = ShareWords(self.seed, number, first=member)
                total += mechanism.vector(0, row=0, length=rounds, group=group, words=words)
            drawn(rounds)
            return total

        return draw

    def _counting(self, total: int) -> Callable[[int], None]:
        """Returns a callback for each batch of plain rounds. It passes the batch's size on, and their sum as text."""
        done = 0

        def drawn(rounds: int) -> None:
            nonlocal done
            done += rounds
            self.on_rounds(rounds)
            self.progress(f"{done:,} of {total:,} rounds done")

        return drawn
