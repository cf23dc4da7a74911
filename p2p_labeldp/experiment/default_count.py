"""Decides the number of clusters of a table, if the user has given none.

A table that comes without a configuration gets the suggested number. So does the repeat of such a run, if it has other
data or peers. A table in a configuration has always got the default of ``clusters.count``, and keeps it, because
another number would change its results. Only if the default is refused does it get the suggested number too.
"""

from collections.abc import Callable

from p2p_labeldp.common_settings import CLUSTERS
from p2p_labeldp.config import Config, known, load
from p2p_labeldp.config.origins import ValueOrigin, with_value
from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.config.sources import bundled_file
from p2p_labeldp.data.datasets import Split
from p2p_labeldp.data.user_tables import UserTable
from p2p_labeldp.errors import TOO_LARGE_FOR_PEERS, ConfigurationError
from p2p_labeldp.experiment import config_checks, configured_data, preparation, suggested_clusters
from p2p_labeldp.experiment.real_round import public_round
from p2p_labeldp.mechanisms.kinds import Kind
from p2p_labeldp.user_io.remedies import Wording
from p2p_labeldp.user_io.wording import counted


def is_suggested(
    resolved: Resolved,
    *,
    engine: str | None,
    note: Callable[[str], None] | None = None,
    kind: Kind | None = None,
    can_fall_back: bool = False,
    file_bytes: int | None = None,
    table: UserTable | None = None,
) -> bool:
    """Returns whether the round is to have the suggested number of clusters.

    Args:
        resolved: Its settings.
        engine: None for a deployed round.
        note: Tells the user that another number would be suggested.
        kind: A mechanism in place of the configured one.
        can_fall_back: Whether a round that is too large for peers runs on the population engine instead.
        file_bytes: Limit of the learner's file in a deployment.
        table: The configured table, if it has been read.
    """
    config = resolved.config
    is_bare = not resolved.source.values  # a ``Config`` without its source cannot show which values were left open
    if is_bare or CLUSTERS.key in resolved.given or config.clusters.size is not None or config.data.groups is not None:
        return False
    if resolved.source.is_table:
        return True
    if config.data.csv is None:
        if note is not None and resolved.entry.is_command and config.resamples:
            _note_bundled_count(resolved, note)
        return False
    split = configured_data.split_of(config, seed=resolved.seed, table=table)
    is_open = resolved.has_other_data(len(split.train_labels)) or CLUSTERS.key in resolved.names
    if is_open and resolved.origins[CLUSTERS.key] is ValueOrigin.CHOSEN:
        return True
    try:  # some limits, such as that of a cluster's size, show only when the clusters are fitted
        if engine is None:
            prepared = public_round.prepare_deployed(config)
        else:
            prepared = preparation.prepare(
                config, engine=engine, seed=resolved.seed, kind=kind, split=split, table=table
            )
        if prepared.division_note:  # more clusters can make that unnecessary
            return True
    except ConfigurationError as exc:
        if not (can_fall_back and exc.code == TOO_LARGE_FOR_PEERS):
            return True
    count = suggested(config, split, engine=engine, file_bytes=file_bytes)
    if note is not None and count != config.clusters.count and (is_open or resolved.source.saved is None):
        note(
            f"the suggestion for this table is {counted(count, 'cluster')}, but it gets {config.clusters.count}; to"
            " change that, set clusters.count or use " + Wording(f"--clusters {count}", python=f"clusters={count}")
        )
    return False


def _note_bundled_count(resolved: Resolved, note: Callable[[str], None]) -> None:
    """Says so if the user names a data set, whose bundled configuration has other clusters for resampling."""
    clusters, name, origin = resolved.config.clusters, resolved.config.data.name, resolved.origins["data.name"]
    is_named = origin in (ValueOrigin.FILE, ValueOrigin.TYPED) and resolved.source.saved is None
    if not is_named or "clusters.pixels" in resolved.given or name not in known():
        return
    bundled = load(bundled_file(name)).clusters
    if bundled.pixels:
        if not clusters.pixels:
            note(f"these clusters do not suit images; `p2p-labeldp run {name}` has better ones")
    elif origin is ValueOrigin.FILE and bundled.count != clusters.count:
        note(
            f"clusters.count is {clusters.count} because you gave none, but the bundled configuration {name} has"
            f" {bundled.count}; for the same result, set that key"
        )


def suggested(config: Config, split: Split, *, engine: str | None, file_bytes: int | None = None) -> int:
    """Returns the number that ``suggested_clusters.suggest`` would give, without fitting the clusters."""
    if engine is None:
        config = preparation.with_deployed_adversary(config)
    classes = split.label_space.classes
    rows, features = split.train_features.shape
    return suggested_clusters.count_for(
        rows,
        config.clusters.minimum_size,
        len(classes),
        kind=config.mechanism.kind,
        target_epsilon=config.mechanism.target_epsilon or 1.0,
        most=suggested_clusters.max_clusters_for_engine(engine or "processes", split, file_bytes),
        most_to_save_calls=suggested_clusters.max_clusters_to_save_calls(config, features, classes, file_bytes),
    )


def with_suggested(
    config: Config,
    *,
    engine: str | None,
    seed: int | None,
    table: UserTable | None = None,
    file_bytes: int | None = None,
) -> Config:
    """Returns the configuration with the ``suggested`` number. Refuses a table that is too small for one cluster."""
    split = configured_data.split_of(config, seed=seed, table=table)
    return with_suggested_for(config, split, engine=engine, file_bytes=file_bytes)


def with_suggested_for(config: Config, split: Split, *, engine: str | None, file_bytes: int | None = None) -> Config:
    """Like ``with_suggested``, for rows that have been loaded."""
    config_checks.check_one_cluster(len(split.train_labels), config.clusters.minimum_size)
    return with_value(config, CLUSTERS.key, suggested(config, split, engine=engine, file_bytes=file_bytes))
