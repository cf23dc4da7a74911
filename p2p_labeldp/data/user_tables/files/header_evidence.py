"""Tells the names of columns from a person's row, by comparing each cell of a line with the column below it.

Names are published, so a row that is taken for the header gives that person's label away. No single cell decides,
because a row can have a rare value, and a header can have years, or a column ``smoker`` with the class ``smoker``. So
the cells vote. One that fits into its column votes for a row, and one that stands out votes for a header. Above free
text, such as people's names, a cell has no vote.

Numbers are weak evidence, because columns can be named by masses, frequencies or the numbers of questions, and those
often lie among the values. A word above a few classes that is none of them is strong evidence, and the name of a label
is usually such a word. Beside a clear name like that, all numbers of the line have only one vote together.
"""

import re
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
from enum import Enum, auto
from itertools import pairwise

from p2p_labeldp.data.user_tables.columns.column_readings import MISSING_NUMBERS, is_missing
from p2p_labeldp.data.user_tables.columns.number_formats import number
from p2p_labeldp.data.user_tables.columns.spellings import normalised

_MOST_CELLS = 30  # numbers of a line that vote, and as many texts; a wide table has thousands
_MOST = 0.8  # share of a column's cells that shows what the column holds
_FEW_CLASSES = 20
_RARE = 0.05  # share of the rows that can have a class of their own
_YEARS = range(1900, 2101)
_DIGITS = re.compile(r"\d+")
_DECIMALS = re.compile(r"[.,](\d+)")
_NEGATION = re.compile(r"^(no[nt]?|un|never|nicht)[ _-]?")


class _Vote(Enum):
    NAME = auto()
    NAME_OF_NUMBERS = auto()
    VALUE = auto()
    NUMBER = auto()
    VALUE_OR_NAME = auto()  # a number of a series, or 'smoker' in a column that otherwise has 'non-smoker' or nothing


@dataclass(frozen=True, slots=True, kw_only=True)
class Evidence:
    """The votes of a line for ``names`` and for ``values``, and whether it has words in place of all numbers.

    ``possible_values`` counts all cells that fit into their columns, also those that a header could have as well.
    ``names_by_numbers`` says that clear names stand beside the numbers of the line, which are then names too.
    """

    names: int
    values: int
    possible_values: int
    has_words_for_numbers: bool
    names_by_numbers: bool

    @property
    def is_row(self) -> bool:
        """Whether the line looks like the rows below it."""
        return self.values > self.names and not self.has_words_for_numbers


def evidence_of(line: Sequence[str], below: Sequence[Sequence[str]], *, label_place: int | None = None) -> Evidence:
    """Counts the votes of a line. The rows ``below`` it have as many cells as it has.

    ``label_place`` is the place of the cell that the user has given as the name of the label's column.
    """
    filled = [place for place, cell in enumerate(line) if _has_value(cell)]
    numbers = {place: form.value for place in filled if (form := number(line[place], ""))}
    text_places = [place for place in filled if place not in numbers]
    steps = {second - first for first, second in pairwise(numbers.values())}
    are_years = len(numbers) > 1 and all(value in _YEARS for value in numbers.values())
    is_series = steps == {1} or are_years
    other_rows = [row for row in below if row != line]  # joined files repeat their header
    voters = {*text_places[:_MOST_CELLS], *list(numbers)[:_MOST_CELLS]}
    if label_place in filled:
        voters.add(label_place)
    columns = {place: Counter(row[place] for row in other_rows if _has_value(row[place])) for place in voters}
    vote_at = {
        place: _vote(line[place], column, in_series=is_series, has_gaps=column.total() < len(other_rows))
        for place, column in columns.items()
    }
    votes = Counter(vote_at.values())
    if not votes[_Vote.NAME_OF_NUMBERS] and _is_common_row(line, below):
        votes = Counter({_Vote.VALUE: len(filled)})
    if is_series and len(numbers) > 2:  # the names 0, 1, 2 of a data frame, unless they are answers on a scale
        absent = [place for place in numbers if all(row[place] != line[place] for row in other_rows)]
        votes[_Vote.NAME] += len(absent) > 1

    names = votes[_Vote.NAME] + votes[_Vote.NAME_OF_NUMBERS]
    names_by_numbers = _names_by_numbers(line, columns, vote_at, label_place)
    # Without a clear name, the numbers themselves can show that they are names, as wavelengths or codes of genes do.
    are_codes = len({value for value in numbers.values() if value.is_integer()}) == len(numbers)
    are_sorted = len(numbers) > 2 and (min(steps) > 0 or max(steps) < 0)
    have_one_vote = names_by_numbers or are_codes or are_sorted
    values = votes[_Vote.VALUE] + (min(votes[_Vote.NUMBER], 1) if have_one_vote else votes[_Vote.NUMBER])
    if not names:
        values += votes[_Vote.VALUE_OR_NAME]
    has_words_for_numbers = votes[_Vote.NAME_OF_NUMBERS] > 0 and not votes[_Vote.NUMBER]
    possible = votes[_Vote.VALUE] + votes[_Vote.NUMBER] + votes[_Vote.VALUE_OR_NAME]
    return Evidence(
        names=names,
        values=values,
        possible_values=possible,
        has_words_for_numbers=has_words_for_numbers,
        names_by_numbers=names_by_numbers,
    )


