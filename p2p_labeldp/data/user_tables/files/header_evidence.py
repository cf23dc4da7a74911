"""Tells the names of columns from a person's row, by comparing each cell of a line with the column below it.

Names are published, so a row that is taken for the header gives that person's label away. No single cell decides,
because a row can have a rare value, and a header can have years, or a column ``smoker`` with the class ``smoker``. So
the cells vote. One that fits into its column votes for a row, and one that stands out votes for a header. Above free
text, such as people's names, a cell has no vote.

Numbers are weak evidence, because columns can be named by masses, frequencies or the numbers of questions, and those
often lie among the values. A word above a few classes that is none of them is strong evidence, and the name of a label
is usually such a word. Beside a clear name like that, all numbers of the line have only one vote together.

A label can also be named like one of its classes, as ``passed`` is above ``passed`` and ``failed``. The line then looks
like that of a person whose class the user has given in place of the column, so it needs two other signs of a header.
"""

import re
from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from enum import Enum, auto
from itertools import pairwise

from p2p_labeldp.data.user_tables.columns.column_readings import MISSING_NUMBERS, is_missing
from p2p_labeldp.data.user_tables.columns.name_words import heads_people
from p2p_labeldp.data.user_tables.columns.number_formats import number
from p2p_labeldp.data.user_tables.columns.spellings import normalised

ENOUGH_ROWS = 20
"""Fewer rows are often a list of the possible answers, in which a text that occurs once is nothing special."""
_MOST_CELLS = 30  # numbers of a line that vote, and as many texts; a wide table has thousands
_MOST = 0.8  # share of a column's cells that shows what the column holds
_FEW_CLASSES = 20
_RARE = 0.05  # share of the rows that can have a class of their own
_YEARS = range(1900, 2101)
_DIGITS = re.compile(r"\d+")
_DECIMALS = re.compile(r"[.,](\d+)")
_NEGATION = re.compile(r"^(no[nt]?|un|never|nicht)[ _-]?")
_NO_NAME = re.compile(r"yes|no|ja|nein|oui|non|true|false|[-\d.,]+|.")  # classes after which nobody names a column
_ANSWER = re.compile(
    r"(?i)(^|[ (<>])\d+($|[ )+:=-])"
    r"|\b(none|no(?!\.| of)|not|never|nothing|zero|refus\w+|declined?|don.t|other|keine?|nie|nichts?)\b"
)
"""Answers in words to a question for a number: under 18, 1 - Not at all, none, prefer not to say."""
_STEPS_OF_A_SCALE = range(11)


class _Vote(Enum):
    NAME = auto()
    NAME_OF_NUMBERS = auto()
    NEW_TEXT = auto()  # among too few rows to tell a name from a further category
    VALUE = auto()
    NUMBER = auto()
    VALUE_OR_NAME = auto()  # a number of a series, or 'smoker' in a column that otherwise has 'non-smoker' or nothing


type _Columns = dict[int, Counter[str]]  # by the place of a cell, the number of rows of each text below it
type _Votes = dict[int, _Vote | None]


@dataclass(frozen=True, slots=True, kw_only=True)
class HeaderEvidence:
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


def evidence_of(
    line: Sequence[str], below: Sequence[Sequence[str]], *, label_place: int | None = None
) -> HeaderEvidence:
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
    class_place = _name_like_a_class(line, columns, vote_at) if len(other_rows) >= ENOUGH_ROWS else None
    if class_place is not None:
        vote_at[class_place] = _Vote.NAME
    names_by_numbers = class_place is not None or _names_by_numbers(line, columns, vote_at, label_place)
    votes = Counter(vote_at.values())
    if not votes[_Vote.NAME_OF_NUMBERS] and _is_common_row(line, below):
        votes = Counter({_Vote.VALUE: len(filled)})
    if is_series and len(numbers) > 2:  # the names 0, 1, 2 of a data frame, unless they are answers on a scale
        absent = [place for place in numbers if all(row[place] != line[place] for row in other_rows)]
        votes[_Vote.NAME] += len(absent) > 1

    names = votes[_Vote.NAME] + votes[_Vote.NAME_OF_NUMBERS]
    # Without a clear name, the numbers themselves can show that they are names, as wavelengths or codes of genes do.
    are_codes = len({value for value in numbers.values() if value.is_integer()}) == len(numbers)
    are_sorted = len(numbers) > 2 and (min(steps) > 0 or max(steps) < 0)
    have_one_vote = names_by_numbers or are_codes or are_sorted
    values = votes[_Vote.VALUE] + (min(votes[_Vote.NUMBER], 1) if have_one_vote else votes[_Vote.NUMBER])
    if not names and (numbers or not votes[_Vote.NEW_TEXT]):
        values += votes[_Vote.VALUE_OR_NAME]
    has_words_for_numbers = votes[_Vote.NAME_OF_NUMBERS] > 0 and not votes[_Vote.NUMBER]
    possible = votes[_Vote.VALUE] + votes[_Vote.NUMBER] + votes[_Vote.VALUE_OR_NAME]
    return HeaderEvidence(
        names=names,
        values=values,
        possible_values=possible,
        has_words_for_numbers=has_words_for_numbers,
        names_by_numbers=names_by_numbers,
    )


