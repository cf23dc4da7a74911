"""Finds the choice that a person means, who types in a hurry and on whatever keyboard they have."""

import re
import unicodedata
from collections.abc import Sequence

from p2p_labeldp.user_io.wording import straightened

_ACCENTS = re.compile("[\u0300-\u036f]")  # the marks of other scripts are often vowels, so they count
_QUOTES = "'\""
_FINAL_PUNCTUATION = ".,;!"
_WORD_OR_NUMBER = re.compile(r"[^\W\d_]+|\d+")


def simplify(text: str) -> str:
    """Returns a text without capitals, accents, quotes around it and punctuation after it, and with ASCII digits."""
    text = unicodedata.normalize("NFKD", straightened(text)).casefold()
    text = unicodedata.normalize("NFC", _ACCENTS.sub("", text))
    text = re.sub(r"\d", lambda digit: str(int(digit[0])), text)
    text = " ".join(text.replace("\N{MINUS SIGN}", "-").split())
    return text.lstrip(_QUOTES).rstrip(_QUOTES + _FINAL_PUNCTUATION) or text


def split_words(text: str) -> list[str]:
    """Returns the words and the runs of digits of the simplified text."""
    return _WORD_OR_NUMBER.findall(simplify(text))


def match_choice(typed: str, choices: Sequence[str]) -> str | None:
    """Returns the only choice that the text can mean, or None.

    A first letter counts only if each choice has one of its own. Otherwise it would work for some private answers and
    bring an error for others, which a neighbour can see.
    """
    wanted = simplify(typed)
    if not wanted:
        return None
    if typed in choices:
        return typed
    names = [simplify(choice) for choice in choices]
    if names.count(wanted) == 1:
        return choices[names.index(wanted)]
    initials = [name[:1] for name in names]
    has_own_initials = len(set(initials)) == len(initials) and all(map(str.isalpha, initials))
    if has_own_initials and wanted in initials:
        return choices[initials.index(wanted)]
    return None


def guess_choice(typed: str, choices: Sequence[str]) -> str | None:
    """Returns the only choice whose words begin with all typed words, or None.

    The person must confirm it, because "no" also begins "not sure".
    """
    beginnings = split_words(typed)
    matches = [choice for choice in choices if _matches_prefixes(choice, beginnings)]
    return matches[0] if beginnings and len(matches) == 1 else None


def _matches_prefixes(choice: str, beginnings: Sequence[str]) -> bool:
    words = split_words(choice)
    return all(any(word.startswith(beginning) for word in words) for beginning in beginnings)
