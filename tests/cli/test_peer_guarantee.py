"""The owner of a peer learns whom each epsilon holds against."""

import json
import threading

import pytest
from support.rounds.deployed_rounds import SUM, DeployedRound
from support.rounds.round_setup import CLASSES, LEARNER

from p2p_labeldp.cli import main
from p2p_labeldp.events import Guaranteed
from p2p_labeldp.results.adversaries import rule_of

ADDRESS = f"{LEARNER.peer_id.hex()}@127.0.0.1:7800"
ANYONE = (
    "The round is open: anyone may join. If the learner adds members of its own, only the local epsilon holds."
    " Enrolments by another party prevent this."
)


@pytest.fixture
def run(tmp_path, monkeypatch, capsys):
    """Runs a command without the network, where its peer has the given events. Returns the lines of stderr."""
    monkeypatch.chdir(tmp_path)
    example = {"features": [1.0], "label": "no"}
    (tmp_path / "alice.json").write_text(json.dumps(example))
    main(["keygen", "alice.key"])
    commands = {
        "peer": f"peer alice.json --key alice.key --classes no,yes --listen 127.0.0.1:7801 --learner {ADDRESS}",
        "shard": "shard shard.json --state states",
    }

    def run(command, options="", *, events=()):
        def take_part(_parties, *, tell, **_):
            threads = set(threading.enumerate())
            for event in events:
                tell(event)
            for thread in set(threading.enumerate()) - threads:
                thread.join()

        monkeypatch.setattr(f"p2p_labeldp.cli.{'shard' if command == 'shard' else 'peer'}.take_part", take_part)
        peers = [{"key": "00" * 32, "port": 7801, "example": example}]
        shard = {"learner": ADDRESS, "classes": CLASSES, "host": "127.0.0.1", "peers": peers}
        (tmp_path / "shard.json").write_text(json.dumps(shard))
        capsys.readouterr()
        assert main(f"{commands[command]} {options}".split()) != 2
        return [line.strip() for line in capsys.readouterr().err.splitlines()]

    return run


def told(*states, label_budget=None, **parameters):
    played = DeployedRound(**parameters)
    assert played.play(*states, label_budget=label_budget) == "reported"
    return played.first_peer_events(Guaranteed)


@pytest.mark.medium
@pytest.mark.parametrize("command", ["peer", "shard"])
@pytest.mark.parametrize(
    ("adversary", "condition"), [("malicious", "adds no members of its own"), ("curious", "follows the protocol")]
)
def test_the_guarantee_of_resampling_is_printed_once_with_its_adversaries(run, command, adversary, condition):
    events = told(target_epsilon=None, flip_probability=0.25, adversary=adversary)
    lines = run(command, events=events * 2)
    assert [line for line in lines if "epsilon " in line and "warning" not in line] == [
        f"epsilon 0.370646 at delta 0.112 against the learner alone, if it {condition}, with 0 of the 3 members"
        " colluding",
        "local epsilon 1.09861 at delta 0 against the learner and one or more malicious members",
        str(rule_of(adversary, open_to_all=True)),
        ANYONE,
    ]


def test_the_guarantee_of_a_second_sum_is_printed_with_the_total(run, tmp_path):
    told(tmp_path / "state", **SUM)
    assert run("peer", "--mechanism masked_counts", events=told(tmp_path / "state", label_budget=2.0, **SUM))[1:6] == [
        "epsilon 1 at delta 0 against the learner and up to 1 of the 3 members, colluding or malicious",
        "local epsilon 1.67514 at delta 0 against the learner and more such members, or all",
        "Epsilon is proved against the learner with up to 1 malicious member in a group, the number that the learner"
        " has signed, assuming that timing shows nothing about the noise. A member that loses or restores its"
        " state counts as malicious.",
        ANYONE,
        "all 2 releases of this label together, at delta 0: epsilon 2 against the learners alone, local epsilon"
        " 3.35028 against everyone",
    ]


def test_a_json_log_has_the_warning_and_the_guarantee(run):
    lines = [
        json.loads(line) for line in run("peer", "--log-json --quiet --trust-learner --max-epsilon inf", events=told())
    ]
    assert [line["level"] for line in lines] == ["warning", "info", "info", "info", "info", "info"]
    assert lines[1]["text"].startswith("epsilon 1 at delta 0.112 against the learner alone")
    assert lines[-1]["text"].startswith("warning: delta is 0.112, above 1/400")
