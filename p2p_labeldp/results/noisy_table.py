"""Writes ``noisy.csv``, the table of the reports, and decides which number stands for which class in it.

Everywhere else, a label is an index into the classes. But whoever opens this file takes a 1 for the class 1, so classes
that are whole numbers are written as themselves. Other classes keep their index, so that the file has only numbers.
"""

import codecs
import csv
import re
from collections.abc import Sequence
from typing import BinaryIO

import msgspec
import numpy as np

from p2p_labeldp.data.user_tables.files.table_layout import unique
from p2p_labeldp.results.result import NoisyReports
from p2p_labeldp.results.spreadsheet_text import as_texts

NAME = "noisy.csv"
_WHOLE_NUMBER = re.compile(r"([+-]?[0-9]{1,15})(?:\.0*)?")  # a reader's floats would round a longer one
_ROWS = 250  # rows that are converted to text at once; so few stay in the processor's cache
_json = msgspec.json.Encoder()

type ClustersAndLabels = Sequence[tuple[int, int]]


def whole_numbers(classes: Sequence[str]) -> list[int] | None:
    """Returns the classes as numbers; None unless they are different whole numbers."""
    numbers = [int(match[1]) for name in classes if (match := _WHOLE_NUMBER.fullmatch(name))]
    return numbers if len(set(numbers)) == len(classes) else None


def label_numbers(classes: Sequence[str]) -> list[int]:
    """Returns the number that stands for each class."""
    return whole_numbers(classes) or list(range(len(classes)))


def agree_but_for_numbering(rows: ClustersAndLabels, reports: ClustersAndLabels) -> bool:
    """Returns whether the rows of a file are these reports, with some number of its own for each class."""
    if [cluster for cluster, _ in rows] != [cluster for cluster, _ in reports]:
        return False
    pairs = {(number, label) for (_, number), (_, label) in zip(rows, reports, strict=True)}
    return len(pairs) == len({number for number, _ in pairs}) == len({label for _, label in pairs})


def feature_names(noisy: NoisyReports) -> list[str]:
    """Returns the names of the features as the header has them: none is a formula, ``cluster`` or ``label``."""
    names = noisy.names or [f"x{i}" for i in range(noisy.features.shape[1])]
    return list(unique(["cluster", "label", *as_texts(names)])[0][2:])


def write(noisy: NoisyReports, classes: Sequence[str], file: BinaryIO) -> None:
    """Writes a header, and the features, cluster and label of each report."""
    writer = csv.writer(codecs.getwriter("utf-8")(file), lineterminator="\n")
    writer.writerow([*feature_names(noisy), "cluster", "label"])
    numbers = label_numbers(classes)
    for start in range(0, len(noisy.labels), _ROWS):
        file.write(_csv_lines(noisy, numbers, slice(start, start + _ROWS)))


def _csv_lines(noisy: NoisyReports, numbers: Sequence[int], part: slice) -> bytes:
    """Returns some of the reports as lines, with each number as ``repr`` writes it.

    A JSON encoder writes the same digits several times as fast, so the lines are JSON without brackets and quotes. It
    spells exponents differently, so rows with very small or very large numbers are given to it as texts.
    """
    rows = noisy.features[part].tolist()
    magnitudes = np.abs(noisy.features[part])
    has_no_exponent = (magnitudes == 0) | ((magnitudes >= 1e-4) & (magnitudes < 1e16))
    for index in np.flatnonzero(~has_no_exponent.all(axis=1)):
        rows[index] = list(map(repr, rows[index]))
    for row, cluster, label in zip(rows, noisy.clusters[part].tolist(), noisy.labels[part].tolist(), strict=True):
        row.extend((cluster, numbers[label]))
    return _json.encode_lines(rows).translate(None, b'[]"')
