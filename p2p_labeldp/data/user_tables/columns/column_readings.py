"""Rules that convert one column to features. They can be saved, as a part of a ``TableReading``."""

import re
import unicodedata
from collections.abc import Iterable, Mapping, Sequence
from itertools import repeat
from types import MappingProxyType

import msgspec
import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.user_tables.cells import Cells
from p2p_labeldp.data.user_tables.columns.list_cells import KnownChoices
from p2p_labeldp.data.user_tables.columns.number_formats import MAX_NUMBER, number, unit_of
from p2p_labeldp.data.user_tables.columns.printed_lists import as_text
from p2p_labeldp.data.user_tables.columns.spellings import normalised
from p2p_labeldp.user_io.wording import straightened

MISSING = frozenset({
    *("", "na", "n/a", "nan", "null", "?", ".", "-", "--"),
    *("#n/a", "#div/0!", "#ref!", "#value!", "#name?", "#num!", "#null!"),  # errors of spreadsheets
})  # fmt: skip
"""Texts that mean a missing value, in lower case."""

MISSING_NUMBERS = frozenset({
    *("unknown", "missing", "not known", "not available", "not recorded", "n.a.", "unbekannt", "fehlt", "fehlend"),
    *("keine angabe", "k.a.", "k. a.", "inconnu", "desconocido", "sconosciuto"),
})  # fmt: skip
"""Words that mean a missing value in a numeric column, in lower case. In a text column they can be a category."""

MISSING_FOR_PANDAS = frozenset({"None", "NA", "N/A", "n/a", "#N/A", "#NA", "<NA>", "NULL", "null", "NaN", "nan"})
"""Texts that ``pandas.read_csv`` turns into missing values by default."""

OTHER = "(other)"
"""The category or choice that stands for all rare ones."""

_NOT_IN_OUTLINES = dict.fromkeys(code for code in range(1, 128) if chr(code) == "0" or not chr(code).isalnum())
_PLAIN_GAPS = frozenset(text for text in MISSING if not text.strip(".-"))

type Floats = npt.NDArray[np.float64]
MAX_NAMED = 10  # unreadable texts that are reported per column
UNKNOWN = float(np.inf)
"""Placeholder for a cell that cannot be converted. No real feature has this value."""


def is_missing(cell: str) -> bool:
    """Returns whether a cell of a feature holds no value."""
    return len(cell) < 8 and cell.lower() in MISSING


def missing_texts(cells: Cells, said: Mapping[str, str] = MappingProxyType({})) -> npt.NDArray[np.bool_]:
    """Returns a mask of the ``cells.texts`` that mean a missing value. ``said`` maps texts to their replacements."""
    if not said and not cells.plain:  # as ``is_missing``, but without a call for each of very many texts
        is_gap = map(MISSING.__contains__, map(str.lower, cells.texts))
        return np.fromiter(is_gap, dtype=np.bool_, count=len(cells.texts))
    if said:
        gaps = [said[text] == "" if text in said else is_missing(text) for text in cells.texts]
        return np.array(gaps, dtype=np.bool_)
    return np.array([text in _PLAIN_GAPS for text in cells.texts], dtype=np.bool_)


