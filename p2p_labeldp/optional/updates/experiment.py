"""Runs private federated learning from configuration to result.

The number of peers, the initial model and the held-out rows are public. The mean and standard deviation of these rows
standardise the features. A peer's features and label are both protected. ``guarantees`` computes two guarantees, each
against its own adversary.
"""

import hashlib
from collections.abc import Callable, Collection
from dataclasses import dataclass
from typing import Any, NamedTuple

import msgspec
import numpy as np

from p2p_labeldp import randomness
from p2p_labeldp.config import Config, Updates, config_hash, unused_keys
from p2p_labeldp.config.origins import Origin, default_of, with_value
from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.config.uses import Use
from p2p_labeldp.data import datasets
from p2p_labeldp.data.datasets import Split
from p2p_labeldp.data.datasets.split import constant_accuracy, require_held_out
from p2p_labeldp.data.user_tables import TableReading
from p2p_labeldp.engines import table
from p2p_labeldp.engines.processes import check_engine as check_engine
from p2p_labeldp.engines.processes import fitting
from p2p_labeldp.errors import ConfigurationError, renaming_field
from p2p_labeldp.events import Event
from p2p_labeldp.experiment import repeat_check
from p2p_labeldp.optional.updates import given_limits, guarantees, masking, table_settings, table_split
from p2p_labeldp.optional.updates.accounting.epsilon import (
    PeerLedger,
    Rounds,
    SideBySide,
    safe_projection,
    shrunk_share,
    side_by_side,
)
from p2p_labeldp.optional.updates.engines import population, virtual
from p2p_labeldp.optional.updates.engines.interface import (
    PUBLIC_SEED,
    FederationTerms,
    Trained,
    UpdateStudy,
    standardised,
)
from p2p_labeldp.optional.updates.engines.masked import MaskedRun
from p2p_labeldp.optional.updates.mechanisms.masked_average import MaskedAverage
from p2p_labeldp.optional.updates.mechanisms.norms import Vector
from p2p_labeldp.optional.updates.mechanisms.separated import Separated
from p2p_labeldp.optional.updates.models import regression
from p2p_labeldp.optional.updates.models.regression import Model
from p2p_labeldp.optional.updates.protocol.manifest import LARGEST_PARAMETER, MAX_DIMENSION
from p2p_labeldp.optional.updates.public_rows import PublicRows
from p2p_labeldp.optional.updates.result import Accuracy, FederatedResult
from p2p_labeldp.optional.updates.shared_result import Finished, finished
from p2p_labeldp.optional.updates.table_split import TableSplit
from p2p_labeldp.results.statement import Engine

ENGINES = table.ENGINES
ROUND_SECONDS = 60.0
ROUND_SECONDS_A_PEER = 0.3
"""Longest duration of a round, in seconds. It is long because a peer that is late on a busy computer would be missing
in the model. A peer that is gone delays one round only."""
POLLS_A_SECOND = 200.0
"""Target rate of polls of all peers together, per second, on the processes engine, where polls cost CPU time."""
VIRTUAL_POLL_SECONDS = 0.5


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class Prepared:
    """A run that is ready to start.

    Args:
        engine: One of ``ENGINES``.
        split: Training rows, one per peer, and held-out rows.
        mechanism: Mechanism with which each peer privatises its update.
        planned: Inputs of privacy accounting: population, sampling rate, number of rounds and clipping norm.
        noise: Noise that the central target requires, and noise that is used.
        shrunk_share: Worst-case probability that a report is clipped to the norm ``projection``.
        study: Input of the engines.
        masked: With ``updates.masked``, what the peers run in place of ``mechanism``.
        own: The user's table; None for a built-in data set.
    """

    config: Config
    engine: str
    split: Split
    model: Model
    mechanism: Separated
    planned: Rounds
    noise: SideBySide
    shrunk_share: float
    study: UpdateStudy
    masked: MaskedAverage | None = None
    own: TableSplit | None = None

    @property
    def public(self) -> PublicRows:
        """The unprotected rows, and the encoding that was taken from them."""
        if self.own is not None:
            return self.own.public
        split = self.split
        parameters = self.study.terms
        rows = PublicRows.of_arrays(
            split.test_features, split.test_labels, classes=parameters.classes, source="held-out rows"
        )
        return msgspec.structs.replace(rows, shift=parameters.shift, scale=parameters.scale)

    def check_processes(self) -> None:
        """Refuses to run a large table with a process for each row. A deployment has its own limits."""
        if self.own is not None:
            fitting.check_processes(self.engine, peers=len(self.study), packed=self.study.peers_per_process)

    @property
    def notes(self) -> list[str]:
        """Lines for the screen on how a user's table was read. None of them depends on a protected cell."""
        return [] if self.own is None else self.own.notes

    @property
    def brief_notes(self) -> list[str]:
        """Like ``notes``, with one line for many notes on how columns are read."""
        return [] if self.own is None else self.own.brief_notes

    @property
    def warnings(self) -> list[str]:
        """Warnings about the configuration, one line each."""
        lines = []
        if self.shrunk_share > 0:
            lines.append(
                f"up to {self.shrunk_share:.3g} of the reports are clipped, which biases averages; updates.projection"
                f" {safe_projection(self.mechanism):.6g} clips none"
            )
        budget = self.config.updates.budget
        report_epsilon = self.mechanism.epsilon
        if PeerLedger(epsilon=report_epsilon, budget=budget).spent_up:
            lines.append(f"updates.budget {budget:g} is below the {report_epsilon:g} of one report, so no peer reports")
        if self.noise.reduced:
            lines.append(
                f"sigma {self.noise.sigma:.4g} is below the {self.noise.honest_sigma:.4g} that a central epsilon of"
                f" {self.config.updates.central_epsilon:g} requires; the result states the actual guarantee"
            )
        settings = self.config.updates
        reached_epsilon = self.noise.stated.epsilon
        if settings.sigma is None and reached_epsilon < 0.99 * settings.central_epsilon:
            lines.append(
                f"a central epsilon of {settings.central_epsilon:g} needs less noise than the accountant can calibrate,"
                f" so the run has {reached_epsilon:.5g}; for less noise, set updates.sigma below {self.noise.sigma:.4g}"
            )
        too_large = guarantees.large_delta(settings.delta, self.planned.population)
        if too_large is not None:
            lines.append(f"{too_large}; lower updates.delta")
        return lines


