"""Lays out all text for the terminal. A command says *what* to print, and never pads or wraps it itself.

An answer is a list of sections, each with a short title and some parts: paragraphs, lists, tables and commands. The
dashboard and the notebook show the same sections as HTML. These rules hold for every command:

- A terminal gets lines of its own width, broken between words and with a hanging indent. A pipe gets the same content,
  with each paragraph on one line and without escape codes, so that ``grep`` finds a whole sentence.
- People copy commands, options, addresses and ids, so these are never broken, even if they are wider than the terminal.
- A cell of a table is never broken. A table that is too wide moves to the left. If that is not enough, long names are
  shortened or get lines of their own, or further columns continue in a second table.
- Colour marks only a verdict, a warning or an error, and ``NO_COLOR`` turns it off.
- All text is plain text. A class named ``[red]`` is no markup, and a control character becomes a question mark.

Rich is imported only when it is needed, because ``--help`` must be quick and a peer can be installed without it.
"""

from __future__ import annotations

import os
import re
import sys
import threading
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from enum import Enum
from importlib.util import find_spec
from typing import IO, TYPE_CHECKING

from p2p_labeldp.user_io.wording import printable, with_joiners

if TYPE_CHECKING:
    from rich.console import Console
    from rich.text import Text

_TITLE_WIDTH = 9
_SMALL_INDENT = 2
_GAP = "  "  # between two columns
_NARROWEST_TEXT = 30  # of a last column with sentences; in less room, its further lines begin below the first column
_BAR_WIDTH = 16
_USUAL_WIDTH = 80
_PLAUSIBLE_WIDTHS = range(20, 10_000)
_HEIGHT = 25  # nothing depends on it, but Rich would otherwise read LINES
_SCREEN_ROWS = 20  # of a terminal with 24; the prompt and the last lines of Compose need the others
TO_COPY = " " * 4  # begins a line of progress that is pasted, and so is never wrapped
_OPTION = r"""--[a-z][\w-]*(?: (?:'[^']*'|"[^"]*"|[^\s-]\S*))?"""
_NUMBER = r"\d (?:%|s\b)|\bprocess \d"
_UNBROKEN = re.compile(rf"`[^`]{{1,120}}`|(?:p2p-labeldp(?: \w+){{1,2}} )?{_OPTION}(?: {_OPTION})*|{_NUMBER}")
"""Words that stay on one line: code in backticks, a row of options with their values, a number with its unit, and a
process with its id."""


class Tone(Enum):
    """Whether marked words are good or bad news. The value is their colour."""

    GOOD = "green"
    WARNING = "yellow"
    BAD = "red"


@dataclass(frozen=True, slots=True)
class Marked:
    """A paragraph that begins with a verdict or a warning, the ``lead``. A paragraph without one is a plain ``str``."""

    tone: Tone
    lead: str
    rest: str = ""

    def __str__(self) -> str:
        return f"{self.lead} {self.rest}".rstrip()


@dataclass(frozen=True, slots=True)
class Bullets:
    """A list of short texts."""

    items: Sequence[str]


@dataclass(frozen=True, slots=True)
class TextTable:
    """A table, whose first column has the names of its rows.

    Args:
        rows: The cells, row by row.
        headings: The names of the columns, if they have any.
        sides: ``<`` or ``>`` for the side to which each column is aligned. Further columns are aligned to the right.
        ends_in_text: Whether the last column has sentences, which may be broken between words.
        short_names: Replace the names in the first column if the table is too wide.
    """

    rows: Sequence[Sequence[str]]
    headings: Sequence[str] = ()
    sides: str = "<"
    ends_in_text: bool = False
    short_names: Mapping[str, str] | None = None

    def is_left(self, column: int) -> bool:
        """Returns whether a column is aligned to the left."""
        return self.ends_in_text or self.sides[column : column + 1] == "<"


@dataclass(frozen=True, slots=True)
class Commands:
    """Lines for a shell. They are ``numbered`` if they must be run in their order."""

    lines: Sequence[str]
    numbered: bool = False


type Part = str | Marked | Bullets | TextTable | Commands


