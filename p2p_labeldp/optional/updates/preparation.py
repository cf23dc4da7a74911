"""Turns a configuration into everything that an engine needs to run private updates.

The number of peers, the initial model and the held-out rows are public. The mean and standard deviation of these rows
standardise the features. A peer's features and label are both protected.
"""

from collections.abc import Collection
from dataclasses import dataclass

import msgspec
import numpy as np

from p2p_labeldp import randomness
from p2p_labeldp.config import Config, unused_keys
from p2p_labeldp.config.origins import ValueOrigin, default_of, with_value
from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.config.uses import Use
from p2p_labeldp.data import datasets
from p2p_labeldp.data.datasets import Split
from p2p_labeldp.data.datasets.split import require_held_out
from p2p_labeldp.data.user_tables import TableReading
from p2p_labeldp.engines.processes import check_engine, fitting
from p2p_labeldp.experiment import repeat_check
from p2p_labeldp.optional.updates import (
    consent,
    given_limits,
    guarantees,
    masking,
    run_parameters,
    table_settings,
    table_split,
)
from p2p_labeldp.optional.updates.accounting.epsilon import (
    PeerLedger,
    PlannedRounds,
    SideBySide,
    safe_projection,
    shrunk_share,
)
from p2p_labeldp.optional.updates.engines.interface import PUBLIC_SEED, UpdateStudy
from p2p_labeldp.optional.updates.mechanisms.masked_average import MaskedAverage
from p2p_labeldp.optional.updates.mechanisms.separated import Separated
from p2p_labeldp.optional.updates.models.regression import Model
from p2p_labeldp.optional.updates.public_rows import PublicRows
from p2p_labeldp.optional.updates.table_split import TableSplit


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class Prepared:
    """A run that is ready to start.

    Args:
        engine: ``processes``, ``virtual`` or ``population``.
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
    planned: PlannedRounds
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
        engine: ``processes``, ``virtual`` or ``population``.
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
        masking.refuse_masks(config)
        own = own or table_split.of_config(config, seed=seed)
        split = own.split(data.peers)
        encoding = (own.public.shift, own.public.scale)
        config = table_settings.chosen(config, rows=len(split.train_labels), public=own.public, given=given)
    plan = run_parameters.make_plan(
        config, split.label_space.classes, *encoding, peers=len(split.train_labels), engine=engine
    )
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
    resolved: Resolved,
    *,
    engine: str,
    data_directory: str | None = None,
    own: TableSplit | None = None,
    is_new: bool = True,
) -> Prepared:
    """Calls ``prepare``. What the program chose for a saved run is chosen again if the data or the peers differ.

    A private release that ``is_new`` needs the user's ``consent``, and answers to the questions about its table.
    """
    config, given, saved = resolved.config, resolved.fixed_updates, resolved.source.saved

    def read(settings: Config) -> tuple[int, TableReading]:
        table = table_split.of_config(settings, seed=resolved.seed)
        return len(table.split(settings.data.peers).train_labels), table.public.reading

    if own is None and is_new:
        consent.require(resolved)
    repeat_check.check_seed(resolved, read)
    if saved is not None and saved.origins and config.data.csv and resolved.has_other_data(read(config)[0]):
        for name in table_settings.NAMES:
            key = f"updates.{name}"
            if resolved.origins[key] in (ValueOrigin.DEFAULT, ValueOrigin.CHOSEN) and key not in resolved.names:
                config = with_value(config, key, default_of(key))
                given -= {name}
    prepared = prepare(config, engine=engine, seed=resolved.seed, data_directory=data_directory, given=given, own=own)
    if not resolved.is_private:
        return prepared
    if is_new and prepared.own is not None:
        prepared.own.check_release()
    limited = given_limits.applied(resolved, prepared.config, rows=len(prepared.study), public=prepared.public)
    if limited == prepared.config:
        return prepared
    return prepare(limited, engine=engine, seed=resolved.seed, given=table_settings.NAMES, own=prepared.own)
