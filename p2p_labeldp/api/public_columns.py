"""Reads the ``X`` of ``release_labels`` as columns of numbers, for the checks before a release.

With ``groups``, the release itself does not read ``X``. It can then have texts and gaps, be sparse, or hold images.
"""

import reprlib
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from typing import Any

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.clustering import Floats, Ids
from p2p_labeldp.data.user_tables.cells import Cells, cell_text
from p2p_labeldp.data.user_tables.disclosure import public_column, release_questions
from p2p_labeldp.data.user_tables.disclosure.gate import Publication
from p2p_labeldp.data.user_tables.disclosure.public_column import PublicColumn, row_hashes
from p2p_labeldp.errors import ConfigurationError

_SPARSE_COLUMNS = 100  # that are made dense, for each of three ways to stand out
_SPARSE_ROWS = 50_000


def names_of(X: Any, rows: int) -> list[str]:
    """Returns the names of the columns. Those of an array are x0, x1 and so on. Refuses another number of rows."""
    if X is None:
        return []
    if hasattr(X, "collect") and not hasattr(X, "__len__"):  # a lazy frame of polars
        raise ConfigurationError(f"a {type(X).__name__} given, which has no rows yet; give X.collect()", field="X")
    if names := _keys_of(X):
        lengths = {len(X[key]) for key in names}
    elif hasattr(X, "columns"):
        names, lengths = list(X.columns), {len(X)}
    else:
        shape = X.shape if hasattr(X, "shape") else _as_array(X).shape
        names, lengths = [f"x{i}" for i in range(int(np.prod(shape[1:])))], set(shape[:1])
    if lengths != {rows}:
        given = f"{min(lengths - {rows})} rows" if lengths else reprlib.repr(X)
        raise ConfigurationError(f"{given} given for {rows} labels; one row for each label is needed", field="X")
    return list(map(str, names))


def kept(keep: Any, names: Sequence[str]) -> frozenset[str]:
    """Returns the names of the columns that the argument ``keep`` gives by name, pattern or position."""
    is_list = isinstance(keep, Iterable) and not isinstance(keep, str)
    found: set[str] = set()
    for entry in keep if is_list else [] if keep is None else [keep]:
        is_position = type(entry) is int and 0 <= entry < len(names) and str(entry) not in names
        matches = {names[entry]} if is_position else release_questions.kept_names([str(entry)], names)
        if not matches:
            allowed = f"a name among {reprlib.repr(names)}, or a position below {len(names)}"
            raise ConfigurationError(f"{entry!r} is not a column of X; give {allowed}", field="keep")
        found |= matches
    return frozenset(found)


def read(X: Any, names: Sequence[str], labels: Ids) -> Publication:
    """Returns what ``X`` publishes, which has these ``names_of`` its columns."""
    if hasattr(X, "tocsc"):
        return _of_sparse(X, labels)
    index = X.index.factorize()[0] * 1.0 if getattr(getattr(X, "index", None), "has_duplicates", False) else None
    return Publication(columns=_columns(X, names, len(labels)) if names else (), labels=labels, index=index)


def whole(X: Any, publication: Publication, among: Collection[str]) -> Iterator[Floats]:
    """Yields these of the columns with all their rows, also those of a sparse ``X``."""
    for column in publication.columns:
        if column.name in among and hasattr(X, "tocsc"):
            yield X.reshape(X.shape[0], -1).tocsc()[:, [int(column.name[1:])]].toarray().ravel()
        elif column.name in among:
            yield column.values


def _columns(X: Any, names: Sequence[str], rows: int) -> list[PublicColumn]:
    if keys := _keys_of(X):
        return list(map(_column, names, (X[key] for key in keys), strict=True))
    try:
        return public_column.of_array(_finite(np.asarray(X, dtype=np.float64)).reshape(rows, len(names)), names)
    except TypeError, ValueError:
        return list(map(_column, names, _as_array(X).reshape(rows, len(names)).T, strict=True))


def _keys_of(X: Any) -> list[Any]:
    """Returns the keys of a table that NumPy does not read as rows of cells: a mapping, records or a table of Arrow."""
    if hasattr(X, "loc") or hasattr(X, "tocsc"):  # a frame has an attribute for each column; a DOK matrix is a mapping
        return []
    if isinstance(X, Mapping):
        return list(X)
    return list(getattr(getattr(X, "dtype", None), "names", None) or getattr(X, "column_names", ()))


def _as_array(X: Any) -> npt.NDArray[Any]:
    try:
        return np.asarray(X, dtype=object)
    except ValueError:  # such as images of several sizes
        return np.fromiter(X, dtype=object)


def _column(name: str, values: Any) -> PublicColumn:
    try:
        return PublicColumn(name, _finite(np.asarray(values, dtype=np.float64)))
    except TypeError, ValueError:
        return PublicColumn.of_cells(name, Cells.of(map(cell_text, values)))


def _finite(values: Floats) -> Floats:
    """An infinite number counts as a gap."""
    return np.where(np.isinf(values), np.nan, values) if np.isinf(values).any() else values


def _of_sparse(X: Any, labels: Ids) -> Publication:
    """Of a large matrix, this has the columns that go most with the label, in some rows. Copies stay together."""
    from scipy import sparse

    matrix = sparse.csc_array(X.reshape(len(labels), -1), dtype=np.float64, copy=True)
    matrix.data = np.nan_to_num(matrix.data, nan=-1, posinf=-1, neginf=-1)
    matrix.sum_duplicates()
    matrix.eliminate_zeros()
    has_value = abs(matrix.sign())
    scores = (_explained_by_label(matrix, labels), _explained_by_label(has_value, labels), np.diff(matrix.indptr))
    columns = np.unique(np.concatenate([np.argsort(score)[-_SPARSE_COLUMNS:] for score in scores]))
    hashes = row_hashes([matrix @ np.random.default_rng(0).random(matrix.shape[1])])
    rows = np.sort(np.argsort(hashes)[-_SPARSE_ROWS:])
    features = matrix[:, columns].tocsr()[rows].toarray(order="F")
    names = [f"x{column}" for column in columns]
    return Publication(columns=public_column.of_array(features, names), labels=labels[rows], hashes=hashes[rows])


def _explained_by_label(matrix: Any, labels: Ids) -> Floats:
    """Returns the share of each column's variance that lies between the classes."""
    from scipy import sparse

    rows = len(labels)
    members = sparse.csr_array((np.bincount(labels)[labels] ** -0.5, (labels, np.arange(rows))))
    of_mean = matrix.sum(axis=0) ** 2 / rows
    between = (members @ matrix).power(2).sum(axis=0) - of_mean
    return np.asarray(between / np.maximum(matrix.power(2).sum(axis=0) - of_mean, 1e-12))
