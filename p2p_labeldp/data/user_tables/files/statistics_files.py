"""Reads files of statistics programs and of data frames: SPSS, Stata, SAS, Parquet and Feather."""

import io
import re
import tempfile
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np

from p2p_labeldp.data.user_tables.cells import Cells, Encoder, cell_text, cleaned
from p2p_labeldp.data.user_tables.files.file_kinds import Content
from p2p_labeldp.data.user_tables.files.records import check_size
from p2p_labeldp.data.user_tables.files.table_layout import unique
from p2p_labeldp.data.user_tables.findings import table_error
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.data.user_tables.vector_advice import SPLIT_VECTORS
from p2p_labeldp.errors import ConfigurationError

_READERS = {"spss": "read_sav", "stata": "read_dta", "sas": "read_sas7bdat", "sas-transport": "read_xport"}
_DATE_FORMAT = re.compile(r"DATE|TIME|YY|^%-?[td]")  # of SPSS, SAS and Stata
_MOST_ITEMS = 20_000_000  # in all lists of a column: ten for each row of the longest table
_LISTS_AT_ONCE = 10_000


class _Column(NamedTuple):
    """A column's ``cells`` or the reason why it has none, and the number of each of its ``value_labels``."""

    name: str
    cells: Cells | str
    value_labels: dict[str, float]
    has_lists: bool = False


def read_statistics_file(content: Content) -> Rows:
    """Reads an SPSS, Stata, SAS, Parquet or Feather file. Value labels, such as 1 = male, are applied."""
    file_columns = _of_arrow(content) if content.kind in ("parquet", "feather") else _of_statistics(content)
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
        unreadable=unreadable,
    )


def _of_arrow(content: Content) -> list[_Column]:
    try:
        import pyarrow
        from pyarrow import feather, parquet
    except ImportError as exc:
        raise _missing("parquet", "a Parquet or Feather file") from exc
    source = io.BytesIO(content.data)
    try:
        if content.kind == "parquet":
            file = parquet.ParquetFile(source)
            check_size(file.metadata.num_rows, file.metadata.num_columns)
            table = file.read()
        else:
            table = feather.read_table(source)
            check_size(table.num_rows, table.num_columns)
        table.validate(full=True)
        return list(map(_of_arrow_column, table.column_names, table.columns))
    except (pyarrow.ArrowException, OSError, UnicodeError) as exc:
        raise _damaged_file_error(content) from exc
    except TypeError as exc:  # pandas cannot read back the type that it wrote
        raise table_error(
            f"{content.name!r} has a column of a type that can't be read, such as the intervals of pandas.cut; convert"
            " it with .astype(str), or save the table as CSV"
        ) from exc


def _of_arrow_column(name: str, column: Any) -> _Column:
    has_lists = hasattr(column.type, "value_field")
    whole = column.combine_chunks()
    return _Column(name, _cells_of_lists(whole) if has_lists else _cells_of_values(whole), {}, has_lists)


def _cells_of_lists(lists: Any) -> Cells | str:
    """Prints lists of texts or whole numbers, which can be ticked boxes. For other lists, returns the reason.

    The type decides, and not the cells, because these can be protected.
    """
    from pyarrow import types

    item_type = lists.type.value_type
    if types.is_dictionary(item_type):
        item_type = item_type.value_type
    if types.is_floating(item_type) or types.is_decimal(item_type):
        return f"its values are lists of numbers; to use them, {SPLIT_VECTORS}"
    if not (types.is_integer(item_type) or str(item_type) in ("string", "large_string", "string_view", "null")):
        return (
            f"its values are lists of the type {str(item_type)[:40]!r}; only those of texts or whole numbers are read"
        )
    if len(lists.flatten()) > _MOST_ITEMS:
        return f"its lists have more than {_MOST_ITEMS:,} items; use fewer rows, or {SPLIT_VECTORS}"
    encoder = Encoder()
    for start in range(0, len(lists), _LISTS_AT_ONCE):
        encoder.add(list(map(cell_text, lists.slice(start, _LISTS_AT_ONCE).to_pylist())))
    return encoder.cells()


def _cells_of_values(whole: Any) -> Cells | str:
    """Converts an Arrow column to ``Cells``, using Arrow's own dictionary encoding. Otherwise returns the reason."""
    value_type = whole.type
    encoder = Encoder()
    try:
        whole = whole if hasattr(whole, "indices") else whole.dictionary_encode()
        encoder.add(values := [*whole.dictionary.to_pylist(), None])
    except (NotImplementedError, TypeError, OverflowError, ValueError):  # records; dates after the year 9999
        return f"its values, of type {str(value_type)[:40]!r}, are not single numbers, texts or valid dates"
    codes = whole.indices.cast("int32").fill_null(len(values) - 1).to_numpy(zero_copy_only=False)
    return encoder.cells().rows(codes.astype(np.int32))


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
            columns.append(_Column(str(name), encoder.cells(), numbers))
    return columns


def _missing(extra: str, what: str) -> ConfigurationError:
    return table_error(
        f"{what} needs a library: pip install 'p2p-labeldp[{extra}]'; or save the table as CSV or as an Excel workbook"
    )


def _damaged_file_error(content: Content) -> ConfigurationError:
    return table_error(f"{content.name!r} is damaged; export it again, or save the table as CSV")
