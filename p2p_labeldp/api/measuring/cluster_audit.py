"""Audits one cluster, for both ``audit`` and ``measure``. The code under test decides the method.

| code under test | lower bound and verdict | interval |
|---|---|---|
| resampling on the population engine, or a user's variant | many plain rounds | umbrella sampling |
| real peers, on ``virtual`` or ``processes`` | a few rounds of many clusters | their flip rate |
| resampling with a pool that lacks some members | the same, for the score of ``auditing.pools`` | the same |
| resampling with more than two classes | many plain rounds, for the score of ``auditing.many_classes`` | none |
| masked counts | one noisy count | none |
| any other mechanism | the labels that it releases | none |
"""

from __future__ import annotations

import itertools
import math
from collections.abc import Callable
from dataclasses import asdict, dataclass, replace
from typing import Any

import numpy as np
import numpy.typing as npt

from p2p_labeldp.accounting import cluster, one_pool
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.accounting.views import views
from p2p_labeldp.api.measuring import peer_plan
from p2p_labeldp.auditing import audit as audits
from p2p_labeldp.auditing import many_classes, pools, seeded_choices
from p2p_labeldp.auditing.conformance import SIGNIFICANCE
from p2p_labeldp.auditing.error_bars.estimate import Estimate, NoInterval
from p2p_labeldp.auditing.error_bars.flip_rate import by_flip_rate
from p2p_labeldp.auditing.error_bars.umbrella import by_umbrella_sampling
from p2p_labeldp.auditing.lower_bound import lower_bound
from p2p_labeldp.auditing.mechanism import CHUNK, Mechanism, Sampler, Source, measured_epsilon
from p2p_labeldp.auditing.noisy_counts import audit_count
from p2p_labeldp.auditing.observations import Array, Rounds
from p2p_labeldp.auditing.p_values import IMPOSSIBLE
from p2p_labeldp.engines import population_source
from p2p_labeldp.engines.peer_source import NetworkSource
from p2p_labeldp.engines.population_source import PoolSource
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.mechanisms.interface import LabelMechanism
from p2p_labeldp.mechanisms.masked_counts import MaskedCounts
from p2p_labeldp.randomness import ShareWords

