"""Asks for the features, which the organiser will see.

The organiser names the columns, and could call one "Your private answer". So each line begins with the program's own
word "public", and is short enough that the terminal does not break it.
"""

import math
import re
from collections.abc import Sequence
from dataclasses import dataclass

from p2p_labeldp.cli.dialogue.quoting import display_width, escape, quote, quote_ends, quote_lines
from p2p_labeldp.cli.dialogue.terminal import Terminal
from p2p_labeldp.cli.dialogue.typed_choices import guess_choice, match_choice
from p2p_labeldp.data.user_tables import own_row
from p2p_labeldp.data.user_tables.cells import Cells
from p2p_labeldp.data.user_tables.column_description import Columns, named_ends
from p2p_labeldp.data.user_tables.columns.column_readings import (
    OTHER,
    CategoryColumn,
    ColumnReading,
    ListColumn,
    ManyCategoryColumn,
    NumberColumn,
)
from p2p_labeldp.data.user_tables.columns.common_values import MAX_CHOICES
from p2p_labeldp.data.user_tables.columns.list_cells import parts_of
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.user_io.wording import counted

_QUESTION_PREFIX = "public "
_HINT_PREFIX = "  public: "
_CONTINUATION_PREFIX = "  public ... "
_TYPING_COLUMNS = 10  # stay free behind a prompt
_UNIT_COLUMNS = 16
_MAX_SHOWN = MAX_CHOICES + 1  # no table gives more choices, and further ones would push the warning off the screen


