"""Finds the columns whose cells list ticked boxes in digits, as "2,5" and "2 5" do.

Most such cells are no numbers, but "2,5" can also be two and a half. Such a column stays a number unless it shows that
it lists choices: a list names no choice twice, usually ascends, and ends in choices that other people have ticked first
or alone. The more the other columns speak for decimal commas, the more evidence the column itself must give.
"""

import re
from collections.abc import Collection, Mapping
from dataclasses import dataclass
from enum import Enum, auto

from p2p_labeldp.data.user_tables.cells import Cells
from p2p_labeldp.data.user_tables.choices import ColumnChoice
from p2p_labeldp.data.user_tables.columns.column_readings import is_missing
from p2p_labeldp.data.user_tables.columns.common_values import MAX_CATEGORIES
from p2p_labeldp.data.user_tables.columns.decimal_signs import evident_signs
from p2p_labeldp.data.user_tables.columns.decisions import Column, Decision
from p2p_labeldp.data.user_tables.columns.number_formats import number
from p2p_labeldp.data.user_tables.findings import Finding
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.user_io.remedies import remedy

_CHOICE = r"(?:0|[1-9]\d{0,2})"
_BETWEEN = r"(?:\s?[,;|]\s?|\s|;#)"
_LIST = re.compile(rf"(?:{_CHOICE}(?:{_BETWEEN}{_CHOICE}){{0,99}}|0\d(?:{_BETWEEN}\d\d){{0,99}})[,;|]?")
"""Choices can have leading zeros only if the first has one, because 1,05 is a number."""
_SOME = 3  # different lists, or different last choices, that are no accident
_MANY_PAIRS = 6  # different pairs; so many decimal numbers would hardly all look like lists


class CellMeaning(Enum):
    """What the cells of a column are, if they have the shape of lists."""

    LISTS = auto()
    NUMBERS = auto()
    EITHER = auto()


@dataclass(frozen=True, slots=True)
class DigitLists:
    """The choices in each text of a column that has ``several``, and the choices that stand ``alone`` in others."""

    several: Mapping[str, tuple[int, ...]]
    alone: set[int]

    @property
    def firsts(self) -> set[int]:
        """The choices that stand first or alone."""
        return self.alone | {choices[0] for choices in self.several.values()}

    @property
    def lasts(self) -> set[int]:
        return {choices[-1] for choices in self.several.values()}

    @property
    def can_be_numbers(self) -> bool:
        return all(number(text, "") is not None for text in self.several)

    @property
    def ascend(self) -> bool:
        return all(list(choices) == sorted(choices) for choices in self.several.values())

    @property
    def end_in_choices(self) -> bool:
        """Whether most last choices also stand first or alone, as the 7 of the grade 1,7 does not."""
        return 2 * len(self.lasts & self.firsts) > len(self.lasts)

    @property
    def are_typical(self) -> bool:
        """Whether they end in choices, and either ascend or have only choices that also stand alone."""
        return self.end_in_choices and (self.ascend or self.firsts | self.lasts <= self.alone)


def list_columns(rows: Rows, columns: Mapping[str, ColumnChoice], *, decimal: str | None) -> dict[str, CellMeaning]:
    """Returns those ``columns`` that are lists or can be. Their options and ``decimal`` are the user's."""
    shaped_as_lists = {name: lists_in(rows.column(name), choice) for name, choice in columns.items()}
    # A column that would be numbers even in a file of decimal points is evidence for the others.
    candidates = {
        name: lists
        for name, lists in shaped_as_lists.items()
        if lists and _meaning(lists, {"."}, ",") is not CellMeaning.NUMBERS
    }
    if not candidates:
        return {}
    signs = {decimal} if decimal else evident_signs(rows.column(name) for name in columns if name not in candidates)
    meanings = {name: _meaning(lists, signs, field_separator(rows)) for name, lists in candidates.items()}
    return {name: meaning for name, meaning in meanings.items() if meaning is not CellMeaning.NUMBERS}


def field_separator(rows: Rows) -> str:
    """Returns the separator of a table's fields. A data frame and a single column have none."""
    return rows.separator if rows.lines is not None and len(rows.names) > 1 else ""


