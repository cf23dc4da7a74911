"""Handles a caller's data frames: matches their rows, and converts those that a model is to score to its features."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import numpy as np
import numpy.typing as npt

from p2p_labeldp.errors import ConfigurationError

if TYPE_CHECKING:
    from p2p_labeldp.data.user_tables import TableReading

_UNCLEAR_ARRAY = (
    "the values of this array do not show whether it has the columns of the training table or encoded features, like"
    " noisy.features; for the first, give a data frame or use as_classifier(), and for the second, use the result's"
    " attribute model"
)


def as_frame(X: Any) -> Any:
    """Converts a table of Arrow, whose ``columns`` are not names as in other frames. Returns anything else as it is."""
    return X.to_pandas() if hasattr(type(X), "column_names") and hasattr(X, "to_pandas") else X


def check_row_order(values: Any, X: Any, name: str) -> None:
    """Refuses a series of pandas whose index has the rows of ``X`` in another order. Either order can be meant."""
    if not (hasattr(values, "iloc") and hasattr(X, "iloc")):
        return
    own, rows = values.index.to_flat_index(), X.index.to_flat_index()
    if len(own) == len(rows) and not own.equals(rows) and rows.isin(own).all():
        raise ConfigurationError(
            "it has the index of X in another order, but rows are matched by their position; give"
            f" {name}.loc[X.index] to match them by the index, or {name}.to_numpy() if the positions are right",
            field=name,
        )


def feature_matrix(X: Any, reading: TableReading | None) -> npt.NDArray[np.float64]:
    """Converts ``X`` to features. With a ``reading``, it has the columns of the training table, or encoded features."""
    if reading is not None:
        return _read(as_frame(X), reading)
    try:
        matrix = np.asarray(X, dtype=np.float64)
    except (TypeError, ValueError) as exc:
        from p2p_labeldp.data.user_tables import vector_advice

        problem = vector_advice.about_form(X) or f"not all features are numbers: {exc}"
        raise ConfigurationError(problem, field="X") from exc
    if not np.isfinite(matrix).all():
        raise ConfigurationError("a value is missing or infinite; fill it in", field="X")
    return matrix


def _read(X: Any, reading: TableReading) -> npt.NDArray[np.float64]:
    from p2p_labeldp.api import new_rows

    array = new_rows.maybe_encoded(X, reading)
    if array is not None:
        is_encoded = new_rows.columns_of_array(array, reading) is None or new_rows.is_encoded(array, reading)
        if is_encoded is None:
            raise ConfigurationError(_UNCLEAR_ARRAY, field="X")
        if is_encoded:
            return array
    converted = new_rows.converted(X, reading, decimal=".")
    for finding in converted.findings:
        if finding.kind == new_rows.NEW_GAPS:
            raise ConfigurationError(finding.text, field="X")
    new_rows.warn_of(converted, (*new_rows.MISSING_VALUES, *new_rows.UNUSUAL_VALUES))
    return converted.features