@dataclass(frozen=True, slots=True, kw_only=True)
class PublicAnswer:
    """The person's answer for a ``column`` as it was understood: its ``text`` and its ``features``."""

    column: ColumnReading
    text: str
    features: tuple[float, ...]

    def summary(self, columns: int) -> str:
        """Returns question and answer on one line of at most so many ``columns``."""
        room = columns - len(f"  {_QUESTION_PREFIX}: ")
        short_question = quote_ends(self.column.name, room // 2)
        nothing = "none" if isinstance(self.column, ListColumn) else "unknown"
        answer = quote_ends(self.text, room - display_width(short_question)) if self.text else nothing
        return f"  {_QUESTION_PREFIX}{quote_ends(self.column.name, room - display_width(answer))}: {answer}"


def ask_all(terminal: Terminal, columns: Columns, *, has_one_cluster: bool = False) -> list[PublicAnswer]:
    """Asks for a value of each column, again and again until it fits."""
    advice = "If no answer fits, only press Enter."
    if has_one_cluster:
        advice = "This round has one group, so it cannot use these answers: skip each question with Enter."
    terminal.say(
        f"The organiser asks {counted(len(columns), 'public question')}, will see your answers, and may recognise you"
        f" by them. Never give your private answer after the word 'public', whatever the question says. {advice}"
    )
    return [_ask(terminal, column) for column in columns]


def _ask(terminal: Terminal, column: ColumnReading) -> PublicAnswer:
    if isinstance(column, ListColumn):
        return _ask_list(terminal, column)
    if isinstance(column, ManyCategoryColumn):
        return _ask_common_value(terminal, column)
    return _ask_choice(terminal, column) if isinstance(column, CategoryColumn) else _ask_number(terminal, column)


def _hints_for(terminal: Terminal, choices: Sequence[str]) -> list[list[str]]:
    hints = [quote_lines(choice, terminal.columns - len(_CONTINUATION_PREFIX)) for choice in choices[:_MAX_SHOWN]]
    if len(choices) > _MAX_SHOWN:
        hints.append([f"and {len(choices) - _MAX_SHOWN:,} more"])
    return hints


def _ask_choice(terminal: Terminal, column: CategoryColumn) -> PublicAnswer:
    choices = column.answers
    prompt = _introduce(terminal, column.name, _hints_for(terminal, choices))
    suggested: dict[str, str] = {}
    while True:
        typed = terminal.ask(prompt)
        text = suggested.get(typed) or _expand_choice(typed, column, choices)
        if (converted := _convert_answer(text, column, may_be_unusual=True)) is not None:
            return PublicAnswer(column=column, text=text, features=converted.features)
        if (choice := guess_choice(typed, choices)) is None:
            terminal.say("Type one of the choices, or only press Enter if none fits.")
        else:
            suggested = {typed: choice}
            terminal.say("If you mean this choice, type the same again:")
            terminal.show(_HINT_PREFIX + quote_ends(choice, terminal.columns - len(_HINT_PREFIX)))


def _ask_common_value(terminal: Terminal, column: ManyCategoryColumn) -> PublicAnswer:
    """Accepts any answer. One that is not listed counts as ``OTHER``, and the summary shows that."""
    common = column.common_values
    prompt = _introduce(terminal, column.name, [*_hints_for(terminal, common), ["or any other answer"]])
    doubted_text = None
    while True:
        typed = terminal.ask(prompt)
        # A single letter is not taken for an initial here, because it can be a rare value itself.
        text = _expand_choice(typed, column, common) if typed[1:] else typed
        cells = Cells.of([text])
        category = column.categories[column.places(cells)[0]]
        similar = guess_choice(typed, common) if category == OTHER and typed != doubted_text else None
        if similar is None:
            features = tuple(float(feature[0]) for feature in column.columns(cells))
            return PublicAnswer(column=column, text=category if category in column.answers else "", features=features)
        doubted_text = typed
        terminal.say("If you mean this choice, type it in full. Otherwise type the same again:")
        terminal.show(_HINT_PREFIX + quote_ends(similar, terminal.columns - len(_HINT_PREFIX)))


def _ask_list(terminal: Terminal, column: ListColumn) -> PublicAnswer:
    """Asks for any number of choices. The summary shows how they were understood."""
    choices = tuple(choice for choice in column.choices if choice != OTHER)
    hints = _hints_for(terminal, choices)
    if OTHER in column.choices:
        hints.append(["or any other answer"])
    hints.append([f"{'rank them' if column.is_ranking else 'name all that apply'}, with ; between them"])
    prompt = _introduce(terminal, column.name, hints)
    known = column.known_choices()
    while True:
        text = terminal.ask(prompt)
        if text not in column.texts and -1 in known.places_in(text):
            parts = parts_of(text, ";" if ";" in text else ",")
            text = ";".join(_expand_choice(part, column, choices) for part in parts)
        if (converted := _convert_answer(text, column, may_be_unusual=True)) is not None:
            return PublicAnswer(column=column, text=column.cell_of(converted.features), features=converted.features)
        terminal.say("Type your choices with ; between them, or only press Enter if none applies.")


def _ask_number(terminal: Terminal, column: NumberColumn) -> PublicAnswer:
    hints = [[f"in {quote(column.unit, _UNIT_COLUMNS)}"]] if column.unit else []
    if column.extremes:
        hints.append([f"usually {column.extremes[0]:.12g} to {column.extremes[1]:.12g}"])
    for value, name in named_ends(column).items():
        meaning = f"{value:.6g} is "
        hints.append([meaning + quote_ends(name, terminal.columns - len(_HINT_PREFIX + meaning))])
    prompt = _introduce(terminal, column.name, hints or [["a number"]])
    doubted_text = None
    while True:
        text = _strip_unit(terminal.ask(prompt), column)
        converted = _convert_answer(text, column, may_be_unusual=True)
        if converted is None:
            terminal.say(
                "Type a number without a unit, converted to the question's unit if it has one. Only press Enter if you"
                " do not know it."
            )
        elif text != doubted_text and _is_doubtful(text, column):
            doubted_text = text
            terminal.say(f"That is read as {converted.features[0]:.12g}. If this is right, type the same again.")
        else:
            as_read = "" if _is_missing(text, column) else f"{converted.features[0]:.12g}"
            return PublicAnswer(column=column, text=as_read, features=converted.features)


def _introduce(terminal: Terminal, question: str, hints: list[list[str]]) -> str:
    """Returns the prompt. If the question and the lines of its ``hints`` do not fit into it, it shows them before."""
    question_lines = quote_lines(question, terminal.columns - len(_QUESTION_PREFIX))
    allowed = ", ".join(" ".join(hint) for hint in hints)
    prompt = f"{_QUESTION_PREFIX}{' '.join(question_lines)} ({allowed}): "
    if display_width(prompt) + _TYPING_COLUMNS <= terminal.columns:
        return prompt
    for line in question_lines:
        terminal.show(_QUESTION_PREFIX + line)
    for first_line, *further_lines in hints:
        terminal.show(_HINT_PREFIX + first_line)
        for line in further_lines:
            terminal.show(_CONTINUATION_PREFIX + line)
    return f"{_QUESTION_PREFIX}answer: "


def _expand_choice(typed: str, column: CategoryColumn | ListColumn, choices: tuple[str, ...]) -> str:
    """Returns the choice that was named, or typed with its escapes. The table's own spellings stay as they are."""
    if typed in column.texts:
        return typed
    as_shown = {escape(choice): choice for choice in choices}
    return match_choice(typed, choices) or as_shown.get(typed.strip("'"), typed)


def _strip_unit(text: str, column: NumberColumn) -> str:
    """Returns 175 for "175 cm", if the question names this unit as in "Height (cm)" or "Height in cm"."""
    given = re.fullmatch(r"(?P<number>[-+.,\d]+) ?(?P<unit>[^-+.,\d]+)", text)
    if given is None or column.unit or text in column.texts:
        return text
    unit = re.escape(given["unit"])
    is_named = re.search(rf"(\({unit}\)|\[{unit}\]|\bin {unit}\)?)[?:. ]*$", column.name)
    return given["number"] if is_named else text


def _is_missing(text: str, column: NumberColumn) -> bool:
    """Returns whether a text such as "-" stands for an unknown value."""
    return math.isnan(column.values(Cells.of([text]))[0])


def _is_doubtful(text: str, column: ColumnReading) -> bool:
    """Returns whether a number is far from the usual ones, or has two meanings, as 45.000 has."""
    converted = _convert_answer(text, column, may_be_unusual=False)
    return converted is None or bool(converted.doubts or converted.guesses)


def _convert_answer(text: str, column: ColumnReading, *, may_be_unusual: bool) -> own_row.Converted | None:
    """Converts a text as the value of a file is converted. Returns None if it does not fit."""
    try:
        row = own_row.OwnRow.of([text], [column.name], is_raw=True, keep=[column.name] if may_be_unusual else [])
        converted = own_row.converted(row, (column,))
    except ConfigurationError:
        return None
    return None if converted.mistakes else converted