class NumberColumn(msgspec.Struct, frozen=True, kw_only=True, tag_field="kind", tag="number"):
    """Rules that convert a numeric column to features.

    Args:
        name: Name of the column, and of its feature.
        decimal: The decimal sign of the column; empty if it differs from text to text.
        texts: Numbers that the user gave for particular cell texts; None means missing. They override all other rules.
            A text that is a number stands for all its spellings, such as 999 and 999.0.
        median: Median of the known values. It replaces missing ones.
        marked: Whether a second feature, ``NAME missing``, marks the missing values.
        unit: Unit of the values; empty if they have none. A cell in another unit is not converted. None if it is not
            known, as in models of version 0.1.0. These read a workbook's 25% as 0.25.
        range: Smallest and largest known value; None if they are not known.
        usual: The same for a column without a ``range``, whose numbers are used as they are. A person's value far
            outside it only causes a warning.
    """

    name: str
    decimal: str = "."
    texts: dict[str, float | None] = {}
    median: float = 0.0
    marked: bool = False
    unit: str | None = None
    range: tuple[float, float] | None = None
    usual: tuple[float, float] | msgspec.UnsetType = msgspec.UNSET

    @property
    def features(self) -> tuple[str, ...]:
        """Names of the features that come from this column."""
        return (self.name, f"{self.name} missing") if self.marked else (self.name,)

    @property
    def extremes(self) -> tuple[float, float] | None:
        """Smallest and largest known value, from ``range`` or ``usual``."""
        return self.range or self.usual or None

    def values(self, cells: Cells, decimal: str | None = None) -> Floats:
        """Returns one number for each of ``cells.texts``: NaN if missing, ``UNKNOWN`` if it cannot be converted.

        ``decimal`` is the decimal sign of ``cells``. Default: that of the training table.
        """
        decimal = self.decimal if decimal is None else decimal
        values = _plain_values(cells.texts, decimal) if cells.plain else None
        if values is None:
            typed = [False] * len(cells.texts) if cells.typed is None else cells.typed.tolist()
            values = np.array(list(map(self._value, cells.texts, typed, repeat(decimal))), dtype=np.float64)
        if not self.texts:
            return values
        forms = {number(text, self.decimal) or number(text, ""): value for text, value in self.texts.items()}
        codes = {form.value: value for form, value in forms.items() if form and not form.limit}
        given = map(self.texts.get, cells.texts, (codes.get(value, value) for value in values.tolist()), strict=True)
        return np.array(list(given), dtype=np.float64)  # None becomes NaN

    def outside(self, values: Floats) -> npt.NDArray[np.bool_]:
        """Returns a mask of the values far outside ``range``: by half its width, or below a tenth of its minimum."""
        return _far_outside(self.range, values)

    def unusual(self, values: Floats) -> npt.NDArray[np.bool_]:
        """Like ``outside``, but also for a column that only has ``usual`` values."""
        return _far_outside(self.extremes, values)

    def _value(self, text: str, typed: bool, decimal: str) -> float:
        decimal = "." if typed else decimal
        if decimal != "," or "." not in text:
            try:  # most cells; the rules below take ten times as long
                value = float(text)
            except ValueError:
                pass
            else:
                if abs(value) < MAX_NUMBER and "_" not in text:
                    return value
        if is_missing(text) or text.casefold() in MISSING_NUMBERS:
            return np.nan
        read = number(text, decimal)
        if read is None or (read.unit and self.unit and unit_of(read.unit) != unit_of(self.unit)):
            return UNKNOWN
        fractions = typed if self.unit is None else not self.unit and self.range and self.range[1] <= 1
        if read.unit == "%" and fractions:
            return float(f"{text[:-1]}e-2") if typed else read.value / 100  # the first is exactly what the file holds
        return read.value

    def columns(self, cells: Cells, values: Floats | None = None) -> list[Floats]:
        """Converts the column to one array per feature. Cells that are not numbers become ``UNKNOWN``.

        ``values`` is the result of the method ``values`` for this column, if it is already known.
        """
        values = self.values(cells) if values is None else values
        gaps = np.isnan(values)
        filled = np.where(gaps, self.median, values)[cells.codes]
        return [filled, gaps.astype(np.float64)[cells.codes]] if self.marked else [filled]


def _far_outside(extremes: tuple[float, float] | None, values: Floats) -> npt.NDArray[np.bool_]:
    low, high = extremes or (-np.inf, np.inf)
    lowest = max(low - (high - low) / 2, low / 10 if low > 0 else -np.inf)
    return np.isfinite(values) & ((values < lowest) | (values > high + (high - low) / 2))


def _plain_values(texts: list[str], decimal: str) -> Floats | None:
    """Fast path: parses all texts with ``float``, empty ones as NaN. Returns None if any needs the full parser."""
    if decimal == "," and any("." in text for text in texts):
        return None
    try:
        values = np.array([float(text or "nan") for text in texts], dtype=np.float64)
    except ValueError:
        return None
    return None if (np.abs(values) >= MAX_NUMBER).any() else values


class CategoryColumn(msgspec.Struct, frozen=True, kw_only=True, tag_field="kind", tag="category"):
    """A categorical column. Each category becomes a 0/1 feature; exactly two categories share a single feature.

    Args:
        name: Name of the column.
        categories: The texts, in the order of the features.
        texts: Maps other spellings to their category, or to an empty string for a missing value.
        gaps: Whether missing values are a category, which is the last one.
    """

    name: str
    categories: tuple[str, ...]
    texts: dict[str, str] = {}
    gaps: bool = False

    @property
    def features(self) -> tuple[str, ...]:
        """Names of the features that come from this column."""
        first = 1 if len(self.categories) == 2 else 0
        return tuple(f"{self.name}={category}" for category in self.categories[first:])

    @property
    def answers(self) -> tuple[str, ...]:
        """The categories without that of the missing values."""
        return self.categories[:-1] if self.gaps else self.categories

    def places(self, cells: Cells) -> npt.NDArray[np.int64]:
        """Returns the index of the category of each of ``cells.texts``, or -1 for an unknown text."""
        place = {category: i for i, category in enumerate(self.categories)}
        missing = len(self.categories) - 1 if self.gaps else -1
        # New rows can have further spellings. Where case tells categories apart, only the exact text counts.
        loose = {normalised(category): i for category, i in place.items()}
        if len(loose) < len(place):
            loose = {}
        meant = [self.texts.get(text, text) for text in cells.texts]
        positions = [
            place.get(text, missing if is_missing(text) else loose.get(normalised(text), -1)) for text in meant
        ]
        alike = {"": missing, **self._look_alikes()}  # an empty list is an empty cell
        positions = [alike.get(_look_of(text), -1) if i < 0 else i for text, i in zip(meant, positions, strict=True)]
        return np.array(positions, dtype=np.int64)

    def _look_alikes(self) -> dict[str, int]:
        """Maps each category without its typography to its index, or to -1 if another one looks the same."""
        places: dict[str, int] = {}
        for place, category in enumerate(self.categories):
            key = _look_of(category)
            places[key] = -1 if key in places else place
        return places

    def columns(self, cells: Cells, *, others: bool = False) -> list[Floats]:
        """One-hot encodes the column, with one array per feature. Cells of an unseen category become ``UNKNOWN``.

        With ``others`` they are none of the categories instead: all zeros, or 0.5 if two categories share a feature.
        """
        places = self.places(cells)
        first = 1 if len(self.categories) == 2 else 0
        unseen = first / 2 if others else UNKNOWN
        return [
            np.where(places < 0, unseen, (places == i).astype(np.float64))[cells.codes]
            for i in range(first, len(self.categories))
        ]


