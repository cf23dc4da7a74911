"""Finds lines below the header that are not data: units, repeated headers, headings, footnotes and totals.

A learner's table can be a short list of the possible answers. Its first row then often has the low ends of all scales,
its last row only one more category, and an "average" person has the average age. So in a short table, such a line is
left out only if it cannot be an answer.
"""

import re
from collections.abc import Sequence
from itertools import takewhile

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.user_tables.cells import Cells
from p2p_labeldp.data.user_tables.columns.column_readings import (
    MISSING_NUMBERS,
    NumberColumn,
    is_missing,
    missing_texts,
)
from p2p_labeldp.data.user_tables.columns.number_formats import number
from p2p_labeldp.data.user_tables.columns.spellings import folded
from p2p_labeldp.data.user_tables.files.header_evidence import can_be_answer, is_short

_AVERAGES = frozenset({
    *("mean", "means", "average", "averages", "median", "mittelwert", "durchschnitt", "moyenne", "promedio", "media"),
})  # fmt: skip
TOTALS = _AVERAGES | {"total", "totals", "sum", "sums", "grand total", "gesamt", "summe", "insgesamt", "somme", "suma"}
_LAST = 10  # rows at the end that can be totals
_SUMMARY = re.compile(
    r"(?i)((sub-?|grand )?totals?|(zwischen)?summe|gesamt)\b.*|.+ total"
    rf"|({'|'.join(sorted(TOTALS))}|sd|std|min|max|minimum|maximum|count)[.:]?( ?\(.*\))?"
)
"""Texts that mark a row of totals anywhere, if they stand among ids or numbers."""
_SAMPLE = 200  # rows that show what the first column holds
_COMPARED = 50  # rows with which a line of words is compared
_REMARK = re.compile(r"^[*#(]|:( |$)|(\S+ ){4}")  # unlike a category, it has a mark, a colon or five words


def real_rows(
    columns: list[Cells], names: list[str], lines: npt.NDArray[np.int64], *, classes: Sequence[str] = ()
) -> tuple[npt.NDArray[np.bool_], list[str]]:
    """Returns a mask of the data rows, and notes about the lines that are left out.

    The user's ``classes``, such as 'null' or 'average', count as ordinary texts in the column that they describe.
    """
    if special := {folded(name) for name in classes if is_missing(name) or folded(name) in TOTALS}:
        columns = [_as_classes(column, special, {folded(name) for name in classes}) for column in columns]
    filled = np.zeros(len(lines), dtype=np.int64)
    # In a single column 'smoker', the same word is an answer.
    can_be_answers = len(columns) == 1 and _is_short_list_of_texts(columns[0])
    repeated = np.full(len(lines), not can_be_answers)
    written = np.zeros(len(lines), dtype=np.bool_)
    for column, name in zip(columns, names, strict=True):
        filled += ~missing_texts(column)[column.codes]
        if not filled.all():
            written |= np.array([text != "" for text in column.texts], dtype=np.bool_)[column.codes]
        if repeated.any():
            same = [" ".join(text.split()) == name for text in column.texts] if name else [True] * len(column.texts)
            repeated &= np.array(same, dtype=np.bool_)[column.codes]
    is_data = filled > 0
    notes = []
    if (written & ~is_data).any():
        notes.append(f"line {_places(lines[written & ~is_data])} is left out: all its values are missing")
    repeated &= is_data
    if repeated.any():
        notes.append(f"the header is repeated in line {_places(lines[repeated])}, which is left out")
        is_data &= ~repeated
    if remarks := _remarks(columns, filled):  # their texts are not quoted, because they can name a person
        notes.append(f"line {_places(lines[remarks])} is left out: it has one text only, like a heading or footnote")
        is_data[remarks] = False
    for row in np.flatnonzero(is_data)[:2].tolist():
        text = _words_for_numbers(columns, row, slice(row + 1, row + 1 + _COMPARED))
        if text is None:
            break
        notes.append(f"line {lines[row]} is left out: {text[:40]!r} belongs to a second header or to units")
        is_data[row] = False
    totals = {row: columns[0][row] for row in _summaries(columns) if is_data[row]}
    last = np.flatnonzero(is_data)[::-1][:_LAST].tolist()
    marked = list(takewhile(lambda row: row in totals or total_word(columns, row) is not None, last))
    for row in marked:
        if not (text := totals.get(row) or _total(columns, row, is_data & (np.arange(len(lines)) < marked[-1]))):
            break
        totals[row] = text
    if last and not totals and _words_for_numbers(columns, last[0], slice(max(0, last[0] - _COMPARED), last[0])):
        notes.append(f"line {lines[last[0]]} is left out: it is below the table, and has texts in place of all numbers")
        is_data[last[0]] = False
    if rows := sorted(totals):
        notes.append(
            f"line {_places(lines[rows])} is left out: {totals[rows[0]][:40]!r} shows that it is a row of totals or"
            " averages"
        )
        is_data[rows] = False
    return is_data, notes


