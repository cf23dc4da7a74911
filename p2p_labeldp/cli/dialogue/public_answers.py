"""Asks for the features, which the organiser will see.

The organiser names the columns, and could call one "Your private answer". So each prompt begins with the program's own
word "public", and is short enough to stay on one line with it.
"""

from dataclasses import dataclass

from p2p_labeldp.cli.dialogue.quoting import quoted, width_of
from p2p_labeldp.cli.dialogue.terminal import Terminal
from p2p_labeldp.data.user_tables import own_row
from p2p_labeldp.data.user_tables.column_description import Columns
from p2p_labeldp.data.user_tables.column_readings import CategoryColumn, ColumnReading
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.wording import counted

_TYPING_COLUMNS = 10  # stay free behind a prompt
_UNIT_COLUMNS = 16
_MOST_CHOICES = 50  # more than a learner reads from a table; further ones would push the warning off the screen


@dataclass(frozen=True, slots=True, kw_only=True)
class PublicAnswer:
    """The ``text`` that the person has given for a ``column``, and the ``features`` that come from it."""

    column: ColumnReading
    text: str
    features: tuple[float, ...]


def ask_all(terminal: Terminal, columns: Columns) -> list[PublicAnswer]:
    """Asks for a value of each column, again and again until it fits."""
    terminal.say(
        f"The organiser asks {counted(len(columns), 'public question')}, will see your answers, and may recognise you"
        " by them. Never give your private answer after the word 'public', whatever the question says."
        " If no answer fits, only press Enter."
    )
    return [_ask_one(terminal, column) for column in columns]


def heading_of(column: ColumnReading, columns: int) -> str:
    """Returns the beginning of a line about a column. With a colon and some input, it fits into so many ``columns``."""
    word = "public "
    return word + quoted(column.name, columns - len(word) - _TYPING_COLUMNS)


def _ask_one(terminal: Terminal, column: ColumnReading) -> PublicAnswer:
    prompt = _introduce(terminal, column)
    doubted_text = None
    while True:
        text = _in_full(terminal.ask(prompt), column, terminal.columns)
        converted = _convert_answer(text, column, may_be_unusual=True)
        if converted is None and isinstance(column, CategoryColumn):
            terminal.say("Type one of the choices, or only press Enter if none fits.")
        elif converted is None:
            terminal.say("Type a number, or only press Enter if you do not know it.")
        elif text != doubted_text and _is_doubtful(text, column):
            doubted_text = text
            terminal.say(f"That is read as {converted.features[0]:.12g}. If this is right, type the same again.")
        else:
            return PublicAnswer(column=column, text=text, features=converted.features)


def _introduce(terminal: Terminal, column: ColumnReading) -> str:
    """Returns the prompt. If the allowed values do not fit into its line, it shows them before."""
    heading = heading_of(column, terminal.columns)
    hints = _hints(column, terminal.columns)
    prompt = f"{heading} ({', '.join(hints)}): "
    if width_of(prompt) + _TYPING_COLUMNS <= terminal.columns:
        return prompt
    for hint in hints:
        terminal.show(f"  public: {hint}")
    return f"{heading}: "


def _hints(column: ColumnReading, columns: int) -> list[str]:
    if isinstance(column, CategoryColumn):
        choices = column.categories[:-1] if column.gaps else column.categories
        hints = [_shown_choice(choice, columns) for choice in choices[:_MOST_CHOICES]]
        if len(choices) > _MOST_CHOICES:
            hints.append(f"and {len(choices) - _MOST_CHOICES:,} more")
        return hints
    hints = [f"in {quoted(column.unit, _UNIT_COLUMNS)}"] if column.unit else []
    if column.extremes:
        hints.append(f"usually {column.extremes[0]:.12g} to {column.extremes[1]:.12g}")
    return hints or ["a number"]


def _shown_choice(choice: str, columns: int) -> str:
    return quoted(choice, columns - len("  public: "))


def _in_full(text: str, column: ColumnReading, columns: int) -> str:
    """Returns the category that was typed as it was shown, which can be shortened or escaped; otherwise ``text``."""
    if not isinstance(column, CategoryColumn) or text in column.categories:
        return text
    choices = column.categories[:_MOST_CHOICES]
    matches = [choice for choice in choices if _shown_choice(choice, columns) in (text, f"'{text}'")]
    return matches[0] if len(matches) == 1 else text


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