@dataclass(frozen=True, slots=True)
class TextSection:
    """Some parts under a title of at most seven letters. Without a title, they are not indented."""

    title: str
    parts: Sequence[Part]

    def __rich__(self) -> Text:
        """Lets a program print the section on its own Rich console."""
        from rich.text import Text

        return Text("\n").join(_section_lines(self, None))


def listing(rows: Iterable[Sequence[str]], headings: Sequence[str] = ()) -> TextTable:
    """Returns a table whose last column has a value or sentences about the name in its first."""
    return TextTable(list(rows), headings, ends_in_text=True)


def warning(text: str) -> Marked:
    """Returns a paragraph that is marked as a warning."""
    return Marked(Tone.WARNING, "Warning:", text)


# Printing

_lock = threading.RLock()  # a thread draws the bar while the command prints
_with_bar: list[Console] = []  # the console on which a bar is drawn, if there is one
_NOTICES = {"warning:": Tone.WARNING, "p2p-labeldp:": Tone.BAD}


def is_terminal(file: IO[str] | None) -> bool:
    """Returns whether a person sees the file, and Rich is there to lay it out."""
    return file is not None and file.isatty() and _has_rich()


def _has_rich() -> bool:
    return sys.modules.get("rich") is not None or find_spec("rich") is not None


def show(sections: Iterable[TextSection], file: IO[str] | None = None) -> None:
    """Prints an answer, by default to stdout. Sections without parts are left out."""
    file = file or sys.stdout
    if is_terminal(file):
        console = _console(file)
        _print(console, _answer_lines(sections, console.width))
    elif text := as_text(sections, width=_width_of_container()):
        print(text, file=file, flush=True)


def fits_on_screen(sections: Iterable[TextSection]) -> bool:
    """Returns whether a small terminal shows all that ``show`` prints of these sections. A pipe has room for any."""
    width = _terminal_width(sys.stdout) if is_terminal(sys.stdout) else _width_of_container()
    return width is None or len(as_text(sections, width=width).splitlines()) <= _SCREEN_ROWS


def _width_of_container() -> int | None:
    """Returns ``COLUMNS`` in our images. Compose shows their output in a terminal that they cannot see."""
    columns = os.environ.get("COLUMNS", "") if os.environ.get("P2P_LABELDP_CONTAINER") else ""
    return int(columns) if columns.isdecimal() and int(columns) else None


def as_text(sections: Iterable[TextSection], *, width: int | None = None) -> str:
    """Returns an answer as a pipe gets it. Only with a ``width`` are its lines broken."""
    if not _has_rich():
        return "\n".join(_clean(line) for section in sections for part in section.parts for line in _bare_lines(part))
    return "\n".join(line.plain for line in _answer_lines(sections, width))


def say(message: str) -> None:
    """Prints progress to stderr, or a notice that begins with ``note:``, ``warning:`` or the program's name."""
    lead, _, rest = message.partition(" ")
    paragraph = Marked(_NOTICES[lead], lead, rest) if lead in _NOTICES else message
    may_wrap = not message.startswith(TO_COPY)
    if may_wrap and is_terminal(sys.stderr):
        console = _console(sys.stderr)
        _print(console, _paragraph_lines(paragraph, "", _SMALL_INDENT, console.width))
    elif sys.stderr is not None:
        text = _clean(message)
        if may_wrap and (width := _width_of_container()) and _has_rich():
            text = "\n".join(line.plain for line in _paragraph_lines(text, "", _SMALL_INDENT, width))
        sys.stderr.write(f"{text}\n")  # one write, because threads share stderr
        sys.stderr.flush()