def _as_classes(column: Cells, special: set[str], classes: set[str]) -> Cells:
    """Returns the column with an ordinary word in place of the ``special`` texts, if most of its rows have a class."""
    texts = [folded(text) for text in column.texts]
    if 2 * column.counts()[[text in classes for text in texts]].sum() <= len(column):
        return column
    return Cells([f"class {text}" if folded(text) in special else text for text in column.texts], column.codes)


def _is_short_list_of_texts(column: Cells) -> bool:
    return is_short(len(column)) and not any(number(text, "") for text in column.texts)


def _places(lines: npt.NDArray[np.int64]) -> str:
    return ", ".join(map(str, lines[:5].tolist())) + (", ..." if len(lines) > 5 else "")


def _remarks(columns: list[Cells], filled: npt.NDArray[np.int64]) -> list[int]:
    """Finds headings and footnotes: rows whose only value is a unique text, in the first column or below the table."""
    alone = np.flatnonzero(filled == 1)
    if not len(alone) or np.median(filled[filled > 0]) < 3:
        return []
    below = alone[alone > np.flatnonzero(filled > 1)[-1]]
    remark_rows = []
    for place, column in enumerate(columns):
        rows = below if place else alone
        once = rows[column.counts()[column.codes[rows]] == 1].tolist()
        texts = [row for row in once if not is_missing(column[row]) and number(column[row], "") is None]
        can_be_category = _is_short_list_of_texts(column)
        remark_rows += [row for row in texts if not can_be_category or _REMARK.search(column[row])]
    return sorted(remark_rows)


def _summaries(columns: list[Cells]) -> list[int]:
    """Finds rows of numbers that have a word such as 'Subtotal' in place of an id.

    The first column must consist of ids. In a column of strings, 'Total hip' is an ordinary category.
    """
    first, *others = columns
    sample = [text for text in first[:_SAMPLE] if text]
    numbered = sum(any(map(str.isdigit, text)) and not _SUMMARY.fullmatch(text) for text in set(sample))
    if first.plain or numbered < 0.8 * len(set(sample)):
        return []
    codes = [code for code, text in enumerate(first.texts) if _SUMMARY.fullmatch(text)]
    return [
        row
        for row in np.flatnonzero(np.isin(first.codes, codes)).tolist()
        if all(is_missing(column[row]) or number(column[row], "") is not None for column in others)
    ]


def _words_for_numbers(columns: list[Cells], row: int, others: slice) -> str | None:
    """Detects a row with strings where ``others`` have numbers, such as a row of units.

    Returns one of these strings, or None.
    """
    words = []
    for column in columns:
        sample = [text for text in column[others] if not is_missing(text)]
        if not sample or sum(number(text, "") is not None for text in sample) < 0.8 * len(sample):
            continue
        text = column[row]
        if number(text, "") is not None:
            return None
        is_answer = is_short(len(column), _COMPARED) and can_be_answer(text, sample)
        if not (is_missing(text) or text.casefold() in MISSING_NUMBERS or is_answer):
            words.append(text)
    return words[0] if len(words) > 1 else None


def total_word(columns: list[Cells], row: int) -> Cells | None:
    """Returns the column in which only this row has a word such as 'Total', or None."""
    marked = (column for column in columns if folded(column[row]).rstrip(":") in TOTALS)
    return next((column for column in marked if np.count_nonzero(column.codes == column.codes[row]) == 1), None)


def _total(columns: list[Cells], row: int, above: npt.NDArray[np.bool_]) -> str | None:
    """Returns the word that marks a row of totals; None for a person, whose fitness can be 'average' too.

    In a row of totals the word stands among numbers, or a column that is always filled is empty, or the numbers add up.
    Among few rows, a person's numbers are often the means too.
    """
    marked = total_word(columns, row)
    agree = []
    if marked is None or not above.any():
        return None
    leads = marked is next(column for column in columns if column[row])
    are_few = is_short(int(above.sum()))
    other_cells = [column[row] for column in columns if column is not marked and not is_missing(column[row])]
    if are_few and not all(number(cell, "") for cell in other_cells):
        return None
    is_average = folded(marked[row]).rstrip(":") in _AVERAGES
    for column in columns:
        values = NumberColumn(name="", decimal="").values(column)[column.codes]
        known = values[above & np.isfinite(values)]
        lacks = leads and not column[row] and not missing_texts(column)[column.codes][above].any()
        if lacks or (column is marked and 2 * len(known) > above.sum()):
            return marked[row]
        if len(known) and np.isfinite(values[row]):
            summaries = [known.sum()] if are_few else [known.sum(), known.mean(), np.median(known)]
            agree.append(np.isclose(values[row], summaries, 0.01, 0.05).any())
    return marked[row] if 2 * sum(agree) > len(agree) and not (are_few and is_average) else None
