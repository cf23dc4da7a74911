"""A shell that asks as Click's script does is offered commands, options and files."""

import pytest

from p2p_labeldp.cli import main

VARIABLE = "_P2P_LABELDP_COMPLETE"


@pytest.mark.parametrize(
    ("typed", "offered"),
    [
        ("swe", ["plain,sweep"]),
        ("run --pe", ["plain,--peers"]),
        ("deploy co", ["plain,compose"]),
        ("deploy compose --sub", ["plain,--subnet"]),
        ("look pat", ["file,pat"]),
        ("run mine", ["file,mine"]),
        ("peer --key my", ["file,my"]),
        ("run --seed 1 --seed 2 --peers x --eps", ["plain,--epsilon"]),  # what is wrong is refused only when it runs
        ("train --pe", []),
    ],
)
def test_the_last_word_is_completed(capsys, monkeypatch, typed, offered):
    monkeypatch.setenv(VARIABLE, "bash_complete")
    monkeypatch.setenv("COMP_WORDS", f"p2p-labeldp {typed}")
    monkeypatch.setenv("COMP_CWORD", str(len(typed.split())))
    assert main([]) == 0
    printed = capsys.readouterr()
    assert (printed.out.split(), printed.err) == (offered, "")
