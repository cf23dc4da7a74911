"""Shows a text of the organiser so that it cannot pose as a line of the program.

The organiser names the columns and the classes. A name with a line break, or with enough blank letters to fill a line,
could move the word "public" out of sight, and make a prompt for a feature look like the one for the private answer. So
a text is quoted, everything invisible in it is escaped, and it is shortened by the columns that it fills on the screen.
"""

import unicodedata

_BLANK_LETTERS = frozenset("\u115f\u1160\u2800\u3164\uffa0\ufffc\U0001d159")  # Python calls them printable
_ELLIPSIS = "..."
_QUOTE_COLUMNS = 2
_MAX_LINES = 8  # of one text; more would push the program's warnings off the screen


def display_width(text: str) -> int:
    """Returns an upper bound of the columns that a printable text fills.

    Terminals disagree about many characters, so only narrow letters and ASCII count as one column.
    """
    return sum(1 if _is_narrow(character) else 2 for character in text)


def escape(text: str) -> str:
    """Returns the whole text as it is shown between its quotes."""
    _, pieces = _mark_and_pieces(text)
    return "".join(pieces)


def quote(text: str, columns: int) -> str:
    """Returns the text in quotes, on one line of at most so many ``columns``."""
    mark, pieces = _mark_and_pieces(text[: columns + 1])
    room = columns - _QUOTE_COLUMNS
    if _take_fitting_pieces(pieces, room) != pieces:
        pieces = [*_take_fitting_pieces(pieces, room - len(_ELLIPSIS)), _ELLIPSIS]
    return mark + "".join(pieces) + mark


def quote_ends(text: str, columns: int) -> str:
    """Like ``quote``, but leaves out the middle, because the questions of a grid differ only at the end."""
    mark, pieces = _mark_and_pieces(text)
    return mark + _elide_middle(pieces, columns - _QUOTE_COLUMNS) + mark


def quote_lines(text: str, columns: int) -> list[str]:
    """Breaks the text into a few lines, each in quotes. Only a very long text loses a part before its end."""
    mark, pieces = _mark_and_pieces(text)
    room = columns - _QUOTE_COLUMNS
    lines: list[str] = []
    while len(lines) < _MAX_LINES - 1 and (line := _take_fitting_pieces(pieces, room)) != pieces:
        spaces = [place for place in range(1, len(line) + 1) if pieces[place] == " "]
        end = spaces[-1] if spaces else len(line)
        lines.append("".join(pieces[:end]))
        pieces = pieces[end + 1 :] if spaces else pieces[end:]
    lines.append(_elide_middle(pieces, room))
    return [mark + line + mark for line in lines]


def _mark_and_pieces(text: str) -> tuple[str, list[str]]:
    """Returns the quotation mark for a text, and what is shown for each of its characters."""
    mark = '"' if "'" in text else "'"
    pieces = []
    for place, character in enumerate(text):
        is_further_space = character == " " and text[place - 1 : place] == " "
        pieces.append(r"\x20" if is_further_space else _escape_character(character, mark))
    return mark, pieces


def _take_fitting_pieces(pieces: list[str], columns: int) -> list[str]:
    """Returns as many of the first pieces as fit."""
    for place, piece in enumerate(pieces):
        columns -= display_width(piece)
        if columns < 0:
            return pieces[:place]
    return pieces


def _elide_middle(pieces: list[str], columns: int) -> str:
    if _take_fitting_pieces(pieces, columns) == pieces:
        return "".join(pieces)
    half = (columns - len(_ELLIPSIS)) // 2
    end = reversed(_take_fitting_pieces(pieces[::-1], half))
    return "".join([*_take_fitting_pieces(pieces, half), _ELLIPSIS, *end])


def _is_narrow(character: str) -> bool:
    is_wide = unicodedata.east_asian_width(character) in ("W", "F")
    return character.isascii() or (character.isalpha() and not is_wide)


def _escape_character(character: str, mark: str) -> str:
    if character in (mark, "\\"):
        return f"\\{character}"
    if character.isprintable() and character not in _BLANK_LETTERS and not _is_invisible_mark(character):
        return character
    return character.encode("unicode_escape").decode("ascii")


def _is_invisible_mark(character: str) -> bool:
    name = unicodedata.name(character, "")
    return any(words in name for words in ("VARIATION SELECTOR", "GRAPHEME JOINER", "VOWEL INHERENT", "FILLER"))
