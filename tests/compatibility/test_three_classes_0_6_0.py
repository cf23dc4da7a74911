"""Runs with three classes that version 0.6.0 saved verify, and their models predict what they did.

``stored-0.6.0/classes/`` was written by commit 457a1111 from invented rows. Never regenerate it.

    signed/, 0.key.state      a real round of 4 peers that gave their features by name, and the state of one after it
    run/                      a local run with the method ``means``
    new.csv, predicted.csv    some rows, and what the model of that run predicted for them
    large-cluster.json        the statement of a run with one cluster of 32,000, which has only its local epsilon
"""

import json
from pathlib import Path

import pytest
from support.rounds.stored_rounds import check_predictions, json_output, verified_statuses, work_in_copy_of

from p2p_labeldp.cli import main

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def _stored(tmp_path, monkeypatch):
    work_in_copy_of(Path(__file__).with_name("stored-0.6.0") / "classes", tmp_path, monkeypatch)


@pytest.mark.parametrize("run", ["run", "signed"])
def test_a_run_verifies_and_gets_a_report_page(capsys, run):
    assert "ok" in verified_statuses(capsys, f"verify {run}").values()
    json_output(capsys, f"report {run} --out page.html")


def test_a_signed_guarantee_fits_the_receipt_of_a_peer(capsys):
    checks = verified_statuses(capsys, "verify signed --receipt 0.key.state")
    assert (checks["signature"], checks["model"], checks["own receipt"]) == ("ok", "ok", "ok")


def test_a_model_predicts_the_same_classes_and_scores():
    check_predictions("run", "predicted.csv")


def test_the_looser_epsilon_of_a_very_large_cluster_verifies(capsys):
    checks = verified_statuses(capsys, "verify large-cluster.json")
    assert (checks["epsilons"], checks["views"]) == ("ok", "ok")


@pytest.mark.parametrize(("version", "epsilon"), [("0.6.0", 0.8), ("0.6.0", 7.0), ("0.7.0", 2.0)])
def test_an_epsilon_that_its_version_cannot_have_stated_fails(capsys, version, epsilon):
    saved = json.loads(Path("large-cluster.json").read_bytes())
    statement = saved["statement"]
    statement["versions"]["p2p_labeldp"] = version
    statement["clusters"][0]["epsilon"] = epsilon
    statement["views"][0]["epsilon"] = epsilon
    Path("changed.json").write_text(json.dumps(saved))
    assert main(["verify", "changed.json"]) == 1
    assert f"epsilon {epsilon:g} stated" in capsys.readouterr().out
