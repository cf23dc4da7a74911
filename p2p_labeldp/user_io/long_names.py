"""Shortens the names in a list so that they can still be told apart.

Survey programs name the boxes of a question "Question [Answer]". Such names differ only at their end, or somewhere in
their middle. So a name keeps its beginning, and each *fork*: a place at which it first differs from another name.

    Which of these ha...[Bicycle]
    Which of these ha...[Tram]
"""

import re
import unicodedata
from bisect import bisect_right
from collections import Counter, defaultdict
from collections.abc import Iterable, Sequence

from p2p_labeldp.user_io.wording import printable

ELLIPSIS = "..."
_SHOWN_AFTER_FORK = 8  # characters; with fewer, the beginning alone says too little about a name
_BETWEEN_WORDS = re.compile(r"\.{2,}|(?<!\d)\.|\.(?!\d)")


def short_forms(names: Iterable[str], width: int, *, stops_as_spaces: bool = True) -> list[str]:
    """Returns each name as one printable line of at most ``width`` columns. Different names stay different.

    Give all the names with which one could be confused, even if only some are shown. If there is no room for all that
    tells a name from the others, it ends with its number in the list.

    R writes full stops for the spaces of a name, and nobody could tell them from the dots that stand for its middle. So
    such a name gets spaces if it loses its middle, unless ``stops_as_spaces`` is off, as it should be for paths.
    """
    names = [printable(name, hidden=" ") for name in names]
    shown = _told_apart(names, width)
    if not stops_as_spaces:
        return shown
    in_words = [
        _BETWEEN_WORDS.sub(" ", name).strip() if " " not in name and form != name and ELLIPSIS in form[:-4] else name
        for name, form in zip(names, shown, strict=True)
    ]
    return _told_apart(in_words, width) if in_words != names and len(set(in_words)) == len(set(names)) else shown


def _told_apart(names: Sequence[str], width: int) -> list[str]:
    if all(_width_of(name) <= width for name in names):
        return list(names)
    shown = {name: _shortened(name, forks, width) for name, forks in _forks_of(names).items()}
    counts = Counter(shown.values())
    for number, name in enumerate(names, start=1):
        if shown[name] != name and (not shown[name] or counts[shown[name]] > 1):
            ending = f"{ELLIPSIS} #{number}"
            shown[name] = _beginning(name, width - len(ending)) + ending
    return [shown[name] for name in names]


def _forks_of(names: Sequence[str]) -> dict[str, list[int]]:
    """Returns for each name the places at which it first differs from each other one, in ascending order."""
    forks: dict[str, list[int]] = {name: [] for name in names}
    groups = [list(forks)]
    while groups:
        group = groups.pop()
        if len(group) < 2:
            continue
        fork = _first_difference(min(group), max(group))  # all the others lie between these two
        branches = defaultdict(list)
        for name in group:
            forks[name].append(fork)
            branches[name[fork : fork + 1]].append(name)
        groups += branches.values()
    return forks


def _first_difference(first: str, second: str) -> int:
    places = range(len(first))
    return next((place for place in places if first[place] != second[place : place + 1]), len(first))


def _shortened(name: str, forks: Sequence[int], width: int) -> str:
    """Returns as much of a name as fits, with all its forks. It is empty if they have no room."""
    if _width_of(name) <= width:
        return name
    beginning = _beginning(name, width - len(ELLIPSIS))
    if not forks or forks[-1] + _SHOWN_AFTER_FORK <= len(beginning):
        return beginning + ELLIPSIS
    reach = bisect_right(range(1, width), width, key=lambda reach: _width_of(_around(name, forks, reach)))
    return _around(name, forks, reach) if reach else ""


def _around(name: str, forks: Sequence[int], reach: int) -> str:
    """Keeps ``reach`` characters at the start and at each fork, from the start of its word. The last fork gets more."""
    text = ""
    end = 0
    parts = [(0, reach)]
    for fork in forks:
        earliest = max(fork - reach, 0)
        start = max(name.rfind(" ", earliest, fork) + 1, earliest)
        parts.append((start, fork + (2 * reach if fork == forks[-1] else reach)))
    for start, stop in (*parts, (len(name), len(name))):
        is_worth_omitting = start - end > len(ELLIPSIS)
        text += ELLIPSIS + name[start:stop] if is_worth_omitting else name[end:stop]
        end = max(end, stop)
    return text


def _beginning(name: str, width: int) -> str:
    length = bisect_right(range(1, width + 1), width, key=lambda length: _width_of(name[:length]))
    return name[:length]


def _width_of(text: str) -> int:
    """Chinese, Japanese and Korean letters fill two columns."""
    if text.isascii():
        return len(text)
    return len(text) + sum(unicodedata.east_asian_width(letter) in ("W", "F") for letter in text)
