"""Writes a table in each supported format, and reduces findings to what a test should compare."""

import csv
import gzip
import io
import re

import pytest

from p2p_labeldp.data.user_tables.disclosure import gate, public_column, release_questions
from support.inputs.workbooks import hiding

FORMATS = ("csv", "csv.gz", "xlsx", "ods", "parquet", "feather", "sav", "dta")


def noted(found):
    """Returns the kind, the column and the lines of each finding."""
    places = (re.findall(r"\b(?:line|row) (\d+)", one.text) for one in found.findings)
    return {(one.kind, one.column, *map(int, lines)) for one, lines in zip(found.findings, places, strict=True)}


def named(text):
    """Returns what a sentence quotes, counts and suggests. Rewording the sentence does not change that."""
    return {"".join(one) for one in re.findall(r"(?<!\w)'([^']*)'|(--[a-z-]+|\d+(?:[.,-]\d+)*)", str(text))}


def told(found, kind, column=None):
    """Returns what the findings of one kind about one column name."""
    return {name for one in found.findings if (one.kind, one.column) == (kind, column) for name in named(one.text)}


def revealed(features, names, labels):
    """Returns a sentence for each column that gives labels away."""
    dangers = gate.examine(gate.Publication(columns=public_column.of_array(features, names), labels=labels))
    return [danger.text for danger in dangers if danger.kind in gate.ABOUT_LABELS]


def warnings(found):
    """Returns the quoted columns and the numbers of each warning about disclosure that reads no label."""
    findings = release_questions.of_table(found) if hasattr(found, "dangers") else found.findings
    warned = (named(one.saved or one.text) for one in findings if one.kind == "disclosure" and not one.reads_labels)
    return [{name for name in names if not name.startswith("--")} for names in warned]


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
