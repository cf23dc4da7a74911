"""The round of an experiment on one of three engines: processes, the virtual network, or arrays.

The population engine also runs the trusted shuffler and the central mechanisms, which peers cannot run.
"""

import threading
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass, replace
from typing import Protocol

import numpy as np

from p2p_labeldp.accounting.planning import RosterPlan
from p2p_labeldp.accounting.views import PERMUTE
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.engines import population, population_pools, table, virtual
from p2p_labeldp.engines.interface import EngineResult, draw_leaving
from p2p_labeldp.engines.phase_lengths import Pace
from p2p_labeldp.engines.placement import Placement
from p2p_labeldp.engines.processes import fitting
from p2p_labeldp.events import Committed, Counted, Event, Outcome
from p2p_labeldp.experiment import central_release, conditions, training
from p2p_labeldp.experiment.guarantees import guarantees_of
from p2p_labeldp.experiment.preparation import PreparedRun
from p2p_labeldp.mechanisms.masked_counts import nearest_distributions
from p2p_labeldp.migrations.pickled_names import add_former_names
from p2p_labeldp.protocol.roster import plan_for, plan_together
from p2p_labeldp.protocol.round_outcome import Collected, CollectedRoster, Evidence
from p2p_labeldp.results import round_guarantees
from p2p_labeldp.results.mechanism_guarantees import AnyMechanism
from p2p_labeldp.results.result import ConditionsResult, NoisyReports, count_outcomes
from p2p_labeldp.results.statement import Engine, StatementInputs


class Progress(Protocol):
    """Receives the progress of an experiment. One thread calls ``playing``, ``happened``, then ``learning``."""

    def playing(self, *, peers: int, clusters: int, engine: str, pace: Pace) -> None:
        """Called when the round begins."""

    def happened(self, event: Event) -> None:
        """Called with each event. The engine ``population`` passes none on, because it has no peers."""

    def learning(self) -> None:
        """Called when the round is over and training begins."""


class NoProgress:
    """Ignores all progress."""

    def playing(self, *, peers: int, clusters: int, engine: str, pace: Pace) -> None: ...
    def happened(self, event: Event) -> None: ...
    def learning(self) -> None: ...


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class RoundResult:
    """Result of a round on any engine."""

    events: Iterable[Event]
    outcomes: dict[str, int]
    rosters: list[CollectedRoster]
    noisy: NoisyReports
    seconds: dict[str, float]
    messages: int | None = None
    bytes: int | None = None
    evidence: Evidence | None = None
    keys: Keys | None = None
    """The learner's keys; None on engines without secret keys."""
    counted: Sequence[Counted] = ()
    conditions: ConditionsResult | None = None
    peer_processes: int | None = None
    pool_sizes: Sequence[int] = ()
    """Size of each cluster's pool on the engine ``population``. The other engines have it in their events."""
    placement: Placement | None = None


def starting(engine: str) -> AbstractContextManager[None]:
    """Starts what the engine can start before the round is prepared, for one ``play`` in the block."""
    if not table.named(engine).has_processes:
        return nullcontext()
    from p2p_labeldp.engines.processes import launcher
    from p2p_labeldp.runtime.processes import supervisor

    return supervisor.started_early(launcher.LEARNER, launcher.ZYGOTE)


def expected_pace(prepared: PreparedRun) -> Pace:
    """Returns the pace of a round that starts now. Its peers share processes if the computer is too small for them."""
    if not table.named(prepared.engine).has_processes:
        return prepared.pace
    processes = fitting.expected_processes(len(prepared.local_round), prepared.local_round.peers_per_process)
    return replace(prepared.pace, processes=processes)


def play(prepared: PreparedRun, progress: Progress) -> RoundResult:
    """Runs the round on the chosen engine."""
    engine = table.named(prepared.engine)
    if not engine.has_peers:
        return (
            _run_on_population(prepared)
            if prepared.mechanism is None
            else _run_central_mechanism(prepared, prepared.mechanism)
        )
    if engine.has_processes:
        played = _run_on_processes(prepared, progress)
    else:
        played = virtual.play(prepared.local_round, on_event=progress.happened)
    return RoundResult(
        events=played.events,
        outcomes=count_outcomes(played.events, len(prepared.local_round)),
        rosters=list(played.collected.rosters),
        noisy=noisy_of(prepared, played.collected),
        seconds=played.seconds,
        messages=played.messages,
        bytes=played.bytes,
        evidence=played.collected.evidence,
        keys=Keys(played.collected.identity) if played.collected.identity else None,
        counted=played.collected.counted,
        conditions=conditions.effects(prepared, played),
        peer_processes=played.peer_processes,
        placement=played.placement,
    )


def _run_on_processes(prepared: PreparedRun, progress: Progress) -> EngineResult:
    """Runs the round with processes, and computes its guarantees as soon as a peer has accepted its roster.

    The guarantees depend only on the cluster sizes and are cached. The accounting after the round reuses them if all
    peers joined, and otherwise computes the guarantees of the actual rosters.
    """
    from p2p_labeldp.engines.processes import launcher  # needs aiohttp, which takes half a second to import

    accounting = threading.Thread(target=_account_for_plans, args=(prepared,), daemon=True)

    def happened(event: Event) -> None:
        if isinstance(event, Committed) and accounting.ident is None and prepared.mechanism is None:
            accounting.start()
        progress.happened(event)

    played = launcher.play(prepared.local_round, on_event=happened)
    if accounting.ident is not None:
        accounting.join()
    return played


