"""Decides whether a public column singles people out. It shares ``identifier_columns`` with the reader."""

from collections.abc import Callable, Sequence

import numpy as np

from p2p_labeldp.data.user_tables.columns import identifier_columns, name_words
from p2p_labeldp.data.user_tables.columns.column_readings import OTHER
from p2p_labeldp.data.user_tables.columns.common_values import MAX_CATEGORIES
from p2p_labeldp.data.user_tables.columns.identifier_columns import (
    FEW,
    MANY_ROWS,
    SMALLEST_ID,
    is_identifier,
    may_be_identifier,
)
from p2p_labeldp.data.user_tables.columns.name_words import Meaning
from p2p_labeldp.data.user_tables.disclosure.public_column import PublicColumn

PERSONAL = "may identify a person"
_MOST_TEXTS = 1000  # of a column, whose form is examined
_ROWS_ON_A_GRID = 100  # fewer rows can be the levels of an experiment
_DENSE = 20  # steps of the grid for each row
_WORDS_OF_A_NAME = 3
_WORDS_OF_A_COMMENT = 7  # the longest steps of usual scales have fewer


def how(column: PublicColumn, among: Sequence[PublicColumn], *, has_label: bool) -> str:
    """Returns the end of a sentence about a column that singles people out, and an empty text for any other."""
    if _is_personal(column):
        return PERSONAL
    if column.choices or not len(column.distinct):
        return ""
    rows = column.filled_rows
    if column.texts:
        tried = _some(column.texts)
        are_codes = not any(" " in text for text in tried) or _are_full_names(tried)  # sentences all differ too
        is_own = len(column.distinct) > max(MAX_CATEGORIES, rows / 2) and are_codes
        return "has a text of its own in most rows, like an identifier" if is_own else ""
    distinct = column.distinct
    # The few rows of a learner's table are often invented, and count upwards for that reason.
    if 2 * len(distinct) <= rows or not (has_label or rows >= MANY_ROWS or distinct[0] >= SMALLEST_ID):
        return ""

    def is_unrelated() -> bool:
        return not any(column.rises_or_falls_with(other) for other in among if other is not column)

    # The digits of whole numbers can show more than their grid does, such as the length of a telephone number.
    by_digits = may_be_identifier(distinct, rows=rows, is_unrelated=is_unrelated)
    is_own = by_digits or is_identifier(column.name, distinct, rows=rows) or _is_dealt_out(column, is_unrelated)
    return "has a number of its own in most rows, like an identifier" if is_own else ""


def _is_dealt_out(column: PublicColumn, is_unrelated: Callable[[], bool]) -> bool:
    """Returns whether numbers in any unit count the rows, or were drawn evenly from a grid without a repeat."""
    rows = column.filled_rows
    if rows < _ROWS_ON_A_GRID or name_words.has(column.name, Meaning.TIME):  # the days of a series count its rows too
        return False
    is_even = rows >= MANY_ROWS and column.is_even
    can_be_dense = np.ptp(column.distinct) < _DENSE * rows * np.diff(column.distinct).min()  # this spares most the grid
    if not (is_even or can_be_dense) or (steps := column.steps) is None:
        return False
    is_own = may_be_identifier(steps, rows=rows, is_unrelated=lambda: False)
    return is_own and (steps[-1] < _DENSE * rows or (is_even and is_unrelated()))


def would_be_personal(column: PublicColumn) -> bool:
    """Returns whether a column that is left out would publish names or contacts if it were kept."""
    return _is_personal(column) or _are_full_names(_some(column.texts))


def _is_personal(column: PublicColumn) -> bool:
    if not column.texts:
        if not identifier_columns.is_named_as_personal(column.name):
            return False
        are_codes = len(column.distinct) >= FEW and not column.has_amounts
        has_many_steps = are_codes and column.steps is not None and column.steps[-1] >= SMALLEST_ID
        return bool(has_many_steps) or identifier_columns.are_personal_numbers(column.name, column.distinct)
    texts = _some(column.texts)
    if identifier_columns.has_personal_texts(column.name, texts, rows=column.filled_rows):
        return True
    if column.choices or len(texts) > MAX_CATEGORIES:
        return False
    # A category that only one row has is somebody's own words or name.
    sizes = np.bincount(np.nan_to_num(column.values, nan=len(texts)).astype(np.int64), minlength=len(texts))
    answers = [(text.split(), size) for text, size in zip(texts, sizes, strict=False) if text != OTHER]
    single = [" ".join(words) for words, size in answers if size == 1]
    sizes_of_comments = {size for words, size in answers if len(words) >= _WORDS_OF_A_COMMENT}
    return sizes_of_comments == {1} or (len(single) > 2 and _are_full_names(single))


def _some(texts: Sequence[str]) -> Sequence[str]:
    return texts[:: 1 + len(texts) // _MOST_TEXTS]


def _are_full_names(texts: Sequence[str]) -> bool:
    """Many places have this form too, so it counts only for rare texts, and for those that must be kept."""
    firsts = (text.partition(";")[0] for text in texts)  # a cell can list several
    names = sum(text.istitle() and 1 < len(text.split()) <= _WORDS_OF_A_NAME for text in firsts)
    return 3 * names > 2 * len(texts)
