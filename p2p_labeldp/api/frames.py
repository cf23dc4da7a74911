"""Converts results to pandas data frames, and data frames to features. pandas is optional."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from html import escape
from typing import TYPE_CHECKING, Any

import numpy as np
import numpy.typing as npt
from msgspec.structs import replace

from p2p_labeldp.errors import ConfigurationError, renaming_field, warn_caller

if TYPE_CHECKING:
    import pandas as pd

    from p2p_labeldp.data.user_tables import NewRows, TableReading


def frame_of(rows: Iterable[Mapping[str, Any]]) -> pd.DataFrame:
    """Returns a frame with a row for each mapping. Without pandas, it raises ``ConfigurationError``."""
    try:
        import pandas as pd
    except ImportError as exc:
        raise ConfigurationError("pandas is not installed; pip install 'p2p-labeldp[pandas]'", field="frame") from exc
    return pd.DataFrame.from_records(list(rows))


class Tabular:
    """A result that a notebook shows as a summary and a table. Each subclass defines ``_rows``.

    The summary comes first, because it has what no column says, such as a verdict or the warning about a seed.
    """

    __slots__ = ()

    def frame(self) -> pd.DataFrame:
        """Returns the result as a pandas data frame."""
        return frame_of(self._rows())

    def _rows(self) -> Iterable[Mapping[str, Any]]:
        raise NotImplementedError  # abstract; each subclass has its own columns

    def _html_table(self) -> str:
        """Returns the table that a notebook shows."""
        try:
            return str(self.frame().to_html(index=False, max_rows=20))
        except ConfigurationError:  # pandas is not installed
            return ""

    def _repr_html_(self) -> str | None:
        return f'<pre style="white-space: pre-wrap">{escape(repr(self))}</pre>{self._html_table()}'


def feature_matrix(X: Any, reading: TableReading | None) -> npt.NDArray[np.float64]:
    """Converts ``X`` to an array. A data frame is read like the training frame; columns are found by name."""
    if reading is not None and hasattr(X, "columns"):
        columns = {str(column): column for column in X.columns}
        has_all_features = columns.keys() >= set(reading.features)
        is_encoded = has_all_features and any(column.name not in columns for column in reading.columns)
        X = X[[columns[name] for name in reading.features]] if is_encoded else _read(X, reading)
    try:
        matrix = np.asarray(X, dtype=np.float64)
    except (TypeError, ValueError) as exc:
        from p2p_labeldp.data.user_tables import vector_advice

        problem = vector_advice.about_form(X) or f"not all features are numbers: {exc}"
        raise ConfigurationError(problem, field="X") from exc
    if not np.isfinite(matrix).all():
        raise ConfigurationError("a value is missing or infinite; fill it in", field="X")
    return matrix


def _read(frame: Any, reading: TableReading) -> npt.NDArray[np.float64]:
    from p2p_labeldp.data.user_tables.column_readings import NumberColumn
    from p2p_labeldp.data.user_tables.table import rows_of

    # A missing value stays an error in a column that had none in the training.
    columns = tuple(
        replace(column, median=np.nan) if isinstance(column, NumberColumn) and not column.marked else column
        for column in reading.columns
    )
    with renaming_field({"data.csv": "X"}):
        encoded = replace(reading, columns=columns).apply(rows_of(frame), decimal=".")
    return features_of_all(encoded)


def features_of_all(encoded: NewRows) -> npt.NDArray[np.float64]:
    """Returns the features of the rows of ``X``. Refuses rows that were not converted, and warns of unusual values."""
    if encoded.problems:
        raise ConfigurationError(f"{encoded.problems[0]}; correct or remove these rows", field="X")
    messages = [finding.text for finding in encoded.findings if finding.kind in ("outside", "fractions")]
    warn_caller(messages, UserWarning)
    return encoded.features
