"""The base of results that become a pandas data frame, and that a notebook shows as a table. pandas is optional."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from html import escape
from typing import TYPE_CHECKING, Any

from p2p_labeldp.errors import ConfigurationError

if TYPE_CHECKING:
    import pandas as pd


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
