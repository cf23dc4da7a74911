"""Finds the columns whose cells list the ticked boxes of a question, as "2,5" and "2 5" do, and reads them.

Most such cells are no numbers, but "2,5" can also be two and a half. Two kinds of evidence tell them apart. A list
names no choice twice, usually ascends, and has choices that other people have ticked first or alone. And the other
columns show whether the file has decimal commas at all. The more they speak for commas, the more evidence the column
itself must give.
"""

import re
from collections.abc import Collection, Mapping
from dataclasses import dataclass

from p2p_labeldp.data.user_tables.cells import Cells
from p2p_labeldp.data.user_tables.choices import ColumnChoice
from p2p_labeldp.data.user_tables.columns.category_columns import MAX_CATEGORIES, category_column
from p2p_labeldp.data.user_tables.columns.column_readings import is_missing
from p2p_labeldp.data.user_tables.columns.decimal_signs import evident_signs
from p2p_labeldp.data.user_tables.columns.decisions import Column, Decision
from p2p_labeldp.data.user_tables.columns.number_formats import number
from p2p_labeldp.data.user_tables.earlier_rules import EARLIER_SURVEY_RULES
from p2p_labeldp.data.user_tables.findings import Finding, short
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.user_io.remedies import remedy

_CHOICE = r"(?:0|[1-9]\d{0,2})"
_BETWEEN = r"(?:\s?[,;|]\s?|\s)"
_LIST = re.compile(rf"(?:{_CHOICE}(?:{_BETWEEN}{_CHOICE}){{0,99}}|0\d(?:{_BETWEEN}\d\d){{0,99}})[,;|]?")
"""Choices can have leading zeros only if the first has one, because 1,05 is a number."""
_SOME = 3  # different lists, or different last choices, that are no accident
_MANY_PAIRS = 6  # different pairs; so many decimal numbers would hardly all ascend


@dataclass(frozen=True, slots=True)
class _Lists:
    """The choices in each text of a column that has ``several``, and all choices that stand first or alone."""

    several: Mapping[str, tuple[int, ...]]
    firsts: set[int]

    @property
    def lasts(self) -> set[int]:
        return {choices[-1] for choices in self.several.values()}

    @property
    def can_be_numbers(self) -> bool:
        return all(number(text, "") is not None for text in self.several)

    @property
    def end_in_choices(self) -> bool:
        """Whether most last choices also stand first or alone, as the 7 of the grade 1,7 does not."""
        return 2 * len(self.lasts & self.firsts) > len(self.lasts)

    @property
    def are_typical(self) -> bool:
        return self.end_in_choices and all(list(choices) == sorted(choices) for choices in self.several.values())


def list_columns(rows: Rows, columns: Mapping[str, ColumnChoice], *, decimal: str | None) -> set[str]:
    """Returns those ``columns`` that have lists of choices. Their options and ``decimal`` are the user's."""
    if EARLIER_SURVEY_RULES.get():
        return set()
    shaped_as_lists = {name: _lists_in(rows.column(name), choice) for name, choice in columns.items()}
    # A column that would be numbers even in a file of decimal points is evidence for the others.
    candidates = {name: lists for name, lists in shaped_as_lists.items() if lists and _are_lists(lists, {"."}, ",")}
    if not candidates:
        return set()
    signs = {decimal} if decimal else evident_signs(rows.column(name) for name in columns if name not in candidates)
    has_separator = rows.lines is not None and len(rows.names) > 1  # a data frame and a single column have none
    separator = rows.separator if has_separator else ""
    return {name for name, lists in candidates.items() if _are_lists(lists, signs, separator)}


def list_column(column: Column) -> Decision:
    """Reads each combination of choices as a category. With too many combinations, the column is left out."""
    lists = _lists_in(column.cells, column.choice)
    assert lists is not None
    hint = remedy(f"; {column.say_read('number')} if they are numbers") if lists.can_be_numbers else ""
    decision = category_column(column)
    if decision.reading is None:
        why = f"it lists choices, in more than {MAX_CATEGORIES} combinations"
        return column.left_out(why, hint="; to use it, export a column for each choice" + hint)
    text = f"{column.name!r}: lists of choices such as {short(min(lists.several), 40)!r} are read as categories"
    decision.findings.append(column.note(text + hint, kind="lists"))
    return decision


def doubts_about_numbers(column: Column) -> list[Finding]:
    """Returns a note if a column is read as numbers because of its file, although its cells look like lists."""
    lists = _lists_in(column.cells, column.choice)
    if lists is None or not lists.are_typical or len(lists.lasts) < 2:
        return []
    text = f"{column.name!r}: {min(lists.several)!r} is read as a number, but can be a list of choices"
    return [column.note(text + remedy(f"; then use {column.say_read('category')}"), kind="perhaps lists")]


def _lists_in(cells: Cells, said: ColumnChoice) -> _Lists | None:
    """Returns the choices of a column, if some cells have several and no number of the column contradicts that."""
    if cells.plain or said.kind == "number":
        return None
    lists: dict[str, tuple[int, ...]] = {}
    words = 0
    for text in cells.texts:
        if text in said.texts:
            continue
        if _LIST.fullmatch(text):
            choices = tuple(map(int, re.findall(r"\d+", text)))
            if len(set(choices)) < len(choices):
                return None
            lists[text] = choices
        elif not is_missing(text):
            words += 1  # such as "none of these"
            if words > MAX_CATEGORIES or _is_measurement(text):
                return None
    several = {text: choices for text, choices in lists.items() if choices[1:]}
    return _Lists(several, {choices[0] for choices in lists.values()}) if several else None


def _is_measurement(text: str) -> bool:
    """Returns whether a text that is no list is a number, other than a code such as -99 for a refusal."""
    return number(text, "") is not None and not re.fullmatch(r"-\d+", text)


def _are_lists(lists: _Lists, signs: Collection[str], separator: str) -> bool:
    """Decides between lists and numbers. ``signs`` are the decimal signs that the rest of the file shows."""
    if len(lists.several) < _SOME and len(lists.firsts) > MAX_CATEGORIES:  # typing errors among measurements
        return False
    if not lists.can_be_numbers:
        return True
    if lists.are_typical and len(lists.several) >= _MANY_PAIRS and len(lists.lasts) >= _SOME:
        return True
    has_points = "." in signs
    are_halves = lists.lasts == {5} and len(lists.several) >= _SOME
    if "," in signs or (separator == ";" and not has_points) or are_halves or 0 in lists.lasts:
        return False
    if separator == "," or (has_points and separator != ";"):
        return lists.end_in_choices or max(lists.firsts | lists.lasts) < 10
    return lists.are_typical
