"""The round of an experiment on one of three engines: processes, the virtual network, or arrays.

The population engine also runs the trusted shuffler and the central mechanisms, which peers cannot run.
"""

from __future__ import annotations

import sys
import threading
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass
from functools import partial
from typing import Any, Protocol

import numpy as np
import numpy.typing as npt

from p2p_labeldp.accounting.views import PERMUTE
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.engines import population, table, virtual
from p2p_labeldp.engines.interface import EngineResult
from p2p_labeldp.engines.phase_lengths import Pace
from p2p_labeldp.events import Committed, Counted, Ended, Event, Outcome, Reason
from p2p_labeldp.experiment import central_release, conditions, training
from p2p_labeldp.experiment.preparation import PreparedRun
from p2p_labeldp.mechanisms.masked_counts import nearest_distributions
from p2p_labeldp.protocol.roster import plan_for, plan_together
from p2p_labeldp.protocol.round_outcome import Collected, CollectedRoster, Evidence
from p2p_labeldp.results import round_guarantees
from p2p_labeldp.results.central_mechanisms import AnyMechanism
from p2p_labeldp.results.result import ConditionsResult, NoisyReports, count_outcomes
from p2p_labeldp.results.statement import Engine, StatementInputs


class Progress(Protocol):
    """Receives the progress of an experiment. One thread calls ``playing``, ``happened``, then ``learning``."""

    def playing(self, *, peers: int, clusters: int, engine: str, pace: Pace) -> None:
        """Called when the round begins."""
        ...

    def happened(self, fact: Event) -> None:
        """Called with each event. Only the engine ``processes`` passes events on during the round."""
        ...

    def learning(self) -> None:
        """Called when the round is over and training begins."""
        ...


class NoProgress:
    """Ignores all progress."""

    def playing(self, *, peers: int, clusters: int, engine: str, pace: Pace) -> None: ...
    def happened(self, fact: Event) -> None: ...
    def learning(self) -> None: ...


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class RoundResult:
    """Result of a round on any engine."""

    facts: Iterable[Event]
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


def starting(engine: str) -> AbstractContextManager[None]:
    """Starts what the engine can start before the round is prepared, for one ``play`` in the block."""
    if sys.platform == "win32":  # the engine is refused there
        return nullcontext()
    if not table.named(engine).has_processes:
        return nullcontext()
    from p2p_labeldp.engines.processes import launcher, supervisor

    return supervisor.started_early(launcher.LEARNER, launcher.ZYGOTE)


def play(prepared: PreparedRun, progress: Progress) -> RoundResult:
    """Runs the round on the chosen engine."""
    return _peers(prepared, progress) if table.named(prepared.engine).has_peers else _population(prepared)


def _peers(prepared: PreparedRun, progress: Progress) -> RoundResult:
    """Runs the round with peers that exchange messages."""
    played = (
        _processes(prepared, progress) if table.named(prepared.engine).has_processes else virtual.play(prepared.study)
    )
    return RoundResult(
        facts=played.facts,
        outcomes=count_outcomes(played.facts, len(prepared.study)),
        rosters=list(played.collected.rosters),
        noisy=noisy_of(prepared, played.collected),
        seconds=played.seconds,
        messages=played.messages,
        bytes=played.bytes,
        evidence=played.collected.evidence,
        keys=Keys(played.collected.identity) if played.collected.identity else None,
        counted=played.collected.counted,
        conditions=conditions.effects(prepared, played),
    )


def _processes(prepared: PreparedRun, progress: Progress) -> EngineResult:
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

    played = launcher.play(prepared.study, on_fact=happened)
    if accounting.ident is not None:
        accounting.join()
    return played


def _account_for_plans(prepared: PreparedRun) -> None:
    config, terms = prepared.config, prepared.study.terms
    rosters = [
        CollectedRoster.of(cluster, plan_for(size, terms))
        for cluster, size in enumerate(prepared.sizes.tolist())
        if size >= max(2, terms.minimum_size)
    ]
    clusters = round_guarantees.of_clusters(rosters, config, len(terms.classes))
    round_guarantees.of_views(rosters, clusters, config, len(terms.classes))


def basis_of(prepared: PreparedRun, played: RoundResult) -> StatementInputs:
    """Returns the rosters, keys and other data that are needed to write ``guarantee.json``."""
    return StatementInputs(
        engine=Engine(prepared.engine),
        num_classes=len(prepared.split.label_space),
        rosters=played.rosters,
        evidence=played.evidence,
        keys=played.keys,
    )


