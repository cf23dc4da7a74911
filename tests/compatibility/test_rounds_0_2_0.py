"""Runs, a manifest and interrupted rounds of version 0.2.0 can be used.

``stored-0.2.0/`` was written by that version, commit f63223c. Its deployed rounds are those of
``protocol.deployed_rounds``, whose keys protect no data. Never regenerate it.

    run/, masked-run/               local runs of 24 peers, with resampling and with masked counts
    round.manifest                  a deployed round of resampling at epsilon 1
    signed/, flipped.state          that round's result with its signed guarantee, and the state of peer 0 after it
    interrupted-join/               all states in that round when the three peers had joined
    interrupted-exchange/           ... when all had flipped their labels, and two held a sealed label
    interrupted-reports/            ... when the learner had stored the first report, but not yet sent its receipt
    interrupted-sum/                all states in a masked sum, when two of three peers had spent their label
"""

from pathlib import Path

import pytest
from support.rounds.deployed_rounds import SUM, DeployedRound
from support.rounds.stored_rounds import json_output, resume_round, verified_statuses, work_in_copy_of

from p2p_labeldp.protocol.round_outcome import collected


@pytest.fixture(autouse=True)
def _stored(tmp_path, monkeypatch):
    work_in_copy_of(Path(__file__).with_name("stored-0.2.0"), tmp_path, monkeypatch)


@pytest.mark.medium
@pytest.mark.parametrize("run", ["run", "masked-run", "signed"])
def test_a_run_verifies_and_gets_a_report_page(capsys, run):
    assert verified_statuses(capsys, f"verify {run}")["epsilons"] == "ok"
    json_output(capsys, f"report {run} --out page.html")


def test_a_signed_guarantee_fits_the_receipt_of_a_peer(capsys):
    found = verified_statuses(capsys, "verify signed --receipt flipped.state")
    assert (found["signature"], found["model"], found["own receipt"]) == ("ok", "ok", "ok")


def test_a_manifest_is_shown(capsys):
    shown = json_output(capsys, "manifest show round.manifest")
    assert (shown["classes"], shown["target_epsilon"]) == (["no", "yes"], 1.0)


@pytest.mark.parametrize("state", ["flipped.state", "interrupted-exchange/0.state"])
@pytest.mark.parametrize("terms", [{"target_epsilon": 2.0}, SUM])
def test_a_released_label_stays_spent(state, terms):
    assert DeployedRound(**terms).play(Path(state)) == "label_spent"


@pytest.mark.parametrize(
    ("phase", "since", "end"),
    [
        ("join", 1.0, "reported"),
        ("exchange", 20.0, "reported"),  # with clocks that are set back: no peer has missed the time of a call
        ("exchange", 21.0, "crashed"),
        ("reports", 31.5, "reported"),
    ],
)
def test_an_interrupted_round_ends_as_it_does_in_that_version(phase, since, end):
    resume_round(f"interrupted-{phase}", since=since, end=end)


def test_an_interrupted_sum_finishes():
    [counted] = collected(resume_round("interrupted-sum", since=18.0).learner).counted
    assert counted.members == 3
