"""Reads a column that lists choices, with one feature for each choice.

``digit_lists`` and ``word_lists`` find such columns. A few different cells could also be categories, so their column is
used without being asked for, and all its choices are features. With more, the column is treated like one of many
categories: it needs ``--keep``, and only its common choices are named, because people can add their own words.

A few cells with a comma must not publish a column that would otherwise be left out. So wherever that depends on it, the
``CheckBoxEvidence`` must be clear, and the command of ``look`` keeps no more choices than a column may have categories.
"""

import math
import re
from collections import Counter, defaultdict
from collections.abc import Mapping
from dataclasses import dataclass
from enum import Enum, auto

from p2p_labeldp.data.user_tables.columns import digit_lists, word_lists
from p2p_labeldp.data.user_tables.columns.category_columns import (
    MOST_TEXTS,
    category_column,
    left_out_until_kept,
)
from p2p_labeldp.data.user_tables.columns.column_readings import OTHER, ListColumn
from p2p_labeldp.data.user_tables.columns.common_values import MAX_CATEGORIES, MAX_CHOICES, common_values, fewest_rows
from p2p_labeldp.data.user_tables.columns.decisions import Column, Decision
from p2p_labeldp.data.user_tables.columns.list_cells import SEPARATORS, key_of
from p2p_labeldp.data.user_tables.columns.name_words import words
from p2p_labeldp.data.user_tables.columns.replacements import with_replacements
from p2p_labeldp.data.user_tables.columns.spellings import merged
from p2p_labeldp.data.user_tables.columns.word_lists import Ticks
from p2p_labeldp.user_io.remedies import remedy

_SOME_COMBINATIONS = 0.1  # for each common choice
_MANY_COMBINATIONS = 0.5
_MANY_ROWS = 10
_MANY_ROWS_SHARE = 0.05  # of those with an answer
_MOST_UNIQUE_ANSWERS = 0.1  # share of the rows, in a column that the command of ``look`` keeps
_NAME_OF_A_RANKING = re.compile(r"rank|priorit|preference|reihenfolge|(^|_)(order|top\d*|rang)(_|$)")


@dataclass(frozen=True, slots=True)
class Lists:
    """The ``ticks`` in each text of a column that has any, the ``counts`` of these texts, and their ``separator``."""

    counts: Mapping[str, int]
    ticks: Ticks
    separator: str


def of_digits(column: Column) -> Lists:
    """Divides the cells of a column that ``digit_lists`` has found."""
    counts = column.rows_of_texts()
    ticks = {text: digit_lists.choices_in(text) for text in counts}
    whole = "".join(text for text, choices in ticks.items() if choices[1:])
    separator = next((sign for sign in SEPARATORS if sign in whole), " ")
    return Lists(counts, ticks, separator)


def of_words(column: Column) -> Lists | None:
    """Divides the cells of a column of texts, or returns None if it holds no lists."""
    separator = word_lists.separator_of(column.most_frequent(MOST_TEXTS))
    if separator is None:
        return None
    counts = column.rows_of_texts()
    ticks = {text: choices for text, choices in word_lists.ticks_in(counts, separator).items() if choices}
    return Lists({text: counts[text] for text in ticks}, ticks, separator)


class CheckBoxEvidence(Enum):
    """How far the cells that combine common choices show check boxes.

    Check boxes give many combinations of few choices, whereas species or firms give a few among many.
    """

    SCANT = auto()
    """Stray commas explain them. A column of many cells is then one of many categories."""
    WEAK = auto()
    """It is a list if the user asks for the column, but that is no reason to publish it."""
    CLEAR = auto()


def evidence_for(column: Column, lists: Lists) -> CheckBoxEvidence:
    """Weighs the different cells that combine common choices, and their rows."""
    fewest = fewest_rows(len(column.cells))
    common = {key_of(choice) for choice, rows in _rows_of_choices(lists).items() if rows >= fewest}
    combinations = [text for text, choices in lists.ticks.items() if len(common.intersection(map(key_of, choices))) > 1]
    if len(combinations) < _SOME_COMBINATIONS * len(common) or not combinations:
        return CheckBoxEvidence.SCANT
    rows = sum(lists.counts[text] for text in combinations)
    has_many_rows = rows >= max(_MANY_ROWS, _MANY_ROWS_SHARE * sum(lists.counts.values()))
    has_many_combinations = len(combinations) >= _MANY_COMBINATIONS * len(common)
    return CheckBoxEvidence.CLEAR if has_many_rows and has_many_combinations else CheckBoxEvidence.WEAK