def noisy_of(prepared: PreparedRun, collected: Collected) -> NoisyReports:
    """Returns the learner's reports as arrays. With masked counts, each report also gets a soft training target: the
    label distribution estimated from its cluster's noisy counts."""
    reports, width = collected.reports, prepared.study.features.shape[1]
    clusters, counts, targets = np.array([report.cluster for report in reports], dtype=np.int64), None, None
    if collected.counted:
        counts = np.zeros((len(prepared.sizes), len(prepared.split.label_space)), dtype=np.int64)
        for counted in collected.counted:
            counts[counted.cluster] = counted.counts
        targets = nearest_distributions(counts, np.bincount(clusters, minlength=len(counts)))[clusters]
    return NoisyReports(
        peers=[report.peer for report in reports],
        clusters=clusters,
        counts=counts,
        targets=targets,
        features=np.array([report.features for report in reports], dtype=np.float64).reshape(len(reports), width),
        labels=np.array([report.label for report in reports], dtype=np.int64),
        flips=None if collected.counted else {roster.cluster: roster.flip_probability for roster in collected.rosters},
        names=prepared.split.feature_names,
    )


def _population(prepared: PreparedRun) -> RoundResult:
    """Runs the round as arrays. A cluster below the minimum size abstains, as its peers would on a network."""
    if prepared.mechanism is not None:
        return _central(prepared, prepared.mechanism)
    terms, study, exchange = prepared.study.terms, prepared.study, prepared.config.exchange.kind
    began = time.monotonic()
    if exchange != PERMUTE:
        plan_together(prepared.sizes.tolist(), terms)
    rosters = []
    for cluster, size in enumerate(prepared.sizes.tolist()):
        if exchange == PERMUTE:
            plan = round_guarantees.plan_for_permutation(
                size, terms.target_epsilon, terms.flip_probability, len(terms.classes)
            )
        else:
            plan = plan_for(size, terms)
        rosters.append(CollectedRoster.of(cluster, plan))
    flips = [roster.flip_probability for roster in rosters]
    played = population.play(
        study.labels,
        prepared.clusters,
        flips,
        seed=study.seed,
        exchange=exchange,
        num_classes=len(terms.classes),
    )
    taking_part = (prepared.sizes >= terms.minimum_size)[prepared.clusters]
    reporters = np.flatnonzero(taking_part)
    counts = {Outcome.REPORTED.value: len(reporters), Outcome.ABSTAINED.value: len(taking_part) - len(reporters)}
    return RoundResult(
        facts=_LazyEvents(partial(_population_events, played, taking_part)),
        outcomes={name: count for name, count in counts.items() if count},
        rosters=rosters,
        noisy=NoisyReports(
            peers=reporters.tolist(),
            clusters=played.clusters[reporters],
            features=study.features[reporters],
            labels=played.reports[reporters].astype(np.int64),
            flips=dict(enumerate(flips)),
            names=prepared.split.feature_names,
        ),
        seconds={"round": time.monotonic() - began},
    )


def _central(prepared: PreparedRun, mechanism: AnyMechanism) -> RoundResult:
    """Releases all labels at once. No peer abstains, because none waits for another."""
    began, study = time.monotonic(), prepared.study
    played = central_release.play(
        mechanism,
        study.labels,
        prepared.clusters,
        seed=study.seed,
        features=study.features,
        risks=training.has_risks(prepared),
    )
    return RoundResult(
        facts=_LazyEvents(played.facts),
        outcomes={Outcome.REPORTED.value: len(study)},
        rosters=[],
        noisy=NoisyReports(
            peers=range(len(study)),
            clusters=played.clusters,
            features=study.features,
            labels=played.labels,
            targets=played.targets,
            names=prepared.split.feature_names,
            counts=played.counts,
            feature_sums=played.feature_sums,
        ),
        counted=played.counted(),
        seconds={"round": time.monotonic() - began},
    )


@dataclass(frozen=True, slots=True, eq=False)
class _LazyEvents:
    """Iterable that creates a round's events on demand, because a million peers have four million events."""

    generate: Callable[[], Iterator[Event]]

    def __iter__(self) -> Iterator[Event]:
        return self.generate()


def _population_events(played: population.Round, taking_part: npt.NDArray[np.bool_]) -> Iterator[Event]:
    for event in played.facts():
        # The selected member is in the same cluster, so both ends of an answer take part or neither does.
        assert isinstance(event.peer, int)
        if taking_part[event.peer]:
            yield event
        elif isinstance(event, Ended):
            yield Ended(peer=event.peer, outcome=Outcome.ABSTAINED, reason=Reason.CLUSTER_TOO_SMALL)


Release = Callable[[npt.NDArray[np.integer[Any]]], npt.NDArray[np.integer[Any]]]
"""Maps the true labels of one cluster, shape (s,), to the labels that its members report."""


def released(prepared: PreparedRun, release: Release) -> NoisyReports:
    """Applies ``release`` to the true labels of each cluster, and returns the results as reports. No round is run."""
    labels = prepared.study.labels
    reported = np.empty(len(labels), dtype=np.int64)
    for cluster in range(len(prepared.sizes)):
        members = np.flatnonzero(prepared.clusters == cluster)
        reported[members] = release(labels[members])
    return NoisyReports(
        peers=list(range(len(labels))), clusters=prepared.clusters, features=prepared.study.features, labels=reported
    )
