"""The manual's round against members who cheat works as written, with eight people in place of forty."""

import json
import re
import shlex
from contextlib import ExitStack
from pathlib import Path

import pytest
from support.commands.forked import Command
from support.network.free_ports import free_ports

from p2p_labeldp.cli import main

PAGE = Path(__file__).parents[2] / "docs/optional/masked-sums.md"
PEOPLE, CHEATS = 8, 2


def command_of_the_page(name, replacements):
    """Returns the arguments of a command of the page, with ids, addresses and numbers filled in."""
    [line] = re.findall(rf"^p2p-labeldp ({name} .*)$", PAGE.read_text("utf-8").replace("\\\n", ""), re.MULTILINE)
    for written, filled_in in replacements.items():
        assert written in line
        line = line.replace(written, filled_in)
    return shlex.split(line)


def new_id(name, capsys):
    assert main(["keygen", f"{name}.key"]) == 0
    return capsys.readouterr().out.split()[-1]


@pytest.mark.slow
@pytest.mark.processes
def test_a_peer_that_demands_more_cheats_keeps_its_label_and_all_others_are_counted(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    rows = (f"{40 + row * 7 % 23},{60 + row % 7}\n" for row in range(40))
    Path("features.csv").write_text("age,weight\n" + "".join(rows))
    Path("ids").mkdir()
    for person in range(PEOPLE):
        Path(f"ids/{person}.id").write_text(new_id(person, capsys))
        example = {"features": {"age": 45 + person, "weight": 63}, "label": "yes"}
        Path(f"{person}.json").write_text(json.dumps(example))
    learner_id = new_id("learner", capsys)
    enrolment_id = new_id("enrolment", capsys)
    assert main(["enrol", "ids", "--key", "enrolment.key", "--out", "enrolments"]) == 0
    learner_address, *addresses = (f"127.0.0.1:{port}" for port in free_ports(PEOPLE + 1))
    of_learner = {
        "learner.example:7800": learner_address,
        "$(cat enrolment.id)": enrolment_id,
        "--peers 40": f"--peers {PEOPLE} --set clusters.minimum_size=3",
        "colluders=8": f"colluders={CHEATS}",
    }
    with ExitStack() as running:
        arguments = command_of_the_page("learner", of_learner)
        learner = running.enter_context(Command(*arguments, logs=tmp_path / "learner"))
        learner.says("the learner is")
        peers = []
        for person, address in enumerate(addresses):
            of_peer = {
                "alice.json --key alice.key": f"{person}.json --key {person}.key",
                "alice.enrolment": f"enrolments/{person}.enrolment",
                "alice.example:7801": address,
                "LEARNER_ID@learner.example:7800": f"{learner_id}@{learner_address}",
                "--colluders 8": f"--colluders {CHEATS if person else CHEATS + 1}",
            }
            arguments = command_of_the_page("peer", of_peer)
            peers.append(running.enter_context(Command(*arguments, logs=tmp_path / f"peer-{person}")))
        assert [peer.output().strip() for peer in peers] == ["refused (policy)"] + ["reported"] * (PEOPLE - 1)
        assert "Epsilon is proved against the learner with up to 2 malicious members" in learner.output()
    assert "Label free" in peers[0].said()
    assert "cannot rely" not in peers[1].said()
    assert f"also holds against {CHEATS} malicious members" in learner.said()
    assert f"--colluders {CHEATS} --max-colluder-epsilon 1 " in learner.said()
    assert "at least 5 peers must come, and at most 512 can take part; 2 of 8 may leave" in learner.said()
    assert main(["verify", "results", "--learner-key", learner_id, "--receipt", "1.key.state"]) == 0
