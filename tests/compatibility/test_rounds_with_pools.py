"""Runs, manifests and interrupted rounds of versions 0.3.0 to 0.17.0 can be used.

Each ``stored-VERSION/`` was written by that version, commit e2de3da4, e5d9c479, 3129413d, 457a1111, 36fca79b,
6f36965f, 18a044dd, 45e922a0, c332e496, cc590bff, 4cc65644, 5b8171f4, 953f436d or b62757fd, and from 0.17.0 on with
``support.record_release``. Its deployed rounds are those of ``support.rounds.deployed_rounds`` against a malicious
learner, and their keys protect no data. From 0.4.0 on, they have a quorum and a day's patience. Those of 0.7.0 use the
manifests of 0.6.0. Never regenerate these folders.

    run/, updates/            local runs of resampling and of private updates
    round.manifest            a deployed round of resampling at epsilon 1
    signed/, flipped.state    that round's result with its signed guarantee, and the state of peer 0 after it
    interrupted-pool/         all states in such a round when the learner had stored the pool, but not yet sent it
    interrupted-reports/      ... when the learner had stored the first report, but not yet sent its receipt
    interrupted-rosters/      ... when the learner had stored the rosters, but not yet sent them; from 0.4.0 on
"""

from pathlib import Path

import pytest
from support.rounds.deployed_rounds import SUM, DeployedRound
from support.rounds.stored_rounds import json_output, resume_round, verified_statuses, work_in_copy_of

VERSIONS = [f"0.{minor}.0" for minor in range(3, 18)]


@pytest.fixture(autouse=True, params=VERSIONS)
def _stored(request, tmp_path, monkeypatch):
    work_in_copy_of(Path(__file__).with_name(f"stored-{request.param}"), tmp_path, monkeypatch)


@pytest.mark.slow
@pytest.mark.parametrize("run", ["run", "updates", "signed"])
def test_a_run_verifies_and_gets_a_report_page(capsys, run):
    assert "ok" in verified_statuses(capsys, f"verify {run}").values()
    json_output(capsys, f"report {run} --out page.html")


def test_a_signed_guarantee_fits_the_receipt_of_a_peer(capsys):
    found = verified_statuses(capsys, "verify signed --receipt flipped.state")
    assert (found["signature"], found["model"], found["own receipt"]) == ("ok", "ok", "ok")


def test_a_manifest_is_shown(capsys):
    shown = json_output(capsys, "manifest show round.manifest")
    assert (shown["classes"], shown["target_epsilon"]) == (["no", "yes"], 1.0)


@pytest.mark.medium
@pytest.mark.parametrize("state", ["flipped.state", "interrupted-pool/0.state"])
@pytest.mark.parametrize("parameters", [{"target_epsilon": 2.0}, SUM])
def test_a_released_label_stays_spent(state, parameters):
    assert DeployedRound(**parameters).play(Path(state)) == "label_spent"


@pytest.mark.medium
@pytest.mark.parametrize("phase", ["pool", "reports"])
def test_an_interrupted_round_is_finished(phase):
    assert len(resume_round(f"interrupted-{phase}", since=18.0).learner.reports) == 3


@pytest.mark.medium
@pytest.mark.parametrize("_stored", VERSIONS[1:], indirect=True)
def test_a_round_is_finished_after_its_rosters_were_stored():
    assert len(resume_round("interrupted-rosters", since=18.0).learner.reports) == 3