def draw_bar(text: str, share: float | None, seconds: float) -> None:
    """Draws a progress bar over the last one, on the terminal of stderr. Without a ``share``, the bar only moves.

    The cursor stays visible and at the start of the line. So a command that is killed leaves a usable terminal.
    """
    from rich.control import Control
    from rich.progress_bar import ProgressBar
    from rich.segment import ControlType
    from rich.text import Text

    console = _console(sys.stderr, no_color=True)
    if console.is_dumb_terminal:
        return
    bar = ProgressBar(total=1.0, completed=share or 0.0, width=_BAR_WIDTH, pulse=share is None)
    drawn = "".join(segment.text for segment in console.render(bar))
    line = Text(f"[{drawn:<{_BAR_WIDTH}}] {seconds:3.0f} s  {_clean(text)}")
    line.truncate(console.width - 1, overflow="crop", pad=True)
    to_start = Control(ControlType.CARRIAGE_RETURN)
    with _lock:
        _with_bar[:] = [console]
        console.control(to_start)  # the terminal may have echoed a key, such as ^C
        console.print(line, end="")
        console.control(to_start)


def erase_bar() -> None:
    """Removes the progress bar, if one is drawn."""
    with _lock:
        if _with_bar:
            from rich.control import Control
            from rich.segment import ControlType

            _with_bar.pop().control(Control(ControlType.CARRIAGE_RETURN, (ControlType.ERASE_IN_LINE, 2)))


def _console(file: IO[str], *, no_color: bool | None = None) -> Console:
    from rich.console import Console

    return Console(
        file=file,
        width=_terminal_width(file),
        height=_HEIGHT,
        force_terminal=True,
        no_color=no_color,
        highlight=False,
        soft_wrap=True,
    )


def _terminal_width(file: IO[str]) -> int:
    """Returns ``COLUMNS``, or else the terminal's own width. Containers and editors set either to values such as 0."""
    widths = []
    with suppress(ValueError):
        widths.append(int(os.environ.get("COLUMNS", "")))
    with suppress(OSError, ValueError):
        widths.append(os.get_terminal_size(file.fileno()).columns)
    return next((width for width in widths if width in _PLAUSIBLE_WIDTHS), _USUAL_WIDTH)


def _print(console: Console, lines: Iterable[Text]) -> None:
    with _lock:
        erase_bar()
        for line in lines:
            console.print(line)


# Breaking and aligning. A width of None stands for a pipe.


def _bare_lines(part: Part) -> Sequence[str]:
    """Returns a part without any layout, for commands such as ``manifest check`` in the installation of a peer."""
    if isinstance(part, TextTable):
        return [_GAP.join(row) for row in (part.headings, *part.rows) if row]
    if isinstance(part, Bullets):
        return part.items
    return part.lines if isinstance(part, Commands) else [str(part)]


def _answer_lines(sections: Iterable[TextSection], width: int | None) -> Iterator[Text]:
    from rich.text import Text

    for number, section in enumerate(section for section in sections if section.parts):
        if number:
            yield Text()
        yield from _section_lines(section, width)


def _section_lines(section: TextSection, width: int | None) -> list[Text]:
    from rich.text import Text

    indent = _TITLE_WIDTH if section.title else 0
    lines = [line for part in section.parts for line in _part_lines(part, indent, width)]
    if not section.title:
        return lines
    title = Text.assemble((section.title, "bold"))
    if lines and lines[0].plain.startswith(" " * indent):
        return [title + lines[0][len(title) :], *lines[1:]]
    return [title, *lines]


def _part_lines(part: Part, indent: int, width: int | None) -> Iterator[Text]:
    margin = " " * indent
    if isinstance(part, Bullets):
        for item in part.items:
            yield from _paragraph_lines(item, f"{margin}- ", indent + 2, width)
    elif isinstance(part, Commands):
        yield from _command_lines(part, indent, width)
    elif isinstance(part, TextTable):
        yield from _table_lines(part, indent, width)
    else:
        yield from _paragraph_lines(part, margin, indent, width)


def _paragraph_lines(paragraph: str | Marked, start: str, hanging: int, width: int | None) -> Iterator[Text]:
    """Yields a paragraph whose first line begins with ``start``, and whose other lines are indented by ``hanging``."""
    from rich.cells import cell_len
    from rich.text import Text

    text = Text(_clean(str(paragraph)))
    if isinstance(paragraph, Marked):
        text.stylize(paragraph.tone.value, 0, len(paragraph.lead))
    plain = text.plain
    begin = end = 0
    for word_end in _word_ends(plain):
        if width is not None and end > begin and cell_len(start + plain[begin:word_end]) > width:
            yield Text(start) + text[begin:end]
            start = " " * hanging
            begin = end + 1
        end = word_end
    last_line = Text(start) + text[begin:]
    last_line.rstrip()
    yield last_line


