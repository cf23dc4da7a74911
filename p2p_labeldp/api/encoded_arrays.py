"""Tells an array of encoded features, such as ``noisy.features``, from one with the columns of the training table.

Both can have the same width. For example, a column with the codes 1 and 2 becomes one feature with the values 0 and 1,
and an identifier that is left out can make room for a feature that marks gaps. So the values must decide: each reading
gets a number of misfits, which is infinite if the reading is impossible.
"""

import math
from typing import Any

import numpy as np
import numpy.typing as npt

from p2p_labeldp.api import new_rows
from p2p_labeldp.data.user_tables import TableReading
from p2p_labeldp.data.user_tables.columns.column_readings import Floats, NumberColumn
from p2p_labeldp.errors import ConfigurationError


def candidate(X: Any, reading: TableReading) -> Floats | None:
    """Returns ``X`` as numbers if it has no names and the width of the encoded features; otherwise None."""
    if new_rows.is_read_by_name(X, reading):
        return None
    array = new_rows.array_of(X)
    return new_rows.finite_numbers(array) if array.shape[1:] == (len(reading.features),) else None


def is_encoded(array: Floats, reading: TableReading) -> bool | None:
    """Returns whether a ``candidate`` holds encoded features. None means that its values do not show this."""
    try:
        as_table = new_rows.converted(array, reading, decimal=".")
    except ConfigurationError:
        of_table = math.inf
    else:
        if np.array_equal(as_table.features, array):
            return True
        of_table = sum(finding.kind == "outside" for finding in as_table.findings) + _left_out_flags(array, reading)
    of_features = _misfits_of_features(array, reading)
    return None if of_features == of_table else of_features < of_table


def _misfits_of_features(array: Floats, reading: TableReading) -> float:
    """Counts the numbers with values far outside their range. Infinite if no mean of encoded rows is like these.

    Means count, because an explainer takes one as its background row.
    """
    ends = np.cumsum([len(column.features) for column in reading.columns])
    misfits = 0
    for column, features in zip(reading.columns, np.split(array, ends[:-1], axis=1), strict=True):
        if isinstance(column, NumberColumn):
            values, flags = features[:, 0], features[:, 1:]
            is_possible = _are_shares(flags) and np.allclose(values[(flags == 1).any(axis=1)], column.median)
            misfits += bool(column.outside(values).any())
        else:
            is_possible = _are_shares(features) and bool((features.sum(axis=1).round(9) <= 1).all())
        if not is_possible:
            return math.inf
    return misfits


def _left_out_flags(array: Floats, reading: TableReading) -> int:
    """Counts the left-out columns that would have the values 0 and 1, as no identifier and no constant column has."""
    used = {column.name for column in reading.columns}
    columns = zip(new_rows.columns_of_array(array, reading) or (), array.T, strict=True)
    return sum(name not in used and len(values) > 2 and set(values.tolist()) == {0, 1} for name, values in columns)


def _are_shares(values: npt.NDArray[Any]) -> bool:
    return bool(((values >= 0) & (values <= 1)).all())
