"""All that a learner needs to open a round, without any label: settings, classes, columns and clusters.

A learner fits it to a table of public features, or reads it from a file that the owner of a labelled table wrote.
"""

import math
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import cached_property, partial
from pathlib import Path
from typing import Annotated, Any, Literal

import msgspec
import numpy as np
import numpy.typing as npt

from p2p_labeldp import config as configs
from p2p_labeldp.config import Config
from p2p_labeldp.config.changes import parsed
from p2p_labeldp.config.origins import with_value
from p2p_labeldp.config.table_preview import choices_of
from p2p_labeldp.data import copies, datasets, kmeans_clusters, sized_clusters, user_tables
from p2p_labeldp.data.clustering import Clustered, Clustering
from p2p_labeldp.data.datasets import Split
from p2p_labeldp.data.datasets.bundled import SOURCES
from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.data.user_tables import TableReading
from p2p_labeldp.data.user_tables.columns import feature_columns
from p2p_labeldp.data.user_tables.columns.column_readings import NumberColumn
from p2p_labeldp.data.user_tables.disclosure import published_cells, release_questions
from p2p_labeldp.data.user_tables.files import table_layout
from p2p_labeldp.data.user_tables.findings import DISCLOSURE, about_limits
from p2p_labeldp.errors import ConfigurationError, renaming_field
from p2p_labeldp.experiment import (
    cluster_remarks,
    config_checks,
    configured_data,
    division,
    effects_note,
    fitted_clusters,
    preparation,
    smallest_roster,
    suggested_clusters,
)
from p2p_labeldp.experiment.division import PeerOrigin
from p2p_labeldp.experiment.effect_forecast import RoundDesign
from p2p_labeldp.experiment.preparation import PreparedRun
from p2p_labeldp.experiment.real_round import low_turnout
from p2p_labeldp.protocol import manifest_size
from p2p_labeldp.user_io.remedies import remedy
from p2p_labeldp.user_io.wording import counted

SUFFIX = ".public.json"
NO_ROWS_REMEDY = "for a questionnaire, add a few invented rows that have the extremes of each number and every category"
"""The remedy for a table without rows."""
_MIN_PHASE_SECONDS = {"join": 60.0, "exchange": 30.0, "closing": 20.0, "report": 20.0}
"""Shortest default of each phase. The defaults of a local run leave no time to start peers, or for a slow network."""
_MAX_CLUSTER_ROWS = 10**7  # of a cluster in a file; bounds the memory that the file can ask for


