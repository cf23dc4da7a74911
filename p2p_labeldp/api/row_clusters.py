"""Gives the rows of ``release_labels`` the clusters that a simulation of the same rows has. It reads no label.

The simulation is one against the curious learner, whichever adversary the flips are planned for. A round against a
malicious learner has smaller clusters, because each member calls all others. Nobody calls here, so these would only
raise delta.
"""

from collections.abc import Sequence

import msgspec
import numpy as np

from p2p_labeldp.config import Clusters, Config, Data, Mechanism
from p2p_labeldp.config.clusters import USUAL_MINIMUM_SIZE, check_minimum, check_one_of
from p2p_labeldp.data import user_tables
from p2p_labeldp.data.clustering import Floats, Ids
from p2p_labeldp.data.datasets import Split
from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.errors import ClusterTooSmall, ConfigurationError, check_integer, renaming_field
from p2p_labeldp.experiment import PUBLIC_SEED, default_count, round_clusters
from p2p_labeldp.experiment.division import PeerOrigin

_ENGINE = "population"


def form(
    features: Floats,
    classes: Sequence[str],
    mechanism: Mechanism,
    *,
    count: int | None,
    size: int | None,
    minimum_size: int | None,
    seed: int | None,
    are_used: bool,
) -> Ids:
    """Returns the cluster of each row. ``count``, ``size`` and ``minimum_size`` are None unless they were given.

    If none was given, clusters are fitted only if they ``are_used`` by the mechanism, and otherwise all rows are one.
    A caller who gives one can want the clusters for something else, such as the folds of a validation.
    """
    no_labels = np.empty(0, dtype=np.uint8)
    split = Split(
        train_features=features,
        train_labels=no_labels,
        test_features=features[:0],
        test_labels=no_labels,
        label_space=LabelSpace(classes=tuple(classes)),
        name=user_tables.NAME,
    )
    check_one_of(size, count, count_name="clusters")
    if size is not None:
        check_minimum(check_integer(size, "cluster_size", least=2), minimum_size or 0)
    least = _minimum_size(minimum_size, size, len(features), protects=are_used and seed is None)
    clusters = Clusters(size=size, minimum_size=least)
    if not are_used and count is None and size is None and minimum_size is None:
        return np.zeros(len(features), dtype=np.int64)
    config = Config(data=Data(name=split.name), clusters=clusters, mechanism=mechanism)
    if size is None:
        count = default_count.suggested(config, split, engine=_ENGINE) if count is None else count
        config = msgspec.structs.replace(config, clusters=msgspec.structs.replace(clusters, count=count))
    with renaming_field({"features": "X"}):
        formed = round_clusters.form(
            split,
            config,
            None,
            origin=PeerOrigin.SIMULATED,
            engine=_ENGINE,
            seed=seed,
            public_seed=PUBLIC_SEED if seed is None else seed,
            table_rows=None,
        )
    return formed.clustered.clusters


def _minimum_size(given: int | None, size: int | None, rows: int, *, protects: bool) -> int:
    """Returns the minimum size. Without one, a few rows form one cluster, unless it ``protects`` private labels."""
    if rows < 2:
        raise ClusterTooSmall("a cluster of 1 cannot hide whose label is reported; use more rows")
    if given is None:
        if protects and size is None and rows < USUAL_MINIMUM_SIZE:
            raise ClusterTooSmall(
                f"X: {rows} rows given, but a cluster needs {USUAL_MINIMUM_SIZE}; use more rows, or accept a larger"
                f" delta with minimum_size={rows}"
            )
        return min(USUAL_MINIMUM_SIZE, size or rows)
    if given > rows:
        problem = f"{given} given, but there are only {rows} rows; use more rows, or a smaller size"
        raise ConfigurationError(problem, field="minimum_size")
    return given
