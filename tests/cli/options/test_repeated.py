"""No command drops a repeated option in silence."""

import pytest

from p2p_labeldp.cli import main


@pytest.mark.parametrize("command", ["compare", "run", "learner", "deploy compose", "account uniform-rr"])
def test_commands_and_subcommands_warn_once(command, capsys):
    assert main([*command.split(), "--epsilon", "0.5", "--epsilon=2", "--help"]) == 0
    (line,) = capsys.readouterr().err.splitlines()
    assert line.startswith("warning: --epsilon: given 2 times")


def test_the_last_value_is_still_used(capsys):
    assert main(["plan", "--cluster-size", "10", "--epsilon", "2"]) == 0
    expected = capsys.readouterr().out
    assert main(["plan", "--cluster-size", "10", "--epsilon", "0.5", "--epsilon", "2"]) == 0
    assert capsys.readouterr().out == expected


@pytest.mark.parametrize("words", ["--keep a --keep b", "--quiet --quiet", "--label --epsilon --epsilon 1"])
def test_lists_flags_and_values_that_look_like_options_get_no_warning(words, capsys):
    assert main(["run", *words.split(), "--help"]) == 0
    assert capsys.readouterr().err == ""
