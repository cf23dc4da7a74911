"""A number may be written as a script prints it, and a wrong one gets a line that says what is needed."""

import pytest

from p2p_labeldp.cli import main
from p2p_labeldp.cli.options.value_types import WHOLE


@pytest.mark.parametrize(("text", "number"), [("50", 50), ("50.0", 50), ("5_000", 5000), (f"{2**64 - 1}.0", 2**64 - 1)])
def test_a_whole_number_is_read_exactly(text, number):
    assert WHOLE(text) == number


@pytest.mark.parametrize(
    ("words", "line"),
    [
        ("plan --epsilon 1 --cluster-size 50.5", "'--cluster-size': '50.5' given; a whole number is needed;"),
        ("doctor --peers x", "'--peers': 'x' given; a whole number is needed;"),
        ("plan --epsilon 1 --flip 0,1", "'--flip': '0,1' given; a number is needed; the decimal sign is a point;"),
    ],
)
def test_a_wrong_number_is_named_with_its_option(capsys, words, line):
    assert main(words.split()) == 2
    assert line in capsys.readouterr().err