def list_column(column: Column, lists: Lists) -> Decision:
    """Reads a column as these ``lists``, or as categories if it has many cells and scant evidence."""
    counts = lists.counts
    separator = lists.separator
    has_few_cells = len(counts) <= MOST_TEXTS and len(counts) - len(merged(counts)[0]) <= MAX_CATEGORIES
    is_ranking = _is_ranking(column.name, lists.ticks)
    if is_ranking and has_few_cells:
        return category_column(column)
    evidence = evidence_for(column, lists)
    if not has_few_cells and evidence is CheckBoxEvidence.SCANT:
        return category_column(column)
    rows_of_choices = _rows_of_choices(lists)
    choices = sorted(rows_of_choices)
    if not has_few_cells:
        choices = common_values(rows_of_choices, rows=len(column.cells), most=MAX_CHOICES)
    if not choices or len(choices) > MAX_CHOICES:
        return category_column(column)
    has_rare_choices = len(choices) < len(rows_of_choices)
    if not (has_few_cells or column.is_asked_for):
        why = f"it {'ranks' if is_ranking else 'lists'} choices, in more than {MAX_CATEGORIES} combinations"
        use = f"a feature for each of {len(choices)} choices"
        is_like_categories = evidence is CheckBoxEvidence.CLEAR and len(choices) <= MAX_CATEGORIES
        may_suggest = is_like_categories and not _singles_people_out(lists, is_ranking=is_ranking)
        return left_out_until_kept(column, why=why, use=use, may_suggest=may_suggest)

    choices.sort(key=_codes_first)
    reading = ListColumn(
        name=column.name,
        choices=(*choices, OTHER) if has_rare_choices else tuple(choices),
        separator=separator,
        is_ranking=is_ranking,
    )
    reading = with_replacements(reading, column.choice.texts)
    kind, features = ("ranks", "a feature for the rank of each") if is_ranking else ("lists", "a feature for each")
    text = f"{column.name!r} {kind} choices, with {features}"
    text += f"; rare ones count as {OTHER!r}" if has_rare_choices else ""
    note = column.note(text + remedy(f"; {column.say_read('category')} reads whole cells"), kind="lists")
    empty_lists = len(column.cells) - column.missing - sum(counts.values())
    summary = column.summary("list", categories=reading.choices, missing=empty_lists)
    return Decision(summary=summary, reading=reading, features=reading.columns(column.cells), findings=[note])


def _codes_first(choice: str) -> float:
    """A key that sorts short codes by their number, so that 9 comes before 10, and leaves other choices behind them."""
    return int(choice) if choice.isdecimal() and len(choice) < 10 else math.inf


def _rows_of_choices(lists: Lists) -> dict[str, int]:
    """Returns the number of rows of each choice, under its most frequent spelling."""
    spellings: defaultdict[str, Counter[str]] = defaultdict(Counter)
    for text, choices in lists.ticks.items():
        for choice in set(choices):
            spellings[key_of(choice)][choice] += lists.counts[text]
    return {min(rows, key=lambda choice: (-rows[choice], choice)): rows.total() for rows in spellings.values()}


def _singles_people_out(lists: Lists, *, is_ranking: bool) -> bool:
    """Returns whether many rows have an answer that no other row has, so that the column alone can identify them."""
    rows_of_answers: Counter[tuple[str, ...]] = Counter()
    for text, choices in lists.ticks.items():
        keys = map(key_of, choices)
        rows_of_answers[tuple(keys if is_ranking else sorted(keys))] += lists.counts[text]
    unique_rows = sum(rows == 1 for rows in rows_of_answers.values())
    return unique_rows > _MOST_UNIQUE_ANSWERS * rows_of_answers.total()


def _is_ranking(name: str, ticks: Ticks) -> bool:
    """Returns whether the order in a cell is the answer: every cell has all choices, or the column's name says so.

    A cell with a single text that is none of the choices, such as a refusal, does not count.
    """
    orders = {tuple(map(key_of, choices)) for choices in ticks.values()}
    several = {order for order in orders if order[1:]}
    combinations = set(map(frozenset, several))
    if len(combinations) == len(several):
        return False
    ranked = frozenset().union(*combinations)
    if any(order[0] in ranked for order in orders - several if order):
        return False
    has_one_length = len(set(map(len, several))) == 1
    return len(combinations) == 1 or (has_one_length and bool(_NAME_OF_A_RANKING.search("_".join(words(name)))))
