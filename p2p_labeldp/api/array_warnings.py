"""Warns a Python caller of features, cluster assignments (``groups``) and row orders that reveal labels.

The checks read the true labels, so their sentences go through ``warnings`` only. No result stores them.
"""

from __future__ import annotations

import math
from collections.abc import Iterable
from typing import Any

import numpy as np
import numpy.typing as npt

from p2p_labeldp.api import explained_groups
from p2p_labeldp.data.user_tables import UserTable, second_header
from p2p_labeldp.data.user_tables.cells import Cells
from p2p_labeldp.data.user_tables.columns.feature_columns import named_as_index
from p2p_labeldp.data.user_tables.columns.identifier_columns import is_identifier, may_be_identifier
from p2p_labeldp.data.user_tables.disclosure import disclosure_warnings
from p2p_labeldp.data.user_tables.disclosure.revealing_columns import revealed_by_groups
from p2p_labeldp.data.user_tables.findings import about_several_rows, left_out_warnings, unlabelled_warnings
from p2p_labeldp.errors import PrivacyWarning, warn_caller

_DEVIATIONS = 4  # standard deviations by which an order must differ from a random one


def warn(sentences: Iterable[str], category: type[Warning] = PrivacyWarning) -> None:
    """Issues a warning for each sentence, at the line that called this package."""
    warn_caller(sentences, category)


def about_features(X: Any, labels: npt.NDArray[np.integer], *, repeats: bool) -> list[str]:
    """Names the columns of ``X`` that reveal the label. A sparse matrix is not checked.

    Args:
        X: An array or a frame, shape (n, d).
        labels: Class index of each row, shape (n,).
        repeats: Whether to look for several rows of one person too.
    """
    try:
        features = np.asarray(X, dtype=np.float64)
    except (TypeError, ValueError):  # texts are compared by their codes
        cells = np.asarray(X, dtype=object)
        if cells.ndim != 2:
            return []
        features = np.stack([Cells.of(map(str, column)).codes for column in cells.T], axis=1).astype(np.float64)
    if features.ndim != 2 or len(features) != len(labels) or not features.size:
        return []
    varies = (features != features[0]).any()  # with groups, X can be a placeholder
    names = tuple(map(str, getattr(X, "columns", [f"x{i}" for i in range(features.shape[1])])))
    repeated = disclosure_warnings.about_repeats(features, names) if repeats and varies else []
    return [*disclosure_warnings.diagnostics(features, names, labels), *repeated, *about_index(names)]


def about_index(names: Iterable[object]) -> list[str]:
    """Names the columns that hold the index of a data frame. It is for functions that cannot leave a column out."""
    return [
        f"{name!r} is the index of a data frame: features are public, so it shows an earlier order of the rows, and the"
        " labels if the rows were sorted by them; drop this column"
        for name in named_as_index([str(name) for name in names])
    ]


def about_table(table: UserTable | None) -> list[str]:
    """Names the features of a user's table that reveal the label, or that number the rows and so reveal their order."""
    if table is None:
        return []
    numbering = [
        f"{name!r} seems to number the rows: features are public, so it shows their order, and the labels if the rows"
        " were sorted by them; leave it out"
        for name, column in zip(table.names, table.features.T, strict=True)
        # Rows that were removed, or have no label, leave gaps in a running number.
        if np.ptp(column) < 2 * len(table) and (is_identifier("", column, rows=len(table)) or may_be_identifier(column))
    ]
    return [*disclosure_warnings.diagnostics(table.features, table.names, table.labels), *numbering]


def warn_of_table(table: UserTable | None, *, names: bool, prefix: str = "") -> None:
    """Warns of revealing columns, repeated people, and what is left out. With ``names``, see ``about_names``.

    Each warning begins with the ``prefix``, which names one of several tables.
    """
    notes, findings = (table.notes, table.findings) if table else ((), ())
    on_privacy = [*about_table(table), *about_several_rows(notes), *(about_names(table) if names else ())]
    on_reading = [*second_header.warnings_among(findings), *left_out_warnings(findings), *unlabelled_warnings(findings)]
    warn(prefix + sentence for sentence in on_privacy)
    warn((prefix + sentence for sentence in on_reading), UserWarning)


def about_names(table: UserTable | None) -> list[str]:
    """Names the columns that are named like the label. It is for functions whose result has no notes on the table."""
    if table is None or table.reading is None:
        return []
    columns = [column.name for column in table.reading.columns]
    return disclosure_warnings.named_like_the_label(columns, table.reading.label, remedy="leave it out")


def about_groups(groups: npt.NDArray[np.int64], X: Any, labels: npt.NDArray[np.integer]) -> list[str]:
    """Returns a warning if the groups, which are numbered from 0, give labels away as a column of categories can.

    Good clusters of the features often have one class only, and yet they reveal nothing that ``X`` does not. So such
    groups get the warning only if they give almost every label.
    """
    revealed, is_almost_all = revealed_by_groups(groups, labels)
    if not revealed or (not is_almost_all and explained_groups.are_explained(groups, X, labels)):
        return []
    return [
        f"the groups alone reveal {revealed}: groups are public, so these labels are not protected; form the groups"
        " only from what may be public"
    ]


def about_group_order(groups: Any, X: Any) -> list[str]:
    """Returns a warning if the index of a pandas series has the rows of ``X`` in another order."""
    if not (hasattr(groups, "loc") and hasattr(X, "loc")):
        return []
    if groups.index.equals(X.index) or not X.index.isin(groups.index).all():
        return []
    return [
        "groups has the index of X in another order, but rows are matched by their position; give groups.loc[X.index]"
        " to match them by the index, or groups.to_numpy() if the positions are right"
    ]


def about_order(labels: npt.NDArray[np.integer]) -> list[str]:
    """Returns a warning if neighbouring rows differ in their label less than half as often as in a random order.

    Mean and variance are those of the Wald-Wolfowitz runs test, for any number of classes.
    """
    rows = float(len(labels))
    sizes = np.bincount(labels).astype(np.float64)
    squares = float((sizes**2).sum())
    cubes = float((sizes**3).sum())
    changes = np.count_nonzero(labels[1:] != labels[:-1])
    expected = rows - squares / rows
    if changes >= expected / 2:
        return []
    variance = (squares * (squares + rows * (rows + 1)) - 2 * rows * cubes - rows**3) / (rows**2 * (rows - 1))
    if expected - changes < _DEVIATIONS * math.sqrt(max(variance, 0.0)):
        return []
    return [
        "the rows seem to be sorted by their label: the result keeps their order, so a row's position reveals its true"
        " label; shuffle X and y together first, without a seed that others know"
    ]
