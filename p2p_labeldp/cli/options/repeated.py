"""Refuses an option that takes one value, if it is given several different ones.

Typer would use the last, and the user could rely on another. There is one exception: the printed command of a peer has
limits, and its owner may append stricter ones.
"""

from collections import Counter
from itertools import pairwise
from typing import Any

from p2p_labeldp.errors import ConfigurationError


def refuse_in(command: Any) -> None:
    """Makes a command of typer, or each command of a group, check its repeated options."""
    for part in getattr(command, "commands", {}).values():
        refuse_in(part)
    make_parser = command.make_parser
    command.make_parser = lambda context: _CheckingParser(make_parser(context), is_of_peer=command.name == "peer")


class _CheckingParser:
    """Wraps typer's parser, which alone knows whether a word is an option or a value."""

    def __init__(self, parser: Any, *, is_of_peer: bool) -> None:
        self._parser = parser
        self._is_of_peer = is_of_peer

    def __getattr__(self, name: str) -> Any:
        return getattr(self._parser, name)

    def parse_args(self, args: list[str]) -> tuple[Any, Any, Any]:
        words = list(args)  # the parser empties its argument
        values, remaining, occurrences = self._parser.parse_args(args=args)
        for option, count in Counter(occurrences).items():
            if count > 1 and not option.multiple and not option.is_flag:
                self._check(_given_values(option.opts, words))
        return values, remaining, occurrences

    def _check(self, given: list[tuple[str, str]]) -> None:
        *earlier, (name, last) = given
        for other_name, other in earlier:
            if _as_number(other) == _as_number(last) or (self._is_of_peer and _is_stricter(name, last, than=other)):
                continue
            same = "" if other_name == name else ", which is the same setting"
            problem = f"{other} given, but also {name} {last}{same}; give only one"
            raise ConfigurationError(problem, field=other_name)


def _given_values(names: list[str], words: list[str]) -> list[tuple[str, str]]:
    """Returns the spelling and the value of each use of an option that has these names."""
    values = []
    for word, following in pairwise([*words, ""]):
        name, equals, value = word.partition("=")
        if name in names:
            values.append((name, value if equals else following))
        elif word[:2] in names:  # one letter, followed by its value
            values.append((word[:2], word[2:]))
    return values


def _as_number(text: str) -> float | str:
    try:
        return float(text)
    except ValueError:
        return text


def _is_stricter(name: str, value: str, *, than: str) -> bool:
    """Whether this option is a peer's limit, and the value is the stricter of the two."""
    from p2p_labeldp.protocol.peer.checks.limits import LIMITS  # other commands need not load it

    strictest = next((limit.strictest for limit in LIMITS if limit.option == name), None)
    new, old = _as_number(value), _as_number(than)
    return strictest is not None and isinstance(new, float) and isinstance(old, float) and new == strictest([old, new])
