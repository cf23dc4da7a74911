"""Audits one cluster, for both ``audit`` and ``measure``. The code under test decides the method.

| code under test | lower bound and verdict | interval |
|---|---|---|
| resampling on the population engine | many plain rounds | umbrella sampling |
| real peers, on ``virtual`` or ``processes`` | a few rounds, and ``small_clusters`` | their flip rate |
| resampling with a pool that lacks some members | the same, for the score of ``auditing.pools`` | the same |
| resampling with more than two classes | many plain rounds, for the score of ``auditing.many_classes`` | none |
| masked counts | one noisy count | none |
| any other mechanism | an attack that is learned from its rounds | none |

A user's class with ``sample`` can be either the first or the last kind, and ``variant_audit`` finds out which.

The ``verdict`` of a record says only whether a check has failed. ``auditing.verdicts`` decides the one that users see.
"""

import itertools
from collections.abc import Callable
from dataclasses import asdict, dataclass, replace
from typing import Any

import numpy as np
import numpy.typing as npt

from p2p_labeldp.accounting import cluster, one_pool
from p2p_labeldp.accounting.views import FullCluster, views
from p2p_labeldp.auditing import audit as audits
from p2p_labeldp.auditing import caveats, many_classes, peer_checks, pools
from p2p_labeldp.auditing.conformance import SIGNIFICANCE
from p2p_labeldp.auditing.epsilon_estimates.estimate import EpsilonEstimate, NoInterval, NoUpperEnd
from p2p_labeldp.auditing.epsilon_estimates.flip_rate import by_flip_rate
from p2p_labeldp.auditing.epsilon_estimates.umbrella import by_umbrella_sampling
from p2p_labeldp.auditing.learned_attack.bound import learned_bound
from p2p_labeldp.auditing.lower_bound import LowerBound, lower_bound
from p2p_labeldp.auditing.mechanism import CHUNK, AuditedMechanism, Sampler
from p2p_labeldp.auditing.noisy_counts import audit_count
from p2p_labeldp.auditing.observations import Array, DrawsOnes, DrawsRounds
from p2p_labeldp.engines import population_source
from p2p_labeldp.engines.peer_source import NetworkSource
from p2p_labeldp.engines.population_source import PoolSource
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.measuring.computing import small_clusters
from p2p_labeldp.mechanisms.interface import LabelMechanism
from p2p_labeldp.mechanisms.masked_counts import MaskedCounts
from p2p_labeldp.randomness import ShareWords

RELEASES = 20_000
"""Default number of trials of a mechanism with ``release``. One takes 0.07 to 0.4 ms, and the search adds six."""
_SEES_ONLY = "an estimate needs resampling; this audit sees only {}"
_ROUND_NUMBERS = 1 << 10
"""Round numbers reserved for each size of a sweep. Its audit uses three."""
_Findings = tuple[audits.Audit, EpsilonEstimate, str | None]  # the last is the caveat


