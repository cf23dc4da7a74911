"""The argument ``groups``: clusters that the caller has chosen, in place of those of k-means.

The groups become a part of the table, so that they follow their rows when these are sorted, shuffled and held out. They
only decide who exchanges labels with whom. They are not a feature of the model, and no result keeps their names.
"""

import reprlib
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any

import msgspec
import numpy as np
import numpy.typing as npt

from p2p_labeldp import experiment
from p2p_labeldp.api import class_values, release_checks
from p2p_labeldp.api.frames import check_row_order
from p2p_labeldp.config import Clusters, Config
from p2p_labeldp.data import given_clusters
from p2p_labeldp.data.clustering import Clustered, Ids
from p2p_labeldp.data.user_tables import UserTable
from p2p_labeldp.data.user_tables.cells import Cells, cell_text
from p2p_labeldp.data.user_tables.choices import ColumnChoice
from p2p_labeldp.data.user_tables.columns import label_column
from p2p_labeldp.data.user_tables.disclosure import release_questions
from p2p_labeldp.data.user_tables.disclosure.disclosure_warnings import row_hashes
from p2p_labeldp.engines import table as engine_table
from p2p_labeldp.errors import ConfigurationError, check_integer
from p2p_labeldp.protocol import manifest_size
from p2p_labeldp.protocol.messages import MAX_CLUSTER_SIZE
from p2p_labeldp.user_io.wording import counted

BESIDE_GROUPS = "beside groups, which are the clusters; leave it out"
"""Why the arguments ``clusters``, ``cluster_size`` and ``minimum_size`` have no effect."""
_NOTE = (
    "the clusters are the given groups, which are public: the guarantee holds only if no label was used to form them"
)


def with_groups(
    table: UserTable | None, groups: Any, X: Any, y: Any, *, is_private: bool
) -> tuple[UserTable, list[Any]]:
    """Adds the groups to the table of ``X`` and ``y``. Also returns their sorted names, which the table indexes."""
    if table is None:
        raise ConfigurationError("given with data; give the rows that they belong to as X and y", field="groups")
    # NumPy would turn a NaN in a list of texts into the text "nan".
    values = np.asarray(groups, dtype=None if hasattr(groups, "shape") else object)
    if values.shape != (len(X),):
        given = f"shape {values.shape}" if values.ndim else reprlib.repr(groups)
        raise ConfigurationError(
            f"{given} given; one value for each of the {len(X)} rows is needed, such as a column of the table or the"
            " result of fit_predict(X)",
            field="groups",
        )
    if len(table) < len(values):
        values = values[_labelled_rows(y, table.label_space.classes)]
    if values.dtype == object and set(map(type, values)) == {str}:
        values = values.astype(str)  # these are sorted several times faster than objects
    names, indices = class_values.distinct(values, "groups")
    check_row_order(groups, X, "groups")
    if is_private:
        release_questions.refuse(release_checks.about_groups(indices, table.features, table.labels, _kept(table)))
    return replace(table, groups=indices, notes=(*table.notes, _NOTE)), names.tolist()


def as_clusters(
    config: Config, table: UserTable, names: Sequence[Any], *, engine: str, seed: int | None
) -> tuple[Config, Clustered]:
    """Returns a configuration that merges no group, and the clusters of the peers.

    Raises:
        ConfigurationError: A group is too small, or the engine has real peers that cannot form these groups.
    """
    split = experiment.split_of(config, seed=seed, table=table)
    assert split.train_groups is not None
    # A group whose rows are all held out gets no cluster.
    present, clusters, sizes = np.unique(split.train_groups, return_inverse=True, return_counts=True)
    present_names = [names[group] for group in present.tolist()]
    minimum_size = config.policy.minimum_size
    _refuse_small_groups(present_names, sizes, minimum_size)

    features = split.train_features
    if engine_table.named(engine).has_peers:
        _refuse_large_groups(present_names, sizes)
        most = manifest_size.max_clusters(features.shape[1], split.label_space.classes)
        clustering = given_clusters.exact(features, clusters, most_centroids=most)
    else:  # this engine takes each row's cluster as it is given, and reads no centroid
        clustering = given_clusters.by_means(features, clusters, rescale=False)
    config = msgspec.structs.replace(config, clusters=Clusters(count=len(sizes), minimum_size=minimum_size))
    return config, Clustered(clustering=clustering, clusters=clusters)


def check_given_minimum(sizes: Ids, minimum_size: int) -> None:
    """Refuses a private release if a group is below the user's minimum size, because groups are never merged."""
    smallest = int(sizes.min())
    if smallest < check_integer(minimum_size, "minimum_size", least=2):
        raise ConfigurationError(
            f"{minimum_size} given, but the smallest of the groups has {counted(smallest, 'peer')}, and groups are not"
            " merged; join small groups, or leave it out",
            field="minimum_size",
        )


def _kept(table: UserTable) -> Iterator[npt.NDArray[np.uint64]]:
    """Yields each column that may be public whatever it reveals, as one number for each of its values."""
    columns = {one.name: one.features for one in table.reading.columns} if table.reading else {}
    for name in table.kept:
        features = [table.names.index(one) for one in columns.get(name, [name]) if one in table.names]
        yield row_hashes([np.zeros(len(table)), *table.features[:, features].T])


def _labelled_rows(y: npt.ArrayLike, classes: tuple[str, ...]) -> Ids:
    """Returns the indices of the rows that have a label. Only these are in the table."""
    cells = Cells.of(map(cell_text, np.asarray(y, dtype=object).ravel().tolist()))
    return label_column.labelled_rows(cells, classes=classes, choice=ColumnChoice())


def _refuse_small_groups(names: Sequence[Any], sizes: Ids, minimum_size: int) -> None:
    small = [name for name, size in zip(names, sizes, strict=True) if size < minimum_size]
    if small:
        raise ConfigurationError(
            f"a cluster needs {minimum_size} peers or more, but fewer rows are left for training in"
            f" {counted(len(small), 'group')}, {reprlib.repr(small)}; join small groups, or leave their rows out",
            field="groups",
        )


def _refuse_large_groups(names: Sequence[Any], sizes: Ids) -> None:
    largest = int(sizes.argmax())
    if sizes[largest] > MAX_CLUSTER_SIZE:
        raise ConfigurationError(
            f"the group {reprlib.repr(names[largest])} has {sizes[largest]:,} peers, but real peers allow at most"
            f" {MAX_CLUSTER_SIZE:,}; divide it, or use engine='population'",
            field="groups",
        )
