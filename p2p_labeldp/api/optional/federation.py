"""``federate``: trains a model in rounds of private updates. The command of that name calls it too."""

from collections.abc import Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Any

from p2p_labeldp.accounting.ledger.releases import MaskedSums, NoisySteps, PureRelease, UpdateRounds
from p2p_labeldp.api import class_values, release_checks
from p2p_labeldp.api.accountant import Accountant
from p2p_labeldp.api.arguments import Default, own_errors
from p2p_labeldp.api.chosen_data import DataArguments, Frame, data_arguments, kept_in, without_left_out
from p2p_labeldp.api.common_arguments import changes_of, one_value
from p2p_labeldp.api.optional.federated_model import FederatedModel
from p2p_labeldp.api.seeds import Seed, seed_of
from p2p_labeldp.config import repeats, sources
from p2p_labeldp.config.changes import ConfigChange
from p2p_labeldp.config.entry_points import ENTRY_POINTS
from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.config.resolver import resolve
from p2p_labeldp.config.uses import Use
from p2p_labeldp.data.user_tables.choices import UNLABELLED_ROWS
from p2p_labeldp.data.user_tables.findings import DISCLOSURE, shown
from p2p_labeldp.engines import table as engines
from p2p_labeldp.errors import ConfigurationError, check_number, renaming_field
from p2p_labeldp.events import Event
from p2p_labeldp.experiment import default_engine
from p2p_labeldp.experiment.listener import JobListener
from p2p_labeldp.experiment.request import JobRequest
from p2p_labeldp.optional.updates import (
    conclusion,
    consent,
    experiment,
    given_rows,
    masking,
    preparation,
    saved_run,
    table_split,
    updates_table,
)
from p2p_labeldp.optional.updates.engines.interface import Trained
from p2p_labeldp.optional.updates.mechanisms.masked_average import GRID
from p2p_labeldp.optional.updates.preparation import Prepared
from p2p_labeldp.optional.updates.result import FederatedResult
from p2p_labeldp.reports.terminal import layout
from p2p_labeldp.results import run_directory
from p2p_labeldp.user_io.remedies import for_python
from p2p_labeldp.user_io.tabular import Tabular


@dataclass(frozen=True, slots=True, kw_only=True, repr=False)
class Federated(Tabular):
    """Result of rounds of private updates. ``frame()`` has a row for each adversary.

    Args:
        result: Accuracy and guarantees, as the command prints them.
        accountant: Privacy cost of the rounds, for data sets that differ in one label. The central guarantee in
            ``result`` is for data sets that differ by one peer.
        warnings: Warnings about settings that harm accuracy or privacy.
    """

    result: FederatedResult
    accountant: Accountant
    warnings: tuple[str, ...]

    def _rows(self) -> list[dict[str, Any]]:
        central = self.result.central
        local = self.result.local
        models = {"epsilon": central.epsilon, "delta": central.delta, "method": central.method}
        learner = models if local is None else {"epsilon": local.epsilon, "delta": 0.0, "method": "sum of the reports"}
        return [{"view": "models", **models}, {"view": "learner", **learner}]

    def __repr__(self) -> str:
        sections = updates_table.of_seeded(self.result, title=f"on the {self.result.engine} engine", timed=False)
        return layout.as_text(sections, width=80)


class FederateListener(JobListener):
    """Also hears of the rounds of private updates."""

    def playing(self, prepared: Prepared) -> AbstractContextManager[None]:
        """Hears that the block plays the rounds of a run, whose notes and warnings the result will have too."""
        if (own := prepared.own) is not None:  # only a seeded run gets here with a question
            questions = [one for one in shown(own.remarks_with(own.findings)) if one.stops_release]
            for sentence in (*(one.wording for one in questions if one.kind == DISCLOSURE), *own.left_out):
                self.warn(sentence)
        return nullcontext()

    def happened(self, event: Event) -> None:
        """Hears of an event of the rounds."""

    def rounds_are_played(self, trained: Trained) -> None:
        """Hears of the model and of all events."""


_SEED = Default(0)  # None cannot stand for it, because it asks for no seed
_KEYS_OF_ROWS = ("data.test_share", "data.peers", "data.leave_out", "data.keep")


