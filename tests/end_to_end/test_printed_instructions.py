"""Three owners carry out what the learner of an enrolled round prints, sentence by sentence, and all of them report.

The commands and the names of all files come from the learner's output. A line that no owner knows what to do with fails
the test, so a new step has to be carried out here too.
"""

import json
import re
import shlex
from contextlib import ExitStack, chdir
from pathlib import Path

import pytest
from support.commands import unhurried
from support.commands.forked import Command
from support.network.free_ports import free_ports

from p2p_labeldp.cli import main

pytestmark = [pytest.mark.slow, pytest.mark.processes]

VALUES = ("27", "law", "yes")
INFORMATION = re.compile(
    r"'\w+' is |The label, |Then run |Create your key|Each peer on this|This round offers |The limits in the command "
    r"|If your key has answered "  # ``test_second_round.py`` carries that out
)


def printed_by(arguments, capsys):
    capsys.readouterr()
    assert main(arguments) == 0
    return capsys.readouterr().out


def steps_for_owners(said):
    """Returns the indented lines below the learner's request to send them."""
    block = re.search(r"send the following to every owner.*\n((?:  .*\n)+)", said)[1]
    return [line.strip() for line in block.splitlines()]


def filled_in(example, blank):
    for value in VALUES:
        example = example.replace(blank, value, 1)
    return example


def prepare(steps, *, enrolment_key, capsys):
    """Carries out all steps in the working directory, except the last. Returns the arguments of that command."""
    *preparations, peer_command = steps
    lines = iter(preparations)
    printed = ""
    for line in lines:
        if found := re.match(r"Save this line as (\S+), and replace each (.+?) with", line):
            Path(found[1]).write_text(filled_in(next(lines), blank=found[2]))
        elif found := re.match(r"Send the id that it prints to the enrolling party.* save the reply as (\S+)\.$", line):
            reply = printed_by(["enrol", printed.strip(), "--key", str(enrolment_key)], capsys)
            Path(found[1]).write_text(reply)
        elif re.match(r"\S*p2p.labeldp\S* |\S+ -m p2p_labeldp ", line):
            printed = printed_by(arguments_of(line), capsys)
        else:
            assert INFORMATION.match(line), line
    return arguments_of(peer_command)


def arguments_of(command):
    return shlex.split(re.split(r"p2p.labeldp\S* ", command, maxsplit=1)[1])


@pytest.mark.parametrize("has_port", [True, False], ids=["with a port", "without a port"])
def test_owners_who_follow_the_instructions_of_an_enrolled_round_report(tmp_path, monkeypatch, capsys, has_port):
    monkeypatch.chdir(tmp_path)
    Path("questions.csv").write_text("age,faculty\n19,law\n24,medicine\n35,physics\n")
    enrolment_id = printed_by(["keygen", "enrolment.key"], capsys).strip()
    learner_port, *own_ports = free_ports(4)
    settings = ["clusters.minimum_size=3", f"policy.enrolment_key={enrolment_id}"]
    options = [*unhurried.SETTINGS] if has_port else ["--peers=3", "--set=exchange.mail=3600"]
    options += [f"--listen=127.0.0.1:{learner_port}", "--out=results", *(f"--set={one}" for one in settings)]
    table = ["questions.csv", "--label=cheated", "--classes=yes,no", "--epsilon=1"]

    with ExitStack() as running:
        learner = running.enter_context(Command("learner", *table, *options, logs=tmp_path / "logs"))
        learner.says(r" --learner \S+\n")
        steps = steps_for_owners(learner.said())
        assert any("its own port" in line for line in steps) is has_port
        peers = []
        for port in own_ports:
            home = tmp_path / f"owner-{port}"
            home.mkdir()
            with chdir(home):
                arguments = prepare(steps, enrolment_key=tmp_path / "enrolment.key", capsys=capsys)
                if has_port:
                    arguments[arguments.index("--listen") + 1] = f"127.0.0.1:{port}"
                peers.append(running.enter_context(Command(*arguments, logs=home / "logs")))
        for peer in peers:
            assert "reported" in peer.output(), peer.said()
        learner.output()

    assert json.loads(Path("results/result.json").read_text())["outcomes"] == {"reported": 3}
