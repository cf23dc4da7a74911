"""No command drops a repeated option in silence."""

import pytest

from p2p_labeldp.cli import main


@pytest.mark.parametrize("command", ["compare", "sweep", "account uniform-rr"])
def test_commands_and_subcommands_refuse_two_values(command, capsys):
    assert main([*command.split(), "--epsilon", "0.5", "--epsilon=2", "--help"]) == 2
    assert capsys.readouterr().err == "p2p-labeldp: --epsilon: 0.5 given, but also --epsilon 2; give only one\n"


@pytest.mark.parametrize(
    "words", ["--keep a --keep b", "--quiet --quiet", "--label --epsilon --epsilon 1", "--peers 9 --peers 9"]
)
def test_lists_flags_equal_values_and_values_that_look_like_options_are_accepted(words, capsys):
    assert main(["run", *words.split(), "--help"]) == 0
    assert capsys.readouterr().err == ""


@pytest.mark.parametrize(
    ("words", "is_refused"),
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
def test_an_owner_can_append_only_a_stricter_limit(words, is_refused, capsys):
    assert main([*words.split(), "--help"]) == (2 if is_refused else 0)
    assert ("give only one" in capsys.readouterr().err) is is_refused