@own_errors
def federate(
    X: Any = None,
    y: Any = None,
    *,
    data: str | Path | Frame | None = None,
    label: str | None = None,
    peers: int | None = None,
    engine: str | None = None,
    seed: Seed = _SEED,
    random_state: Seed = _SEED,
    settings: Mapping[str, Any] | None = None,
    classes: Sequence[Any] | None = None,
    public: tuple[Any, Any] | None = None,
    epsilon: float | None = None,
) -> Any:
    """Trains a model from private model updates, which protect the features of a row as well as its label.

    Every row is a peer, and all peers run on this computer. In each round, some peers compute an update of the model
    from their own row and randomize it before they send it.

    Training needs some public knowledge: the classes, the categories, the scales of the features, and rows to test the
    model on. Give ``public`` rows for this. Or, if the people in your table have agreed, give the setting
    ``data.test_share``: that share of your rows is then held out, and **these rows are not protected**. Which rows they
    are depends on their positions and on a stored secret, so give the rows in the same order each time. With a seed no
    row is protected, and a fifth is held out by default.

    Args:
        X: Your own features, as numbers of shape (n, d) or as a data frame. Without ``y``, the first argument is taken
            as ``data``.
        y: Their labels, shape (n,).
        data: In place of ``X`` and ``y``: a table with a ``label``, as a data frame or a file, or a configuration by
            its name or path. Default: ``updates``.
        label: Name of the table's column that has the labels.
        peers: Number of rows that become peers. Default: all that are not held out.
        engine: ``population`` (arrays), ``virtual`` (an in-memory network) or ``processes``. Default: that of a
            saved run, otherwise ``population``.
        seed: Seed of all random choices. It is for tests, because it protects no row. Default: none for your own rows,
            and 0 for a built-in data set.
        random_state: Another name of ``seed``.
        settings: Values of the configuration by their keys: ``{"updates.rounds": 50}``.
        classes: The classes. Default: those of the unprotected rows, in the order of ``np.unique``.
        public: Features and labels that need no protection, as a pair. No row of ``X`` is then held out.
        epsilon: Target of the central epsilon, ``updates.central_epsilon``. Default: as configured, or 2.

    Returns:
        A ``FederatedModel``, which predicts. A seeded run on a built-in data set gives a ``Federated`` instead, which
        has baselines from all rows.

    Raises:
        ConfigurationError: A value is out of range, a key is unknown, or no rows are named as public. Without a seed
            also if the unprotected rows have a question, such as a code like 999.
        PrivacyError: Without a seed, the held-out rows show that a person has several rows, or ``X`` has copied rows.

    Example:
        >>> from sklearn.datasets import load_breast_cancer
        >>> from p2p_labeldp import federate
        >>> X, y = load_breast_cancer(return_X_y=True)
        >>> model = federate(X[100:], y[100:], public=(X[:100], y[:100]), settings={"updates.rounds": 5})
        >>> model.predict(X[:3]).shape
        (3,)
    """
    rows = None
    if isinstance(X, JobRequest):
        request = X
    else:
        source = data_arguments(X, y, data, label, usual="updates")
        given_seed = None if random_state is None and seed is _SEED else one_value(seed=seed, random_state=random_state)
        if epsilon is not None:
            check_number(epsilon, "epsilon", above=0)
        changes = changes_of(settings, peers=peers, epsilon=epsilon)
        request = _request(source, changes, public=public, classes=classes, seed=given_seed, engine=engine)
        rows = None if source.X is None else _CallerRows(source, public, classes)
        if engine is None:
            engine = repeats.engine_of(request.settings) or "population"
    listener = request.listener
    assert isinstance(listener, FederateListener)

    resolved = request.settings
    first_engine = engines.DEFAULT if engine is None else engine  # only a command leaves it open
    engines.named(first_engine)
    use = Use("federate", "updates", first_engine)
    request.check_keys(use)
    if request.out is not None or request.seed is None:
        masking.refuse_masks(request.config)
    own, values = (None, None) if rows is None else rows.split(resolved)
    out = request.out
    with nullcontext() if out is None else run_directory.claimed(out, origins=resolved.origins_json) as directory:
        of_rows = {} if rows is None else {"data.csv": "X" if public is None else "public", "data.label": "y"}
        with renaming_field(resolved.names | of_rows), listener.step("reading the data"):
            prepared = _prepare(request, use, own, chooses_engine=engine is None)
        with listener.playing(prepared):
            trained = experiment.play(prepared, on_event=listener.happened)
        listener.rounds_are_played(trained)
        with listener.step("testing the model"):
            has_baselines = prepared.own is None and request.seed is not None
            if has_baselines and directory is None:
                return _with_baselines(prepared, trained)
            done = conclusion.finish(prepared, trained)
            if directory is not None:
                saved_run.save(done, directory, keys=trained.keys, manifest=trained.manifest)
            if has_baselines:
                return _with_baselines(prepared, trained)
    model = FederatedModel.of(
        done,
        classes=values,
        notes=[for_python(note) for note in prepared.notes],
        warnings=prepared.warnings,
        keys=trained.keys,
        manifest=trained.manifest,
    )
    return replace(model, _origins=resolved.origins_json(prepared.config))


