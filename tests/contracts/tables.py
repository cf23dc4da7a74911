"""Writes a table in each supported format, and reduces findings to what a test should compare."""

import csv
import gzip
import io
import re

import pytest

from contracts.workbooks import hiding

FORMATS = ("csv", "csv.gz", "xlsx", "ods", "parquet", "feather", "sav", "dta")


def noted(found):
    """Returns the kind, the column and the lines of each finding."""
    named = (re.findall(r"\b(?:line|row) (\d+)", one.text) for one in found.findings)
    return {(one.kind, one.column, *map(int, lines)) for one, lines in zip(found.findings, named, strict=True)}


def saved(path, columns, *, separator=",", encoding="utf-8", above=(), below=(), **options):
    """Writes lists of cells, by the names of their columns. The name of ``path`` decides the format."""
    rows = [*above, list(columns), *zip(*columns.values(), strict=True), *below]
    kind = path.suffix[1:]
    if kind in ("xlsx", "ods"):
        hiding(path, rows, **options)
    elif kind in ("parquet", "feather"):
        table = pytest.importorskip("pyarrow").table(columns)
        module = pytest.importorskip(f"pyarrow.{kind}")
        (module.write_table if kind == "parquet" else module.write_feather)(table, str(path))
    elif kind in ("sav", "dta"):
        frame = pytest.importorskip("pandas").DataFrame(columns)
        getattr(pytest.importorskip("pyreadstat"), f"write_{kind}")(frame, str(path), **options)
    else:
        text = io.StringIO()
        csv.writer(text, delimiter=separator).writerows(rows)
        data = text.getvalue().encode(encoding)
        path.write_bytes(gzip.compress(data, mtime=0) if kind == "gz" else data)
    return path