LEAST_TRIALS_OF_PEERS = peer_plan.LEAST_TRIALS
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
    ``pool`` is None if all members are in the pool.
    """

    size: int
    trials: int
    steps: int
    seed: int
    confidence: float
    delta: float | None = None
    pool: int | None = None
    in_sweep: bool = False
    progress: Callable[[str], None] = silent
    on_rounds: Callable[[int], None] = population_source.unwatched

    def of_resampling(self, code: NetworkSource | Mechanism | None, flip: float) -> tuple[audits.Audit, dict[str, Any]]:
        """Returns the audit, and its record with the exact ``epsilon``, the estimate, and a verdict on both.

        Args:
            code: Real peers, a user's mechanism, or None for the population engine.
            flip: Flip probability that the code states.
        """
        size = self.size
        steps = 0 if isinstance(code, NetworkSource) else self.steps
        seed = self.seed
        delta = audits.default_delta(size) if self.delta is None else self.delta
        at: dict[str, Any] = {"delta": delta, "confidence": self.confidence}
        if self.pool is not None:
            exact = one_pool.epsilon(cluster_size=size, pool=self.pool, flip_probability=flip, delta=delta)
            tested = code if isinstance(code, NetworkSource) else PoolSource(self._engine(flip), self.pool)
            code = tested
            audit, rounds = self._of_pool(tested, self.pool, flip, delta)
        elif isinstance(code, NetworkSource):
            rounds = code.draw_rounds(labels=audits.labels_of_peers(code.whole_rounds(self.trials), size))
            audit = audits.audit_of_peers(rounds, flip_probability=flip, **at)
        else:
            if code is None:
                code = engine = self._engine(flip, drawn=self._counting(self.trials))
                ones = engine.draw_ones
                whole = engine.draw_rounds
            else:
                rng = np.random.default_rng([seed, size if self.in_sweep else 6])
                source = Source(mechanism=code, cluster_size=size, rng=rng)
                ones = source.ones
                whole = source.rounds
            audit = audits.audit(
                ones, cluster_size=size, flip_probability=flip, trials=self.trials, draw_rounds=whole, **at
            )
        try:
            if not isinstance(code, NetworkSource):
                rng = np.random.default_rng([seed, size, 2])
                estimate = by_umbrella_sampling(
                    code, cluster_size=size, steps=steps, rng=rng, progress=self.progress, pool=self.pool, **at
                )
            elif audit.conformance.failed:
                raise NoInterval("the peers failed a conformance test")
            else:
                estimate = by_flip_rate(rounds, code.words(rounds.shape[0]), pool=self.pool, **at)
            if audit.bound.epsilon_lower > (estimate.epsilon_measured_high or 0.0):
                raise NoInterval("plain rounds prove a larger epsilon than this method found")
        except NoInterval as reason:
            estimate = Estimate(no_interval=str(reason))
        if self.pool is None:
            exact = cluster.epsilon(cluster_size=size, flip_probability=flip, delta=delta)
        record = {**estimate.record(), "epsilon": exact, "steps": steps, "pool": self.pool}
        if isinstance(code, NetworkSource):
            # after the estimate, which then still shows how much a wrong flip probability reveals
            audit = self._with_checks_of_peers(audit, rounds, code)
            record["adversary"] = code.adversary
        record |= audit.record()
        if estimate.certain > exact:
            record |= {"verdict": "fail", "failed": [*record["failed"], "epsilon"]}
        return audit, record

    def _with_checks_of_peers(self, audit: audits.Audit, rounds: Rounds, peers: NetworkSource) -> audits.Audit:
        """Adds the checks that only real peers have: of their seeded choices, and that all of them report."""
        assert rounds.reports is not None
        words = peers.words(rounds.shape[0])
        added = seeded_choices.p_values(rounds, words, flip_probability=peers.flip_probability, pool=self.pool)
        if peers.loses_nothing and self.pool is None:  # whether a peer is silent could reveal its label
            added["who_reports"] = 1.0 if (rounds.reports >= 0).all() else IMPOSSIBLE
        return replace(audit, conformance=replace(audit.conformance, p_values=audit.conformance.p_values | added))

    def _of_pool(
        self, code: NetworkSource | PoolSource, pool: int, flip: float, delta: float
    ) -> tuple[audits.Audit, Rounds]:
        """Runs the plain rounds of a pool. Returns their audit, and the whole rounds among them."""
        attack = pools.expected_pool_attack(cluster_size=self.size, pool=pool, flip_probability=flip, delta=delta)
        neighbours = (np.arange(self.size) < attack.event.ones + np.arange(2)[:, None]).astype(np.uint8)
        if isinstance(code, NetworkSource):
            labels = np.resize([*neighbours, np.ones_like(neighbours[0])], (code.whole_rounds(self.trials), self.size))
            rounds = code.draw_rounds(labels=labels)
            assert rounds.reports is not None
            fewer, more = (pools.counts_of(rounds.reports[first::3]) for first in range(2))
        else:
            fewer, more = self._count_reports(code, neighbours[:, :pool], pools.counts_of)
            rounds = code.draw_rounds(labels=audits.nobody_or_everybody(self._whole_round_count, self.size))
        at: dict[str, Any] = {"flip_probability": flip, "delta": delta, "confidence": self.confidence}
        return pools.audit_pool(attack, (fewer, more), rounds, **at), rounds

    def of_classes(self, flip: float, classes: int) -> tuple[audits.Audit, dict[str, Any]]:
        """Like ``of_resampling``, for more than two classes on the population engine. ``epsilon`` is an upper bound."""
        delta = audits.default_delta(self.size) if self.delta is None else self.delta
        at: dict[str, Any] = {"flip_probability": flip, "delta": delta}
        stated = views(cluster_size=self.size, num_classes=classes, colluders=(), rule=Rule.ALL_ANSWER, **at)[0].epsilon
        engine = self._engine(flip, classes=classes)
        counts = self._count_reports(engine, many_classes.neighbours(self.size), many_classes.counts_of)
        rounds = engine.draw_rounds(
            labels=np.repeat(np.arange(self._whole_round_count)[:, None] % classes, self.size, axis=1)
        )
        audit = many_classes.audit_classes(counts, rounds, confidence=self.confidence, **at)
        record: dict[str, Any] = audit.record() | {"epsilon": stated, "attack": many_classes.ATTACK}
        assert audit.bound.tally is not None
        # The attack can reach the stated epsilon, so at the user's confidence correct code would fail now and then.
        if lower_bound(audit.bound.tally, delta=delta, confidence=1 - SIGNIFICANCE).epsilon_lower > stated:
            record |= {"verdict": "fail", "failed": [*record["failed"], "epsilon"]}
        return audit, record | {"no_interval": "an estimate needs two classes"}

    def _count_reports(
        self, code: Mechanism, neighbours: Array, counts_of: Callable[[Array], Array]
    ) -> tuple[Array, Array]:
        """Runs half of the trials on each of two data sets. Returns the counts of their reports, a column per round."""
        rng = np.random.default_rng([self.seed, self.size, 3])
        drawn = self._counting(self.trials)

        def counts(row: Array, rounds: int) -> Array:
            batches = []
            batch_size = max(1, CHUNK // self.size)
            for start in range(0, rounds, batch_size):
                labels = np.tile(row, (min(batch_size, rounds - start), 1))
                batches.append(counts_of(code.sample(labels, rng)))
                drawn(batches[-1].shape[1])
            return np.concatenate(batches, axis=1)

        return counts(neighbours[0], self.trials - self.trials // 2), counts(neighbours[1], self.trials // 2)

    @property
    def _whole_round_count(self) -> int:
        """Number of whole rounds whose distribution is tested."""
        return max(2, min(self.trials, audits.SHOWN_LABELS // self.size))

    def _engine(self, flip: float, **options: Any) -> population_source.PopulationSource:
        first = self.size * _ROUND_NUMBERS + 1 if self.in_sweep else 0
        return population_source.PopulationSource(
            cluster_size=self.size, flip_probability=flip, seed=self.seed, first_round=first, **options
        )

    def of_stated(self, mechanism: LabelMechanism | Mechanism, *, honest: int | None = None) -> dict[str, Any]:
        """Returns a record with a lower bound on epsilon. Its verdict fails if that is above the stated epsilon.

        Masked counts get the noise of ``honest`` members; by default the fewest that the guarantee allows for.
        """
        stated = getattr(mechanism, "epsilon", math.inf)
        observed = "the released labels of one cluster"
        delta = getattr(mechanism, "delta", 0.0) if self.delta is None else self.delta
        at: dict[str, Any] = {"trials": self.trials, "delta": delta, "confidence": self.confidence}
        if isinstance(mechanism, MaskedCounts):
            bound = audit_count(self._noisy_counts(mechanism, honest), **at)
            observed = "one noisy count"
        else:
            if not isinstance(mechanism, Mechanism):
                data_sets = 2 * min(self.size, 2) * mechanism.num_classes * (mechanism.num_classes - 1)
                mechanism = Sampler(mechanism, self._counting(data_sets * self.trials))
            rng = np.random.default_rng([self.seed, self.size])
            bound = measured_epsilon(mechanism, cluster_size=self.size, rng=rng, **at)
        failed = ("epsilon",) if bound.epsilon_lower > stated else ()
        verdict = {"verdict": "fail" if failed else "pass", "failed": failed, "threshold": 1 - self.confidence}
        reason = f"an estimate needs resampling; this audit sees only {observed}"
        return {**asdict(bound), **verdict, "epsilon": stated, "conformance": {}, "no_interval": reason}

    def _noisy_counts(self, mechanism: MaskedCounts, honest: int | None) -> Callable[[int, int], npt.NDArray[np.int64]]:
        """Returns a function that adds the noise of the honest members to a true count, as peers draw it."""
        group = mechanism.group(self.size)
        numbers = itertools.count()
        drawn = self._counting(self.trials)
        members = group.honest if honest is None else honest
        if not 1 <= members <= self.size:
            raise ConfigurationError(f"{members} given; it must be from 1 to {self.size}", field="honest")

        def draw(true: int, rounds: int) -> npt.NDArray[np.int64]:
            number = next(numbers)
            total = np.full(rounds, true)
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