class PublicRound(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True, dict=True):
    """The public side of a round: settings and summaries of a table's features, but no labels.

    A summary can reveal features. For example, the centre of a cluster with one row is that row.

    Args:
        config: The settings. Its section ``data`` only names the source, unless the learner has these data anyway.
        reading: The classes, and how columns become features.
        clustering: The fitted clusters, as a manifest has them.
        sizes: Number of rows in each cluster. The default lengths of the phases follow from them.
        version: Format version of the file.
        notes: What limits the guarantee of the peers' table, for the result. It is set only if there is something.
        table_rows: Number of rows of a learner's own table, for which ``sizes`` has the expected peers. It is not set
            in a file of ``deploy``, whose rows are its peers.
    """

    config: Config
    reading: TableReading
    clustering: dict[str, Any]
    sizes: list[Annotated[int, msgspec.Meta(ge=0, le=_MAX_CLUSTER_ROWS)]]
    version: Literal[1] = 1
    notes: list[str] | msgspec.UnsetType = msgspec.UNSET
    table_rows: Annotated[int, msgspec.Meta(ge=1)] | msgspec.UnsetType = msgspec.UNSET

    def to_json(self) -> str:
        """Returns the content of the file that ``read`` reads. Its name must end in ``SUFFIX``."""
        return msgspec.json.encode(self).decode() + "\n"

    def prepared(self) -> PreparedRun:
        """Prepares the round for its learner, once. The split of the result has no rows, unless they are bundled ones.

        Raises:
            ConfigurationError: A setting is not allowed.
        """
        return self._prepared

    @cached_property
    def _prepared(self) -> PreparedRun:
        config_checks.check_run_by_peers(self.config)
        fitted = Clustering.from_payload(self.clustering)
        names = self.reading.features
        if (fitted.count, fitted.dimension) != (len(self.sizes), len(names)):
            raise ConfigurationError("does not fit the columns and sizes; write the file again", field="clustering")
        name = self.config.data.name or ""
        rows = np.empty((0, len(names)))
        labels = np.empty(0, dtype=np.uint8)
        split = Split(
            train_features=rows,
            train_labels=labels,
            test_features=rows,
            test_labels=labels,
            label_space=self.reading.label_space,
            name=name if name in datasets.known() else user_tables.NAME,  # it decides on the model, as in a local run
            feature_names=names,
        )
        known = Clustered(clustering=fitted, clusters=np.repeat(np.arange(fitted.count), self.sizes))
        if name in SOURCES and self.config.data.test_share:  # the learner can then test its model
            split = configured_data.split_of(self.config, seed=None)
        config = preparation.with_deployed_adversary(self.config)
        table_rows = self.table_rows or None
        given = preparation.GivenRows(split=split, clustered=known, table_rows=table_rows)
        local = preparation.prepare_for(PeerOrigin.INDEPENDENT, config, given, engine="processes", seed=None)
        if table_rows is None and config.policy.enrolment_key is not None:  # only the peers of ``deploy`` can join
            local = replace(local, table_rows=None)
        unset = [phase for phase in _MIN_PHASE_SECONDS if getattr(self.config.exchange.deadlines, phase) is None]
        longer: dict[str, Any] = {phase: max(getattr(local.pace, phase), _MIN_PHASE_SECONDS[phase]) for phase in unset}
        pace = replace(local.pace, **longer)
        parameters = msgspec.structs.replace(local.parameters, deadlines=pace.deadlines())
        local = local.with_parameters(parameters)
        return replace(local, pace=pace, reading=self.reading, notes=(*local.notes, *(self.notes or ())))


def of(prepared: PreparedRun) -> PublicRound:
    """Returns the public side of a round on labelled data, for a learner that must not have these data.

    ``of_table`` and ``of_features`` make a ``PublicRound`` from data without labels.
    """
    # The default period depends on the number of cores, and a learner can resume its round on another computer.
    config = _without_data(with_value(prepared.config, "network.gossip_period", prepared.pace.gossip_period))
    if prepared.config.clusters.size is not None and prepared.config.data.name in SOURCES:
        config = msgspec.structs.replace(config, data=prepared.config.data)
    return PublicRound(
        config=config,
        reading=reading_of(prepared),
        clustering=prepared.parameters.clustering,
        sizes=prepared.sizes.tolist(),
        notes=about_limits(prepared.notes) or msgspec.UNSET,
    )


def reading_of(prepared: PreparedRun) -> TableReading:
    """Returns how the columns of new rows are read for the model of a round."""
    split = prepared.split
    return prepared.reading or numbers(split.feature_names or split.train_features.shape[1], split.label_space)


def numbers(names: Sequence[str] | int, label_space: LabelSpace) -> TableReading:
    """Returns the reading of a table in which every column holds numbers, and is a feature as it is.

    ``names`` has the names of the columns, or only their number. They are then named x0, x1 and so on.
    """
    names = [f"x{i}" for i in range(names)] if isinstance(names, int) else names
    return TableReading(label="label", classes=label_space.classes, columns=tuple(NumberColumn(name=n) for n in names))


def read(file: str, overrides: Sequence[str] = ()) -> PublicRound:
    """Reads a file of ``PublicRound.to_json``. ``overrides`` change its settings, as in ``config.load``.

    Raises:
        ConfigurationError: The file cannot be read, or a setting is not allowed.
    """
    try:
        public = msgspec.json.decode(Path(file).read_bytes(), type=PublicRound)
    except (OSError, ValueError, RecursionError) as exc:
        why = exc.strerror if isinstance(exc, OSError) else f"{exc}; `p2p-labeldp deploy` writes such files"
        raise ConfigurationError(f"{file!r} can't be read: {why}", field="configuration") from exc
    # The clusters are fitted already, so a size has no effect. It must not lower their minimum size either.
    overrides = [override for override in overrides if parsed(override).key != "clusters.size"]
    settings = configs.from_mapping(
        msgspec.json.decode(configs.canonical_json(public.config)), overrides, deployed=True
    )
    return msgspec.structs.replace(public, config=settings)


