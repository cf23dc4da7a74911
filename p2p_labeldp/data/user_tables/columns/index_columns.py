"""Finds the columns in which a program has saved the unnamed index of a data frame.

A row keeps its index when the frame is filtered or shuffled. So the index shows the row's place in an earlier table,
and if that table had its cases first, it shows the label. The owner rarely knows of this column, because pandas and R
add it when they write a file. Its values need not look like identifiers: they can have gaps, repeat, or be the keys
with which the frames of the classes were joined. So it is recognised by its name and place.
"""

import re
from collections.abc import Sequence

from p2p_labeldp.data.user_tables.files.table_layout import ROW_NAMES
from p2p_labeldp.data.user_tables.rows import Rows

_ANYWHERE = re.compile(rf"_*index_level_\d+_*|__null_dask_index__|Unnamed: 0(\D.*)?|{ROW_NAMES}|row\.?names")
"""Names that only an index gets: in Parquet and Feather files, from Dask, from ``read_csv`` of pandas, and from R."""


def named_as_index(names: Sequence[str], *, unnamed: int = 0) -> list[str]:
    """Returns those of a table's column names that belong to an index.

    A text file or workbook has the index in its first ``unnamed`` columns, without a name. A program that reads such a
    file invents names for them, and so does ``reset_index``. Such a name counts only if all columns before it count.
    """
    index_names: list[str] = []
    for place, name in enumerate(names):
        invented = name in ("", f"Unnamed: {place}", f"level_{place}", f"...{place + 1}")
        if place < unnamed or _ANYWHERE.fullmatch(name) or (invented and len(index_names) == place):
            index_names.append(name)
    return index_names


def index_columns(rows: Rows) -> set[str]:
    """Returns the names of the columns that hold an unnamed index.

    Some invented names are also usual for measurements: X and V1 for the first column in R, and level_1 behind a named
    level in pandas. Such a column counts only if it has a different whole number in every row.
    """
    index_names = set(named_as_index(rows.names, unnamed=rows.unnamed_columns))
    for place, (name, cells) in enumerate(zip(rows.names, rows.columns, strict=True)):
        doubtful = name == f"level_{place}" or (place == 0 and name in ("X", "V1"))
        if doubtful and cells.counts().max(initial=0) == 1 and all(map(str.isdecimal, cells.texts)):
            index_names.add(name)
    return index_names
