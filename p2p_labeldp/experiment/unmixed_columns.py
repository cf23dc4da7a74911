"""Finds the public columns with a few values that no cluster mixes.

A report says something only about its cluster. So only such a column can have a share for each of its values.
"""

from collections.abc import Iterator, Sequence
from typing import Any

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.user_tables.columns.column_readings import ColumnReading, ListColumn, NumberColumn

MAX_VALUES = 21  # the most categories that a table's column can have
_MISSING = "(missing)"
_CELLS_AT_ONCE = 1 << 14

ClustersByValue = list[tuple[str, npt.NDArray[np.bool_]]]
"""The name of each value, and whether each cluster has it."""


def unmixed_features(features: npt.NDArray[Any], clusters: npt.NDArray[np.int64]) -> npt.NDArray[np.bool_]:
    """Returns whether each feature is constant in every cluster. Most are ruled out by the first rows."""
    example_rows = np.zeros(clusters.max() + 1, dtype=np.intp)
    example_rows[clusters] = np.arange(len(clusters))
    unmixed = np.ones(features.shape[1], dtype=np.bool_)
    start = 0
    while start < len(clusters) and unmixed.any():
        candidates = np.flatnonzero(unmixed)
        rows = slice(start, start + 1 + _CELLS_AT_ONCE // len(candidates))
        examples = features[np.ix_(example_rows[clusters[rows]], candidates)]
        unmixed[candidates] = (features[rows, candidates] == examples).all(axis=0)
        start = rows.stop
    return unmixed


def values_of(
    columns: Sequence[ColumnReading], examples: npt.NDArray[np.float64], unmixed: npt.NDArray[np.bool_]
) -> Iterator[tuple[str, ClustersByValue]]:
    """Yields the name and the values of each column whose features are all ``unmixed``, if it has a few values.

    ``examples`` has the features of one member of each cluster.
    """
    end = 0
    for column in columns:
        features = slice(end, end + len(column.features))
        end = features.stop
        if not unmixed[features].all():
            continue
        values = [_value(column, cells) for cells in examples[:, features].tolist()]
        distinct = sorted(set(values))
        if 2 <= len(distinct) <= MAX_VALUES:
            yield column.name, [(value[1], np.array([one == value for one in values])) for value in distinct]


def _value(column: ColumnReading, features: list[float]) -> tuple[float, str]:
    """Returns the rank and the name of the value that a column's features stand for."""
    if isinstance(column, ListColumn):
        return sum(map(bool, features)), column.cell_of(features) or "(none of these)"
    if isinstance(column, NumberColumn):
        number, *is_missing = features
        return (np.inf, _MISSING) if any(is_missing) else (number, f"{number + 0.0:.15g}")  # -0.0 is 0
    if len(column.categories) == 2:
        features = [1 - features[0], features[0]]
    if 1 not in features:
        return np.inf, "(none of these)"
    place = features.index(1)
    return place, column.categories[place] or _MISSING
