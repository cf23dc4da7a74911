"""Names the columns whose effect the model will understate, before any label is spent. It reads no label.

``results.separation`` explains the figure behind the note. Most tables have such a column, and a model that only has to
predict can be good in spite of it. So Python callers get a log record, and not a warning, which could be an error in
their program.
"""

import logging
from collections.abc import Sequence
from functools import lru_cache

import numpy as np

from p2p_labeldp.data import copies, user_tables
from p2p_labeldp.data.clustering import Clustering, Floats, Ids
from p2p_labeldp.data.user_tables.columns.column_readings import ColumnReading, NumberColumn
from p2p_labeldp.experiment.configured_data import PUBLIC_SEED
from p2p_labeldp.experiment.preparation import PreparedRun
from p2p_labeldp.mechanisms import kinds, masked_counts
from p2p_labeldp.results import separation

MECHANISMS = (kinds.RESAMPLING, masked_counts.KIND.key)
"""Those whose output depends only on how many members of each cluster have each class."""
_MIN_ROWS_PER_CLUSTER = 5  # fewer rows miss most of the mixed columns; see `benchmarks/mixed_features.py sample`
_INVENTED_PEOPLE = 4000
_NAMES_WIDTH = 36  # so that the usual note has two rows of 80 columns
_MORE_PEERS = "fewer columns or more peers help"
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


def of_round(prepared: PreparedRun) -> str:
    """Returns the note for a round whose rows are at hand; empty if none is due."""
    split = prepared.split
    has_groups = split.train_groups is not None
    return of_rows(split.train_features, prepared.clusters, columns_of(prepared), has_groups=has_groups)


def of_rows(rows: Floats, clusters: Ids, columns: Sequence[ColumnReading], *, has_groups: bool = False) -> str:
    """Returns the note for the peers' own rows. Groups are clusters that the caller has given."""
    names = separation.mixed(separation.of_columns(rows, clusters, columns))
    return _note(names, _OTHER_GROUPS if has_groups else _MORE_PEERS, is_known=True)


def of_public_table(rows: Floats, fitted: Clustering, columns: Sequence[ColumnReading]) -> str:
    """Returns the note for a learner's table, which may be a sample of the peers, or only a few invented rows.

    Clusters that were fitted to a few rows separate these rows perfectly, but not the people who will join. So they are
    tried on people who combine the table's values freely. That names too many columns if real answers are related.
    """
    if len(rows) >= _MIN_ROWS_PER_CLUSTER * copies.count_originals(fitted):
        return of_rows(rows, fitted.assign(rows), columns)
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
    _log.warning("note: %s", note)


def _note(names: Sequence[str], remedy: str, *, is_known: bool) -> str:
    if not names:
        return ""
    mix, will = ("mix", "will") if is_known else ("may mix", "would")
    problem = f"the clusters {mix} {separation.listed(names, _NAMES_WIDTH)}"
    return f"{problem}, so the model {will} understate {'their' if names[1:] else 'its'} effect; {remedy}"