def _look_of(text: str) -> str:
    """Returns a text without its typography, and without the form in which a list is printed."""
    return normalised(straightened(as_text(text)))


class ManyCategoryColumn(CategoryColumn, frozen=True, kw_only=True, tag="many categories"):
    """A categorical column in which only the common values are categories. Any other value has the category ``OTHER``.

    It is a kind of its own, so that a program that does not know this rule refuses the column, and cannot misread it.
    """

    @property
    def common_values(self) -> tuple[str, ...]:
        """The values that are categories of their own."""
        return tuple(text for text in self.answers if text != OTHER)

    def places(self, cells: Cells) -> npt.NDArray[np.int64]:
        """Returns the index of the category of each of ``cells.texts``."""
        # Comparing spellings is slow, and most of the many texts are not even similar to a known one.
        known = set(_outlines([text.replace("\0", "") for text in (*self.categories, *self.texts, *MISSING)]))
        similar = [code for code, outline in enumerate(_outlines(cells.texts)) if outline in known]
        places = np.full(len(cells.texts), -1, dtype=np.int64)
        places[similar] = super().places(Cells([cells.texts[code] for code in similar], cells.codes[:0]))
        return np.where(places < 0, self.categories.index(OTHER), places)


def _outlines(texts: Sequence[str]) -> list[str]:
    """Returns each text without case, punctuation and zeros, in which its spellings differ."""
    whole = "\0".join(texts)  # no cell has this character
    if not whole.isascii():
        whole = re.sub(r"[^\w\0]", "", unicodedata.normalize("NFKC", straightened(whole)).casefold())
    return whole.lower().translate(_NOT_IN_OUTLINES).split("\0")[: len(texts)]


class ListColumn(msgspec.Struct, frozen=True, kw_only=True, tag_field="kind", tag="list"):
    """A column whose cells list choices. Each choice becomes a 0/1 feature, and an empty cell has none of them.

    Args:
        name: Name of the column.
        choices: The texts, in the order of the features. If ``OTHER`` is among them, it stands for any further one.
        separator: The sign between the choices of a cell in the training table.
        texts: Maps whole cells to what they mean.
        is_ranking: Whether the order in a cell counts. The feature of its first choice is then 1, and those of the
            following ones fall in equal steps.
    """

    name: str
    choices: tuple[str, ...]
    separator: str
    texts: dict[str, str] = {}
    is_ranking: bool = False

    @property
    def features(self) -> tuple[str, ...]:
        """Names of the features that come from this column."""
        return tuple(f"{self.name}={choice}" for choice in self.choices)

    def known_choices(self) -> KnownChoices:
        """Returns what finds the choices in a cell."""
        return KnownChoices(self.choices, self.separator)

    def values(self, cells: Cells) -> tuple[Floats, npt.NDArray[np.bool_]]:
        """Returns the features of each of ``cells.texts``, shape (texts, choices), and which name an unknown choice."""
        known = self.known_choices()
        other = self.choices.index(OTHER) if OTHER in self.choices else -1
        step = 1 / len(self.choices) if self.is_ranking else 0.0
        values = np.zeros((len(cells.texts), len(self.choices) + 1))  # the last column is for unknown choices
        for row, text in zip(values, cells.texts, strict=True):
            meant = self.texts.get(text, text)
            if is_missing(meant) and meant not in self.choices:
                continue
            places = dict.fromkeys(other if place < 0 else place for place in known.places_in(meant))
            for rank, place in enumerate(places):
                row[place] = 1 if place < 0 else 1 - step * rank
        return values[:, :-1], values[:, -1] > 0

    def columns(self, cells: Cells, *, others: bool = False) -> list[Floats]:
        """Converts the column to one array per feature. Cells with an unknown choice become ``UNKNOWN``.

        With ``others``, that choice is ignored instead.
        """
        values, is_unknown = self.values(cells)
        if not others:
            values[is_unknown] = UNKNOWN
        return [feature[cells.codes] for feature in values.T]

    def cell_of(self, features: Iterable[float]) -> str:
        """Returns a cell that gives these features."""
        named = [(value, choice) for value, choice in zip(features, self.choices, strict=True) if value]
        named.sort(key=lambda pair: -pair[0])
        return "; ".join(choice for _, choice in named)


ColumnReading = NumberColumn | CategoryColumn | ManyCategoryColumn | ListColumn