def choices_in(text: str) -> tuple[str, ...]:
    """Returns the choices of a cell in a column of such lists. A text such as "none of these" is one choice."""
    return tuple(re.findall(r"\d+", text)) if _LIST.fullmatch(text) else (text,)


def question_about_lists(column: Column) -> Decision:
    """Asks whether a column has numbers or lists. No answer is suggested, because it would be a guess."""
    lists = lists_in(column.cells, column.choice)
    assert lists is not None
    options = f"; say which with {column.say_read('number')} or {column.say_read('category')}"
    python = "; convert the column to numbers, or to the type 'category'"
    text = f"{column.name!r}: {min(lists.several)!r} can be a number or a list of choices"
    question = column.note(text + remedy(options, python=python), open=True, kind="perhaps lists")
    return Decision(summary=column.summary("left out", why="it can be numbers or lists"), findings=[question])


def doubts_about_numbers(column: Column) -> list[Finding]:
    """Returns a note if a column is read as numbers, although its cells look like lists."""
    lists = lists_in(column.cells, column.choice)
    if lists is None or len(lists.lasts) < 2:
        return []
    has_only_digits = lists.firsts | lists.lasts <= set(range(1, 10))
    is_possible = lists.ascend and has_only_digits and field_separator(column.rows) == ","
    if _have_thousands(lists) or not (lists.are_typical or is_possible):
        return []
    text = f"{column.name!r}: {min(lists.several)!r} is read as a number, but can be a list of choices"
    return [column.note(text + remedy(f"; then use {column.say_read('category')}"), kind="perhaps lists")]


def lists_in(cells: Cells, said: ColumnChoice) -> DigitLists | None:
    """Returns the choices of a column, if some cells have several and no number of the column contradicts that."""
    if cells.plain or said.kind == "number":
        return None
    lists: dict[str, tuple[int, ...]] = {}
    words = 0
    for text in cells.texts:
        if text in said.texts:
            continue
        if _LIST.fullmatch(text):
            choices = tuple(map(int, choices_in(text)))
            if len(set(choices)) < len(choices):
                return None
            lists[text] = choices
        elif not is_missing(text):
            words += 1  # such as "none of these"
            if words > MAX_CATEGORIES or _is_measurement(text):
                return None
    several = {text: choices for text, choices in lists.items() if choices[1:]}
    alone = {choices[0] for choices in lists.values() if not choices[1:]}
    return DigitLists(several, alone) if several else None


def _is_measurement(text: str) -> bool:
    """Returns whether a text that is no list is a number, other than a code such as -99 for a refusal."""
    return number(text, "") is not None and not re.fullmatch(r"-\d+", text)


def _meaning(lists: DigitLists, signs: Collection[str], separator: str) -> CellMeaning:
    """Decides between lists and numbers. ``signs`` are the decimal signs that the rest of the file shows."""
    if len(lists.several) < _SOME and len(lists.firsts) > MAX_CATEGORIES:  # typing errors among measurements
        return CellMeaning.NUMBERS
    if not lists.can_be_numbers:
        return CellMeaning.LISTS
    if not lists.end_in_choices or _have_thousands(lists) or 0 in lists.lasts:
        return CellMeaning.NUMBERS
    if lists.are_typical and len(lists.several) >= _MANY_PAIRS and len(lists.lasts) >= _SOME:
        return CellMeaning.LISTS
    has_points = "." in signs
    if "," in signs or (separator == ";" and not has_points):
        return CellMeaning.NUMBERS
    if lists.lasts == {5}:
        are_halves = len(lists.several) >= _SOME or not lists.ascend
        return CellMeaning.NUMBERS if are_halves else CellMeaning.EITHER
    if lists.are_typical:
        has_two_boxes = len(lists.firsts) == 2
        return CellMeaning.LISTS if len(lists.lasts) > 1 or has_two_boxes else CellMeaning.EITHER
    speaks_for_lists = separator == "," or (has_points and separator != ";")
    return CellMeaning.EITHER if speaks_for_lists else CellMeaning.NUMBERS


def _have_thousands(lists: DigitLists) -> bool:
    """Three digits behind a comma are thousands, as in 1,200, unless the codes before it are as long."""
    return any(choices[0] < 100 <= choices[-1] for choices in lists.several.values())
