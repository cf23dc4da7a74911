"""How well the clusters separate each column of a table. It reads no label.

A resampled report, like a noisy count, says something only about its cluster. If every cluster has about as many people
who live alone, the reports can hardly show whether living alone matters. A column's *separation* is the share of its
variance that lies between the clusters: 1 if no cluster mixes its values, and 0 if all clusters have the same mean.

The variances of a column's categories are added up, so each counts about as much as it has rows. Clusters mix nearly
every rare category, and a figure for each would bury the columns that matter.
"""

from collections.abc import Iterator, Mapping, Sequence

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.clustering import Floats
from p2p_labeldp.data.user_tables.columns.column_readings import ColumnReading, NumberColumn
from p2p_labeldp.user_io.wording import shortened

MIXED_BELOW = 0.4
"""Separation below which a column is called mixed. It was chosen with ``benchmarks/mixed_features.py rule``."""
_CELLS_PER_BLOCK = 2**16  # so that a large table is never copied as a whole


def of_columns(
    features: Floats, clusters: npt.NDArray[np.integer], columns: Sequence[ColumnReading]
) -> dict[str, float]:
    """Returns the separation of each column that varies, in hundredths; nothing without two clusters or more.

    ``features`` has shape (n, d) and comes from the ``columns``. ``clusters`` has the cluster of each row.
    """
    if not columns or not features.size or clusters.min() == clusters.max():
        return {}
    with np.errstate(all="ignore"):  # a column whose squares overflow gets no figure
        between, total = _sums_of_squares(features, clusters)
    separation = {}
    for column, places in with_places(columns):
        variation = total[places].sum()
        if 0 < variation < np.inf:
            separation[column.name] = round(float(between[places].sum() / variation), 2)
    return separation


def with_places(columns: Sequence[ColumnReading]) -> Iterator[tuple[ColumnReading, slice]]:
    """Yields each column with the features that hold its values. The mark of a missing number is not one of them."""
    start = 0
    for column in columns:
        width = len(column.features)
        yield column, slice(start, start + (1 if isinstance(column, NumberColumn) else width))
        start += width


def mixed(separation: Mapping[str, float]) -> list[str]:
    """Returns the columns that the clusters hardly separate. Sorting them would put rare conditions first."""
    return [name for name, share in separation.items() if share < MIXED_BELOW]


def listed(names: Sequence[str], width: int) -> str:
    """Quotes as many names as fit into ``width`` characters, but at least one, and counts the others."""
    parts: list[str] = []
    for name in names:
        quoted = repr(shortened(name, width - 2))
        if parts and len(", ".join([*parts, quoted])) > width:
            parts.append(f"{len(names) - len(parts):,} more")
            break
        parts.append(quoted)
    *first, last = parts
    return f"{', '.join(first)} and {last}" if first else last


def _sums_of_squares(features: Floats, clusters: npt.NDArray[np.integer]) -> tuple[Floats, Floats]:
    """Returns each feature's sum of squares between the clusters, and in total. Both have shape (d,)."""
    rows, width = features.shape
    sizes = np.bincount(clusters)
    sums = np.zeros((len(sizes), width))
    squares = np.zeros(width)
    order = np.argsort(clusters.astype(np.min_scalar_type(len(sizes))), kind="stable")  # linear for up to 16 bits
    block_rows = max(_CELLS_PER_BLOCK // width, 1)
    for start in range(0, rows, block_rows):
        chosen = order[start : start + block_rows]
        block = features[chosen] - features[0]  # makes a constant exactly 0, and keeps the digits of large numbers
        present, first_rows = np.unique(clusters[chosen], return_index=True)
        sums[present] += np.add.reduceat(block, first_rows)
        squares += np.einsum("ij,ij->j", block, block)
    mean = sums.sum(axis=0) / rows
    cluster_means = sums / np.maximum(sizes, 1)[:, None]
    return sizes @ (cluster_means - mean) ** 2, squares - rows * mean**2
