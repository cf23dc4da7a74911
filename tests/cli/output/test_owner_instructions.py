"""The instructions for a file name every step, and explain each option that weakens the owner's protection."""

import pytest
from support.commands.scripted_dialogue import AGE
from support.rounds.round_setup import LEARNER_ADDRESS

from p2p_labeldp.cli.output import owner_instructions, peer_ending
from p2p_labeldp.data.user_tables import TableReading
from p2p_labeldp.events import Ended, Outcome, Reason

READING = TableReading(label="ill", classes=("no", "yes"), columns=(AGE,))


def instructions(options, *, is_enrolled=False, has_tls=False):
    return owner_instructions.lines(READING, LEARNER_ADDRESS, options, is_enrolled=is_enrolled, has_tls=has_tls)


@pytest.mark.parametrize("options", ["--max-epsilon 1.0", "--max-epsilon 1.0 --listen MY_HOST:7801"])
def test_every_file_and_placeholder_of_the_command_is_explained_before(options):
    *steps, command = instructions(options, is_enrolled=True, has_tls=True)
    assert "    p2p-labeldp keygen my.key" in steps
    names = [word.partition(":")[0] for word in command.split() if word.startswith(("my", "MY", "authority"))]
    assert len(names) == (7 if "--listen" in options else 4)
    assert all(name in " ".join(steps) for name in names)
    assert "--label-id" not in " ".join([*steps, command])


@pytest.mark.parametrize(
    ("options", "words"),
    [
        ("--max-epsilon 9.0", "--max-epsilon 9.0 is a weaker limit than 1. With it, a guess between two equally"),
        ("--max-epsilon 1e+300", "practically always"),
        ("--max-local-epsilon 2.2", "at most 91 times in 100"),
        ("--max-epsilon 1.1 --mechanism masked_counts", "at most 76 times in 100"),
        ("--max-epsilon 1.1", "at most 78 times in 100"),
        ("--max-epsilon 1.1 --minimum-size 2", "at most 82 times in 100"),
        ("--updates --max-epsilon 1 --max-local-epsilon 18", "--max-local-epsilon 18 is a weaker limit"),
        ("--max-epsilon 1.0 --trust-learner", "--trust-learner says that you trust the learner"),
    ],
)
def test_a_weak_option_is_explained(options, words):
    assert words in " ".join(instructions(options))
    assert len(instructions(options)) == len(instructions("--max-epsilon 1.0")) + 1


def test_a_spent_label_says_what_another_label_id_is_for_and_what_it_costs():
    ended = Ended(peer="a", outcome=Outcome.REFUSED, reason=Reason.LABEL_SPENT)
    _, line = peer_ending.of(ended, spent=True, stopped=False)
    assert "Another --label-id is only for a different question" in line
    assert "a second flip of your answer" in line
