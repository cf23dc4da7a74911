"""The argument ``groups``: clusters that the caller has chosen, as the name of a column or as a value for each row.

Either way they become a part of the table, so that they follow their rows when these are sorted, shuffled and held out.
``experiment.grouped_clusters`` then makes the clusters, as it does for a command.
"""

import reprlib
from typing import Any

import numpy as np
import numpy.typing as npt

from p2p_labeldp.api import class_values
from p2p_labeldp.api.frames import check_row_order
from p2p_labeldp.config import Data
from p2p_labeldp.config.data import GROUPS_IN_PYTHON
from p2p_labeldp.config.table_preview import choices_of
from p2p_labeldp.data import user_tables
from p2p_labeldp.data.clustering import Ids
from p2p_labeldp.data.user_tables import UserTable
from p2p_labeldp.data.user_tables.cells import Cells, cell_text
from p2p_labeldp.data.user_tables.choices import ColumnChoice
from p2p_labeldp.data.user_tables.columns import group_column, label_column
from p2p_labeldp.data.user_tables.disclosure import release_questions
from p2p_labeldp.errors import ConfigurationError


def setting_of(groups: Any) -> str | None:
    """Returns the value of ``data.groups`` for this argument."""
    return groups if isinstance(groups, str | None) else GROUPS_IN_PYTHON


def added_to_rows(table: UserTable, groups: Any, X: Any, y: Any) -> UserTable:
    """Returns the table of ``X`` and ``y`` with a group for each row."""
    values = _one_for_each_row(groups, len(X))
    check_row_order(groups, X, "groups")
    if len(table) < len(values):  # only the rows that have a label are in the table
        cells = Cells.of(map(cell_text, np.asarray(y, dtype=object).ravel().tolist()))
        values = values[label_column.labelled_rows(cells, classes=table.label_space.classes, choice=ColumnChoice())]
    return _with_values(table, values)


def added_to_file(data: Data, groups: Any) -> UserTable:
    """Reads the table in a file, and returns it with a group for each row."""
    assert data.csv is not None
    read = user_tables.look(data.csv, label=data.label, choices=choices_of(data))
    if read.table is None:
        raise release_questions.error_for(read.findings)
    return _with_values(read.table, _one_for_each_row(groups, len(read.rows))[read.labelled])


def _one_for_each_row(groups: Any, rows: int) -> npt.NDArray[Any]:
    # NumPy would turn a NaN in a list of texts into the text "nan".
    values = np.asarray(groups, dtype=None if hasattr(groups, "shape") else object)
    if values.shape != (rows,):
        given = f"shape {values.shape}" if values.ndim else reprlib.repr(groups)
        raise ConfigurationError(
            f"{given} given; one value for each of the {rows} rows is needed, such as a column of the table or the"
            " result of fit_predict(X)",
            field="groups",
        )
    return values


def _with_values(table: UserTable, values: npt.NDArray[Any]) -> UserTable:
    names, indices = numbered(values)
    return table.with_groups(indices, names.tolist())


def numbered(groups: Any) -> tuple[npt.NDArray[Any], Ids]:
    """Returns the sorted names of the groups, and each row's index into them. Spellings of one name are one group."""
    values = np.asarray(groups, dtype=None if hasattr(groups, "shape") else object)  # see ``_one_for_each_row``
    if values.dtype == object and set(map(type, values.ravel())) == {str}:
        values = values.astype(str)  # these are sorted several times faster than objects
    spellings, indices = class_values.distinct(values, "groups")
    texts = spellings.tolist()
    if not all(isinstance(text, str) for text in texts):
        return spellings, indices
    name_of = group_column.usual_spellings(dict(zip(texts, np.bincount(indices).tolist(), strict=True)))
    index_of = {name: index for index, name in enumerate(group_column.in_order(name_of))}
    return np.array(list(index_of)), np.array([index_of[name_of[text]] for text in texts], dtype=np.int64)[indices]