def _clear_names(line: Sequence[str], columns: _Columns, vote_at: _Votes) -> list[str]:
    """Returns the words of a line that stand above a few classes, numbers or codes, and are none of them."""
    return [
        line[place]
        for place, column in columns.items()
        if vote_at[place] in (_Vote.NAME, _Vote.NAME_OF_NUMBERS) and not number(line[place], "")
        if are_few_classes(column) or all(map(_DIGITS.search, column))
    ]


def _names_by_numbers(line: Sequence[str], columns: _Columns, vote_at: _Votes, label_place: int | None) -> bool:
    """Returns whether a line has numbers beside a clear name."""
    if label_place in columns and _is_value(line[label_place], columns[label_place], vote_at[label_place]):
        return False
    numbers = [place for place in columns if number(line[place], "")]
    # One word beside one or two numbers can well be a person with a rare class, if the numbers look like the others.
    may_be_person = len(numbers) <= 2 and not any(_has_more_decimals(line[place], columns[place]) for place in numbers)
    needed_names = 2 if may_be_person else 1
    return bool(numbers) and len(_clear_names(line, columns, vote_at)) >= needed_names


def _name_like_a_class(line: Sequence[str], columns: _Columns, vote_at: _Votes) -> int | None:
    """Returns the place of the only word that is a value of its column, if the line is clearly a header anyway."""
    places = [place for place, vote in vote_at.items() if vote is _Vote.VALUE]
    if len(places) != 1 or _NO_NAME.fullmatch(normalised(line[places[0]])) or not are_few_classes(columns[places[0]]):
        return None
    return places[0] if _has_signs_of_header(line, columns, vote_at) else None


def _has_signs_of_header(line: Sequence[str], columns: _Columns, vote_at: _Votes) -> bool:
    """Returns whether a line with numbers differs from the rows by more than an unusual person does.

    A person can have one unusual cell, or refuse several answers. So two different signs are needed, or one that no
    person has: a name such as ``id`` above many values, or only numbers that are unlike their columns.
    """
    numbers = {place: form.value for place in sorted(columns) if (form := number(line[place], ""))}
    if not numbers:
        return False
    if any(heads_people(line[place]) and len(column) > _FEW_CLASSES for place, column in columns.items()):
        return True
    unlike = {
        value
        for place, value in numbers.items()
        if vote_at[place] in (None, _Vote.NAME) or _has_more_decimals(line[place], columns[place])
    }
    are_years = all(vote_at[place] is _Vote.NAME for place in numbers)
    if len(unlike) == len(numbers) >= (2 if are_years else 3):
        return True
    words = {word for word in _clear_names(line, columns, vote_at) if not _ANSWER.search(word)}
    is_series = len(numbers) > 2 and all(second - first == 1 for first, second in pairwise(numbers.values()))
    return len(words) + bool(unlike) + is_series >= 2


def is_short(rows: int, enough: int = ENOUGH_ROWS) -> bool:
    """Returns whether a table has too few rows to show what is usual in its columns."""
    return rows < enough


def can_be_answer(word: str, column: Iterable[str]) -> bool:
    """Returns whether a word can be an answer in a column of numbers. Any word can name an end of a scale."""
    values = [form.value for text in column if (form := number(text, ""))]
    return bool(_ANSWER.search(word)) or all(value in _STEPS_OF_A_SCALE for value in values)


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
    if _are_categories(column) or (are_codes and not _DIGITS.search(cell)):
        return _Vote.NAME
    return _Vote.NEW_TEXT if column.total() < ENOUGH_ROWS else None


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
