"""Converts results to pandas data frames, and data frames to features. pandas is optional."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from html import escape
from typing import TYPE_CHECKING, Any

import numpy as np
import numpy.typing as npt

from p2p_labeldp.errors import ConfigurationError, warn_caller

if TYPE_CHECKING:
    import pandas as pd

    from p2p_labeldp.data.user_tables import TableReading

_UNCLEAR_ARRAY = (
    "the array is read as encoded features, like noisy.features, but its values do not show whether it has the columns"
    " of the training table instead; if it has, give a data frame, or use as_classifier()"
)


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

    def _shown_rows(self) -> Iterable[Mapping[str, Any]]:
        """Returns the rows that a notebook shows."""
        return self._rows()

    def _html_table(self) -> str:
        """Returns the table that a notebook shows."""
        try:
            return str(frame_of(self._shown_rows()).to_html(index=False, max_rows=20))
        except ConfigurationError:  # pandas is not installed
            return ""

    def _repr_html_(self) -> str | None:
        return f'<pre style="white-space: pre-wrap">{escape(repr(self))}</pre>{self._html_table()}'


def feature_matrix(X: Any, reading: TableReading | None) -> npt.NDArray[np.float64]:
    """Converts ``X`` to features. With a ``reading``, it has the columns of the training table, or encoded features."""
    if reading is not None:
        return _read(X, reading)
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
            warn_caller([_UNCLEAR_ARRAY], UserWarning)
        if is_encoded is not False:
            return array
    converted = new_rows.converted(X, reading, decimal=".")
    for finding in converted.findings:
        if finding.kind == new_rows.NEW_GAPS:
            raise ConfigurationError(finding.text, field="X")
    new_rows.warn_of(converted, (*new_rows.MISSING_VALUES, *new_rows.UNUSUAL_VALUES))
    return converted.features