def _account_for_plans(prepared: PreparedRun) -> None:
    parameters = prepared.parameters
    rosters = [
        CollectedRoster.of(cluster, plan_for(size, parameters), parameters.adversary)
        for cluster, size in enumerate(prepared.sizes.tolist())
        if size >= max(2, parameters.minimum_size)
    ]
    guarantees_of(prepared, rosters, ())


def basis_of(prepared: PreparedRun, played: RoundResult) -> StatementInputs:
    """Returns the rosters, keys and other data that are needed to write ``guarantee.json``."""
    return StatementInputs(
        engine=Engine(prepared.engine),
        num_classes=len(prepared.split.label_space),
        rosters=played.rosters,
        evidence=played.evidence,
        keys=played.keys,
    )


def reports_of(collected: Collected, width: int, names: tuple[str, ...] | None) -> NoisyReports:
    """Returns the learner's reports of flipped labels as arrays. Each has ``width`` features."""
    reports = collected.reports
    return NoisyReports(
        peers=[report.peer for report in reports],
        clusters=np.array([report.cluster for report in reports], dtype=np.int64),
        features=np.array([report.features for report in reports], dtype=np.float64).reshape(len(reports), width),
        labels=np.array([report.label for report in reports], dtype=np.int64),
        flips={roster.cluster: roster.flip_probability for roster in collected.rosters},
        names=names,
    )


def noisy_of(prepared: PreparedRun, collected: Collected) -> NoisyReports:
    """Returns the learner's reports as arrays. With masked counts, each report also gets a soft training target: the
    label distribution estimated from its cluster's noisy counts."""
    noisy = reports_of(collected, prepared.local_round.features.shape[1], prepared.split.feature_names)
    if not collected.counted:
        return noisy
    counts = np.zeros((len(prepared.sizes), len(prepared.split.label_space)), dtype=np.int64)
    for counted in collected.counted:
        counts[counted.cluster] = counted.counts
    distributions = nearest_distributions(counts, np.bincount(noisy.clusters, minlength=len(counts)))
    return replace(noisy, counts=counts, targets=distributions[noisy.clusters], flips=None)


def plan_rosters(prepared: PreparedRun, sizes: Sequence[int]) -> list[RosterPlan]:
    """Returns the flips and the other privacy parameters that the round gives clusters of these sizes."""
    parameters = prepared.parameters
    if prepared.config.exchange.kind == PERMUTE:
        target = parameters.target_epsilon
        flip = parameters.flip_probability
        return [round_guarantees.plan_for_permutation(size, target, flip, len(parameters.classes)) for size in sizes]
    plan_together(sizes, parameters)
    return [plan_for(size, parameters) for size in sizes]


def _run_on_population(prepared: PreparedRun) -> RoundResult:
    """Runs the round as arrays. Its peers leave, abstain and report as they would on a network."""
    began = time.monotonic()
    local = prepared.local_round
    exchange = prepared.config.exchange.kind
    parameters = local.parameters
    classes = len(local.parameters.classes)
    plans = plan_rosters(prepared, prepared.sizes.tolist())
    adversary = None if exchange == PERMUTE else parameters.adversary
    flips = [plan.flip_probability for plan in plans]
    played = population.play(
        local.labels, prepared.clusters, flips, seed=local.seed, exchange=exchange, num_classes=classes
    )
    rosters = [CollectedRoster.of(cluster, plan, adversary) for cluster, plan in enumerate(plans)]
    pooled = population_pools.agree(played, rosters, minimum_size=parameters.minimum_size, leaving=draw_leaving(local))
    reporters = pooled.reporters
    return RoundResult(
        events=LazyEvents(pooled.events),
        outcomes=pooled.count_outcomes(),
        rosters=rosters,
        noisy=NoisyReports(
            peers=reporters.tolist(),
            clusters=played.clusters[reporters],
            features=local.features[reporters],
            labels=played.reports[reporters].astype(np.int64),
            flips=dict(enumerate(flips)),
            names=prepared.split.feature_names,
        ),
        seconds={"round": time.monotonic() - began},
        conditions=conditions.effects_on_arrays(prepared, pooled),
        pool_sizes=pooled.best_pools,
    )


def _run_central_mechanism(prepared: PreparedRun, mechanism: AnyMechanism) -> RoundResult:
    """Releases all labels at once. No peer abstains, because none waits for another."""
    began = time.monotonic()
    local = prepared.local_round
    risks = training.has_risks(prepared)
    played = central_release.play(
        mechanism, local.labels, prepared.clusters, seed=local.seed, features=local.features, risks=risks
    )
    noisy = prepared.reported(played.labels)
    return RoundResult(
        events=LazyEvents(played.events),
        outcomes={Outcome.REPORTED.value: len(local)},
        rosters=[],
        noisy=replace(noisy, targets=played.targets, counts=played.counts, feature_sums=played.feature_sums),
        counted=played.counted(),
        seconds={"round": time.monotonic() - began},
    )


@dataclass(frozen=True, slots=True, eq=False)
class LazyEvents:
    """Iterable that creates a round's events on demand, because a million peers have four million events."""

    generate: Callable[[], Iterator[Event]]

    def __iter__(self) -> Iterator[Event]:
        return self.generate()


add_former_names(__name__)  # migration: pickles name definitions that were here
