"""How well the clusters separate each column of a table. It reads no label.

A resampled report, like a noisy count, says something only about its cluster. If every cluster has about as many people
who live alone, the reports can hardly show whether living alone matters. Nor can they if the clusters differ in living
alone only as far as they differ in age. So a linear fit first removes from a column what the others explain. Its
*separation* is the share of the remaining variance that lies between the clusters: 1 if no cluster mixes the rest, and
0 if all clusters have the same mean of it.

The variances of a column's categories are added up, so each counts about as much as it has rows. Clusters mix nearly
every rare category, and a figure for each would bury the columns that matter.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data import far_values
from p2p_labeldp.data.clustering import Floats
from p2p_labeldp.data.user_tables.columns.column_readings import ColumnReading, NumberColumn
from p2p_labeldp.user_io.long_names import short_forms
from p2p_labeldp.user_io.wording import in_quotes

MIXED_BELOW = 0.4
"""Separation below which a column is called mixed. It was chosen with ``benchmarks/mixed_features.py rule``."""
MOST_FEATURES = 100
"""Most features that are fitted together, because the time grows with their square. A wider table has no effects, and
its columns are compared only with their neighbours."""
_RIDGE = 1e-9  # the categories of a column add up to a constant
_LEAST_SQUARES = 1e-200  # so that no weight overflows
_LEAST_REMAINDER = 1e-6  # of a column's variance
_CELLS_PER_BLOCK = 2**16  # so that a large table is never copied as a whole


def of_columns(
    features: Floats, clusters: npt.NDArray[np.integer], columns: Sequence[ColumnReading]
) -> dict[str, float]:
    """Returns the separation of each column that varies, in hundredths; nothing without two clusters or more.

    ``features`` has shape (n, d) and comes from the ``columns``. ``clusters`` has the cluster of each row.
    """
    if not columns or not features.size or clusters.min() == clusters.max():
        return {}
    features = far_values.bounded(features)
    separations = {}
    for batch, places in _batches(columns):
        between, total = _sums_of_products(features[:, places], clusters)
        for name, weights in _remainders(total, batch).items():
            share = np.sum(weights * (between @ weights)) / np.sum(weights * (total @ weights))
            separations[name] = round(float(np.clip(share, 0, 1)), 2)
    return separations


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


def listed(names: Sequence[str], width: int, among: Iterable[str] = ()) -> str:
    """Quotes as many names as fit into ``width`` characters, but at least one, and counts the others.

    A shortened name can still be told from the other names, and from those ``among`` which they were chosen.
    """
    parts: list[str] = []
    for quoted in map(in_quotes, short_forms([*names, *among], width - 2)[: len(names)]):
        if parts and len(", ".join([*parts, quoted])) > width:
            parts.append(f"{len(names) - len(parts):,} more")
            break
        parts.append(quoted)
    *first, last = parts
    return f"{', '.join(first)} and {last}" if first else last


def _remainders(total: Floats, columns: Sequence[ColumnReading]) -> dict[str, Floats]:
    """Returns for each column that varies the weights, shape (d, k), that give what remains of its k features.

    ``total`` has the features' sums of products, shape (d, d). A column that follows from the others stays as it is,
    because no choice of clusters would separate it from them.
    """
    squares = np.diag(total)
    varies = squares > _LEAST_SQUARES
    lengths = np.sqrt(np.where(varies, squares, 1.0))
    correlations = total / np.outer(lengths, lengths)
    found = {}
    for column, places in with_places(columns):
        if not varies[places].any():
            continue
        others = varies.copy()
        others[places.start : places.start + len(column.features)] = False
        own = np.diag(varies * lengths)[:, places]
        weights = own.copy()
        among_others = correlations[np.ix_(others, others)] + _RIDGE * np.eye(others.sum())
        weights[others] = -np.linalg.solve(among_others, correlations[others] @ own)
        remains = np.sum(weights * (correlations @ weights)) > _LEAST_REMAINDER * np.sum(own**2)
        found[column.name] = (weights if remains else own) / lengths[:, None]
    return found


def _sums_of_products(features: Floats, clusters: npt.NDArray[np.integer]) -> tuple[Floats, Floats]:
    """Returns the features' centred sums of products between the clusters, and in total. Both have shape (d, d)."""
    rows, width = features.shape
    sizes = np.bincount(clusters)
    sums = np.zeros((len(sizes), width))
    products = np.zeros((width, width))
    order = np.argsort(clusters.astype(np.min_scalar_type(len(sizes))), kind="stable")  # linear for up to 16 bits
    block_rows = max(_CELLS_PER_BLOCK // width, 1)
    with np.errstate(all="ignore"):  # a feature whose squares overflow counts as a constant
        for start in range(0, rows, block_rows):
            chosen = order[start : start + block_rows]
            block = features[chosen] - features[0]  # makes a constant exactly 0, and keeps the digits of large numbers
            present, first_rows = np.unique(clusters[chosen], return_index=True)
            sums[present] += np.add.reduceat(block, first_rows)
            products += block.T @ block
        mean = sums.sum(axis=0) / rows
        offsets = sums / np.maximum(sizes, 1)[:, None] - mean
        between, total = offsets.T @ (offsets * sizes[:, None]), products - rows * np.outer(mean, mean)
    is_finite = np.isfinite(np.diag(total))
    both = np.outer(is_finite, is_finite)
    return np.where(both, between, 0.0), np.where(both, total, 0.0)


def _batches(columns: Sequence[ColumnReading]) -> Iterator[tuple[list[ColumnReading], slice]]:
    """Yields neighbouring columns with at most ``MOST_FEATURES`` features together, and the places of these."""
    batch: list[ColumnReading] = []
    start = end = 0
    for column in columns:
        if batch and end + len(column.features) - start > MOST_FEATURES:
            yield batch, slice(start, end)
            batch, start = [], end
        batch.append(column)
        end += len(column.features)
    yield batch, slice(start, end)
