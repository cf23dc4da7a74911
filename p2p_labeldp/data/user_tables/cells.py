"""Stores a column with dictionary encoding: its distinct texts, and an index into them for each row.

A table repeats its texts: half a million rows may hold two sexes and ninety ages. A decision about a text is
made once, and each row looks it up.
"""

import re
import unicodedata
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import dataclass
from decimal import Decimal
from itertools import compress, count
from typing import Any, overload

import numpy as np
import numpy.typing as npt

Codes = npt.NDArray[np.int32]
_OTHER = re.compile(r"[^0-9.\-\n]")
_UNSEEN = dict.fromkeys((0x0, 0xAD, 0x200B, 0x200E, 0x200F, 0x2060, 0xFEFF))
_UNSTEADY = (np.ndarray, set, frozenset)  # their texts depend on options of NumPy, or on the process
_MOST_TICKS = 1000  # NumPy's default, which users often lower


@dataclass(frozen=True, slots=True)
class Percent:
    """A cell that a workbook stores as a fraction, such as 0.35, and shows as 35%."""

    fraction: float

    def __str__(self) -> str:
        return f"{Decimal(repr(self.fraction)).scaleb(2).normalize():f}%"  # 0.07 * 100 is not 7


class Cells(Sequence[str]):
    """One column of a table, as a sequence of texts.

    Args:
        texts: The different texts, each once.
        codes: Index into ``texts`` for each row, shape (n,).
        typed: Mask of the ``texts`` that the file stores as numbers, as a workbook does. Their decimal
            sign is a point. None if the file holds text only.
    """

    __slots__ = ("_plain", "codes", "texts", "typed")

    def __init__(self, texts: list[str], codes: Codes, typed: npt.NDArray[np.bool_] | None = None) -> None:
        self.texts = texts
        self.codes = codes
        self.typed = typed
        self._plain: bool | None = None

    @classmethod
    def of(cls, column: Iterable[str]) -> Cells:
        """Returns the cells of a column that is given as one text for each row."""
        codes = Encoder()
        codes.add(list(column))
        return codes.cells()

    def __len__(self) -> int:
        return len(self.codes)

    @overload
    def __getitem__(self, row: int) -> str: ...
    @overload
    def __getitem__(self, row: slice) -> Cells: ...
    def __getitem__(self, row: int | slice) -> str | Cells:
        if isinstance(row, slice):
            return Cells(self.texts, self.codes[row], self.typed)
        return self.texts[int(self.codes[row])]

    def __iter__(self) -> Iterator[str]:
        return map(self.texts.__getitem__, self.codes.tolist())

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Sequence) and len(self) == len(other) and list(self) == list(other)

    __hash__ = None  # type: ignore[assignment]  # columns are mutable

    def __repr__(self) -> str:
        return f"Cells({list(self[:10])}{', ...' if len(self) > 10 else ''})"

    @property
    def plain(self) -> bool:
        """Whether the column has only digits, points and minus signs: a quick hint that it holds plain numbers."""
        if self._plain is None:
            self._plain = _OTHER.search("\n".join(self.texts)) is None
        return self._plain

    def counts(self) -> npt.NDArray[np.int64]:
        """Returns the number of rows of each text, in the order of ``texts``."""
        return np.bincount(self.codes, minlength=len(self.texts))

    def rows(self, kept: npt.NDArray[Any]) -> Cells:
        """Returns the column with only the rows that ``kept`` selects. Texts that no longer occur are dropped."""
        codes = self.codes[kept]
        used = np.bincount(codes, minlength=len(self.texts)) > 0
        if used.all():
            return Cells(self.texts, codes, self.typed)
        place = np.cumsum(used, dtype=np.int32) - 1
        texts = list(compress(self.texts, used.tolist()))
        return Cells(texts, place[codes].astype(np.int32), None if self.typed is None else self.typed[used])

    def by_first_row(self) -> Cells:
        """Returns the column with its texts in the order of their first rows.

        After ``rows``, the texts still have the order of the whole column, which tells of the rows that were left out.
        """
        used, first, places = np.unique(self.codes, return_index=True, return_inverse=True)
        order = np.argsort(first)
        typed = None if self.typed is None or not self.typed[used].any() else self.typed[used[order]]
        return Cells([self.texts[i] for i in used[order].tolist()], np.argsort(order)[places].astype(np.int32), typed)