def _names_by_numbers(
    line: Sequence[str], columns: dict[int, Counter[str]], vote_at: dict[int, _Vote | None], label_place: int | None
) -> bool:
    """Returns whether a line has numbers beside a clear name: a word above a few classes, numbers or codes."""
    if label_place in columns and _is_value(line[label_place], columns[label_place], vote_at[label_place]):
        return False
    numbers = [place for place in columns if number(line[place], "")]
    words = [place for place in columns.keys() - numbers if vote_at[place] in (_Vote.NAME, _Vote.NAME_OF_NUMBERS)]
    clear_names = sum(are_few_classes(columns[place]) or all(map(_DIGITS.search, columns[place])) for place in words)
    # One word beside one or two numbers can well be a person with a rare class, if the numbers look like the others.
    may_be_person = len(numbers) <= 2 and not any(_has_more_decimals(line[place], columns[place]) for place in numbers)
    needed_names = 2 if may_be_person else 1
    return bool(numbers) and clear_names >= needed_names


def are_few_classes(column: Counter[str]) -> bool:
    """Returns whether a column, given as the number of rows of each text, repeats a few texts as a label does."""
    unique_texts = sum(rows == 1 for rows in column.values())
    is_complete = unique_texts <= max(1, _RARE * column.total())  # otherwise a further row often has a new text
    return len(column) <= _FEW_CLASSES and is_complete and _are_categories(column)


def are_numbers(column: Counter[str]) -> bool:
    """Returns whether most rows of such a column have a number."""
    return sum(rows for text, rows in column.items() if number(text, "")) > _MOST * column.total()


def form_of(text: str) -> str:
    """Returns a text without its spelling and the values of its digits, so that codes and dates of a kind are equal."""
    return _DIGITS.sub("0", normalised(text))


def _are_categories(column: Counter[str]) -> bool:
    return sum(rows for rows in column.values() if rows > 1) > _MOST * column.total()


def _is_value(cell: str, column: Counter[str], vote: _Vote | None) -> bool:
    """Returns whether a cell can be a value of its column. Above a few classes, it must be one of them."""
    fits = vote is _Vote.VALUE or number(cell, "") is not None
    is_no_class = are_few_classes(column) and normalised(cell) not in map(normalised, column)
    return fits and not is_no_class


def _has_more_decimals(cell: str, column: Counter[str]) -> bool:
    return all(_decimals(cell) > _decimals(text) for text in column)


def _decimals(text: str) -> int:
    match = _DECIMALS.search(text)
    return len(match[1]) if match else 0


def _is_common_row(line: Sequence[str], below: Sequence[Sequence[str]]) -> bool:
    """Returns whether a line has too many copies for a repeated header, or adjacent ones, as in a sorted table."""
    is_copy = [row == line for row in below]
    return sum(is_copy) > max(2, len(below) / 4) or any(map(all, pairwise(is_copy)))


def _has_value(cell: str) -> bool:
    return not is_missing(cell) and cell.casefold() not in MISSING_NUMBERS


def _vote(cell: str, column: Counter[str], *, in_series: bool, has_gaps: bool) -> _Vote | None:
    """Returns the vote of a cell. ``column`` has the number of rows of each text below it."""
    own_number = number(cell, "")
    if own_number and (numbers := [form.value for text in column if (form := number(text, ""))]):
        return _vote_of_number(own_number.value, min(numbers), max(numbers), in_series=in_series)
    if are_numbers(column) and column[cell] < 2:  # a second header can repeat a name
        return _Vote.NAME_OF_NUMBERS
    own_text = normalised(cell)
    texts = set(map(normalised, column))
    if own_text in texts:
        has_opposite = any(_NEGATION.sub("", text) == own_text for text in texts - {own_text})
        return _Vote.VALUE_OR_NAME if has_opposite or (has_gaps and len(texts) == 1) else _Vote.VALUE
    if form_of(cell) in map(form_of, column):
        return _Vote.VALUE
    are_codes = sum(rows for text, rows in column.items() if _DIGITS.search(text)) > _MOST * column.total()
    return _Vote.NAME if _are_categories(column) or (are_codes and not _DIGITS.search(cell)) else None


def _vote_of_number(value: float, low: float, high: float, *, in_series: bool) -> _Vote | None:
    """Returns the vote of a number above others from ``low`` to ``high``. A series is 0, 1, 2, or several years."""
    span = high - low
    fits = low - span <= value <= high + span
    is_above_years = low in _YEARS and high in _YEARS
    if value in _YEARS and not is_above_years and (in_series or not fits):
        return _Vote.NAME
    if not fits:
        return None
    return _Vote.VALUE_OR_NAME if in_series else _Vote.NUMBER
