"""Runs a command and returns what it prints: one JSON object, or one error message."""

import json
import re
import shlex

import pytest

from p2p_labeldp.cli import main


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


def replacing(usual, changes):
    """Returns the ``usual`` words and the ``changes``. An option of both has only its new value, to avoid a warning."""
    words = list(usual)
    for word in changes:
        if str(word).startswith("--") and word != "--set" and word in words:
            place = words.index(word)
            del words[place : place + 2]
    return [*words, *changes]