def of_table(
    config: Config,
    *,
    suggest: bool,
    say: Callable[[str], None],
    label: str | None = None,
    signed: Clustering | None = None,
    is_new: bool = False,
) -> PublicRound:
    """Reads the table ``data.csv`` as public features for the classes ``data.classes``, and calls ``of_features``.

    Every column is a feature, unless it is left out. ``say`` receives notes on the table, and warnings. ``label`` is
    the name of the label, which the table must not have. If the round ``is_new``, the ``release_questions`` stop it.

    Raises:
        ConfigurationError: The table cannot be read or is ambiguous, or a setting does not fit it.
    """
    rows, reading = read_features(config, say=say, label=label, is_new=is_new)
    public_round = of_features(config, rows, reading, suggest=suggest, signed=signed)
    fitted = Clustering.from_payload(public_round.clustering)
    if single_rows := fitted.single_row_centres(rows):
        say(
            f"note: the public centres of the clusters repeat {counted(single_rows, 'whole row')} of the table; if its"
            " rows are not public, use invented ones or fewer clusters"
        )

    def sizes_with(count: int) -> list[int]:
        return of_features(with_value(config, "clusters.count", count), rows, reading, suggest=False).sizes

    expected_peers = config.exchange.quorum or len(rows)
    rows_are_sample = expected_peers != len(rows)  # `of_features` has then left a margin on the minimum size
    minimum_size = preparation.minimum_size(config)
    size = config.clusters.size
    sizes = public_round.sizes
    notes = []
    is_divided = size is not None and copies.exist(fitted)
    if size is not None and (is_divided or rows_are_sample):
        if is_divided:
            about_mean = cluster_remarks.about_copies(size, sizes, minimum_size=minimum_size)
        else:
            about_mean = cluster_remarks.about_sample(size, sizes, rows=len(rows), peers=expected_peers)
        smallest = smallest_roster.of_clusters(config, fitted, np.array(sizes), table_rows=len(rows))
        notes.append(f"{about_mean}. {smallest.forecast(config)}")
    else:
        notes.append(cluster_remarks.remark(config, sizes, rows, count_is_given=not suggest))
    if not rows_are_sample and not is_divided:  # copies have a margin, and are merged
        merges = bool(config.exchange.mail)
        notes.append(low_turnout.note(sizes, minimum_size, sizes_with if size is None else None, merges=merges))
    notes.append(about_effects(public_round, rows))
    for note in filter(None, notes):
        say(f"note: {note}")
    return public_round


def about_effects(public: PublicRound, rows: npt.NDArray[np.float64]) -> str:
    """Returns the ``effects_note`` for a round that was fitted to these rows; empty if none is due."""
    if len(public.reading.classes) != 2:
        return ""
    fitted = Clustering.from_payload(public.clustering)
    design = RoundDesign.of(public.config)
    return effects_note.of_public_table(rows, fitted, public.reading.columns, design, public.config.exchange.quorum)


def read_features(
    config: Config, *, say: Callable[[str], None], label: str | None = None, is_new: bool = False
) -> tuple[npt.NDArray[np.float64], TableReading]:
    """Returns the features of the table ``data.csv``, which has no labels, and how its columns were read."""
    assert config.data.csv is not None
    with renaming_field({"label space": "data.classes"}):
        classes = LabelSpace(classes=config.data.classes or ()).classes
    choices = choices_of(config.data)
    try:
        inspection = user_tables.look(config.data.csv, choices=choices)
    except ConfigurationError as exc:
        if exc.code != table_layout.NO_ROWS:
            raise
        problem = (
            f"the file has a header and no rows; {NO_ROWS_REMEDY}, and set exchange.quorum to the number of people"
        )
        raise ConfigurationError(problem, field=exc.field) from exc
    if label is not None and not label.strip():
        raise ConfigurationError(
            "an empty name is given; give the name that the label has in tables", field="data.label"
        )
    if label is not None and (column_name := inspection.rows.find(label)) is not None:
        problem = (
            f"the table has the column {column_name!r}, but a learner must not have the labels; remove that column"
        )
        raise ConfigurationError(problem, field="data.label")
    rows, reading = extract_features(inspection, choices, classes=classes, label=label or "label")
    revealing = release_questions.of_public_table(reading, rows, keep=choices.keep, rows=inspection.rows)
    if is_new:
        release_questions.refuse([*inspection.findings, *revealing])
    for note in (*(finding.text for finding in inspection.findings), *published_cells.notes(reading.columns, rows)):
        say(f"note: {note}")
    for warning in (*(one.text for one in revealing), *published_cells.about_rare_texts(reading.columns)):
        say(f"warning: {warning}")
    return rows, reading


