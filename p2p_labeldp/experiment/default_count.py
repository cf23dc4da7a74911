"""The number of clusters of a table whose configuration gives none.

A table on the command line gets the suggested number. One in a configuration has always got the default of
``clusters.count``, and keeps it, because another number would change its results. Only if the default is refused does
it get the suggested number too.
"""

from msgspec.structs import replace

from p2p_labeldp.config import Config
from p2p_labeldp.config.given import Given
from p2p_labeldp.data.datasets import Split
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.experiment import config_checks, preparation, public_round, suggested_clusters
from p2p_labeldp.mechanisms.kinds import Kind


def applies(config: Config, given: Given) -> bool:
    """Returns whether a configuration has a table, and the user has said nothing about its clusters."""
    return config.data.csv is not None and config.clusters.size is None and "clusters.count" not in given


def refusal(
    config: Config, split: Split, *, engine: str | None, seed: int | None, kind: Kind | None = None
) -> ConfigurationError | None:
    """Prepares the round, and returns the error that this raises, if any. Without an ``engine`` it is deployed.

    Some limits, such as that of a cluster's size, show only when the clusters are fitted.
    """
    try:
        if engine is None:
            public_round.prepare_deployed(config)
        else:
            preparation.prepare(config, engine=engine, seed=seed, kind=kind, split=split)
    except ConfigurationError as exc:
        return exc
    return None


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


def with_suggested(config: Config, *, engine: str | None, seed: int | None, file_bytes: int | None = None) -> Config:
    """Returns the configuration with the ``suggested`` number. Refuses a table that is too small for one cluster."""
    split = preparation.split_of(config, seed=seed)
    config_checks.check_one_cluster(len(split.train_labels), config.clusters.minimum_size)
    count = suggested(config, split, engine=engine, file_bytes=file_bytes)
    return replace(config, clusters=replace(config.clusters, count=count))
