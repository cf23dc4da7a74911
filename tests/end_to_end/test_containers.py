"""The checks of ``containers.py`` detect each violation."""

import json

import pytest
from support import depth
from support.commands import unhurried
from support.commands.forked import Command
from support.network.free_ports import free_ports
from support.soak.containers import KINDS, check, drawn, on_disk, selections

from p2p_labeldp import events
from p2p_labeldp.events import Accepted, Asked, Flipped


def said(peer, outcome="reported", reason=None):
    return {"peer": peer, "outcome": outcome, "reason": reason}


def flipped(peer, *, label=1, roster="r"):
    return Flipped(
        peer=peer, label_id="label", flip_probability=0.1, flipped_label=label, round_id="round", roster=roster
    )


OUTCOMES = [[said("a")], [said("b", "abstained", "not_in_pool")]]
FOUND = [Asked(peer="a", mate="b"), Asked(peer="b", mate="a"), flipped("a"), flipped("b", label=0)]
LEARNT = [Accepted(peer="a", cluster=0, label=0)]


def test_a_correct_round_passes_the_check():
    assert check(OUTCOMES, FOUND, LEARNT) == {"reported": 1, "abstained (not_in_pool)": 1}


@pytest.mark.parametrize(
    ("outcomes", "found", "learnt", "complaint"),
    [
        ([[said("a"), said("a")], OUTCOMES[1]], FOUND, LEARNT, "2 outcomes of one peer"),
        ([[], OUTCOMES[1]], FOUND, LEARNT, "0 outcomes of one peer"),
        (OUTCOMES, [*FOUND, Asked(peer="a", mate="a")], LEARNT, "selected a second member"),
        (OUTCOMES, [*FOUND, flipped("b", label=1)], LEARNT, "flipped its label a second time"),
        (OUTCOMES, [*FOUND, flipped("b", label=0, roster="s")], LEARNT, "in a second roster"),
        (OUTCOMES, FOUND, [*LEARNT, Accepted(peer="a", cluster=0, label=1)], "two reports accepted"),
        (OUTCOMES, FOUND, [], "but the learner has no report of it"),
        (OUTCOMES, FOUND, [Accepted(peer="a", cluster=0, label=1)], "another label than "),
    ],
)
def test_each_violation_is_detected(outcomes, found, learnt, complaint):
    with pytest.raises(AssertionError, match=complaint):
        check(outcomes, found, learnt)


@pytest.mark.slow
@pytest.mark.processes
@pytest.mark.parametrize("adversary", depth.cases(["curious", "malicious"], usual=["malicious"]))
def test_a_real_round_passes_with_the_calculated_selections_although_its_logs_are_erased(tmp_path, adversary):
    """Each of 24 labels is flipped with probability 0.4, so wrong selections in a curious roster would pass with a
    probability of about one in a million."""
    at, *ports = free_ports(25)
    settings = ["clusters.count=1", "exchange.quorum=24", "mechanism.flip_probability=0.4"]
    settings.append(f"exchange.adversary={adversary}")
    given = [*unhurried.DEADLINES, *(f"--set={one}" for one in settings), "--out", str(tmp_path / "out")]
    with Command("learner", "breast-cancer", f"--listen=127.0.0.1:{at}", *given, logs=tmp_path / "learner") as learner:
        example = {"features": [1.0] * 30, "label": "benign"}
        shard = {
            "learner": learner.says(r"([0-9a-f]{64}@127\.0\.0\.1:\d+);")[1],
            "classes": ["malignant", "benign"],
            "host": "127.0.0.1",
            "peers": [{"key": f"{i:064x}", "port": port, "example": example} for i, port in enumerate(ports)],
        }
        file, state = tmp_path / "shard.json", tmp_path / "state"
        file.write_text(json.dumps(shard))
        with Command("shard", str(file), "--state", str(state), "--json", logs=tmp_path / "shard") as peers:
            outcomes = [[json.loads(line)] for line in peers.output().splitlines()]
        learner.output()
    learnt = [events.decode(line) for line in (tmp_path / "out" / "facts.jsonl").read_bytes().splitlines()]
    found = [event for one in state.glob("*.state") for event in on_disk(one)]
    with pytest.raises(AssertionError, match="reported without having sent a request"):
        check(outcomes, found, learnt)
    assert check(outcomes, [*found, *selections([file.read_bytes()], found, learnt)], learnt) == {"reported": 24}


def test_every_kind_of_fault_is_drawn_for_other_containers_each():
    import random

    faults = drawn(random.Random(0), services=[f"peers-{i}" for i in range(20)], count=6)
    assert sorted(fault.kind for fault in faults) == sorted(KINDS * 2)
    assert len({fault.service for fault in faults}) == 6
    assert faults == drawn(random.Random(0), services=[f"peers-{i}" for i in range(20)], count=6)
