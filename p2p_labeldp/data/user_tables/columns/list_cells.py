"""Divides a cell such as "Bus;Car" into the choices that it names.

A choice can contain the separator itself, as "Books, films or music" does in a list with commas. So a cell is first cut
at every separator, and neighbouring parts are joined again wherever they give a known choice.
"""

import re
from collections.abc import Iterable, Sequence
from functools import lru_cache

from p2p_labeldp.data.user_tables.columns.printed_lists import items_of
from p2p_labeldp.data.user_tables.columns.spellings import normalised
from p2p_labeldp.user_io.wording import straightened

SEPARATORS = (";", "|", "\n", ",", " ")
"""In the order in which a column is tried with them, because the later ones also occur within choices."""
_ANY_SEPARATOR = ""
_PRINTED_LIST = re.compile(r"""\[(['"].*['"])?\]""", re.DOTALL)
"""Saved models can have choices that were cut from such a list with their escapes, and not read by ``items_of``."""


def parts_of(text: str, separator: str) -> list[str]:
    """Cuts a cell at the ``separator``, or at all ``SEPARATORS`` if it is empty."""
    padding = None
    if _PRINTED_LIST.fullmatch(text):
        text = text[1:-1]
        padding = " '\""
    parts = text.split(separator) if separator else re.split(r"[;|,\s]", text)
    return [stripped for part in parts if (stripped := part.strip(padding))]


def has_own_hashes(texts: Iterable[str]) -> bool:
    """Returns whether a choice begins with #, as a tag does. If none does, ``;#`` is the separator of SharePoint."""
    return any(text.startswith("#") or ";##" in text for text in texts)


def without_hashes(text: str) -> str:
    """Writes a cell of SharePoint with plain semicolons."""
    return text.replace(";#", ";")


@lru_cache(maxsize=4096)  # many different cells consist of the same few parts
def key_of(part: str) -> str:
    """Returns what all spellings of a part have in common."""
    return normalised(straightened(part))


class KnownChoices:
    """Finds the ``choices`` of a list in its cells. A new row may use another ``separator`` than the training table."""

    def __init__(self, choices: Sequence[str], separator: str) -> None:
        self._separator = separator
        self._has_own_hashes = has_own_hashes(choices)
        self._was_cut_within_arrays = any("' '" in choice for choice in choices)  # as a saved model can have been
        self._place_of_keys = {
            sign: {_keys(choice, sign): place for place, choice in enumerate(choices)}
            for sign in (separator, _ANY_SEPARATOR)
        }
        self._lengths = {
            sign: sorted(set(map(len, places)) - {0}, reverse=True) for sign, places in self._place_of_keys.items()
        }

    def places_in(self, text: str) -> list[int]:
        """Returns the index of each choice that a cell names, in the cell's order. Any other part gives -1."""
        items = None if self._was_cut_within_arrays else items_of(text)
        if items is None and not self._has_own_hashes:
            text = without_hashes(text)
        places = self._places(text, self._separator)
        if -1 in places and items is not None:
            return [place for item in items for place in self._places(item, self._separator)]
        if -1 in places and -1 not in (otherwise := self._places(text, _ANY_SEPARATOR)):
            return otherwise
        return places

    def _places(self, text: str, separator: str) -> list[int]:
        place_of_keys = self._place_of_keys[separator]
        keys = _keys(text, separator)
        places = []
        start = 0
        while start < len(keys):
            beginnings = (keys[start : start + length] for length in self._lengths[separator])
            choice = next((beginning for beginning in beginnings if beginning in place_of_keys), None)
            places.append(-1 if choice is None else place_of_keys[choice])
            start += 1 if choice is None else len(choice)
        return places


def _keys(text: str, separator: str) -> tuple[str, ...]:
    return tuple(map(key_of, parts_of(text, separator)))
