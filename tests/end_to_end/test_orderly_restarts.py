"""A system sends SIGTERM before a reboot. Only a person's decision may end a round in which labels are spent."""

import json
import os
import signal

import pytest
from support.commands.waiting_round import LEARNER, waiting_round

pytestmark = [pytest.mark.slow, pytest.mark.processes]


@pytest.fixture
def run(tmp_path):
    with waiting_round(tmp_path) as found:
        yield found


def stop(party, number=signal.SIGTERM):
    """Returns the exit status and the output of a party after a signal."""
    os.kill(party.process.pid, number)
    out = party.output()
    return party.process.exitcode, out


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
def test_after_a_signal_to_every_party_the_same_commands_finish_the_round(run, number):
    run.commands[LEARNER] += " --exit-status" * (number == signal.SIGINT)  # as in a stored deployment
    run.commands["b"] = run.shards["b"]
    learner, *peers = run.until_it_waits()
    for peer in peers:
        status, out = stop(peer, number)
        is_shard = peer is peers[1]  # it prints only final outcomes
        assert (status, list(json.loads(out or "{}"))) == (143, [] if is_shard else ["peer", "outcome", "reason"])
        assert "the same command continues the round" in peer.said()
    assert stop(learner, number) == (143, "")
    learner = run.start(LEARNER)
    peers = [run.start(name) for name in "abcd"]
    assert [json.loads(peer.output())["outcome"] for peer in peers] == ["reported"] * 4
    learner.output()
    assert json.loads((run.out / "result.json").read_text())["outcomes"] == {"reported": 4}


def test_sigusr1_after_the_roster_leaves_for_good_and_says_so(run):
    run.commands["b"] = run.shards["b"]
    _, *peers = run.until_it_waits()
    for peer in peers:
        status, out = stop(peer, signal.SIGUSR1)
        is_shard = peer is peers[1]  # its last line says that no peer has reported
        assert (status, json.loads(out)["outcome"]) == (4 if is_shard else 143, "abstained")
        assert "round for good" in peer.said().splitlines()[-2 if is_shard else -1]


@pytest.mark.parametrize("kind", ["resampling", "masked_counts"])
def test_a_learner_whose_round_is_over_tells_the_peers_that_return(run, kind):
    option = f"--set=mechanism.kind={kind}"
    for name in "abcd":
        run.commands[name] += f" --mechanism {kind}"
    learner, *peers = run.until_it_waits(option)
    assert f"run `kill -USR1 {learner.process.pid}`" in learner.said()
    for peer in peers:
        stop(peer)
    assert stop(learner, signal.SIGUSR1)[0] == 4
    result = (run.out / "result.json").read_bytes()
    learner = run.start(LEARNER, option)
    learner.says("the learner tells those that return")
    outcomes = [json.loads(peer.output())["outcome"] for peer in [run.start(name) for name in "abcd"]]
    assert outcomes[:3] == ["abstained"] * 3
    assert outcomes[3] in ("abstained", "late")  # it has no roster, and either of two messages can arrive first
    assert (stop(learner), (run.out / "result.json").read_bytes()) == ((4, ""), result)
