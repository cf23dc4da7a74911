"""Warns if an option that takes one value is given several times, because only the last value is used.

This is not an error, since a script may append an option to replace an earlier one.
"""

from collections import Counter
from typing import Any

from p2p_labeldp.errors import warn_caller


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
        values, remaining, occurrences = self._parser.parse_args(args=args)
        for option, count in Counter(occurrences).items():
            if count > 1 and not option.multiple and not option.is_flag:
                warning = f"given {count} times, but it takes one value, so only the last is used; give it once"
                warn_caller([f"{option.opts[0]}: {warning}"], UserWarning)
        return values, remaining, occurrences
