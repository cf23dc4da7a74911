"""Runs, a manifest and the states of peers of version 0.1.0.post3 can be used.

``stored-0.1.0.post3/rounds/`` was written by that commit. Its rounds are those of ``protocol.deployed_rounds``, whose
keys protect no data. Never regenerate it.

    run/, new.csv, predicted.csv    a run on an invented table, and its predictions
    signed/, flipped.state          a round of resampling at epsilon 1, and the state of peer 0 after it
    summed.state                    the state of peer 0 after a masked sum at epsilon 0.2
    interrupted-sum/                all states in that sum after 18.04 s, when two of three peers had made their vector
"""

import json
import shutil
from contextlib import closing
from pathlib import Path

import pytest
from support.rounds.deployed_rounds import SUM, DeployedRound
from support.rounds.round_setup import LEARNER

from p2p_labeldp.cli import main
from p2p_labeldp.network import store
from p2p_labeldp.protocol.peer.checks.policy import Policy
from p2p_labeldp.protocol.round_outcome import collected


@pytest.fixture(autouse=True)
def _stored(tmp_path, monkeypatch):
    monkeypatch.chdir(shutil.copytree(Path(__file__).with_name("stored-0.1.0.post3") / "rounds", tmp_path / "stored"))


def said(capsys, line):
    assert main([*line.split(), "--json"]) == 0
    return json.loads(capsys.readouterr().out)


@pytest.mark.medium
@pytest.mark.parametrize(("run", "signature"), [("run", "not checked"), ("signed", "ok")])
def test_a_run_verifies_and_its_model_is_not_checked(capsys, run, signature):
    verdict = said(capsys, f"verify {run}")
    statuses = {check["check"]: check["status"] for check in verdict["checks"]}
    assert (verdict["holds"], statuses["signature"], statuses["model"]) == (True, signature, "not checked")


def test_a_model_predicts_as_before():
    assert main(["predict", "run", "new.csv", "--out", "again.csv"]) == 0
    assert Path("again.csv").read_text() == Path("predicted.csv").read_text()


def test_a_manifest_is_shown(capsys):
    shown = said(capsys, "manifest show round.manifest")
    assert (shown["classes"], shown["target_epsilon"]) == (["malignant", "benign"], 1.0)


def test_receipts_are_read_from_states_that_are_not_upgraded(capsys):
    verdict = said(capsys, "verify signed --receipt flipped.state")
    assert {check["check"]: check["status"] for check in verdict["checks"]}["own receipt"] == "ok"
    assert list(store.read_receipt(Path("summed.state")).sums.values()) == [0.2]


@pytest.mark.parametrize("state", ["flipped.state", "summed.state"])
@pytest.mark.parametrize("terms", [{}, SUM])
def test_a_released_label_stays_spent(state, terms):
    assert DeployedRound(**terms).play(Path(state)) == "label_spent"


@pytest.mark.parametrize(("limit", "outcome"), [(7.19, "policy"), (7.21, "reported")])
def test_a_sum_without_a_recorded_local_epsilon_counts_as_in_the_largest_group(limit, outcome):
    """Among 512 members the stored sum has a local epsilon of 6.44; the new one, among three, of 0.77."""
    played = DeployedRound(**SUM, target_epsilon=0.2)
    assert played.play(Path("summed.state"), label_budget=0.4, policy=Policy(local_epsilon=limit)) == outcome


def test_an_interrupted_sum_finishes_with_the_counts_that_it_had_without_interruption():
    states = Path("interrupted-sum")
    with closing(store.Store(states / "learner.state", peer_id=LEARNER.peer_id.hex())) as learner:
        log = learner.facts()
    played = DeployedRound(envelope=log[0].manifest, log=log)
    assert played.play(*(states / f"{number}.state" for number in range(3)), since=19.0) == "reported"
    assert [(one.members, one.counts) for one in collected(played.learner).counted] == [(3, (4, -1))]
