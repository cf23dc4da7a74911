"""Warns if an option that takes one value is given several times, because only the last value is used.

This is not an error, since a script may append an option to replace an earlier one. But two spellings of an option,
such as ``--flip`` and ``--flip-probability``, must agree, because the user has probably taken them for two settings.
"""

from collections import Counter
from itertools import pairwise
from typing import Any

from p2p_labeldp.errors import ConfigurationError, warn_caller


def warn_for(command: Any) -> None:
    """Makes a command of typer, or each command of a group, warn of its repeated options."""
    for part in getattr(command, "commands", {}).values():
        warn_for(part)
    make_parser = command.make_parser
    command.make_parser = lambda context: _WarningParser(make_parser(context))


class _WarningParser:
    """Wraps typer's parser, which alone knows whether a word is an option or a value."""

    def __init__(self, parser: Any) -> None:
        self._parser = parser

    def __getattr__(self, name: str) -> Any:
        return getattr(self._parser, name)

    def parse_args(self, args: list[str]) -> tuple[Any, Any, Any]:
        words = list(args)  # the parser empties its argument
        values, remaining, occurrences = self._parser.parse_args(args=args)
        for option, count in Counter(occurrences).items():
            if count == 1 or option.multiple or option.is_flag:
                continue
            spellings = _last_values(option.opts, words)
            if len(spellings) > 1:
                _check_equal(spellings)
            else:
                warning = f"given {count} times, but it takes one value, so only the last is used; give it once"
                warn_caller([f"{option.opts[0]}: {warning}"], UserWarning)
        return values, remaining, occurrences


def _last_values(names: list[str], words: list[str]) -> dict[str, str]:
    """Returns the last value of each of these spellings of an option."""
    values = {}
    for word, following in pairwise([*words, ""]):
        name, equals, value = word.partition("=")
        if name in names:
            values[name] = value if equals else following
    return values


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