def warn_of_published_cells(reading: TableReading, features: npt.ArrayLike, say: Callable[[str], None]) -> None:
    """Names the columns of a learner's table whose cells may be personal, because its peers will see them."""
    rows = np.asarray(features, dtype=np.float64)
    for note in published_cells.notes(reading.columns, rows):
        say(f"note: {note}")
    advice = remedy("; --leave-out removes it", python="; drop this column")
    personal = (
        one.saved for one in release_questions.of_public_table(reading, rows, keep=()) if one.kind == DISCLOSURE
    )
    for warning in (*published_cells.about_rare_texts(reading.columns), *(text + advice for text in personal)):
        say(f"warning: {warning}")


def with_rows_for_quorum(config: Config) -> Config:
    """Gives a configuration as many rows as peers are expected, if ``clusters.size`` is to hold for these peers.

    Otherwise five peers with clusters of five would be spread over all the clusters that the whole data set fills.
    """
    quorum = config.exchange.quorum or 0
    if config.clusters.size is None or quorum < 2:
        return config
    all_rows = with_value(config, "data.peers", None)
    rows = min(quorum, len(configured_data.split_of(all_rows, seed=None).train_labels))
    return with_value(config, "data.peers", rows)


def warn_of_configured_table(config: Config, say: Callable[[str], None]) -> None:
    """Names the rare texts of a configuration's labelled table that peers will see. Personal columns are questions."""
    table = configured_data.own_table(config)
    if table is None or table.reading is None:
        return
    for note in published_cells.notes(table.reading.columns, table.features):
        say(f"note: {note}")
    for warning in published_cells.about_rare_texts(table.reading.columns):
        say(f"warning: {warning}")


def extract_features(
    seen: user_tables.Look, choices: user_tables.Choices, *, classes: tuple[str, ...], label: str = "label"
) -> tuple[npt.NDArray[np.float64], TableReading]:
    """Returns the features of an examined table without labels, and its reading. Raises ``UnsettledTable``."""
    if seen.questions:
        raise user_tables.UnsettledTable(seen.findings)
    encoded = feature_columns.features(seen.rows, label="", choices=choices)
    return encoded.matrix(), TableReading.of(seen.rows, label=label, classes=classes, columns=encoded.readings)


