"""Finds the columns whose cells list the ticked boxes of a question, as "2,5" and "2 5" do, and reads them.

Most such cells are no numbers, but "2,5" can also be two and a half. Two kinds of evidence tell them apart. A list
names no choice twice, usually ascends, and has choices that other people have ticked first or alone. And the other
columns show whether the file has decimal commas at all. The more they speak for commas, the more evidence the column
itself must give.
"""

import re
from collections.abc import Collection, Mapping

from p2p_labeldp.data.user_tables.cells import Cells
from p2p_labeldp.data.user_tables.columns.category_columns import MAX_CATEGORIES, category_column
from p2p_labeldp.data.user_tables.columns.column_readings import is_missing
from p2p_labeldp.data.user_tables.columns.decimal_signs import evident_signs
from p2p_labeldp.data.user_tables.columns.decisions import Column, Decision
from p2p_labeldp.data.user_tables.columns.number_formats import number
from p2p_labeldp.data.user_tables.earlier_rules import EARLIER_SURVEY_RULES
from p2p_labeldp.data.user_tables.findings import short
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.user_io.remedies import remedy

_CHOICE = r"(?:0|[1-9]\d{0,2})"
_LIST = re.compile(rf"{_CHOICE}(?:(?:\s?[,;|]\s?|\s){_CHOICE}){{0,99}}[,;|]?")
_SOME = 3  # different lists, or different last choices, that are no accident
_MANY_PAIRS = 6  # different pairs; so many decimal numbers would hardly all ascend

_Lists = Mapping[str, tuple[int, ...]]


def list_columns(rows: Rows, names: Collection[str], *, decimal: str | None) -> set[str]:
    """Returns those of the named columns that have lists of choices. ``decimal`` is the sign that the user gave."""
    if EARLIER_SURVEY_RULES.get():
        return set()
    shaped_as_lists = {name: lists for name in names if (lists := _lists_in(rows.column(name)))}
    # A column that would be numbers even in a file of decimal points is evidence for the others.
    candidates = {name: lists for name, lists in shaped_as_lists.items() if _are_lists(lists, {"."}, ",")}
    if not candidates:
        return set()
    signs = {decimal} if decimal else evident_signs(rows.column(name) for name in names if name not in candidates)
    separator = rows.separator if rows.lines is not None else ""  # a data frame has none
    return {name for name, lists in candidates.items() if _are_lists(lists, signs, separator)}


def list_column(column: Column) -> Decision:
    """Reads each combination of choices as a category. With too many combinations, the column is left out."""
    lists = [text for text, choices in _lists_in(column.cells).items() if choices[1:]]
    can_be_numbers = all(number(text, "") is not None for text in lists)
    hint = remedy(f"; {column.say_read('number')} if they are numbers") if can_be_numbers else ""
    decision = category_column(column)
    if decision.reading is None:
        why = f"it lists choices, in more than {MAX_CATEGORIES} combinations"
        return column.left_out(why, hint="; to use it, export a column for each choice" + hint)
    text = f"{column.name!r}: lists of choices such as {short(min(lists), 40)!r} are read as categories"
    decision.findings.append(column.note(text + hint, kind="lists"))
    return decision


def _lists_in(cells: Cells) -> _Lists:
    """Returns the choices in each text, if some have several and no number of the column contradicts that."""
    if cells.plain:
        return {}
    lists: dict[str, tuple[int, ...]] = {}
    words = 0
    for text in cells.texts:
        if _LIST.fullmatch(text):
            choices = tuple(map(int, re.findall(r"\d+", text)))
            if len(set(choices)) < len(choices):
                return {}
            lists[text] = choices
        elif not is_missing(text):
            words += 1  # such as "none of these"
            if words > MAX_CATEGORIES or _is_measurement(text):
                return {}
    return lists if any(choices[1:] for choices in lists.values()) else {}


def _is_measurement(text: str) -> bool:
    """Returns whether a text that is no list is a number, other than a code such as -99 for a refusal."""
    return number(text, "") is not None and not re.fullmatch(r"-\d+", text)


def _are_lists(lists: _Lists, signs: Collection[str], separator: str) -> bool:
    """Decides between lists and numbers. ``signs`` are the decimal signs that the rest of the file shows."""
    several = {text: choices for text, choices in lists.items() if choices[1:]}
    firsts = {choices[0] for choices in lists.values()}
    if any(number(text, "") is None for text in several):
        return len(several) >= _SOME or len(firsts) <= MAX_CATEGORIES  # else a typing error among measurements
    lasts = {choices[-1] for choices in several.values()}
    ascend = all(list(choices) == sorted(choices) for choices in several.values())
    are_choices = 2 * len(lasts & firsts) > len(lasts)
    if ascend and are_choices and len(several) >= _MANY_PAIRS and len(lasts) >= _SOME:
        return True
    has_points = "." in signs
    are_halves = lasts == {5} and len(several) >= _SOME
    if "," in signs or (separator == ";" and not has_points) or are_halves or 0 in lasts:
        return False
    are_digits = max(firsts | lasts) < 10
    expects_points = separator == "," or (has_points and separator != ";")
    return (ascend or has_points) and (are_choices or (are_digits and expects_points))
