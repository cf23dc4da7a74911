"""Writes the rows of a table that get no peer, so that their owner can test the model with ``predict``.

A deployed learner has no labels, so it cannot test its model by itself.
"""

import csv
import io
from dataclasses import replace

import numpy as np

from p2p_labeldp.config import Config
from p2p_labeldp.data import row_order, user_tables
from p2p_labeldp.experiment import preparation
from p2p_labeldp.results.spreadsheet_text import as_texts

FILE = "held-out.csv"


def as_csv(config: Config) -> str:
    """Returns the held-out rows of the configuration's table with their true labels, in the order of the table."""
    assert config.data.csv is not None
    found = user_tables.look(config.data.csv, label=config.data.label, choices=preparation.choices_of(config.data))
    table, rows = found.table, found.rows
    assert table is not None
    assert found.label is not None
    assert found.labelled is not None
    # The same split as that of the round, of a table whose only feature is the number of each row.
    numbered = replace(table, features=np.flatnonzero(found.labelled)[:, None].astype(np.float64))
    order, share = row_order.sorted_rows(table), config.data.test_share
    split = numbered.split(seed=preparation.PUBLIC_SEED, test_share=share, rows=order)
    file = io.StringIO(newline="")
    writer = csv.writer(file, delimiter=rows.separator.strip(" ") or ",", lineterminator="\n")
    writer.writerow(as_texts(rows.names))
    for row, label in sorted(zip(split.test_features[:, 0].astype(int), split.test_labels, strict=True)):
        cells = {name: column[int(row)] for name, column in zip(rows.names, rows.columns, strict=True)}
        writer.writerow(as_texts({**cells, found.label: table.label_space.classes[label]}.values()))
    text = file.getvalue()
    return text if text.isascii() else f"\ufeff{text}"  # without the mark, Excel reads a legacy encoding
