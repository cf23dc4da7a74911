"""Reads files of statistics programs and of data frames: SPSS, Stata, SAS, Parquet and Feather."""

import re
import tempfile
from collections.abc import Collection
from functools import partial
from pathlib import Path
from typing import NamedTuple

from p2p_labeldp.data.user_tables.cells import Cells, Encoder, cleaned
from p2p_labeldp.data.user_tables.files.file_kinds import Content
from p2p_labeldp.data.user_tables.files.records import check_size
from p2p_labeldp.data.user_tables.files.table_layout import unique
from p2p_labeldp.data.user_tables.findings import table_error
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.errors import ConfigurationError

_READERS = {"spss": "read_sav", "stata": "read_dta", "sas": "read_sas7bdat", "sas-transport": "read_xport"}
_DATE_FORMAT = re.compile(r"DATE|TIME|YY|^%-?[td]")  # of SPSS, SAS and Stata


class _Column(NamedTuple):
    """A column's ``cells`` or the reason why it has none, and the number of each of its ``value_labels``."""

    name: str
    cells: Cells | str
    value_labels: dict[str, float]
    has_lists: bool = False
    has_texts: bool = False


def read_statistics_file(content: Content, *, leave_out: Collection[str] = ()) -> Rows:
    """Reads an SPSS, Stata, SAS, Parquet or Feather file. Value labels, such as 1 = male, are applied.

    The columns that the user wants to ``leave_out`` are read too, unless the file would then be too large.
    """
    is_arrow = content.kind in ("parquet", "feather")
    try:
        file_columns = _of_arrow(content, leave_out) if is_arrow else _of_statistics(content)
    except MemoryError as exc:
        problem = f"{content.name!r} does not fit into this computer's memory once unpacked"
        raise table_error(f"{problem}; take a part of its rows, or remove columns from the file") from exc
    unreadable = {column.name: column.cells for column in file_columns if isinstance(column.cells, str)}
    left_out = [f"left out {name!r}: {why}" for name, why in unreadable.items()]
    columns = [column.cells for column in file_columns if isinstance(column.cells, Cells)]
    if not columns or not len(columns[0]):
        problem = "the file has no rows of single values; each person needs one row"
        raise table_error(f"{problem}; {left_out[0]}" if left_out else problem)
    readable = [column for column in file_columns if isinstance(column.cells, Cells)]
    names, notes = unique([" ".join(column.name.split()) for column in readable])
    by_name = dict(zip(names, readable, strict=True))
    return Rows(
        names=names,
        columns=columns,
        separator="",
        notes=[*left_out, *notes],
        value_labels={name: column.value_labels for name, column in by_name.items() if column.value_labels},
        frame_names={name: column.name for name, column in by_name.items()},
        stored_lists=tuple(name for name, column in by_name.items() if column.has_lists),
        stored_texts=tuple(name for name, column in by_name.items() if column.has_texts),
        unreadable=unreadable,
    )


def _of_arrow(content: Content, leave_out: Collection[str]) -> list[_Column]:
    try:
        import pyarrow

        from p2p_labeldp.data.user_tables.files import arrow_files
    except ImportError as exc:
        raise _missing("parquet", "a Parquet or Feather file") from exc
    try:
        return [
            _Column(column.name, cells, {}, hasattr(column.type, "value_field"), arrow_files.is_text(column.type))
            for column, cells in arrow_files.columns_of(content, leave_out)
        ]
    except MemoryError:  # that of Arrow is an ArrowException too
        raise
    except (pyarrow.ArrowException, OSError, ValueError) as exc:
        raise _damaged_file_error(content) from exc
    except TypeError as exc:  # pandas cannot read back the type that it wrote
        raise table_error(
            f"{content.name!r} has a column of a type that can't be read, such as the intervals of pandas.cut; convert"
            " it with .astype(str), or save the table as CSV"
        ) from exc


def _of_statistics(content: Content) -> list[_Column]:
    try:
        import pyreadstat
    except ImportError as exc:
        raise _missing("statistics", "a file of SPSS, Stata or SAS") from exc
    read = partial(getattr(pyreadstat, _READERS[content.kind]), output_format="dict")
    dates = []
    own_error = getattr(pyreadstat, "PyreadstatError", ValueError)  # since 1.3.4
    with tempfile.TemporaryDirectory() as scratch:  # the library reads files only
        path = Path(scratch, "table")
        path.write_bytes(content.data)
        try:
            _, about = read(str(path), metadataonly=True)
            check_size(about.number_rows or 0, about.number_columns or 0)
            try:
                values, about = read(str(path))
            except OverflowError:
                values, about = read(str(path), disable_datetime_conversion=True)
                forms = about.original_variable_types
                dates = [name for name, form in forms.items() if _DATE_FORMAT.search(form or "")]
        except (pyreadstat.ReadstatError, own_error, ValueError) as exc:
            raise _damaged_file_error(content) from exc
    columns = [_Column(name, "it holds dates, and a date of the file is out of range", {}) for name in dates]
    for name, column in values.items():
        if name not in dates:
            encoder = Encoder()
            cells = column if isinstance(column, list) else column.tolist()
            labels = about.variable_value_labels.get(name, {})
            encoder.add([labels.get(cell, cell) for cell in cells] if labels else cells)
            numbers = {cleaned(text): float(value) for value, text in labels.items() if not isinstance(value, str)}
            has_texts = about.readstat_variable_types[name] == "string"
            columns.append(_Column(str(name), encoder.cells(), numbers, has_texts=has_texts))
    return columns


def _missing(extra: str, what: str) -> ConfigurationError:
    return table_error(
        f"{what} needs a library: pip install 'p2p-labeldp[{extra}]'; or save the table as CSV or as an Excel workbook"
    )


def _damaged_file_error(content: Content) -> ConfigurationError:
    return table_error(f"{content.name!r} is damaged; export it again, or save the table as CSV")
