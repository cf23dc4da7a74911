"""Finds numbers such as 999 that stand for a missing value.

Used as a number, such a code outweighs all real values of its column, in the clusters and in the model. The labels of
a private release cannot be spent again, so a number that is hardly ever real is a question that stops the release.
"""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, replace

import numpy as np

from p2p_labeldp.data.user_tables.columns.column_readings import Floats, NumberColumn
from p2p_labeldp.data.user_tables.columns.decisions import Column
from p2p_labeldp.data.user_tables.findings import Finding
from p2p_labeldp.user_io.remedies import remedy
from p2p_labeldp.user_io.wording import counted

MISSING_CODE = "missing code"
"""Kind of these findings."""
_REPEATED = [float(sign + digit * length) for sign in "+-" for digit in "9876" for length in range(2, 9)]
CODES = (*_REPEATED, 99.9, 999.9, 9999.9, 99.99, 999.99, -99.9, -999.9, -9.0, -8.0, -7.0, -1.0)
_CODES = np.array(CODES)
NEIGHBOURS = 3.0
"""Distance up to which values near a code are codes too: 998 and 997 often mean "refused" or "does not apply"."""
FAR = 3.0
"""Factor by which a positive code must exceed all ordinary values. For a negative code, none may be negative."""
MIN_VALUES = 5  # with fewer other values, the column itself probably consists of category codes
MOST_COLUMNS = 200
"""A wider array holds pixels or counts of words, among which some column always has such a number by chance."""


@dataclass(frozen=True, slots=True)
class _Suspect:
    """A ``value`` that may be a code, and the range of the ``others``. It ``is_likely`` if it is hardly ever real."""

    value: float
    others: str
    is_likely: bool

    def note(self, name: str, text: str, rows: int) -> Finding:
        evidence = f"{name!r}: {text} in {counted(rows, 'row')}, all others are {self.others}; a code for missing?"
        return Finding(text=evidence, column=name, kind=MISSING_CODE)


def in_column(column: Column, reading: NumberColumn, values: Floats) -> Iterator[Finding]:
    """Yields a note or question for each code in a table's column. ``values`` has the number of each of its texts."""
    for suspect in _suspects(values):
        places = np.flatnonzero(values == suspect.value).tolist()
        texts = [column.cells.texts[place] for place in places]
        if any(text in reading.texts for text in texts):  # the user has said what it means
            continue
        text = min(texts)
        note = suspect.note(column.name, text, int(column.counts[places].sum()))
        as_missing = f" Then {column.say_read(f'{text}=')}"
        if not suspect.is_likely or column.is_confirmed:
            yield replace(note, text=note.text + remedy(as_missing))
            continue
        as_it_is = _keeping(column.name, "data.keep")
        if column.has_many_gaps:
            as_it_is = f"give the table as a file, with {f'{column.name}:{text}={text}'!r} in data.read"
        advice = remedy(
            f"{as_missing}, or {column.say_read(f'{text}={text}')} if it is a real value",
            python=f" Then replace it by an empty value; if it is a real value, {as_it_is}",
        )
        answer = column.read_as(f"{text}=")
        yield replace(note, text=note.text + advice, saved=note.text, answer=answer, stops_release=True)


def in_array(features: Floats, names: Sequence[str], *, kept: Collection[str], python: str) -> Iterator[Finding]:
    """Yields a question for each likely code in an array, shape (n, d). ``python`` is what names the ``kept`` ones."""
    if len(names) > MOST_COLUMNS:
        return
    for name, column in zip(names, features.T, strict=True):
        for suspect in _suspects(column) if name not in kept else ():
            if suspect.is_likely:
                note = suspect.note(name, f"{suspect.value:.15g}", int((column == suspect.value).sum()))
                advice = f" Then replace it, for example by the median; if it is a real value, {_keeping(name, python)}"
                yield replace(note, text=note.text + remedy(advice, python=advice), saved=note.text, stops_release=True)


def _keeping(name: str, python: str) -> str:
    return f"name {name!r} in {python}"


def _suspects(values: Floats) -> list[_Suspect]:
    known = np.unique(values[np.isfinite(values)])
    codes = _far_codes(known)
    if not codes:
        return []
    others = known[~np.isin(known, codes)] + 0.0
    usual_range = f"{others.min():.15g} to {others.max():.15g}"
    has_round_number = any(code % 100 == 0 for code in codes)  # 100 is an answer, so 99 beside it can be one
    # -1 and 88 are often real values.
    return [_Suspect(code, usual_range, (abs(code) > 90 or code == -9) and not has_round_number) for code in codes]


def _far_codes(values: Floats) -> list[float]:
    """Returns those of the sorted and distinct ``values`` that are usual codes, and lie apart from the others."""
    suspects: list[float] = []
    for code in _CODES[np.searchsorted(values, _CODES) < np.searchsorted(values, _CODES, "right")].tolist():
        beside = values[np.abs(values - code) <= (NEIGHBOURS if abs(code) >= 99 and code == round(code) else 0)]
        others = values[~np.isin(values, [*beside, *CODES])]
        if len(others) < MIN_VALUES:
            continue
        far = code > FAR * max(abs(others[0]), abs(others[-1])) if code > 0 else others[0] >= 0
        if far:
            suspects += [float(value) for value in beside if value not in suspects]
    return suspects
