"""Reads the column whose values are the clusters of a round.

The groups decide who exchanges labels with whom, so the column is public. But it is no feature unless the user keeps
it by name: a model could otherwise learn only the groups, and predict nothing for a new one. So the rules for features
do not apply to it, and it can have any number of values.
"""

from dataclasses import replace

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.user_tables.cells import Cells
from p2p_labeldp.data.user_tables.choices import (
    GROUPS,
    Choices,
    ColumnChoice,
    check_column,
    column_choices,
    columns_named,
    kept_by_name,
)
from p2p_labeldp.data.user_tables.columns.column_readings import is_missing
from p2p_labeldp.data.user_tables.columns.spellings import plain_number
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.user_io.wording import counted


def checked_name(rows: Rows, choices: Choices, *, label: str, removed: Rows | None) -> str | None:
    """Returns the column of the groups as the table spells it, if there is one. It must not be a hidden one.

    A caller's frame lacks its ``label``, and the ``removed`` columns, which are left out.
    """
    given = choices.groups
    if given is None:
        return None
    header = Rows.of_header(dict.fromkeys([*rows.names, label, *(removed.names if removed else ())]))
    name = check_column(given, rows if rows.find(given) or not header.find(given) else header, GROUPS)
    if name == label:
        problem = "it is the label, and the groups are public; choose another column"
    elif name not in rows.names or name in columns_named(choices.leave_out, rows, "data.leave_out"):
        problem = "it is left out, and the groups are public; choose another column, or do not leave it out"
    else:
        return name
    raise ConfigurationError(f"{given!r} given, but {problem}", field=GROUPS)


def for_features(choices: Choices, rows: Rows, name: str | None) -> Choices:
    """Returns the options for reading the features, among which the column of this ``name`` is only if it is kept."""
    if name is None or name in kept_by_name(choices, rows):
        return choices
    return replace(choices, leave_out=(*choices.leave_out, name))


def read(
    rows: Rows, name: str, choices: Choices, labelled: npt.NDArray[np.int64]
) -> tuple[npt.NDArray[np.int64], tuple[str, ...]]:
    """Returns the group of each ``labelled`` row, as an index into the sorted names, and these names."""
    replacements = column_choices(choices.read, rows).get(name, ColumnChoice()).texts
    cells = Cells.of(replacements.get(text, text) for text in rows.column(name).rows(labelled))
    gaps = np.flatnonzero(np.array([is_missing(text) for text in cells.texts])[cells.codes])
    if len(gaps):
        raise ConfigurationError(
            f"column {name!r} has no value in {counted(len(gaps), 'row')}, first {rows.place(int(labelled[gaps[0]]))};"
            " give each row a group, or remove these rows",
            field=GROUPS,
        )
    are_numbers = all(plain_number(text) is not None for text in cells.texts)
    names = sorted(cells.texts, key=lambda text: ((plain_number(text) or 0) if are_numbers else 0, text))
    index_of = {text: index for index, text in enumerate(names)}
    return np.array([index_of[text] for text in cells.texts], dtype=np.int64)[cells.codes], tuple(names)