def silent(text: str) -> None:
    """Default progress callback, which does nothing."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ClusterAudit:
    """The settings of an audit. The fields are the arguments of ``audit``.

    ``in_sweep`` says that other sizes have the same seed. The plain rounds then get random numbers of their own.
    ``pool`` is None if all members are in the pool. Real peers run so many ``small_clusters`` after the trials.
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
    small_clusters: int = 0

    def of_resampling(self, code: NetworkSource | None, flip: float) -> tuple[audits.Audit, dict[str, Any]]:
        """Returns the audit, and its record with the exact ``epsilon``, the estimate, and a verdict on both.

        Args:
            code: Real peers, or None for the population engine.
            flip: Flip probability that the code states.

        Raises:
            ConfigurationError: No report was observed, so that the audit could only pass.
        """
        delta = audits.default_delta(self.size) if self.delta is None else self.delta
        if isinstance(code, NetworkSource):
            audit, estimate, caveat = self._of_peers(code, flip, delta)
            record: dict[str, Any] = {"steps": 0, "adversary": code.adversary, "small_clusters": self.small_clusters}
        else:
            audit, estimate, caveat = self._of_arrays(flip, delta)
            record = {"steps": self.steps}
        if self.pool is None:
            exact = cluster.epsilon(cluster_size=self.size, flip_probability=flip, delta=delta)
        else:
            exact = one_pool.epsilon(cluster_size=self.size, pool=self.pool, flip_probability=flip, delta=delta)
        record |= {**estimate.record(), "epsilon": exact, "pool": self.pool, **audit.record()}
        if estimate.certain > exact:
            record |= {"verdict": "fail", "failed": [*record["failed"], "epsilon"]}
        return audit, record | {"caveat": caveat}

    def _of_arrays(self, flip: float, delta: float) -> _Findings:
        if self.pool is None:
            engine = self._engine(flip, drawn=self._counting(self.trials))
            audit = self.of_plain_rounds(engine.draw_ones, engine.draw_rounds, flip, delta)
            return audit, *self.estimated(engine, audit, flip)
        source = PoolSource(self._engine(flip), self.pool)
        audit = self._of_pool(source, self.pool, flip, delta)
        return audit, *self.estimated(source, audit, flip)

    def of_plain_rounds(self, ones: DrawsOnes, whole: DrawsRounds, flip: float, delta: float) -> audits.Audit:
        """Runs the attack that is best on resampling, and tests whether the rounds have its distribution."""
        at: dict[str, Any] = {"delta": delta, "confidence": self.confidence, "trials": self.trials}
        return audits.audit(ones, cluster_size=self.size, flip_probability=flip, draw_rounds=whole, **at)

    def estimated(self, code: AuditedMechanism, audit: audits.Audit, flip: float) -> tuple[EpsilonEstimate, str | None]:
        """Returns the estimate by umbrella sampling, unless the ``audit`` contradicts it, and the caveat."""
        size = self.size
        at: dict[str, Any] = {"delta": audit.bound.delta, "confidence": self.confidence}
        rng = np.random.default_rng([self.seed, size, 2])
        try:
            estimate = by_umbrella_sampling(
                code, cluster_size=size, steps=self.steps, rng=rng, progress=self.progress, pool=self.pool, **at
            )
            _check_against_bound(estimate, audit)
        except NoUpperEnd as reason:
            return EpsilonEstimate(no_interval=str(reason)), caveats.MAY_BE_INFINITE
        except NoInterval as reason:
            return EpsilonEstimate(no_interval=str(reason)), self._caveat_of_plain_rounds(audit, flip)
        return estimate, None

    def _caveat_of_plain_rounds(self, audit: audits.Audit, flip: float) -> str | None:
        shown = pools.expected_shown_members(cluster_size=self.size, pool=self.pool or self.size)
        one_data_set = self.trials // 2  # each has tests of its own
        return caveats.of_counted_flips(one_data_set * shown, flip, threshold=audit.conformance.threshold)

    def _of_peers(self, peers: NetworkSource, flip: float, delta: float) -> _Findings:
        at: dict[str, Any] = {"delta": delta, "confidence": self.confidence}
        rows = peers.whole_rounds(self.trials)
        small = small_clusters.source_beside(peers)
        first_rounds = rows // peers.clusters
        all_rounds = first_rounds + self.small_clusters // small.clusters
        show_round = peers.playing
        peers = replace(peers, playing=lambda number, _: show_round(number, all_rounds))
        small = replace(small, playing=lambda number, _: show_round(first_rounds + number, all_rounds))

        if self.pool is None:
            seen = peers.observe(audits.labels_of_peers(rows, self.size))
            audit = audits.audit_of_peers(seen.rounds, flip_probability=flip, **at)
        else:
            attack, neighbours = self._pool_attack(self.pool, flip, delta)
            seen = peers.observe(np.resize([*neighbours, np.ones_like(neighbours[0])], (rows, self.size)))
            assert seen.rounds.reports is not None
            fewer, more = (pools.counts_of(seen.rounds.reports[first::3]) for first in range(2))
            audit = pools.audit_pool(attack, (fewer, more), seen.rounds, flip_probability=flip, **at)
        try:
            if audit.conformance.failed:
                raise NoInterval("the peers failed a conformance test")
            estimate = by_flip_rate(seen.rounds, seen.words, pool=self.pool, **at)
            _check_against_bound(estimate, audit)
        except NoInterval as reason:
            estimate = EpsilonEstimate(no_interval=str(reason))

        # after the estimate, which then still shows how much a wrong flip probability reveals
        audit = audit.with_tests(peer_checks.p_values(seen))
        if not seen.has_reports and not audit.conformance.failed:
            raise ConfigurationError(
                f"no peer reported in {rows} trials, so there is nothing to audit; use more trials, or lose fewer"
                " messages or members",
                field="trials",
            )
        caveat = caveats.FEW_FLIPS if estimate.no_interval else None
        if self.small_clusters:
            rare_cases = small.observe(small_clusters.labels(self.small_clusters))
            audit = audit.with_tests(peer_checks.p_values(rare_cases))
            if not rare_cases.has_reports:
                caveat = caveat or caveats.NO_RARE_CASES
        if not peer_checks.ON_ANY_NETWORK.issubset(audit.conformance.p_values):
            caveat = caveat or caveats.NOTHING_SEEN
        return audit, estimate, caveat

    def _pool_attack(self, pool: int, flip: float, delta: float) -> tuple[pools.PoolAttack, Array]:
        """Returns the best attack on a pool, and the true labels of its two data sets, shape (2, size)."""
        attack = pools.expected_pool_attack(cluster_size=self.size, pool=pool, flip_probability=flip, delta=delta)
        return attack, (np.arange(self.size) < attack.event.ones + np.arange(2)[:, None]).astype(np.uint8)

    def _of_pool(self, code: PoolSource, pool: int, flip: float, delta: float) -> audits.Audit:
        """Runs the plain rounds of a pool with arrays."""
        attack, neighbours = self._pool_attack(pool, flip, delta)
        counts = self._count_reports(code, neighbours[:, :pool], pools.counts_of)
        rounds = code.draw_rounds(labels=audits.nobody_or_everybody(self._whole_round_count, self.size))
        return pools.audit_pool(attack, counts, rounds, flip_probability=flip, delta=delta, confidence=self.confidence)

    def of_classes(self, flip: float, classes: int) -> tuple[audits.Audit, dict[str, Any]]:
        """Like ``of_resampling``, for more than two classes on the population engine. ``epsilon`` is an upper bound."""
        delta = audits.default_delta(self.size) if self.delta is None else self.delta
        at: dict[str, Any] = {"flip_probability": flip, "delta": delta}
        full = FullCluster(cluster_size=self.size, flip_probability=flip, num_classes=classes)
        stated = views(full, delta=delta, colluders=())[0].epsilon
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
        record["no_interval"] = "an estimate needs two classes"
        return audit, record | {"caveat": self._caveat_of_plain_rounds(audit, flip)}

    def _count_reports(
        self, code: AuditedMechanism, neighbours: Array, counts_of: Callable[[Array], Array]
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

    def of_stated(self, mechanism: LabelMechanism, *, honest: int | None = None) -> dict[str, Any]:
        """Returns the record of a mechanism with ``release``. It fails if the bound is above the stated epsilon.

        Masked counts get the noise of ``honest`` members; by default the fewest that the guarantee allows for.
        """
        delta = self.delta or 0.0
        if isinstance(mechanism, MaskedCounts):
            draw = self._noisy_counts(mechanism, honest)
            bound = audit_count(draw, trials=self.trials, delta=delta, confidence=self.confidence)
            return judged(bound, mechanism.epsilon) | {"no_interval": _SEES_ONLY.format("one noisy count")}
        bound, attack = self.attacked(Sampler(mechanism), delta)
        reason = _SEES_ONLY.format("the released labels of one cluster")
        return judged(bound, mechanism.epsilon) | {"attack": attack, "no_interval": reason}

    def attacked(self, mechanism: AuditedMechanism, delta: float) -> tuple[LowerBound, str]:
        """Returns the bound of an attack that is learned from the mechanism's rounds, and that attack in words."""
        return learned_bound(
            mechanism,
            cluster_size=self.size,
            trials=self.trials,
            rng=np.random.default_rng([self.seed, self.size, 4]),
            delta=delta,
            confidence=self.confidence,
            progress=self.progress,
        )

    def attacked_resampling(self, flip: float, classes: int, delta: float) -> LowerBound:
        """Returns the bound of ``attacked`` for built-in resampling, to set beside that of a variant."""
        renamed = replace(self, progress=lambda text: self.progress(f"resampling: {text}"))
        return renamed.attacked(self._engine(flip, classes=classes), delta)[0]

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
            self.progress(f"{done:,} of {total:,} rounds")

        return drawn


def _check_against_bound(estimate: EpsilonEstimate, audit: audits.Audit) -> None:
    if audit.bound.epsilon_lower > (estimate.epsilon_measured_high or 0.0):
        raise NoInterval("plain rounds prove a larger epsilon than this method found")


def judged(bound: LowerBound, stated: float | None) -> dict[str, Any]:
    """Returns the record of a lower bound. Its verdict is ``fail`` if the bound is above the ``stated`` epsilon."""
    is_refuted = stated is not None and bound.epsilon_lower > stated
    record: dict[str, Any] = asdict(bound) | {"epsilon": stated, "conformance": {}, "threshold": 1 - bound.confidence}
    record |= {"verdict": "fail" if is_refuted else "pass", "failed": ["epsilon"] if is_refuted else []}
    return record | {"caveat": None if stated is None else caveats.of_bound(bound, stated)}