def prepare(
    config: Config,
    *,
    engine: str,
    seed: int | None,
    data_directory: str | None = None,
    given: Collection[str] = (),
    own: TableSplit | None = None,
) -> Prepared:
    """Checks and computes everything before the first round. Starts nothing.

    Args:
        config: Configuration; the sections ``data``, ``network`` and ``updates`` are used.
        engine: One of ``ENGINES``.
        seed: Seed of the run, 0 to 2^64 - 1; None takes secrets from the operating system.
        data_directory: As for ``datasets.load``.
        given: Keys of ``updates`` that the user gave. For a table, ``table_settings`` chooses the others.
        own: A user's table, in place of the configured data.

    Raises:
        ConfigurationError: The configuration is impossible.
    """
    check_engine(engine)
    if seed is not None:
        randomness.check_seed(seed)
    unused_keys.refuse(config, Use("federate", "updates", engine))
    data = config.data
    if own is None and data.name is not None:
        split = datasets.load(
            data.name,
            seed=PUBLIC_SEED if seed is None else seed,  # the rows of these data sets are public
            test_share=data.test_share,
            peers=data.peers,
            directory=data_directory,
            verify=data.verify,
        )
        require_held_out(split, by="training with private updates")
        shift = split.test_features.mean(axis=0)
        spread = split.test_features.std(axis=0)
        encoding = tuple(shift.tolist()), tuple(np.where(spread > 0, spread, 1.0).tolist())
    else:
        refuse_masks(config)
        own = own or table_split.of_config(config, seed=seed)
        split = own.split(data.peers)
        encoding = (own.public.shift, own.public.scale)
        config = table_settings.chosen(config, rows=len(split.train_labels), public=own.public, given=given)
    plan = _make_plan(config, split.label_space.classes, *encoding, peers=len(split.train_labels), engine=engine)
    masked = None
    if config.updates.masked:
        masked = masking.average_of(config, plan.rounds, dimension=plan.model.dimension, sigma=plan.noise.sigma)
    return Prepared(
        config=config,
        engine=engine,
        split=split,
        model=plan.model,
        mechanism=plan.mechanism,
        planned=plan.rounds,
        noise=plan.noise,
        shrunk_share=0.0 if config.updates.masked else shrunk_share(plan.mechanism, plan.rounds.projection),
        masked=masked,
        own=own,
        study=UpdateStudy(
            terms=plan.parameters,
            features=split.train_features,
            labels=split.train_labels.astype(np.int64),
            seed=seed,
            budget=config.updates.budget,
            peers_per_process=config.network.peers_per_process,
            simulated_clock=config.network.clock == "simulated",
        ),
    )