def of_features(
    config: Config,
    rows: npt.NDArray[np.float64],
    reading: TableReading,
    *,
    suggest: bool,
    signed: Clustering | None = None,
) -> PublicRound:
    """Fits the clusters to public features, shape (n, d): those of the peers, or a sample of similar ones.

    The clusters are made for ``exchange.quorum`` peers, by default one for each row. With ``suggest``, their number is
    chosen here instead of by ``clusters.count``. ``signed`` is as in ``prepare_deployed``.

    Raises:
        ConfigurationError: There are too few peers for one cluster, or more clusters than rows or a manifest allow.
    """
    peers = config.exchange.quorum or len(rows)
    minimum_size = preparation.minimum_size(config)
    mechanism = config.mechanism
    config_checks.check_cluster_size(config, peers)
    if peers < minimum_size:
        raise ConfigurationError(
            f"{minimum_size} members are needed in a cluster, but {peers} peers are expected; "
            + _remedy_for_few_peers(config, peers),
            field="clusters.minimum_size",
        )

    # The clusters are fitted to the rows, so their minimum size is converted from peers to rows.
    minimum_rows = minimum_size
    rows_are_sample = peers != len(rows)
    if rows_are_sample:
        minimum_rows = min(math.ceil(division.CHANCE_MARGIN * minimum_size * len(rows) / peers), len(rows))
    if suggest:
        usual = suggested_clusters.count_for(
            peers,
            1,
            len(reading.classes),
            kind=mechanism.kind,
            target_epsilon=mechanism.target_epsilon or 1.0,
            most=manifest_size.max_clusters(rows.shape[1], reading.classes),
            most_to_save_calls=suggested_clusters.max_clusters_to_save_calls(
                preparation.with_deployed_adversary(config), rows.shape[1], reading.classes
            ),
        )
        config = with_value(config, "clusters.count", min(usual, len(rows) // minimum_rows))
    rows = rows[np.lexsort(rows.T)]  # tables are often sorted by their label, and the centres would depend on that
    whole = None if signed is None else copies.removed(signed)
    size = config.clusters.size
    if size is None:
        manifest_size.check_count(min(config.clusters.count, len(rows)), rows.shape[1], reading.classes)
        count = config.clusters.count
        kept = None if whole is None else kmeans_clusters.kept(whole, rows, count=count, minimum_size=minimum_rows)
        fit = partial(
            kmeans_clusters.clustered, rows, count=count, minimum_size=minimum_rows, seed=configured_data.PUBLIC_SEED
        )
    else:
        size_in_rows = max(math.ceil(size * len(rows) / peers), minimum_rows)
        if len(rows) // size_in_rows > manifest_size.max_clusters(rows.shape[1], reading.classes):
            manifest_size.check_size(size, peers, rows.shape[1], reading.classes)
        kept = None if whole is None else sized_clusters.kept(whole, rows, size=size_in_rows)
        of_size = division.of_given_size(config, rows=len(rows), origin=PeerOrigin.INDEPENDENT, seed=None)
        fit = partial(fitted_clusters.of_size, rows, size_in_rows, reading.classes, division=of_size)
    if signed is not None:
        kept = fitted_clusters.with_signed_copies(signed, kept, size=size, peers=peers)
    clustered = kept or fit()
    sizes = copies.expected_sizes(clustered, peers)
    return PublicRound(
        config=_without_data(config),
        reading=reading,
        clustering=clustered.clustering.to_payload(),
        sizes=sizes.tolist(),
        table_rows=len(rows),
    )


def _remedy_for_few_peers(config: Config, peers: int) -> str:
    if peers < config.policy.minimum_size:
        return f"a round needs at least {config.policy.minimum_size} peers"
    example = remedy(f", such as --cluster-size {peers}", python=f", such as cluster_size={peers}")
    return "choose a smaller size, which needs more noise" + example


def _without_data(config: Config) -> Config:
    """Keeps only the name of the data. Paths and the options of the label column are not for the learner."""
    name = config.data.name or Path(config.data.csv or "").name
    return msgspec.structs.replace(config, data=configs.Data(name=name, test_share=0.0), topology=configs.Topology())


def prepare_deployed(
    source: Config | PublicRound,
    *,
    seed: int | None = None,
    signed: Clustering | None = None,
    origin: PeerOrigin = PeerOrigin.INDEPENDENT,
) -> PreparedRun:
    """Prepares a round of real parties. ``seed`` is for the split of a configuration's data.

    ``signed`` are the clusters of a round that the learner resumes. They are kept if they fit the rows and the
    settings, because another processor or library can find other ones.
    """
    if isinstance(source, PublicRound):
        return source.prepared()
    config_checks.check_run_by_peers(source)
    config = _without_limit_on_processes(preparation.with_deployed_adversary(source))
    kept = None
    if signed is not None:
        features = configured_data.split_of(config, seed=seed).train_features
        kept = fitted_clusters.kept(signed, features, config.clusters, peers=config.exchange.quorum or len(features))
    return preparation.prepare_for(origin, config, preparation.GivenRows(clustered=kept), engine="processes", seed=seed)


def _without_limit_on_processes(config: Config) -> Config:
    """Lifts the limit that a local run sets on the rows of a table, because a learner starts no process for them."""
    if config.data.csv is None:
        return config
    peers = len(configured_data.split_of(config, seed=configured_data.PUBLIC_SEED).train_labels)
    if peers <= config_checks.MAX_PROCESSES * config.network.peers_per_process:
        return config
    return with_value(config, "network.peers_per_process", peers)
