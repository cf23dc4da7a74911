"""Finds the columns that single people out, such as their numbers, names and e-mail addresses.

The reader of a table leaves out those that clearly do. ``disclosure/gate`` asks about any other that would be
published. Neither the labels nor the order of the rows play a part, so the result can be saved.
"""

import re
from collections.abc import Callable, Sequence

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.user_tables.columns import name_words
from p2p_labeldp.data.user_tables.columns.name_words import Meaning
from p2p_labeldp.data.user_tables.columns.printed_lists import as_text

type _Floats = npt.NDArray[np.float64]

FEW = 10
"""A column with fewer different values has categories."""
MIN_ROWS = 20
"""With fewer rows, values often all differ by chance."""
MANY_ROWS = 200
"""From so many rows on, the spread of a column shows whether it has amounts."""
SMALLEST_ID = 10_000
"""Smaller numbers are usually counts or years."""
_OWN_VALUE = 0.95  # different values for each row, if people are singled out; a few have been entered twice
_NEIGHBOURS = 14  # random numbers with so many neighbours have 7 repeats on average, and none once in 1,000 times
_THIN_TAIL = 1.000001
"""The 80th to 98th percentile over the 50th to 80th: 0.6 for an even spread, and 1.4 for a normal one.

Whole numbers can give exactly 1, and the rounding of a scaler must not decide then.
"""
_LONG = 9  # digits; an amount is seldom so exact
_SHORT = 4  # digits of the shortest codes that are drawn at random
_LARGE = 30_000
_SMALLEST_POSTCODE = 200  # smaller numbers are whole degrees
_LONGEST_TEXT = 300  # of a cell, only this much is searched
_CONTACT = re.compile(
    r"\w@[\w-]+\.[^\W\d]{2}"  # e-mail
    r"|^(?=.*\d\d)\d{1,3}(\.(0|[1-9]\d{0,2})){3}$"  # IPv4; the outline number 1.2.1.3 has only single digits
    r"|^(?=.*::|(\w+:){5})[0-9a-f:]{6,}$"  # IPv6 and MAC
    r"|^[+(0](?=(\D*\d){9,14}$)[\d ()/-]+$|^\d{3}-\d{3}-\d{4}$",  # telephone
    re.IGNORECASE,
)
_RANDOM_ID = re.compile(r"(?=.*[a-f])[0-9a-f-]{24,}|R_[0-9a-z]{15}", re.IGNORECASE)  # UUIDs, hashes, ids of Qualtrics
_DATE_AND_TIME = re.compile(r"(\d{4}|\d[./-]\d\d?[./-]\d\d)\D.*?\d:(?P<minutes>\d\d)(:(?P<seconds>\d\d))?")
ROW_NAMES = "row name"
_INDEX_ANYWHERE = re.compile(rf"_*index_level_\d+_*|__null_dask_index__|Unnamed: 0(\D.*)?|{ROW_NAMES}|row\.?names")
"""Names that only an index gets: in Parquet and Feather files, from Dask, from ``read_csv`` of pandas, and from R."""


def is_identifier(name: str, distinct: _Floats, *, rows: int, has_label: bool = True) -> bool:
    """Returns whether the sorted ``distinct`` numbers of so many ``rows`` are clearly no amounts.

    That is so if they are consecutive, or are named as codes. Beside a label, the numbers of the rows
    can give it away, so fewer consecutive numbers are enough there than in a learner's table.
    """
    if not are_whole(distinct):
        return False
    if len(distinct) == rows and np.ptp(distinct) == rows - 1:  # a few can be the steps of a scale
        is_counter = name_words.names_people(name) or name_words.is_only(name, Meaning.CODE)
        return is_counter or rows >= (FEW if has_label else MIN_ROWS) or (rows > 2 and not name_words.words(name))
    if len(distinct) < FEW or not name_words.names_codes(name):
        return False
    is_count = 2 * len(distinct) <= rows and distinct[0] < rows  # as ``lymph_nodes_num`` has small, repeated values
    return not is_count or "id" in name_words.words(name) or name_words.names_people(name)