def prepare_resolved(
    resolved: Resolved, *, engine: str, data_directory: str | None = None, own: TableSplit | None = None
) -> Prepared:
    """Calls ``prepare``. What the program chose for a saved run is chosen again if the data or the peers differ."""
    config, given, saved = resolved.config, resolved.fixed_updates, resolved.source.saved

    def read(settings: Config) -> tuple[int, TableReading]:
        table = table_split.of_config(settings, seed=resolved.seed)
        return len(table.split(settings.data.peers).train_labels), table.public.reading

    repeat_check.check_seed(resolved, read)
    if saved is not None and saved.origins and config.data.csv and resolved.has_other_data(read(config)[0]):
        for name in table_settings.NAMES:
            key = f"updates.{name}"
            if resolved.origins[key] in (Origin.DEFAULT, Origin.CHOSEN) and key not in resolved.names:
                config = with_value(config, key, default_of(key))
                given -= {name}
    prepared = prepare(config, engine=engine, seed=resolved.seed, data_directory=data_directory, given=given, own=own)
    if not resolved.is_private:
        return prepared
    limited = given_limits.applied(resolved, prepared.config, rows=len(prepared.study), public=prepared.public)
    if limited == prepared.config:
        return prepared
    return prepare(limited, engine=engine, seed=resolved.seed, given=table_settings.NAMES, own=prepared.own)


def refuse_masks(config: Config) -> None:
    """Raises ``ConfigurationError`` for ``updates.masked``, which is a simulation with a seed and saves no model."""
    if config.updates.masked:
        raise ConfigurationError(
            "is only simulated on built-in data sets, and saves no model; leave it out", field="updates.masked"
        )


def parameters_for(config: Config, public: PublicRows, *, peers: int, engine: str = "processes") -> FederationTerms:
    """Returns the public parameters of a run for a learner that has no protected row. The same input gives the same."""
    refuse_masks(config)
    return _make_plan(config, public.reading.classes, public.shift, public.scale, peers=peers, engine=engine).parameters


class _Plan(NamedTuple):
    parameters: FederationTerms
    model: Model
    mechanism: Separated
    rounds: Rounds
    noise: SideBySide


def _make_plan(
    config: Config,
    classes: tuple[str, ...],
    shift: tuple[float, ...],
    scale: tuple[float, ...],
    *,
    peers: int,
    engine: str,
) -> _Plan:
    """Plans mechanism and noise. It sees no protected row."""
    chosen = config.updates
    with renaming_field({"model": "updates.model"}):
        model = regression.build(chosen.model, features=len(shift), classes=len(classes))
    if table.named(engine).has_peers and model.dimension > MAX_DIMENSION:
        raise ConfigurationError(
            f"{chosen.model} has {model.dimension} parameters here, but peers can send at most {MAX_DIMENSION}; use a "
            "smaller model, or simulate it on the population engine",
            field="updates.model",
        )
    if chosen.masked:
        chosen = masking.checked(chosen, engine=engine, peers=peers, dimension=model.dimension)
    mechanism, planned = guarantees.mechanism_and_rounds(chosen, dimension=model.dimension, peers=peers)
    noise = _calibrate_noise(planned, chosen)
    for name, value in (("projection", planned.projection), ("sigma", noise.sigma)):
        if value > LARGEST_PARAMETER:  # a manifest does not accept it
            raise ConfigurationError(
                f"the other settings result in {value:g}; the maximum is {LARGEST_PARAMETER:g}",
                field=f"updates.{name}",
            )
    round_seconds, poll_seconds = times_of(chosen, peers=peers, engine=engine)
    parameters = from_settings(
        chosen,
        classes=classes,
        shift=shift,
        scale=scale,
        population=peers,
        projection=planned.projection,
        sigma=noise.sigma,
        round_seconds=round_seconds,
        poll_seconds=poll_seconds,
        study=True,
        budget=None,  # only a deployed learner signs one
    )
    with renaming_field({"sigma": "updates.sigma"}):
        parameters.manifest(run_key=bytes(32), opened=0.0).average.check_reports(peers)
    return _Plan(parameters, model, mechanism, planned, noise)


def from_settings(chosen: Updates, **others: object) -> FederationTerms:
    """Takes each public parameter from the setting of the same name, unless ``others`` has it."""
    values: dict[str, Any] = msgspec.structs.asdict(chosen) | others
    return FederationTerms(**{name: values[name] for name in FederationTerms.__struct_fields__ if name in values})


def times_of(chosen: Updates, *, peers: int, engine: str) -> tuple[float, float]:
    """Returns the longest time of a round, and the average pause between two polls of a peer, in seconds."""
    busy = table.named(engine).has_processes
    poll = chosen.poll_seconds or (max(0.25, peers / POLLS_A_SECOND) if busy else VIRTUAL_POLL_SECONDS)
    shortest = 2 * poll  # a pause can be 1.5 times the average, and the peer then has to answer
    if chosen.round_seconds is not None and chosen.round_seconds < shortest and table.named(engine).has_peers:
        raise ConfigurationError(
            f"{chosen.round_seconds:g} given, but a peer asks for the round only every {poll:g} s, so peers would miss"
            f" rounds; give at least {shortest:.12g}, or lower updates.poll_seconds",
            field="updates.round_seconds",
        )
    return chosen.round_seconds or max(ROUND_SECONDS + ROUND_SECONDS_A_PEER * peers, shortest), poll


