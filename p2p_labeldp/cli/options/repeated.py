"""Decides what happens if an option that takes one value is given several times.

That is not an error, since a script may append an option to replace an earlier one. So the last value is used, with a
warning. But as with two items of ``--set``, a private release must not lose an earlier value that protects more. So all
labels, and all values of a release's noise and adversary, are handed on to the command and ``config.resolver``.

The printed command of a peer has limits, and its owner may append others. A stricter one needs no warning.

Two spellings of an option, such as ``--flip`` and ``--flip-probability``, must agree, because the user has probably
taken them for two settings.
"""

from collections import Counter
from itertools import pairwise
from typing import Any

from p2p_labeldp.errors import ConfigurationError, warn_caller

EARLIER = "p2p_labeldp.earlier"
"""The key under which the ``meta`` of typer's context has the values that are handed on."""
_RELEASING = ("run", "federate", "learner", "deploy compose", "deploy k8s", "manifest create")
_OF_RELEASES = ("--epsilon", "--flip", "--adversary")


def warn_for(command: Any) -> None:
    """Makes a command of typer, or each command of a group, warn of its repeated options."""
    for part in getattr(command, "commands", {}).values():
        warn_for(part)
    make_parser = command.make_parser
    command.make_parser = lambda context: _WarningParser(make_parser(context), context)


class _WarningParser:
    """Wraps typer's parser, which alone knows whether a word is an option or a value."""

    def __init__(self, parser: Any, context: Any) -> None:
        self._parser = parser
        self._context = context
        self._command = " ".join(_command_words(context))

    def __getattr__(self, name: str) -> Any:
        return getattr(self._parser, name)

    def parse_args(self, args: list[str]) -> tuple[Any, Any, Any]:
        words = list(args)  # the parser empties its argument
        values, remaining, occurrences = self._parser.parse_args(args=args)
        for option, count in Counter(occurrences).items():
            if count == 1 or option.multiple or option.is_flag:
                continue
            given = _given_values(option.opts, words)
            spellings = dict(given)  # the last value of each
            if len(spellings) > 1:
                _check_equal(spellings)
            if len(spellings) < count:
                self._hand_on_or_warn(option.opts[0], [value for _, value in given], count)
        return values, remaining, occurrences

    def _hand_on_or_warn(self, name: str, values: list[str], count: int) -> None:
        if name == "--label" or (name in _OF_RELEASES and self._command in _RELEASING):
            earlier = self._context.meta.setdefault(EARLIER, {})
            earlier[name] = [value for value in values if value != values[-1]]
        elif not (self._command == "peer" and _keeps_limit(name, values)):
            warning = f"given {count} times, but it takes one value, so only the last is used; give it once"
            warn_caller([f"{name}: {warning}"], UserWarning)


def _command_words(context: Any) -> list[str]:
    return [] if context.parent is None else [*_command_words(context.parent), context.command.name]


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
    from p2p_labeldp.protocol.peer.checks.limits import LIMITS  # other commands need not load it

    if name == "--mechanism":
        return len(set(values)) == 1
    strictest = next((limit.strictest for limit in LIMITS if limit.option == name), None)
    if strictest is None:
        return False
    try:
        limits = [float(value) for value in values]
    except ValueError:
        return False
    return limits[-1] == strictest(limits)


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
