"""Reads the ``X`` of ``release_labels`` as columns of numbers, for the checks before a release.

With ``groups``, the release itself does not read ``X``. It can then have texts and gaps, be sparse, or hold images.
"""

import reprlib
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.clustering import Floats, Ids
from p2p_labeldp.data.user_tables.cells import Cells
from p2p_labeldp.data.user_tables.disclosure import release_questions
from p2p_labeldp.data.user_tables.disclosure.disclosure_warnings import row_hashes
from p2p_labeldp.errors import ConfigurationError

_SPARSE_COLUMNS = 100  # that are made dense, for each of three ways to stand out
_SPARSE_ROWS = 50_000


@dataclass(frozen=True, slots=True, kw_only=True)
class PublicColumns:
    """The columns of ``X``. Of a large sparse matrix, these are the ones that go most with the label, in some rows.

    Args:
        features: Finite numbers, shape (rows, d). A text is its rank, and a gap is a number below all others.
        names: Name of each of these columns.
        labels: Class index of each of these rows.
        texts: The different texts of each column that has texts.
        sparse: The whole of a sparse ``X``, by columns.
    """

    features: Floats
    names: Sequence[str]
    labels: Ids
    texts: Mapping[str, Sequence[str]] = field(default_factory=dict)
    sparse: Any = None

    def whole(self, among: Iterable[str]) -> Iterator[Floats]:
        """Yields these of the columns with all their rows."""
        chosen = set(among)
        for name, column in zip(self.names, self.features.T, strict=True):
            if name in chosen:
                yield column if self.sparse is None else self.sparse[:, [int(name[1:])]].toarray().ravel()

    def hashes(self) -> npt.NDArray[np.uint64]:
        """Returns a number for each row of ``X``, which only equal rows share."""
        if self.sparse is None:
            return row_hashes(self.features.T)
        return row_hashes([self.sparse @ np.random.default_rng(0).random(self.sparse.shape[1])])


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


def read(X: Any, names: Sequence[str], labels: Ids) -> PublicColumns:
    """Returns the columns of ``X``, which has these ``names_of`` its columns."""
    if hasattr(X, "tocsc"):
        return _of_sparse(X, labels)
    if keys := _keys_of(X):
        return _of_columns((X[key] for key in keys), names, labels)
    try:
        features = np.asarray(X, dtype=np.float64).reshape(len(labels), len(names))
    except TypeError, ValueError:
        return _of_columns(_as_array(X).reshape(len(labels), len(names)).T, names, labels)
    if not np.isfinite(features).all():
        return _of_columns(features.T, names, labels)
    return PublicColumns(features=np.asfortranarray(features), names=names, labels=labels)  # checks read whole columns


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


def _of_columns(columns: Iterable[Any], names: Sequence[str], labels: Ids) -> PublicColumns:
    features = np.empty((len(labels), len(names)), order="F")
    texts = {}
    for place, (name, column) in enumerate(zip(names, columns, strict=True)):
        try:
            features[:, place] = _finite(np.asarray(column, dtype=np.float64))
        except TypeError, ValueError:
            cells = Cells.of(map(str, column))
            features[:, place] = _ranks(cells.texts)[cells.codes]
            texts[name] = cells.texts
    return PublicColumns(features=features, names=names, labels=labels, texts=texts)


def _ranks(texts: Sequence[str]) -> Ids:
    return np.argsort(np.argsort(np.array(texts, dtype=object)))


def _finite(column: Floats) -> Floats:
    """Gives gaps a value of their own, because it can depend on the label who has one."""
    known = column[np.isfinite(column)]
    below, above = known.min(initial=0) - 1, known.max(initial=0) + 1
    return np.nan_to_num(column, nan=below, neginf=below, posinf=above)


def _of_sparse(X: Any, labels: Ids) -> PublicColumns:
    from scipy import sparse

    matrix = sparse.csc_array(X.reshape(len(labels), -1), dtype=np.float64, copy=True)
    matrix.data = _finite(matrix.data)
    matrix.sum_duplicates()
    matrix.eliminate_zeros()
    has_value = abs(matrix.sign())
    scores = (_explained_by_label(matrix, labels), _explained_by_label(has_value, labels), np.diff(matrix.indptr))
    columns = np.unique(np.concatenate([np.argsort(score)[-_SPARSE_COLUMNS:] for score in scores]))
    rows = np.sort(np.random.default_rng(0).permutation(len(labels))[:_SPARSE_ROWS])
    return PublicColumns(
        features=matrix[:, columns].tocsr()[rows].toarray(order="F"),
        names=[f"x{column}" for column in columns],
        labels=labels[rows],
        sparse=matrix,
    )


def _explained_by_label(matrix: Any, labels: Ids) -> Floats:
    """Returns the share of each column's variance that lies between the classes."""
    from scipy import sparse

    rows = len(labels)
    members = sparse.csr_array((np.bincount(labels)[labels] ** -0.5, (labels, np.arange(rows))))
    of_mean = matrix.sum(axis=0) ** 2 / rows
    between = (members @ matrix).power(2).sum(axis=0) - of_mean
    return np.asarray(between / np.maximum(matrix.power(2).sum(axis=0) - of_mean, 1e-12))
