"""Warns if an option that takes one value is given several times, because only the last value is used.

This is not an error, since a script may append an option to replace an earlier one. But two spellings of an option,
such as ``--flip`` and ``--flip-probability``, must agree, because the user has probably taken them for two settings.

The printed command of a peer has limits, and its owner may append stricter ones. That needs no warning.
"""

from collections import Counter
from itertools import pairwise
from typing import Any

from p2p_labeldp.errors import ConfigurationError, warn_caller

_STRICTEST_LIMIT = {
    "--max-epsilon": min,
    "--max-local-epsilon": min,
    "--max-colluder-epsilon": min,
    "--max-delta": min,
    "--colluders": max,
}


def warn_for(command: Any) -> None:
    """Makes a command of typer, or each command of a group, warn of its repeated options."""
    for part in getattr(command, "commands", {}).values():
        warn_for(part)
    make_parser = command.make_parser
    command.make_parser = lambda context: _WarningParser(make_parser(context), is_peer=command.name == "peer")


class _WarningParser:
    """Wraps typer's parser, which alone knows whether a word is an option or a value."""

    def __init__(self, parser: Any, *, is_peer: bool) -> None:
        self._parser = parser
        self._is_peer = is_peer

    def __getattr__(self, name: str) -> Any:
        return getattr(self._parser, name)

    def parse_args(self, args: list[str]) -> tuple[Any, Any, Any]:
        words = list(args)  # the parser empties its argument
        values, remaining, occurrences = self._parser.parse_args(args=args)
        for option, count in Counter(occurrences).items():
            if count == 1 or option.multiple or option.is_flag:
                continue
            given = _given_values(option.opts, words)
            if self._is_peer and _keeps_limit(option.opts[0], [value for _, value in given]):
                continue
            spellings = dict(given)  # the last value of each
            if len(spellings) > 1:
                _check_equal(spellings)
            else:
                warning = f"given {count} times, but it takes one value, so only the last is used; give it once"
                warn_caller([f"{option.opts[0]}: {warning}"], UserWarning)
        return values, remaining, occurrences


def _given_values(names: list[str], words: list[str]) -> list[tuple[str, str]]:
    """Returns the spelling and the value of each use of an option that has these names."""
    values = []
    for word, following in pairwise([*words, ""]):
        name, equals, value = word.partition("=")
        if name in names:
            values.append((name, value if equals else following))
    return values


def _keeps_limit(name: str, values: list[str]) -> bool:
    """Whether this option is a peer's limit, and its last value is at least as strict as the earlier ones."""
    if name == "--mechanism":
        return len(set(values)) == 1
    if name not in _STRICTEST_LIMIT:
        return False
    try:
        limits = [float(value) for value in values]
    except ValueError:
        return False
    return limits[-1] == _STRICTEST_LIMIT[name](limits)


def _check_equal(spellings: dict[str, str]) -> None:
    (first, value), (second, other) = list(spellings.items())[:2]
    try:
        agree = float(value) == float(other)
    except ValueError:
        agree = value == other
    if not agree:
        raise ConfigurationError(
            f"{value} given, but also {second} {other}, which is the same setting; give only one", field=first
        )
