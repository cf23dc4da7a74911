"""Names the columns whose effect the model can miss or reverse, before any label is spent. It reads no label.

``results.separation`` explains the figure behind the note. Most tables have such a column, and a model that only has to
predict can be good in spite of it. So Python callers get a log record, and not a warning, which could be an error in
their program.
"""

import logging
from collections.abc import Sequence
from functools import lru_cache

import numpy as np

from p2p_labeldp.config import Config
from p2p_labeldp.data import copies, user_tables
from p2p_labeldp.data.clustering import Clustering, Floats, Ids
from p2p_labeldp.data.user_tables.columns.column_readings import ColumnReading, NumberColumn
from p2p_labeldp.experiment import finer_clusters
from p2p_labeldp.experiment.configured_data import PUBLIC_SEED
from p2p_labeldp.experiment.preparation import PreparedRun
from p2p_labeldp.mechanisms import kinds, masked_counts
from p2p_labeldp.results import separation
from p2p_labeldp.user_io.remedies import Wording, for_python, joined, with_options

MECHANISMS = (kinds.RESAMPLING, masked_counts.KIND.key)
"""Those whose output depends only on how many members of each cluster have each class."""
_MIN_ROWS_PER_CLUSTER = 5  # fewer rows miss most of the mixed columns; see `benchmarks/mixed_features.py sample`
_INVENTED_PEOPLE = 4000
_NAMES_WIDTH = 36
_NAMES_AND_REMEDY = 87  # characters, so that the usual note has two rows of 80 columns
_MORE_ROWS = "give more rows like the peers' own, and leave out other columns"
_OTHER_GROUPS = "choose groups in which these values are alike"

_log = logging.getLogger(__name__)


def columns_of(prepared: PreparedRun) -> Sequence[ColumnReading]:
    """Returns the user's columns; none for a built-in data set, or for a mechanism that does not mix them."""
    split = prepared.split
    if prepared.kind.key not in MECHANISMS or split.name != user_tables.NAME:
        return ()
    if prepared.reading is not None:
        return prepared.reading.columns
    return plain_columns(split.feature_names, split.train_features.shape[1])


def plain_columns(names: Sequence[object] | None, width: int) -> list[NumberColumn]:
    """Returns a column for each feature of an array or a frame."""
    return [NumberColumn(name=f"x{place}" if names is None else str(names[place])) for place in range(width)]


def of_round(prepared: PreparedRun, *, is_simulated: bool = False) -> str:
    """Returns the note for a round whose rows are at hand; empty if none is due."""
    split = prepared.split
    return of_rows(
        split.train_features,
        prepared.clusters,
        columns_of(prepared),
        has_groups=split.train_groups is not None,
        size=size_to_try(prepared.config, len(split.label_space)),
        is_simulated=is_simulated,
    )


def size_to_try(config: Config, num_classes: int) -> int | None:
    """Returns the cluster size that the note may advise. Masked counts have none: smaller counts are noisier."""
    if config.mechanism.kind != kinds.RESAMPLING:
        return None
    least = max(config.clusters.minimum_size, config.policy.minimum_size)
    return finer_clusters.size_for(num_classes, config.mechanism.target_epsilon, least)


def of_rows(
    rows: Floats,
    clusters: Ids,
    columns: Sequence[ColumnReading],
    *,
    has_groups: bool = False,
    size: int | None = None,
    is_simulated: bool = False,
) -> str:
    """Returns the note for the peers' own rows. Groups are clusters that the caller has given.

    It advises the cluster ``size`` if that would help. Only a round that ``is_simulated`` can have randomized response.
    """
    remainders = separation.remainders_of(rows, clusters, columns)
    names = separation.mixed({name: one.separation for name, one in remainders.items()})
    if not names or has_groups:
        return _note(names, _OTHER_GROUPS, is_known=True)
    remedies: list[str] = ["fewer columns"]
    if size and finer_clusters.would_help(rows, clusters, [remainders[name] for name in names], size):
        remedies.append(Wording(f"--cluster-size {size}", python=f"cluster_size={size}", plain=f"clusters of {size}"))
    last = with_options("{}", "--mechanism uniform_rr") if is_simulated else "more peers"
    return _note(names, "try " + joined(", ", remedies) + " or " + last, is_known=True)


def of_public_table(
    rows: Floats, fitted: Clustering, columns: Sequence[ColumnReading], *, size: int | None = None
) -> str:
    """Returns the note for a learner's table, which may be a sample of the peers, or only a few invented rows.

    Clusters that were fitted to a few rows separate these rows perfectly, but not the people who will join. So they are
    tried on people who combine the table's values freely. That names too many columns if real answers are related.
    """
    if len(rows) >= _MIN_ROWS_PER_CLUSTER * copies.count_originals(fitted):
        return of_rows(rows, fitted.assign(rows), columns, size=size)
    people = invent_people(rows, columns)
    names = separation.mixed(separation.of_columns(people, fitted.assign(people), columns))
    return _note(names, _MORE_ROWS, is_known=False)


def invent_people(rows: Floats, columns: Sequence[ColumnReading]) -> Floats:
    """Draws each column by itself: a category as often as the rows have it, and a number between those of the rows."""
    rng = np.random.default_rng(PUBLIC_SEED)
    rows = rows[np.lexsort(rows.T)]  # their order could depend on labels
    people = rows[rng.integers(len(rows), size=_INVENTED_PEOPLE)]
    for column, places in separation.with_places(columns):
        values = rows[:, places]
        if isinstance(column, NumberColumn):
            numbers = np.quantile(values, rng.random(_INVENTED_PEOPLE), axis=0)
            are_whole = np.array_equal(values, values.round())
            people[:, places] = numbers.round() if are_whole else numbers
        else:
            people[:, places] = rng.choice(values, _INVENTED_PEOPLE)
    return people


@lru_cache
def log(note: str) -> None:
    """Tells a Python caller. Like a warning, the same note appears only once, because programs fit in loops."""
    _log.warning("note: %s", for_python(note))


def _note(names: Sequence[str], remedy: str, *, is_known: bool) -> str:
    if not names:
        return ""
    width = min(_NAMES_WIDTH, _NAMES_AND_REMEDY - len(remedy)) if is_known else _NAMES_WIDTH
    problem = f"the clusters {'mix' if is_known else 'may mix'} {separation.listed(names, width)}"
    return f"{problem}, so {'their' if names[1:] else 'its'} effect can be lost; " + remedy
