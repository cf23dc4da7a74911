"""Turns the sections that the terminal prints into HTML, so that a notebook and the dashboard show the same answer.

The step between is a tree of lists, ``[tag, attributes, *children]``, in which every string is text and never markup.
The dashboard's script builds its elements from this tree.
"""

from collections.abc import Iterable, Sequence
from html import escape
from typing import Any

from p2p_labeldp.reports.terminal.layout import Bullets, Commands, Marked, Part, TextSection, TextTable

type Element = list[Any]


def tree_of(sections: Iterable[TextSection]) -> Element:
    """Returns a description list, with a term for each section that has parts."""
    entries: list[Element] = []
    for section in sections:
        if section.parts:
            entries.append(["dt", {}, ["strong", {}, section.title]])
            entries.append(["dd", {}, *map(_element, section.parts)])
    return ["dl", {"class": "answer"}, *entries]


def html_of(sections: Iterable[TextSection]) -> str:
    """Returns the sections as HTML for a notebook or a page."""
    return _html(tree_of(sections))


def _element(part: Part) -> Element:
    if isinstance(part, Marked):
        return ["p", {"class": part.tone.name.lower()}, ["strong", {}, part.lead], f" {part.rest}"]
    if isinstance(part, Bullets):
        return ["ul", {}, *(["li", {}, str(item)] for item in part.items)]
    if isinstance(part, Commands):
        return ["pre", {}, "\n".join(part.lines)]
    if isinstance(part, TextTable):
        head = [["thead", {}, _row(part, part.headings, "th")]] if part.headings else []
        body = ["tbody", {}, *(_row(part, row, "td") for row in part.rows)]
        return ["div", {"class": "scroll", "tabindex": "0"}, ["table", {}, *head, body]]
    return ["p", {}, str(part)]


def _row(table: TextTable, cells: Sequence[str], tag: str) -> Element:
    elements = []
    for column, cell in enumerate(cells):
        attributes = {} if table.is_left(column) else {"class": "number range" if " to " in cell else "number"}
        elements.append([tag if cell else "td", attributes, str(cell)])  # a heading must not be empty
    return ["tr", {}, *elements]


def _html(element: Element | str) -> str:
    if isinstance(element, str):
        return escape(element)
    tag, attributes, *children = element
    opening = " ".join([tag, *(f'{name}="{value}"' for name, value in attributes.items())])
    return f"<{opening}>{''.join(map(_html, children))}</{tag}>"
