"""The columns of a learner's table as its peers get them: as JSON for a program, and in words for a person.

A peer does not trust its learner. So ``decode_and_validate`` bounds all that could make a conversion slow or its result
infinite, and every text of a description is shortened and quoted before it is shown.
"""

from collections.abc import Iterator, Sequence

import msgspec

from p2p_labeldp.data.user_tables.columns.column_readings import (
    OTHER,
    CategoryColumn,
    ColumnReading,
    ListColumn,
    ManyCategoryColumn,
    NumberColumn,
)
from p2p_labeldp.data.user_tables.columns.common_values import MAX_CHOICES
from p2p_labeldp.data.user_tables.columns.list_cells import SEPARATORS
from p2p_labeldp.data.user_tables.columns.number_formats import MAX_NUMBER
from p2p_labeldp.errors import MalformedMessage
from p2p_labeldp.user_io.long_names import ELLIPSIS, short_forms
from p2p_labeldp.user_io.wording import in_quotes

Columns = tuple[ColumnReading, ...]

_MAX_TEXT_CHARACTERS = 1000
_MAX_NAME_CHARACTERS = 6_000_000
"""Of all features together. Each category repeats the name of its column, so a short description could stand for
hundreds of megabytes. A table's column has at most 21 categories, and 21 times the longest description is less. A list
has more choices, so over a hundred lists with the longest names can exceed the limit."""
_MAX_ACCEPTED_CHOICES = 200  # of a list; the time to divide a cell grows with them
_MAX_QUOTED_CHARACTERS = 60
_MAX_QUOTED_TEXTS = 25  # more than the categories of any column that we read from a table
_MAX_QUOTED_CHOICES = MAX_CHOICES + 1  # the same for the choices of a list


def encode(columns: Columns) -> bytes:
    """Returns the columns as JSON, as ``columns.json`` has them."""
    return msgspec.json.encode(columns)


def decode_trusted(description: bytes) -> Columns:
    """The inverse of ``encode``, for a description that has been checked before. Raises ``MalformedMessage``."""
    try:
        return msgspec.json.decode(description, type=Columns)
    except (ValueError, RecursionError) as exc:  # its text could quote the learner
        raise MalformedMessage("it is not a list of columns") from exc


def decode_and_validate(description: bytes) -> Columns:
    """Reads a learner's description, whose length its message has bounded. Raises ``MalformedMessage``."""
    columns = decode_trusted(description)
    if not columns or len({column.name for column in columns}) < len(columns):
        raise MalformedMessage("it has no columns, or two of one name")
    for column in columns:
        if any(len(text) > _MAX_TEXT_CHARACTERS for text in iter_texts(column)):
            raise MalformedMessage(f"it has a text of more than {_MAX_TEXT_CHARACTERS:,} characters")
        if not _is_usable(column):
            raise MalformedMessage(f"it has impossible rules for {quote(column.name)}")
    if sum(map(_name_characters, columns)) > _MAX_NAME_CHARACTERS:
        raise MalformedMessage(f"the names of its features have more than {_MAX_NAME_CHARACTERS:,} characters")
    return columns


def _name_characters(column: ColumnReading) -> int:
    """Returns about the total length of the names of a column's features, without building those of categories."""
    if isinstance(column, NumberColumn):
        return sum(map(len, column.features))
    return sum(len(column.name) + 1 + len(text) for text in _texts_of_features(column))


def _texts_of_features(column: CategoryColumn | ListColumn) -> tuple[str, ...]:
    return column.choices if isinstance(column, ListColumn) else column.categories


def iter_texts(column: ColumnReading) -> Iterator[str]:
    """Yields every text that a learner has chosen for a column."""
    yield column.name
    yield from column.texts
    if isinstance(column, NumberColumn):
        yield column.unit or ""
    else:
        yield from (*_texts_of_features(column), *column.texts.values())


def _is_usable(column: ColumnReading) -> bool:
    if isinstance(column, ListColumn) and column.separator not in SEPARATORS:
        return False
    if isinstance(column, ListColumn) and len(column.choices) > _MAX_ACCEPTED_CHOICES:
        return False
    if isinstance(column, ManyCategoryColumn) and OTHER not in column.answers:
        return False
    if not isinstance(column, NumberColumn):
        texts = _texts_of_features(column)
        return 0 < len(texts) == len(set(texts))
    low, high = column.extremes or (0.0, 0.0)
    numbers = (column.median, low, high, *(value or 0.0 for value in column.texts.values()))
    return column.decimal in ("", ".", ",") and low <= high and all(abs(value) < MAX_NUMBER for value in numbers)


def list_feature_names(columns: Columns) -> tuple[str, ...]:
    """Returns the names of the features that come from the columns."""
    return tuple(name for column in columns for name in column.features)


def quote(text: str) -> str:
    """Quotes a text for a message. Its control characters become escape sequences.

    A long text loses its middle, because the boxes of one question differ only at the end of their names.
    """
    half = _MAX_QUOTED_CHARACTERS // 2
    return repr(text if len(text) <= _MAX_QUOTED_CHARACTERS else f"{text[:half]}{ELLIPSIS}{text[-half:]}")


def quote_list(texts: Sequence[str], most: int = _MAX_QUOTED_TEXTS) -> str:
    """Quotes the first of some texts for a message."""
    more = f" and {len(texts) - most:,} more" if len(texts) > most else ""
    return ", ".join(map(in_quotes, short_forms(texts, _MAX_QUOTED_CHARACTERS)[:most])) + more


def describe_allowed_values(column: ColumnReading) -> str:
    """Says which values a person can give for a column."""
    if isinstance(column, ListColumn):
        order = ", in your order" if column.is_ranking else ""
        choices = quote_list(column.choices, _MAX_QUOTED_CHOICES)
        return f"any of {choices}{order}, as a list or as one text with ';' between them, or null for none"
    if isinstance(column, ManyCategoryColumn):
        common = quote_list(column.common_values)
        return f"one of {common}, any other text, which counts as {OTHER!r}, or null if unknown"
    if isinstance(column, CategoryColumn):
        return f"one of {quote_list(column.answers)}, or null if unknown or none of these"
    unit = f" in {quote(column.unit)}" if column.unit else " without a unit"
    usual = f", usually from {column.extremes[0]:.12g} to {column.extremes[1]:.12g}" if column.extremes else ""
    ends = " and ".join(f"{value:.12g} is {quote(name)}" for value, name in named_ends(column).items())
    unknown = ", or null if unknown" if has_median(column) else ", because the learner names none for an unknown value"
    return f"a number{unit}{usual}{ends and f', where {ends}'}{unknown}"


def named_ends(column: NumberColumn) -> dict[float, str]:
    """Returns the names of a scale's ends, by their numbers. Without them, a person would not know its direction."""
    names = {value: text for text, value in column.texts.items() if any(map(str.isalpha, text))}
    return {end: names[end] for end in column.extremes or () if end in names}


def has_median(column: NumberColumn) -> bool:
    """Returns whether a learner has described more than the column's name. If not, its median is 0 only by default."""
    return bool(column.median or column.marked or column.extremes)
