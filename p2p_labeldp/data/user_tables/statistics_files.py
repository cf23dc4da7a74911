"""Reads files of statistics programs and of data frames: SPSS, Stata, SAS, Parquet and Feather."""

from __future__ import annotations

import io
import tempfile
from pathlib import Path
from typing import Any

import numpy as np

from p2p_labeldp.data.user_tables.cells import Cells, Encoder
from p2p_labeldp.data.user_tables.file_kinds import Content
from p2p_labeldp.data.user_tables.findings import FIELD
from p2p_labeldp.data.user_tables.records import check_size
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.data.user_tables.table_layout import unique
from p2p_labeldp.errors import ConfigurationError

_READERS = {"spss": "read_sav", "stata": "read_dta", "sas": "read_sas7bdat", "sas-transport": "read_xport"}


def read_statistics_file(content: Content) -> Rows:
    """Reads an SPSS, Stata, SAS, Parquet or Feather file. Value labels, such as 1 = male, are applied.

    Raises:
        ConfigurationError: The file is damaged or too large, or the library for its kind is not installed.
    """
    columns = _of_arrow(content) if content.kind in ("parquet", "feather") else _of_statistics(content)
    if not columns or not len(columns[0][1]):
        raise ConfigurationError("the file has no rows; each person needs one row", field=FIELD)
    names, notes = unique([" ".join(name.split()) for name, _ in columns])
    return Rows(names=names, columns=[cells for _, cells in columns], separator="", notes=notes)


def _of_arrow(content: Content) -> list[tuple[str, Cells]]:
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
    except pyarrow.ArrowException as exc:
        raise _damaged(content) from exc
    return [(name, _encoded(table.column(name))) for name in table.column_names]


def _encoded(column: Any) -> Cells:
    """Converts an Arrow column to ``Cells``, using Arrow's own dictionary encoding."""
    whole = column.combine_chunks()
    if not hasattr(whole, "indices"):
        whole = whole.dictionary_encode()
    values = [*whole.dictionary.to_pylist(), None]
    codes = whole.indices.fill_null(len(values) - 1).to_numpy(zero_copy_only=False)
    encoder = Encoder()
    encoder.add(values)
    return encoder.cells().rows(codes.astype(np.int32))


def _of_statistics(content: Content) -> list[tuple[str, Cells]]:
    try:
        import pyreadstat
    except ImportError as exc:
        raise _missing("statistics", "a file of SPSS, Stata or SAS") from exc
    read = getattr(pyreadstat, _READERS[content.kind])
    with tempfile.TemporaryDirectory() as scratch:  # the library reads files only
        path = Path(scratch, "table")
        path.write_bytes(content.data)
        try:
            _, about = read(str(path), metadataonly=True)
            check_size(about.number_rows or 0, about.number_columns or 0)
            values, about = read(str(path), output_format="dict")
        except (pyreadstat.ReadstatError, pyreadstat.PyreadstatError) as exc:
            raise _damaged(content) from exc
    found = []
    for name, column in values.items():
        encoder = Encoder()
        cells = column if isinstance(column, list) else column.tolist()
        labels = about.variable_value_labels.get(name, {})
        encoder.add([labels.get(cell, cell) for cell in cells] if labels else cells)
        found.append((name, encoder.cells()))
    return found


def _missing(extra: str, what: str) -> ConfigurationError:
    return ConfigurationError(
        f"{what} needs a library: pip install 'p2p-labeldp[{extra}]'; or save the table as CSV or as an Excel workbook",
        field=FIELD,
    )


def _damaged(content: Content) -> ConfigurationError:
    return ConfigurationError(f"{content.name!r} is damaged; export it again, or save the table as CSV", field=FIELD)