def _prepare(request: JobRequest, use: Use, own: table_split.TableSplit | None, *, chooses_engine: bool) -> Prepared:
    """Makes the peers and plans the rounds. Only then are the peers of a table counted, which can change the engine."""
    assert use.engine is not None
    prepare = partial(preparation.prepare_resolved, data_directory=request.data_directory, own=own)
    with request.listener.reading_table():
        prepared = prepare(request.settings, engine=use.engine)
    if chooses_engine and request.config.data.csv is not None:
        engine, chosen = default_engine.chosen(request, use, peers=len(prepared.study))
        if (engine, chosen.config) != (prepared.engine, request.config):
            prepared = prepare(chosen.settings, engine=engine)
    prepared.check_processes()
    return prepared


@dataclass(frozen=True, slots=True, eq=False)
class _CallerRows:
    """The rows of a Python caller. They are no table of the request, whose reading would depend on protected cells."""

    source: DataArguments
    public: tuple[Any, Any] | None
    classes: Sequence[Any] | None

    def split(self, resolved: Resolved) -> tuple[table_split.TableSplit, Sequence[Any]]:
        """Returns the public and the protected rows, and the values of the classes."""
        source, config = self.source, resolved.config
        features = without_left_out(source.X, resolved, label=source.label)
        with renaming_field({"data.leave_out": "public"}):
            public = self.public and (without_left_out(self.public[0], resolved), self.public[1])
        consent.require(resolved, is_file=False, has_public=public is not None)
        own, values = given_rows.split(
            features,
            source.y,
            public=public,
            classes=self.classes,
            share=table_split.share_of(config, has_public=public is not None),
            seed=resolved.seed,
            keep=kept_in(features, resolved),
            leave_out_unlabelled=UNLABELLED_ROWS in config.data.leave_out,
        )
        if resolved.seed is None:
            release_checks.check_copies(source.X, source.y, keep=config.data.keep)
        if self.classes is not None:
            return own, values
        order = class_values.ascending(values)
        return own.with_classes_in(order), [values[index] for index in order]


def _request(
    source: DataArguments,
    changes: list[ConfigChange],
    *,
    public: tuple[Any, Any] | None,
    classes: Sequence[Any] | None,
    seed: Seed,
    engine: str | None,
) -> JobRequest:
    """Returns the request of a Python caller. The default seed is only for built-in data."""
    own_seed = None if seed is _SEED else seed_of(seed)
    if source.X is not None:
        resolved = _settings_for_rows(source, changes, public=public, seed=own_seed)
        return JobRequest(settings=resolved, listener=FederateListener())
    for name, value in (("y", source.y), ("public", public)):
        if value is not None:
            raise ConfigurationError("given without X; add X, or leave it out", field=name)
    request = source.request(changes, "federate", FederateListener(), classes=classes, seed=own_seed)
    if seed is _SEED and request.config.data.csv is None:
        return replace(request, settings=request.settings._replace(seed=int(_SEED)))
    return request


def _settings_for_rows(
    source: DataArguments, changes: list[ConfigChange], *, public: Any, seed: int | None
) -> Resolved:
    if source.y is None:
        raise ConfigurationError("missing; X needs the label of each row, or name its column with label=", field="y")
    if source.file is not None:
        raise ConfigurationError("given together with X; leave one of them out", field="data")
    if public is not None and not (isinstance(public, tuple | list) and len(public) == 2):
        raise ConfigurationError("a pair of features and labels is needed", field="public")
    for key in (change.key for change in changes):
        if key.startswith(("data.", table_split.PUBLIC_TABLE)) and key not in _KEYS_OF_ROWS:
            raise ConfigurationError(f"{key} applies to files; with X, use classes= and public=", field="settings")
    rows = sources.of_values({"data": {"csv": "X", "label": "y"}})
    return resolve(rows, changes, ENTRY_POINTS["federate"], seed=seed)


def _with_baselines(prepared: Prepared, trained: Trained) -> Federated:
    done = conclusion.conclude(prepared, trained)
    accountant = Accountant()
    if (masked := prepared.masked) is not None:
        sums = MaskedSums.of(
            masked.group,
            share_variance=masked.share_variance,
            norm=GRID,
            numbers=masked.dimension,
            sampling=prepared.planned.sampling_rate,
            rounds=done.rounds,
        )
        accountant.record(sums, seeded=True)
    elif (local := done.local) is not None and local.participations:
        noise = done.central.noise_multiplier
        epsilon = local.epsilon_report
        reports = local.participations
        if noise > 0:
            models = NoisySteps(
                noise_multiplier=noise, sampling_probability=prepared.planned.sampling_rate, steps=done.rounds
            )
            accountant.record(UpdateRounds(models=models, report_epsilon=epsilon, reports=reports), seeded=True)
        else:  # only the noise in the reports protects against readers of the models
            accountant.record(PureRelease(mechanism="updates", level=epsilon, times=reports), seeded=True)
    return Federated(result=done, accountant=accountant, warnings=tuple(prepared.warnings))
