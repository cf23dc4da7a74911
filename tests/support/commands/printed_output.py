"""Runs a command and returns what it prints: one JSON object, or one error message."""

import json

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


def replacing(usual, changes):
    """Returns the ``usual`` words and the ``changes``. An option of both has only its new value, to avoid a warning."""
    words = list(usual)
    for word in changes:
        if str(word).startswith("--") and word != "--set" and word in words:
            place = words.index(word)
            del words[place : place + 2]
    return [*words, *changes]
