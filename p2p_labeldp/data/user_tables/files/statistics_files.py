"""Reads files of statistics programs and of data frames: SPSS, Stata, SAS, Parquet and Feather."""

import io
import re
import tempfile
from functools import partial
from pathlib import Path
from typing import Any, TypeAlias

import numpy as np

from p2p_labeldp.data.user_tables.cells import Cells, Encoder, cleaned
from p2p_labeldp.data.user_tables.files.file_kinds import Content
from p2p_labeldp.data.user_tables.files.records import check_size
from p2p_labeldp.data.user_tables.files.table_layout import unique
from p2p_labeldp.data.user_tables.findings import table_error
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.data.user_tables.vector_advice import SPLIT_VECTORS
from p2p_labeldp.errors import ConfigurationError

_READERS = {"spss": "read_sav", "stata": "read_dta", "sas": "read_sas7bdat", "sas-transport": "read_xport"}
_DATE_FORMAT = re.compile(r"DATE|TIME|YY|^%-?[td]")  # of SPSS, SAS and Stata
_Column: TypeAlias = tuple[str, Cells | str, dict[str, float]]
"""Name of a column, its cells or the reason why it has none, and the number of each value label."""


def read_statistics_file(content: Content) -> Rows:
    """Reads an SPSS, Stata, SAS, Parquet or Feather file. Value labels, such as 1 = male, are applied."""
    file_columns = _of_arrow(content) if content.kind in ("parquet", "feather") else _of_statistics(content)
    left_out = [f"left out {name!r}: {cells}" for name, cells, _ in file_columns if isinstance(cells, str)]
    columns = [cells for _, cells, _ in file_columns if isinstance(cells, Cells)]
    if not columns or not len(columns[0]):
        problem = "the file has no rows of single values; each person needs one row"
        raise table_error(f"{problem}; {left_out[0]}" if left_out else problem)
    used = [(str(name), labels) for name, cells, labels in file_columns if isinstance(cells, Cells)]
    names, notes = unique([" ".join(name.split()) for name, _ in used])
    frame_names = {name: written for name, (written, _) in zip(names, used, strict=True)}
    value_labels = {name: labels for name, (_, labels) in zip(names, used, strict=True) if labels}
    return Rows(
        names=names,
        columns=columns,
        separator="",
        notes=[*left_out, *notes],
        value_labels=value_labels,
        frame_names=frame_names,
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
        return [
            (name, _cells_of_arrow_column(column), {})
            for name, column in zip(table.column_names, table.columns, strict=True)
        ]
    except (pyarrow.ArrowException, OSError, UnicodeError) as exc:
        raise _damaged_file_error(content) from exc
    except TypeError as exc:  # pandas cannot read back the type that it wrote
        raise table_error(
            f"{content.name!r} has a column of a type that can't be read, such as the intervals of pandas.cut; convert"
            " it with .astype(str), or save the table as CSV"
        ) from exc


def _cells_of_arrow_column(column: Any) -> Cells | str:
    """Converts an Arrow column to ``Cells``, using Arrow's own dictionary encoding. Otherwise returns the reason."""
    whole = column.combine_chunks()
    encoder = Encoder()
    try:
        whole = whole if hasattr(whole, "indices") else whole.dictionary_encode()
        encoder.add(values := [*whole.dictionary.to_pylist(), None])
    except (NotImplementedError, TypeError, OverflowError, ValueError):  # lists and records; dates after the year 9999
        if hasattr(column.type, "value_field"):  # the types of lists
            return f"its values are lists; to use them, {SPLIT_VECTORS}"
        return f"its values, of type {str(column.type)[:40]!r}, are not single numbers, texts or valid dates"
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
    columns: list[_Column] = [(name, "it holds dates, and a date of the file is out of range", {}) for name in dates]
    for name, column in values.items():
        if name not in dates:
            encoder = Encoder()
            cells = column if isinstance(column, list) else column.tolist()
            labels = about.variable_value_labels.get(name, {})
            encoder.add([labels.get(cell, cell) for cell in cells] if labels else cells)
            numbers = {cleaned(text): float(value) for value, text in labels.items() if not isinstance(value, str)}
            columns.append((name, encoder.cells(), numbers))
    return columns


def _missing(extra: str, what: str) -> ConfigurationError:
    return table_error(
        f"{what} needs a library: pip install 'p2p-labeldp[{extra}]'; or save the table as CSV or as an Excel workbook"
    )


def _damaged_file_error(content: Content) -> ConfigurationError:
    return table_error(f"{content.name!r} is damaged; export it again, or save the table as CSV")
