"""Input and result of the functions that decide how one column is read."""

import zlib
from collections import Counter
from dataclasses import dataclass, field, replace
from itertools import compress

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.user_tables.cells import Cells
from p2p_labeldp.data.user_tables.choices import ColumnChoice
from p2p_labeldp.data.user_tables.columns.column_readings import ColumnReading, Floats, missing_texts
from p2p_labeldp.data.user_tables.findings import ColumnSummary, Finding, quoted
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.user_io.remedies import for_python
from p2p_labeldp.user_io.wording import counted

type Mask = npt.NDArray[np.bool_]
MAX_MISSING = 0.3


@dataclass(slots=True, kw_only=True)
class Decision:
    """Result of examining one column: its features, shape (n,) each, or the reason why it has none.

    ``reading`` is None if the column is left out or a question is open.
    """

    summary: ColumnSummary
    reading: ColumnReading | None = None
    features: list[Floats] = field(default_factory=list)
    findings: list[Finding] = field(default_factory=list)


class Column:
    """One column of ``rows`` under examination, with the user's options for it and its number of missing values.

    ``decimal`` is its decimal sign; empty if that differs from text to text. ``choice`` has its ``--read`` options, and
    ``keep`` says whether ``--keep`` names it. ``has_label`` is false for a learner's table. ``is_asked_for`` says that
    the user wants it even if it has many values; by default, ``keep`` says so.
    """

    def __init__(
        self,
        name: str,
        cells: Cells,
        rows: Rows,
        *,
        decimal: str,
        choice: ColumnChoice,
        keep: bool,
        has_label: bool = True,
        is_asked_for: bool = False,
    ) -> None:
        self.name = name
        self.cells = cells
        self.rows = rows
        self.decimal = decimal
        self.choice = choice
        self.keep = keep
        self.has_label = has_label
        self.is_asked_for = is_asked_for or keep
        self.counts = cells.counts()
        self.present: Mask = ~missing_texts(cells, choice.texts)
        self.missing = len(cells) - int(self.counts[self.present].sum())
        self.has_many_gaps = self.missing > MAX_MISSING * len(cells)

    def rows_of_texts(self) -> Counter[str]:
        """Counts the rows of each value, after the user's replacements."""
        return self._rows_of(self.present)

    def most_frequent(self, count: int) -> Counter[str]:
        """Like ``rows_of_texts``, for the ``count`` most frequent values. Ties do not follow the order of the rows."""
        fewest = np.sort(self.counts[self.present])[-count:].min(initial=len(self.cells))
        rows = self._rows_of(self.present if self.choice.texts else self.present & (self.counts >= fewest))
        ranked = sorted(rows, key=lambda text: (-rows[text], zlib.crc32(text.encode(errors="replace")), text))
        return Counter({text: rows[text] for text in ranked[:count]})

    def _rows_of(self, chosen: Mask) -> Counter[str]:
        texts = compress(self.cells.texts, chosen.tolist())
        rows: Counter[str] = Counter()
        for text, count in zip(texts, self.counts[chosen].tolist(), strict=True):
            rows[self.choice.texts.get(text, text)] += count
        return rows

    def place(self, code: int) -> str:
        """Returns the location, such as "line 7", of the first cell that has the text with index ``code``."""
        return self.rows.place(int(np.argmax(self.cells.codes == code)))

    def places(self, chosen: Mask) -> str:
        """Returns the locations of the first cells whose texts a mask selects."""
        return self.rows.places(chosen[self.cells.codes])

    def how_often(self, codes: list[int]) -> str:
        """Returns a phrase such as "3 rows" for the rows whose text has an index in ``codes``."""
        return counted(int(self.counts[codes].sum()), "row")

    def note(
        self, text: str, *answer: str, open: bool = False, saved: str = "", logged: str = "", kind: str = ""
    ) -> Finding:
        """Returns a note or question about this column.

        ``answer`` has the options that would settle it. ``saved`` follows the column's name in files; see ``Finding``.
        A ``text`` that names a line needs ``logged``, because in a table that is sorted by its label, a line shows it.
        """
        saved = saved and f"{self.name!r}: " + saved
        logged = logged if self.has_label else ""
        return Finding(text=text, column=self.name, answer=answer, open=open, saved=saved, logged=logged, kind=kind)

    def read_as(self, what: str) -> tuple[str, str]:
        """Returns the arguments ``--read COLUMN:what`` for this column."""
        return "--read", f"{self.name}:{what}"

    def say_read(self, what: str) -> str:
        """Returns ``--read COLUMN:what`` for this column, quoted for a shell."""
        return quoted(self.read_as(what))

    def left_out(
        self, why: str, *answer: str, hint: str = "", offers_keep: bool = False, is_identifier: bool = False
    ) -> Decision:
        """Returns the decision to leave this column out, with a note that gives the reason.

        ``offers_keep`` says that the ``hint`` names ``--keep``, and ``is_identifier`` that ``why`` calls it one.
        """
        reason = f"{self.name!r}: {why}" + hint
        note = self.note("left out " + reason, *answer, kind="left out")
        note = replace(note, why_left_out=for_python(reason), offers_keep=offers_keep, says_identifier=is_identifier)
        return Decision(summary=self.summary("left out", why=why), findings=[note])

    def summary(
        self,
        kind: str,
        *,
        categories: tuple[str, ...] | None = None,
        extremes: tuple[float, float] | None = None,
        missing: int = 0,
        why: str = "",
    ) -> ColumnSummary:
        """Returns the summary that ``look`` shows. ``missing`` is added to the column's count of missing cells."""
        low, high = extremes or (None, None)
        return ColumnSummary(
            name=self.name,
            kind=kind,
            categories=categories,
            minimum=low,
            maximum=high,
            missing=self.missing + missing,
            why=why,
        )
