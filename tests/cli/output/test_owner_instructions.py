"""Every learner prints a peer's command and the steps before it. The command has the limits of the announced round."""

import re
import shlex
from pathlib import Path

import pytest
from support.commands.scripted_dialogue import AGE
from support.rounds.round_setup import LEARNER_ADDRESS

from p2p_labeldp import config, experiment
from p2p_labeldp.cli import main
from p2p_labeldp.cli.options.serving import Serving
from p2p_labeldp.cli.output import owner_instructions, owner_limits, peer_ending
from p2p_labeldp.cli.output.owner_instructions import OwnerInstructions
from p2p_labeldp.data.user_tables import TableReading
from p2p_labeldp.data.user_tables.columns.column_readings import NumberColumn
from p2p_labeldp.events import Ended, Outcome, Reason
from p2p_labeldp.experiment.real_round import deployed_learner
from p2p_labeldp.experiment.real_round.promised_flips import promised_flip
from p2p_labeldp.optional.updates import deployed_learner as update_learner
from p2p_labeldp.runtime.address import Address

READING = TableReading(label="ill", classes=("no", "yes"), columns=(AGE,))
REMOTE = Address(LEARNER_ADDRESS.peer_id, "learner.example", 7800)
LOCAL = Address(LEARNER_ADDRESS.peer_id, "127.0.0.1", 7900)
NO_LIMITS = owner_limits.AnnouncedLimits([], [])
RESAMPLING = "--mechanism resampling"
TABLE = "t.csv --classes no,yes"
UPDATES = "--set updates.rounds=2 --peers 3"


def instructions(learner=REMOTE, reading=READING, **more):
    return owner_instructions.lines(OwnerInstructions(reading=reading, learner=learner, limits=NO_LIMITS, **more))


class Announced(Exception):
    pass


@pytest.fixture
def opening(tmp_path, monkeypatch, capsys):
    """Returns the lines with which a learner begins. It opens no port."""

    async def labels(_prepared, setup, *_, **__):
        setup.announce(LOCAL)
        raise Announced

    async def updates(run, *_, invite, **__):
        invite(LOCAL, run.parameters())
        raise Announced

    monkeypatch.setattr(deployed_learner, "lead", labels)
    monkeypatch.setattr(update_learner, "lead", updates)
    monkeypatch.chdir(tmp_path)
    Path("t.csv").write_text("age,ward\n" + "".join(f"{40 + i * i % 29},{'ab'[i % 2]}\n" for i in range(30)))

    def lines(arguments):
        with pytest.raises(Announced):
            main(["learner", *arguments.split()])
        return capsys.readouterr().err.splitlines()

    return lines


def peer_command(lines):
    (command,) = (shlex.split(line) for line in lines if line.startswith("    ") and " --learner " in line)
    return command[command.index("peer") :]


def limits_in(lines):
    """Returns all options of the command but those that every peer needs."""
    options = " ".join(peer_command(lines)[2:])
    return re.sub(r"--(key|classes|listen|learner) \S+", "", options).strip()


@pytest.mark.medium
@pytest.mark.parametrize(
    ("arguments", "limits"),
    [
        ("by-hand", f"--max-epsilon 1 {RESAMPLING}"),
        ("by-hand --epsilon 0.3333333333333333", f"--max-epsilon 0.3333333333333333 {RESAMPLING}"),
        (f"{TABLE} --set clusters.minimum_size=7", f"--max-epsilon 1 --max-delta 0.0205 {RESAMPLING}"),
        ("by-hand --adversary curious --peers 100", f"--max-epsilon 3.58 --max-local-epsilon 3.58 {RESAMPLING}"),
        (
            "by-hand --adversary curious --peers 3 --set clusters.minimum_size=2 --set policy.minimum_size=2",
            f"--max-epsilon 2.11 --max-local-epsilon 2.11 {RESAMPLING}",
        ),
        (
            "by-hand --set mechanism.kind=masked_counts --set mechanism.colluders=2 --peers 10",
            "--max-epsilon 1 --colluders 2 --max-colluder-epsilon 1 --mechanism masked_counts",
        ),
        (f"{TABLE} --epsilon 8", f"--max-epsilon 8 --max-delta 0.0025 {RESAMPLING}"),
        (f"{TABLE} --flip 0.1", f"--max-epsilon 2.2 --max-local-epsilon 2.2 --max-delta 0.0025 {RESAMPLING}"),
        (f"{TABLE} {UPDATES}", "--updates --max-epsilon 6 --max-local-epsilon 12"),
        (f"updates {UPDATES}", "--updates --max-epsilon 6 --max-local-epsilon 12"),
    ],
)
def test_every_learner_prints_a_command_with_its_limits_and_no_other_option(opening, arguments, limits):
    lines = opening(arguments)
    assert limits_in(lines) == limits
    assert peer_command(lines)[-1] == str(LOCAL)
    assert sum("you may make them stricter" in line for line in lines) == 1


def test_the_command_for_a_round_without_flips_refuses_it(opening):
    assert limits_in(opening("by-hand --flip 0")) == f"--max-epsilon 1 {RESAMPLING}"


