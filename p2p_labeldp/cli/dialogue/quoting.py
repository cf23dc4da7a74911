"""Shows a text of the organiser so that it cannot pose as a line of the program.

The organiser names the columns and the classes. A name with a line break, or with enough blank letters to fill a line,
could move the word "public" out of sight, and make a prompt for a feature look like the one for the private answer. So
a text is quoted, everything invisible in it is escaped, and it is shortened by the columns that it fills on the screen.
"""

import unicodedata

_BLANK_LETTERS = frozenset("\u115f\u1160\u2800\u3164\uffa0\ufffc\U0001d159")  # Python calls them printable
_ELLIPSIS = "..."
_QUOTES = 2


def width_of(text: str) -> int:
    """Returns an upper bound of the columns that a printable text fills.

    Terminals disagree about many characters, so only narrow letters and ASCII count as one column.
    """
    return sum(1 if _is_narrow(character) else 2 for character in text)


def quoted(text: str, columns: int) -> str:
    """Returns the text in quotes, on one line of at most so many ``columns``."""
    pieces = []
    for place, character in enumerate(text[: columns + 1]):
        is_further_space = character == " " and text[place - 1 : place] == " "
        pieces.append(r"\x20" if is_further_space else _escape_character(character))
    if width_of("".join(pieces)) + _QUOTES <= columns:
        return f"'{''.join(pieces)}'"
    while pieces and width_of("".join(pieces)) + _QUOTES + len(_ELLIPSIS) > columns:
        pieces.pop()
    return f"'{''.join(pieces)}{_ELLIPSIS}'"


def _is_narrow(character: str) -> bool:
    is_wide = unicodedata.east_asian_width(character) in ("W", "F")
    return character.isascii() or (character.isalpha() and not is_wide)


def _escape_character(character: str) -> str:
    if character in "'\\":
        return f"\\{character}"
    if character.isprintable() and character not in _BLANK_LETTERS and not _is_invisible_mark(character):
        return character
    return character.encode("unicode_escape").decode("ascii")


def _is_invisible_mark(character: str) -> bool:
    name = unicodedata.name(character, "")
    return any(words in name for words in ("VARIATION SELECTOR", "GRAPHEME JOINER", "VOWEL INHERENT", "FILLER"))
