"""Finds out whether the groups that a user has chosen as clusters give labels away. They are public, like features."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING, Any

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.user_tables.choices import GROUPS
from p2p_labeldp.data.user_tables.disclosure.disclosure_warnings import DISCLOSURE, UNPROTECTED, row_hashes
from p2p_labeldp.data.user_tables.disclosure.revealing_columns import revealed_by_groups
from p2p_labeldp.data.user_tables.findings import Finding

if TYPE_CHECKING:
    from p2p_labeldp.data.user_tables.user_table import UserTable

_ROWS_A_VALUE = 5  # on average; a column with a value for each row would determine any groups


def of_table(table: UserTable) -> list[Finding]:
    """Returns the question about the groups of a table, if it has any and one is due."""
    return [] if table.groups is None else about_groups(table.groups, table.features, table.labels, _kept(table))


def about_groups(
    groups: npt.NDArray[np.int64], features: Any, labels: npt.NDArray[np.integer], kept: Iterable[Any]
) -> list[Finding]:
    """Returns a question if the groups, which are numbered from 0, give labels away as a column of categories can.

    Good clusters of the features often have one class only, and yet they reveal nothing new. So such
    groups are refused only if they give almost every label. Groups that follow from one of the ``kept`` columns pass.
    """
    from p2p_labeldp.data.user_tables.disclosure import explained_groups  # only now, because it loads the clustering

    revealed, is_almost_all = revealed_by_groups(groups, labels)
    if not revealed or any(_determines(column, groups) for column in kept):
        return []
    if not is_almost_all and explained_groups.are_explained(groups, features, labels):
        return []
    problem = f"the groups alone reveal {revealed}: {UNPROTECTED.replace('features', 'groups')}"
    text = f"{problem}; form the groups only from what may be public, or leave them out"
    return [Finding(text=text, field=GROUPS, kind=DISCLOSURE, reads_labels=True, stops_release=True)]


def _kept(table: UserTable) -> Iterator[npt.NDArray[np.uint64]]:
    """Yields each column that may be public whatever it reveals, as one number for each of its values."""
    columns = {one.name: one.features for one in table.reading.columns} if table.reading else {}
    for name in table.kept:
        features = [table.names.index(one) for one in columns.get(name, [name]) if one in table.names]
        yield row_hashes([np.zeros(len(table)), *table.features[:, features].T])


def _determines(column: npt.NDArray[Any], groups: npt.NDArray[np.int64]) -> bool:
    """Returns whether a column has few values, and all rows with one value are in one group."""
    values, first, place = np.unique(column, return_index=True, return_inverse=True)
    return _ROWS_A_VALUE * len(values) <= len(groups) and bool((groups[first][place] == groups).all())
