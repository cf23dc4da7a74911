"""Describes a table that has been read for the gate: what it publishes, and what its other columns still show."""

from collections.abc import Sequence

import numpy as np

from p2p_labeldp.data.user_tables.cells import Cells
from p2p_labeldp.data.user_tables.columns.column_readings import Floats, ManyCategoryColumn
from p2p_labeldp.data.user_tables.columns.feature_columns import Features, index_columns
from p2p_labeldp.data.user_tables.disclosure import public_column
from p2p_labeldp.data.user_tables.disclosure.danger_wording import offered_by
from p2p_labeldp.data.user_tables.disclosure.gate import Publication
from p2p_labeldp.data.user_tables.disclosure.public_column import Indices, PublicColumn
from p2p_labeldp.data.user_tables.rows import Rows


def of(
    rows: Rows, features: Features, labels: Indices | None, *, label: str = "", further: Sequence[Rows] = ()
) -> Publication:
    """Returns the publication of these ``rows``. ``further`` has the columns that a caller has removed from them."""
    columns = public_column.of_features(features.readings, features.columns, rows)
    index = index_columns(rows)
    # The note on an index says already that it can show the labels.
    offered = {name for finding in features.findings for name in offered_by(finding)} - set(features.source) - index
    # The features of many categories show only the common ones, and the code of a person is seldom one of them.
    shown = {label, *(one.name for one in features.readings if not isinstance(one, ManyCategoryColumn))}
    others = {
        name: PublicColumn.of_cells(name, cells)
        for part in (rows, *further)
        for name, cells in zip(part.names, part.columns, strict=True)
        if name in offered or (labels is not None and name not in shown and len(cells.texts) < len(cells))
    }
    return Publication(
        columns=columns,
        labels=labels,
        left_out=[column for name, column in others.items() if name not in index],
        offered=[column for name, column in others.items() if name in offered],
        index=_repeating_index(rows, index),
        keeps_left_out=True,
    )


def _repeating_index(rows: Rows, columns: set[str]) -> Floats | None:
    """Returns the index of a data frame as numbers, or the one that its file has, unless all its values differ."""
    if rows.index is not None and len(set(rows.index)) < len(rows):
        return Cells.of(map(str, rows.index)).codes.astype(np.float64)
    saved = (rows.column(name) for name in sorted(columns))
    return next((cells.codes.astype(np.float64) for cells in saved if len(cells.texts) < len(cells)), None)