def may_be_identifier(distinct: _Floats, *, rows: int, is_unrelated: Callable[[], bool] = lambda: True) -> bool:
    """Returns whether nearly each of the ``rows`` has a whole number of its own, which does not look like an amount.

    Amounts such as incomes repeat by chance, thin out towards their largest values, and differ in their length. A few
    rows do not show that, so there the numbers must be large, and ``is_unrelated`` must find no column like them.
    """
    if rows < MIN_ROWS or len(distinct) < _OWN_VALUE * rows or not are_whole(distinct):
        return False
    if np.count_nonzero(np.diff(distinct) == 1) >= _NEIGHBOURS * (1 + rows - len(distinct)):
        return True
    by_chance = rows**2 / 2 / (np.ptp(distinct) + 1)  # repeats, if the numbers were drawn evenly
    if by_chance / 4 < rows - len(distinct) < 10 * by_chance:
        return False
    shortest, longest = (len(f"{value:.0f}") for value in np.quantile(distinct, [0.02, 0.98]))
    if shortest == longest >= _LONG and (distinct % 10).any():
        return True
    are_large = shortest == longest >= _SHORT or np.median(distinct) >= _LARGE
    return not look_like_amounts(distinct) and (rows >= MANY_ROWS or bool(are_large and is_unrelated()))


def look_like_amounts(distinct: _Floats) -> bool:
    """Returns whether numbers thin out towards the largest ones. Codes are spread evenly, or in blocks."""
    middle, high, top = np.quantile(distinct, [0.5, 0.8, 0.98])
    return bool(top - high > _THIN_TAIL * (high - middle))


def are_whole(values: _Floats) -> bool:
    """Returns whether no value has a fraction. NaN has none."""
    return not (values > np.floor(values)).any()


def is_named_as_personal(name: str) -> bool:
    """Returns whether a column is named like a person's name, number or place. Its values must fit that too."""
    return name_words.names_contacts(name) or name_words.has(name, Meaning.PLACE)


def are_personal_numbers(name: str, distinct: _Floats) -> bool:
    """Returns whether these different numbers fit a column that ``is_named_as_personal``."""
    if len(distinct) <= 2:
        return False
    if not are_whole(distinct):  # with one decimal, a coordinate is some kilometres wide
        are_degrees = np.abs(distinct).max() > 2 and not are_whole((10 * distinct).round(6))
        return bool(are_degrees) and name_words.has(name, Meaning.PLACE)
    smallest = _SMALLEST_POSTCODE if name_words.has(name, Meaning.PLACE) else SMALLEST_ID
    return bool(np.median(distinct) >= smallest)


def has_personal_texts(name: str, texts: Sequence[str], *, rows: int) -> bool:
    """Returns whether the different ``texts`` of so many ``rows`` identify people, by their form or the column's name.

    A few answers that many people share identify nobody, whatever they are called.
    """
    if any(map(is_contact, texts)) or 2 * sum(map(has_personal_form, texts)) > len(texts):
        return True
    return is_named_as_personal(name) and (len(texts) >= FEW or len(texts) > max(3, rows / 2))


def is_contact(text: str) -> bool:
    """Returns whether a text has an e-mail address, or is a network address or a telephone number."""
    return bool(_CONTACT.search(as_text(text)[:_LONGEST_TEXT]))


def has_personal_form(text: str) -> bool:
    """Returns whether a text is a contact, a random id, or a moment that a clock has recorded."""
    text = as_text(text)
    if is_contact(text) or _RANDOM_ID.fullmatch(text):
        return True
    moment = _DATE_AND_TIME.search(text[:_LONGEST_TEXT])  # appointments to choose from have round times
    return moment is not None and bool(int(moment["minutes"]) % 5 or int(moment["seconds"] or 0))


def named_as_index(names: Sequence[str], *, unnamed: int = 0) -> list[str]:
    """Returns those of a table's column names that belong to an index.

    A text file or workbook has the index in its first ``unnamed`` columns, without a name. A program that reads such a
    file invents names for them, and so does ``reset_index``. Such a name counts only if all columns before it count.
    """
    index_names: list[str] = []
    for place, name in enumerate(names):
        invented = name in ("", f"Unnamed: {place}", f"level_{place}", f"...{place + 1}")
        if place < unnamed or _INDEX_ANYWHERE.fullmatch(name) or (invented and len(index_names) == place):
            index_names.append(name)
    return index_names
