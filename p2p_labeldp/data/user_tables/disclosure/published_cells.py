"""Tells an organiser which cells of the table its learner shows to other people.

Everybody who has a learner's address can ask for its ``column_description``. That has every category, the smallest,
median and largest value of each number, and the texts that are replaced. So these are cells of people who may not even
take part in the round.
"""

import re
from collections.abc import Iterator
from itertools import filterfalse

import numpy as np

from p2p_labeldp.data.user_tables.column_description import Columns, quote, quote_list
from p2p_labeldp.data.user_tables.columns.column_readings import (
    OTHER,
    ColumnReading,
    Floats,
    ListColumn,
    ManyCategoryColumn,
    NumberColumn,
    is_missing,
)
from p2p_labeldp.data.user_tables.columns.spellings import normalised
from p2p_labeldp.user_io.remedies import remedy

_EVERYBODY = "everybody who has the learner's address can see"
_FEW_TEXTS = 3  # fewer are usually the answers of a questionnaire, such as yes and no


def about_rare_texts(columns: Columns) -> list[str]:
    """Returns a warning if a replacement names a value of a kind of column in which rare values can stay unnamed."""
    listed = _replaced_texts(tuple(filter(_hides_rare_values, columns)))
    problem = f"a text that is replaced is published, however rare it is: a saved model and the peers get {listed}"
    return [f"{problem}; to keep one secret, change it in the table instead"] if listed else []


def notes(columns: Columns, features: Floats) -> list[str]:
    """Returns notes on the cells that may be personal, because no rule knows names in every language."""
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
    names = [one.name for one, single in _with_single_texts(columns, features) if len(single) >= _FEW_TEXTS]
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
