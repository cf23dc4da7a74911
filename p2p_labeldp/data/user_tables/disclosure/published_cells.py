"""Tells an organiser which cells of the table its learner shows to other people.

Everybody who has a learner's address can ask for its ``column_description``. That has every category, the smallest,
median and largest value of each number, and the texts that are replaced. So these are cells of people who may not even
take part in the round.
"""

import re
from collections.abc import Iterator
from itertools import filterfalse

import numpy as np

from p2p_labeldp.data.user_tables.column_description import Columns, iter_texts, quote, quote_list
from p2p_labeldp.data.user_tables.columns.column_readings import (
    OTHER,
    ColumnReading,
    Floats,
    ListColumn,
    ManyCategoryColumn,
    NumberColumn,
    is_missing,
)
from p2p_labeldp.data.user_tables.columns.identifier_columns import is_numbered
from p2p_labeldp.data.user_tables.columns.spellings import normalised
from p2p_labeldp.data.user_tables.disclosure.personal_columns import (
    SMALLEST_ID,
    is_contact,
    is_named_as_personal,
    names_people_clearly,
    names_personal_number,
)
from p2p_labeldp.user_io.remedies import remedy

_EVERYBODY = "everybody who has the learner's address can see"
_FEW_TEXTS = 3  # fewer are usually the answers of a questionnaire, such as yes and no
_WORDS_OF_A_COMMENT = 7  # the longest steps of usual scales have fewer
_DATE_OR_LINK = re.compile(r"\d[./-]\d\d?[./-]\d|://")


def personal(columns: Columns, features: Floats) -> dict[str, str]:
    """Returns a sentence for each column that is probably personal. ``features`` has the rows, shape (n, d)."""
    sentences = {}
    for column, single_texts in _with_single_texts(columns, features):
        if _is_personal(column, single_texts):
            cells = "its smallest, median and largest value" if isinstance(column, NumberColumn) else "all its texts"
            sentences[column.name] = f"{quote(column.name)} may be personal, and {_EVERYBODY} {cells}"
    return sentences


def warnings(columns: Columns, features: Floats) -> list[str]:
    """Returns the sentences of ``about_rare_texts``, and those of ``personal`` with their remedy."""
    advice = remedy("; --leave-out removes it", python="; drop this column")
    return [*about_rare_texts(columns), *(text + advice for text in personal(columns, features).values())]


def about_rare_texts(columns: Columns) -> list[str]:
    """Returns a warning if a replacement names a value of a kind of column in which rare values can stay unnamed."""
    listed = _replaced_texts(tuple(filter(_hides_rare_values, columns)))
    problem = f"a text that is replaced is published, however rare it is: a saved model and the peers get {listed}"
    return [f"{problem}; to keep one secret, change it in the table instead"] if listed else []


def notes(columns: Columns, features: Floats) -> list[str]:
    """Returns notes on the other cells that may be personal, because no rule knows names in every language."""
    listed = _replaced_texts(tuple(filterfalse(_hides_rare_values, columns)))
    about_replaced = [f"{_EVERYBODY} the texts that are replaced: {listed}"] if listed else []
    return [*_about_single_texts(columns, features), *about_replaced]


def _hides_rare_values(column: ColumnReading) -> bool:
    return isinstance(column, ManyCategoryColumn | ListColumn)


def _replaced_texts(columns: Columns) -> str:
    """Lists the texts that are published only because they are replaced; empty if there are none."""
    texts_of_columns = {column.name: sorted(_further_texts(column)) for column in columns}
    listed = (f"{quote_list(texts, len(texts))} of {quote(name)}" for name, texts in texts_of_columns.items() if texts)
    return ", and ".join(listed)


def _further_texts(column: ColumnReading) -> Iterator[str]:
    """Yields the replaced texts, except spellings of a published value, and the steps of a scale with their number."""
    if isinstance(column, NumberColumn):
        for text, value in column.texts.items():
            is_step = value is not None and f"{abs(value):g}" in re.findall(r"\d+", text)
            if not is_step:
                yield text
    elif isinstance(column, ListColumn):
        known = column.known_choices()
        yield from (text for text in column.texts if -1 in known.places_in(text) and not is_missing(text))
    else:
        published = set(map(normalised, column.categories))
        yield from (text for text in column.texts if normalised(text) not in published and not is_missing(text))


def _about_single_texts(columns: Columns, features: Floats) -> list[str]:
    names = [
        column.name
        for column, single_texts in _with_single_texts(columns, features)
        if len(single_texts) >= _FEW_TEXTS and not _is_personal(column, single_texts)
    ]
    if not names:
        return []
    advice = remedy("; if a column is personal, --leave-out removes it")
    return [f"{_EVERYBODY} all texts of {quote_list(names)}, also those that only one row has" + advice]


def _with_single_texts(columns: Columns, features: Floats) -> Iterator[tuple[ColumnReading, list[str]]]:
    """Yields each column with those of its categories that only one row has."""
    ends = np.cumsum([len(column.features) for column in columns])
    for column, sums in zip(columns, np.split(np.count_nonzero(features, axis=0), ends[:-1]), strict=True):
        if isinstance(column, NumberColumn):
            yield column, []
            continue
        counts = sums.tolist()
        texts = column.choices if isinstance(column, ListColumn) else column.categories
        if len(counts) < len(texts):  # two categories share one feature
            counts.insert(0, len(features) - counts[0])
        yield column, [text for text, count in zip(texts, counts, strict=True) if count == 1 and text != OTHER]


def _is_personal(column: ColumnReading, single_texts: list[str]) -> bool:
    if any(map(is_contact, iter_texts(column))):
        return True
    has_personal_name = (
        is_named_as_personal(column.name) or is_numbered(column.name) or names_personal_number(column.name)
    )
    if isinstance(column, NumberColumn):
        if column.extremes is None:
            return False
        is_yes_or_no = set(column.extremes) <= {0, 1, 2}
        as_in_a_run = not is_yes_or_no and is_named_as_personal(column.name, largest=column.extremes[1])
        return as_in_a_run or (has_personal_name and column.median >= SMALLEST_ID)
    if isinstance(column, ManyCategoryColumn) and names_people_clearly(column.name, column.answers):
        return True
    if any(len(text.split()) >= _WORDS_OF_A_COMMENT for text in single_texts):
        return True
    if len(single_texts) < _FEW_TEXTS:
        return False
    return has_personal_name or 3 * sum(map(_may_be_personal, single_texts)) > 2 * len(single_texts)


def _may_be_personal(text: str) -> bool:
    """Returns whether a text looks like a full name, a date or a link."""
    is_full_name = sum(word[0].isupper() for word in text.split()) > 1
    return is_full_name or bool(_DATE_OR_LINK.search(text))
