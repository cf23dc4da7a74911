"""Runs a command and returns what it prints: one JSON object, or one error message."""

import json
import re
import shlex
from collections import Counter

import pytest

from p2p_labeldp.cli import main
from p2p_labeldp.config.changes import EXCLUSIVE


def printed(capsys, *arguments):
    """Returns the JSON object on stdout. NaN and infinities are not valid JSON."""
    assert main([*map(str, arguments), "--json"]) == 0
    out, err = capsys.readouterr()
    assert err == ""
    return json.loads(out, parse_constant=lambda name: pytest.fail(f"{name} is not JSON"))


def complaint(capsys, *arguments, status=2):
    """Returns the one line on stderr. The command must not print anything else."""
    assert main([*map(str, arguments)]) == status
    out, err = capsys.readouterr()
    assert out == ""
    assert err.startswith("p2p-labeldp: ")
    assert err.endswith("\n")
    assert err.count("\n") == 1
    return err.removeprefix("p2p-labeldp: ").strip()


def numbered_commands(answer):
    """Returns the words of each command in the numbered list of an answer."""
    return [shlex.split(line) for line in re.findall(r"^ +\d+\. (.*)$", answer, re.MULTILINE)]


def next_commands(answer):
    """Returns the words of each of our commands that an answer suggests, without the program's name."""
    lines = re.findall(r"^ +(?:\d+\. )?(?:\S*p2p-labeldp|\S+ -m p2p_labeldp) (.*)$", answer, re.MULTILINE)
    return [shlex.split(line) for line in lines]


def words_of(text):
    """Returns a text with one space for each run of white space, so that a test does not depend on its layout."""
    return " ".join(text.split())


def last_of_each(overrides):
    """Returns items of ``--set`` without those that a later one for the same key or for its rival replaces."""
    kept = {}
    for override in overrides:
        key, _, value = override.partition("=")
        for replaced in (key, *(() if value == "none" else EXCLUSIVE.get(key, ()))):
            kept.pop(replaced, None)
        kept[key] = override
    return list(kept.values())


def replacing(usual, changes):
    """Returns the ``usual`` words and the ``changes``. An option or key of both has only its new value."""
    new = list(_with_values(changes))
    replaced = {name for name, _, _ in new} - {"--set", None}
    options = [option for option in _with_values(usual) if option[0] not in replaced] + new
    overrides = [value for name, value, _ in options if name == "--set"]
    outdated = Counter(overrides) - Counter(last_of_each(overrides))
    kept = []
    for name, value, words in options:
        if name == "--set" and outdated[value]:
            outdated[value] -= 1
        else:
            kept += words
    return kept


def _with_values(words):
    """Yields the name, the value and the words of each option, with or without "=". Other words have no name."""
    rest = list(words)
    while rest:
        word = rest.pop(0)
        name, equals, value = str(word).partition("=")
        if not name.startswith("--"):
            yield None, None, [word]
        elif equals or not rest or str(rest[0]).startswith("--"):
            yield name, value, [word]
        else:
            value = rest.pop(0)
            yield name, value, [word, value]