class Encoder:
    """Builds a dictionary-encoded column (``Cells``) batch by batch, while a file is read."""

    def __init__(self) -> None:
        self._codes: defaultdict[Any, int] = defaultdict(count().__next__)  # gives each new cell the next number
        self._parts: list[Codes] = []

    def add(self, cells: Sequence[Any]) -> None:
        """Appends a batch of cells to the column. They are texts, or values such as the numbers of a workbook."""
        self._parts.append(np.fromiter(map(self._codes.__getitem__, cells), dtype=np.int32, count=len(cells)))

    def cells(self) -> Cells:
        """Returns the complete column. Texts are cleaned, and texts that become equal are merged."""
        codes = np.concatenate(self._parts) if self._parts else np.zeros(0, dtype=np.int32)
        raw = list(self._codes)
        typed = None
        if set(map(type, raw)) <= {str}:
            texts = list(map(str.strip, raw))
            whole = "".join(texts)
            if not whole.isascii() or "\0" in whole:
                texts = list(map(cleaned, texts))
            keys: list[Any] = texts
        else:
            typed = np.fromiter(map(_is_number, raw), dtype=np.bool_, count=len(raw))
            texts = [cleaned(value) if isinstance(value, str) else plain(value) for value in raw]
            keys = list(zip(texts, typed.tolist(), strict=True))
        if len(set(keys)) < len(keys):
            merged: defaultdict[Any, int] = defaultdict(count().__next__)
            place = np.fromiter(map(merged.__getitem__, keys), dtype=np.int32, count=len(keys))
            codes = place[codes]
            first = np.unique(place, return_index=True)[1]
            texts = [texts[i] for i in first.tolist()]
            typed = None if typed is None else typed[first]
        return Cells(texts, codes, typed if typed is not None and typed.any() else None)


def _is_number(value: object) -> bool:
    return isinstance(value, int | float | Decimal | Percent) and not isinstance(value, bool) and value == value


def cleaned(text: str) -> str:
    """Removes invisible characters from a text: spaces at its ends, null characters and zero-width characters.

    Combining accents are joined to their letters (Unicode's form NFC).
    """
    if text.isascii():
        return text.replace("\0", "").strip()
    return unicodedata.normalize("NFC", text.translate(_UNSEEN)).strip()


def plain(value: object) -> str:
    """Converts a cell's value to text. 5.0 becomes '5', a date loses the time 00:00:00, and None and NaN become ''."""
    if value is None or value != value:
        return ""
    if isinstance(value, float):
        return str(int(value)) if value.is_integer() and abs(value) < 1e15 else repr(value)
    return str(value).removesuffix(" 00:00:00")


def cell_text(value: object) -> str:
    """Converts a value to the text of a cell. None, NaN, and the NA and NaT of pandas become an empty text."""
    text = _printed_ticks(value) if isinstance(value, _UNSTEADY) else str(value).strip()
    return "" if text == "<NA>" or (text in ("None", "nan", "NaN", "NaT") and not isinstance(value, str)) else text


def _printed_ticks(ticks: npt.NDArray[Any] | AbstractSet[Any]) -> str:
    """Prints an array or a set as ``str`` does, but with all its ticks, and in the same order in every process."""
    if isinstance(ticks, np.ndarray):
        are_ticks = ticks.ndim == 1 and ticks.dtype.kind in "OUTiu"
        return np.array2string(ticks, threshold=_MOST_TICKS) if are_ticks else str(ticks).strip()
    if ticks and all(isinstance(tick, str) for tick in ticks):
        return "{" + ", ".join(map(repr, sorted(ticks))) + "}"
    return str(set(ticks))