@pytest.mark.medium
def test_the_printed_commands_of_a_trial_start_a_peer_with_a_limit(opening, monkeypatch, capsys):
    started = []
    monkeypatch.setattr("p2p_labeldp.cli.peer.take_part", lambda peers, **_: started.extend(peers))
    for line in opening("by-hand --peers 5"):
        if line.startswith("    "):
            words = shlex.split(line)[1:]
            assert main(words) == (143 if words[0] == "peer" else 0)  # the peer gets no outcome here
    assert len(started) == 1
    assert len(list(Path("people").iterdir())) == 5
    said = capsys.readouterr().err
    assert "@127.0.0.1:7901" in said
    assert started[0].policy.as_given().epsilon == 1


@pytest.mark.medium
@pytest.mark.parametrize("name", ["by-hand", "iris"])
def test_five_peers_are_told_a_size_with_which_they_fill_a_cluster(opening, name):
    five = f"{name} --peers 5"
    assert any("none can report" in line and "--cluster-size 5" in line for line in opening(five)) is (name == "iris")
    said = " ".join(opening(f"{five} --cluster-size 5"))
    assert "none can report" not in said
    assert "in a cluster of 5" in said


@pytest.mark.medium
@pytest.mark.parametrize(("arguments", "is_short"), [("by-hand", True), (TABLE, True), ("by-hand --peers 5", False)])
def test_a_short_wait_names_the_option_for_a_longer_one(opening, arguments, is_short):
    assert any("more time" in line and "--peers N" in line for line in opening(arguments)) is is_short


@pytest.mark.parametrize("needs_port", [False, True])
def test_every_file_and_placeholder_of_the_command_is_explained_before(needs_port):
    *steps, command = instructions(needs_port=needs_port, needs_enrolment=True, has_tls=True)
    assert "    p2p-labeldp keygen my.key" in steps
    names = [word.partition(":")[0] for word in command.split() if word.startswith(("my", "MY", "authority"))]
    assert len(names) == (7 if needs_port else 4)
    assert all(name in " ".join(steps) for name in names)
    assert "--label-id" not in command
    assert ["Never do that for the same question" in step for step in steps if "--label-id" in step] == [True]


def test_many_columns_of_numbers_share_a_line():
    columns = tuple(NumberColumn(name=f"x{i}", median=1.0) for i in range(30))
    wide = instructions(reading=TableReading(label="ill", classes=("no", "yes"), columns=columns))
    assert len(wide) == len(instructions())


def test_a_table_that_cannot_be_described_gets_a_command_too(monkeypatch):
    monkeypatch.setattr("p2p_labeldp.network.own_features.encode_description", lambda _: b"")
    assert peer_command(instructions())


@pytest.mark.parametrize("is_terminal", [True, False])
def test_a_terminal_or_a_container_gets_wrapped_sentences_and_a_whole_command(monkeypatch, capsys, is_terminal):
    whole = peer_command(instructions())
    monkeypatch.setattr("p2p_labeldp.reports.terminal.layout.is_terminal", lambda _: is_terminal)
    monkeypatch.setenv("P2P_LABELDP_CONTAINER", "" if is_terminal else "1")
    monkeypatch.setenv("COLUMNS", "60")
    for line in instructions():
        Serving().say(line)
    lines = capsys.readouterr().err.splitlines()
    assert " ".join(lines).split() == " ".join(instructions()).split()
    assert peer_command(lines) == whole
    assert max(len(line) for line in lines if not line.startswith("    ")) <= 60


@pytest.mark.medium
@pytest.mark.parametrize(
    ("settings", "words"),
    [
        ("mechanism.target_epsilon=9", "epsilon 9, which is weaker than 1: a guess between two equally"),
        ("mechanism.flip_probability=0.1", "local epsilon 2.2, which is weaker than 1"),
        ("mechanism.flip_probability=0.1", "at most 91 times in 100"),
        ("mechanism.flip_probability=0", "flips no labels"),
        ("mechanism.target_epsilon=1.1 mechanism.kind=masked_counts", "at most 76 times in 100"),
        ("mechanism.target_epsilon=1.1", "at most 78 times in 100"),
        ("mechanism.target_epsilon=1.1 clusters.minimum_size=2 policy.minimum_size=2", "at most 82 times in 100"),
        ("clusters.minimum_size=2 policy.minimum_size=2", "unless you decide to add --minimum-size 2"),
        ("exchange.adversary=curious", "unless you decide to add --trust-learner"),
    ],
)
def test_what_weakens_the_protection_is_explained(settings, words):
    def sentences(*changes):
        prepared = experiment.prepare(config.load("by-hand", changes), engine="processes", seed=None)
        return " ".join(owner_limits.of_labels(prepared.deployed_parameters, promised_flip(prepared)).sentences)

    assert words in sentences(*settings.split())
    assert words not in sentences()


def test_a_spent_label_says_what_another_label_id_is_for_and_what_it_costs():
    ended = Ended(peer="a", outcome=Outcome.REFUSED, reason=Reason.LABEL_SPENT)
    _, line = peer_ending.of(ended, spent=True, stopped=False)
    assert "Another --label-id is only for a different question" in line
    assert "a second flip of your answer" in line
