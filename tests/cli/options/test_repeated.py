"""No command drops a repeated option in silence."""

import pytest

from p2p_labeldp.cli import main


@pytest.mark.parametrize("command", ["compare", "sweep", "account uniform-rr"])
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


@pytest.mark.parametrize(
    ("words", "warns"),
    [
        ("peer --max-epsilon 1 --max-epsilon=0.5", False),
        ("peer --max-local-epsilon 2 --max-local-epsilon 2.0", False),
        ("peer --colluders 2 --colluders 3", False),
        ("peer --mechanism resampling --mechanism resampling", False),
        ("peer --max-epsilon 0.5 --max-epsilon 1", True),
        ("peer --max-epsilon E --max-epsilon 1", True),
        ("peer --colluders 3 --colluders 2", True),
        ("peer --mechanism resampling --mechanism masked_counts", True),
        ("peer --key a --key b", True),
        ("plan --colluders 2 --colluders 3", True),
    ],
)
def test_an_owner_can_append_a_stricter_limit_without_a_warning(words, warns, capsys):
    assert main([*words.split(), "--help"]) == 0
    assert ("given 2 times" in capsys.readouterr().err) is warns
