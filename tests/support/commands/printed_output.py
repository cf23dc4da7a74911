"""Runs a command and returns what it prints: one JSON object, or one error message."""

import json
import re
import shlex
from collections import Counter
from itertools import pairwise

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
        for replaced in (key, None if value == "none" else EXCLUSIVE.get(key)):
            kept.pop(replaced, None)
        kept[key] = override
    return list(kept.values())


def replacing(usual, changes):
    """Returns the ``usual`` words and the ``changes``. An option or key of both has only its new value."""
    words = list(usual)
    for word in changes:
        if str(word).startswith("--") and word != "--set" and word in words:
            place = words.index(word)
            del words[place : place + 2]
    words += changes
    overrides = [word for before, word in pairwise(words) if before == "--set"]
    for replaced in (Counter(overrides) - Counter(last_of_each(overrides))).elements():
        place = words.index(replaced)
        del words[place - 1 : place + 1]
    return words