def _calibrate_noise(planned: Rounds, chosen: Updates) -> SideBySide:
    try:
        return side_by_side(planned, epsilon=chosen.central_epsilon, delta=chosen.delta, sigma=chosen.sigma)
    except ConfigurationError as exc:
        raise ConfigurationError(exc.wording, field="updates.central_epsilon") from exc


def play(prepared: Prepared, *, on_fact: Callable[[Event], None] = lambda _event: None) -> Trained:
    """Runs the rounds, and calls ``on_fact`` with each event. The population engine has only the ends of rounds.

    Raises:
        TransportError: The processes could not be started.
    """
    on_event = on_fact
    engine = table.named(prepared.engine)
    if prepared.masked is not None:
        masked = MaskedRun(prepared.study, prepared.masked)
        return masked.virtual(on_event) if engine.has_peers else masked.population(on_event)
    if not engine.has_peers:
        return population.play(prepared.study, on_event=on_event)
    if engine.has_virtual_network:
        return virtual.play(prepared.study, on_event=on_event)
    from p2p_labeldp.optional.updates.engines import launcher

    return launcher.play(prepared.study, on_fact=on_event)


def conclude(prepared: Prepared, played: Trained) -> FederatedResult:
    """Computes accuracy and guarantees of a finished run that has a seed and a built-in data set.

    This result has baselines from all rows, and the size of each cohort. So any other run is refused, and has a
    ``shared_result`` instead.
    """
    _require_public_data(prepared)
    assert prepared.study.seed is not None
    chosen = prepared.config.updates
    central = guarantees.central(prepared.planned, prepared.noise, chosen=chosen)
    local = reconstruction = masks = None
    if prepared.masked is None:
        local, reconstruction = guarantees.of_peers(
            prepared.mechanism, played.model, peers=len(prepared.study), chosen=chosen
        )
    else:
        central, masks = masking.guarantees(central, prepared.masked, chosen)
    parameters = np.array(played.model.parameters)
    return FederatedResult(
        engine=prepared.engine,
        peers=len(prepared.study),
        model=chosen.model,
        dimension=prepared.model.dimension,
        rounds=len(played.model.cohorts),
        cohorts=list(played.model.cohorts),
        projection=prepared.planned.projection,
        shrunk_share=prepared.shrunk_share,
        accuracy=Accuracy(
            private=accuracy(prepared, parameters),
            non_private=accuracy(prepared, non_private(prepared)),
            majority=constant_accuracy(prepared.split.test_labels),
            held_out=len(prepared.split.test_labels),
        ),
        central=central,
        masks=masks,
        local=local,
        reconstruction=reconstruction,
        parameters_digest=hashlib.sha256(parameters.astype("<f8").tobytes()).hexdigest(),
        seconds=played.seconds,
        messages=played.messages,
        bytes=played.bytes,
        config_hash=config_hash(prepared.config),
        seed=prepared.study.seed,
        complete=played.model.complete,
        clock=prepared.config.network.clock if table.named(prepared.engine).has_processes else None,
    )


def run(config: Config, *, engine: str, seed: int, data_directory: str | None = None) -> FederatedResult:
    """Prepares a run, executes its rounds and returns the result; see :func:`prepare`."""
    prepared = prepare(config, engine=engine, seed=seed, data_directory=data_directory)
    _require_public_data(prepared)
    return conclude(prepared, play(prepared))


def _require_public_data(prepared: Prepared) -> None:
    if prepared.own is not None or prepared.study.seed is None:
        raise ConfigurationError(
            "this result would reveal protected rows; use `federate`, or a seed and data.name",
            field="seed" if prepared.own is None else "data.csv",
        )


def accuracy(prepared: Prepared, parameters: Vector) -> float:
    """Returns the share of held-out rows whose label a model predicts."""
    rows = standardised(prepared.split.test_features, prepared.study.terms)
    return float(np.mean(prepared.model.predict(parameters, rows) == prepared.split.test_labels))


def non_private(prepared: Prepared) -> Vector:
    """Trains the same model without privacy, as a baseline: clipped updates of the same cohorts, and no noise."""
    peers = population.SeededPeers(prepared.study)
    parameters = prepared.model.initial(PUBLIC_SEED)
    for number in range(prepared.planned.rounds):
        total = sum((peers.update(i, parameters) for i in peers.cohort(number)), np.zeros_like(parameters))
        parameters = peers.manifest.step(parameters, total / prepared.planned.expected_cohort)
    return parameters


def finish(prepared: Prepared, played: Trained) -> Finished:
    """Returns the model and the result of a finished run, in the form that may be shared."""
    run = prepared.study
    engine = Engine(prepared.engine)
    refuse_masks(prepared.config)
    return finished(prepared.config, prepared.public, run.terms, played.model, engine=engine, seed=run.seed)