def _word_ends(text: str) -> list[int]:
    """Returns the places at which a line may end."""
    inside = {place for match in _UNBROKEN.finditer(text) for place in range(*match.span())}
    return [*(space.start() for space in re.finditer(" ", text) if space.start() not in inside), len(text)]


def _command_lines(commands: Commands, indent: int, width: int | None) -> Iterator[Text]:
    from rich.cells import cell_len
    from rich.text import Text

    lines = list(map(_clean, commands.lines))
    if commands.numbered:
        digits = len(str(len(lines)))
        lines = [f"{number:>{digits}}. {line}" for number, line in enumerate(lines, start=1)]
    if width is not None and indent + max(map(cell_len, lines), default=0) > width:
        indent = 0
    for line in lines:
        yield Text(" " * max(indent, _SMALL_INDENT) + line)


def _table_lines(table: TextTable, indent: int, width: int | None) -> Iterator[Text]:
    from rich.cells import cell_len
    from rich.text import Text

    rows = [list(map(_clean, row)) for row in (table.headings, *table.rows) if row]
    widths = [max(map(cell_len, column)) for column in zip(*rows, strict=True)]
    columns = range(len(widths))
    if table.short_names and width is not None and _width_of(columns, widths) > width:
        rows = [[table.short_names.get(name, name), *cells] for name, *cells in rows]
        widths[0] = max(cell_len(row[0]) for row in rows)

    def aligned(row: Sequence[str], shown: Iterable[int], margin: int) -> str:
        cells = []
        for column in shown:
            padding = " " * (widths[column] - cell_len(row[column]))
            cells.append(row[column] + padding if table.is_left(column) else padding + row[column])
        return " " * margin + _GAP.join(cells)

    if table.ends_in_text:
        for row in rows:
            start = aligned(row, columns[:-1], indent) + _GAP
            is_narrow = width is not None and width - cell_len(start) < _NARROWEST_TEXT
            yield from _paragraph_lines(row[-1], start, indent + _SMALL_INDENT if is_narrow else cell_len(start), width)
    elif width is not None and _needs_two_lines_a_row(widths, width):
        name_indent = _indent_that_fits(widths[0], indent, width)
        for row in rows:
            yield Text(" " * name_indent + row[0])
            yield Text(aligned(row, columns[1:], width - _width_of(columns[1:], widths)).rstrip())
    else:
        groups = _groups_that_fit(widths, width)
        indent = _indent_that_fits(max(_width_of(group, widths) for group in groups), indent, width)
        for number, group in enumerate(groups):
            if number:
                yield Text()
            yield from (Text(aligned(row, group, indent).rstrip()) for row in rows)


def _needs_two_lines_a_row(widths: Sequence[int], width: int) -> bool:
    """Whether a table is too wide because of its long names, so that the other cells had better stand below them."""
    columns = range(len(widths))
    others = _width_of(columns[1:], widths)
    return len(widths) > 1 and _width_of(columns, widths) > width and others < min(widths[0], width)


def _indent_that_fits(needed: int, indent: int, width: int | None) -> int:
    return next((one for one in (indent, min(indent, _SMALL_INDENT)) if width is None or one + needed <= width), 0)


def _groups_that_fit(widths: Sequence[int], width: int | None) -> list[list[int]]:
    """Divides the columns among as few tables as fit. Each table begins with the first column."""
    groups = [[0]]
    for column in range(1, len(widths)):
        if width is not None and len(groups[-1]) > 1 and _width_of([*groups[-1], column], widths) > width:
            groups.append([0])
        groups[-1].append(column)
    return groups


def _width_of(columns: Sequence[int], widths: Sequence[int]) -> int:
    return sum(widths[column] for column in columns) + len(_GAP) * (len(columns) - 1)


def _clean(text: str) -> str:
    return printable(with_joiners(text))
