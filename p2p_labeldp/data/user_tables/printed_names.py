r"""Finds the column or the class that a user means, who has copied its name from our output or typed it.

A name can have characters that nobody sees, such as the half-space of Persian, a soft hyphen or a mark of direction. A
copy then differs from the name: the character is missing or added, has become a space, or is written as ``\u200c``. So
names are also compared without such characters, but only after the exact comparison has failed, and only if that
leaves one name. A long name is also found in the short form that ``look`` prints.
"""

import re
from collections import defaultdict
from collections.abc import Iterable, Sequence
from functools import cached_property

from p2p_labeldp.data.user_tables.columns.spellings import folded, normalised
from p2p_labeldp.user_io.long_names import ELLIPSIS, short_forms
from p2p_labeldp.user_io.wording import printable, straightened, unescaped, without_invisible

LOOK_WIDTH = 38
"""Columns of a terminal that ``look`` gives to a name. Of 80, that leaves 31 to say how it is read."""
_SHORTEST_CUT = 30  # characters of a name that was cut off; a shorter one has dots of its own, as in "I feel..."
_CHANGED_ASCII = re.compile(r"[\\`]|--")


def visible_form(name: str) -> str:
    """Returns what is left of a name without case, typography and invisible characters. It is for comparisons only."""
    if name.isascii() and not _CHANGED_ASCII.search(name):  # a wide table has thousands of such names
        return folded(name)
    return folded(straightened(without_invisible(unescaped(name))))


def _forms(name: str) -> set[str]:
    """Returns the visible forms that copies of a name can have. A half-space can also be typed as a space."""
    if name.isprintable():
        return {visible_form(name)} - {""}
    with_spaces = "".join(character if character.isprintable() else " " for character in name)
    return set(map(visible_form, (name, with_spaces, printable(name, hidden=" ")))) - {""}


class PrintedColumns:
    """An index of the names of a table's columns."""

    def __init__(self, names: Iterable[str]) -> None:
        self._names = list(names)
        self._names_of_form: defaultdict[str, set[str]] = defaultdict(set)
        for name in self._names:
            marked = [] if name.isprintable() else [visible_form(printable(name))]  # with question marks
            for form in (*_forms(name), *marked):
                self._names_of_form[form].add(name)

    def find(self, copy: str) -> str | None:
        """Returns the only name that ``copy`` can mean, or None."""
        names = self._candidates(copy)
        if unescaped(copy) in names:
            return unescaped(copy)
        return next(iter(names)) if len(names) == 1 else None

    def has(self, copy: str) -> bool:
        """Returns whether ``copy`` can mean one of the names, or several."""
        return bool(self._candidates(copy))

    def _candidates(self, copy: str) -> set[str]:
        """A long name can be shortened as ``look`` prints it, or cut off as in a message."""
        form = visible_form(copy)
        if form in self._names_of_form or ELLIPSIS not in copy:
            return self._names_of_form.get(form, set())
        if form in self._names_of_short_form:
            return self._names_of_short_form[form]
        if not copy.endswith(ELLIPSIS) or len(copy) < _SHORTEST_CUT:
            return set()
        start = form.rstrip()
        return {name for whole, names in self._names_of_form.items() if whole.startswith(start) for name in names}

    @cached_property
    def _names_of_short_form(self) -> dict[str, set[str]]:
        names: dict[str, set[str]] = {}
        for stops_as_spaces in (True, False):
            forms = short_forms(self._names, LOOK_WIDTH, stops_as_spaces=stops_as_spaces)
            for name, shown in zip(self._names, forms, strict=True):
                names.setdefault(visible_form(shown), set()).add(name)
        return names


def class_places(texts: Iterable[str], classes: Sequence[str]) -> list[int]:
    """Returns for each text of a label column the index of its class, or -1. No text depends on another."""
    usual = {normalised(name): place for place, name in enumerate(classes)}
    visible = list(map(visible_form, classes))

    def place_of(text: str) -> int:
        if (place := usual.get(normalised(text))) is not None:
            return place
        forms = _forms(text)
        places = [place for place, form in enumerate(visible) if form in forms]
        return places[0] if len(places) == 1 else -1

    return list(map(place_of, texts))


def texts_named(copy: str, texts: Iterable[str]) -> list[str]:
    """Returns the texts of a column that ``copy`` means: those in other case or spacing, or else those that look so."""
    texts = list(texts)
    wanted = normalised(unescaped(copy))
    same = [text for text in texts if normalised(text) in (wanted, normalised(copy))]
    form = visible_form(copy)
    return same or [text for text in texts if form in _forms(text)]
