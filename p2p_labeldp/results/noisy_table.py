"""Writes ``noisy.csv``, the table of the reports."""

import codecs
import csv
import io
from collections.abc import Sequence
from typing import BinaryIO

import msgspec
import numpy as np

from p2p_labeldp.data.user_tables.files.table_layout import unique
from p2p_labeldp.results.label_cells import cells_of
from p2p_labeldp.results.result import NoisyReports
from p2p_labeldp.results.spreadsheet_text import as_texts

NAME = "noisy.csv"
_ROWS = 250  # rows that are converted to text at once; so few stay in the processor's cache
_json = msgspec.json.Encoder()


def feature_names(noisy: NoisyReports) -> list[str]:
    """Returns the names of the features as the header has them: none is a formula, ``cluster`` or ``label``."""
    names = noisy.names or [f"x{i}" for i in range(noisy.features.shape[1])]
    return list(unique(["cluster", "label", *as_texts(names)])[0][2:])


def write(noisy: NoisyReports, classes: Sequence[str], file: BinaryIO) -> None:
    """Writes a header, and the features, cluster and label of each report."""
    writer = csv.writer(codecs.getwriter("utf-8")(file), lineterminator="\n")
    writer.writerow([*feature_names(noisy), "cluster", "label"])
    endings = list(map(_line_ending, cells_of(classes)))
    for start in range(0, len(noisy.labels), _ROWS):
        file.write(_csv_lines(noisy, endings, slice(start, start + _ROWS)))


def _line_ending(label: str) -> bytes:
    """Returns the end of a line from the comma before its label, which gets quotes if it needs them."""
    text = io.StringIO()
    csv.writer(text).writerow(["", label])
    return text.getvalue().removesuffix("\r\n").encode() + b"\n"


def _csv_lines(noisy: NoisyReports, endings: Sequence[bytes], part: slice) -> bytes:
    """Returns some of the reports as lines, with each number as ``repr`` writes it.

    A JSON encoder writes the same digits several times as fast, so the lines are JSON without brackets and quotes. It
    spells exponents differently, so rows with very small or very large numbers are given to it as texts.
    """
    rows = noisy.features[part].tolist()
    magnitudes = np.abs(noisy.features[part])
    has_no_exponent = (magnitudes == 0) | ((magnitudes >= 1e-4) & (magnitudes < 1e16))
    for index in np.flatnonzero(~has_no_exponent.all(axis=1)):
        rows[index] = list(map(repr, rows[index]))
    for row, cluster in zip(rows, noisy.clusters[part].tolist(), strict=True):
        row.append(cluster)
    lines = _json.encode_lines(rows).translate(None, b'[]"').splitlines()
    return b"".join([line + endings[label] for line, label in zip(lines, noisy.labels[part].tolist(), strict=True)])
