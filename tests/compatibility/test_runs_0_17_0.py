"""Runs of version 0.17.0 keep their effects and the numbers of their classes, and a learner's key keeps its question.

``support.record_release`` has written ``stored-0.17.0/``. Its keys protect no data. Never regenerate it.

    private/, groups/, unsorted/   the runs that ``test_runs_0_16_0.py`` describes
    digits/                        a seeded run whose ``noisy.csv`` has the classes 2 and 10 themselves
    waiting/, waiting.key*         the note and the state of a learner that was interrupted before anybody joined
    served.key*                    a learner's key that has finished a round of the question ``ward``
"""

import time
from pathlib import Path

import msgspec
import pandas as pd
import pytest
from support.rounds.stored_rounds import (
    INTERRUPTED,
    check_predictions,
    json_output,
    run_interrupted_learner,
    signed_round,
    verified_statuses,
    work_in_copy_of,
)

from p2p_labeldp import ConfigurationError, open_round
from p2p_labeldp.results.result import Result

SEEDED = ["groups", "digits", "unsorted"]


@pytest.fixture(autouse=True)
def _stored(tmp_path, monkeypatch):
    work_in_copy_of(Path(__file__).with_name("stored-0.17.0"), tmp_path, monkeypatch)
    Path("served.key").chmod(0o600)  # Git does not keep this mode


@pytest.mark.slow
@pytest.mark.parametrize("run", ["private", *SEEDED])
def test_a_run_is_verified_and_reported_and_predicts_the_same_scores(capsys, run):
    assert verified_statuses(capsys, f"verify {run}")["noisy.csv"] == "ok"
    json_output(capsys, f"report {run} --out page.html")
    check_predictions(run, f"predicted-{run}.csv")


@pytest.mark.slow
@pytest.mark.parametrize("run", SEEDED)
def test_a_seeded_run_is_repeated_with_the_same_reports(capsys, run):
    json_output(capsys, f"run ./{run} --out again")
    pd.testing.assert_frame_equal(pd.read_csv("again/noisy.csv"), pd.read_csv(f"{run}/noisy.csv"))


def test_a_run_keeps_its_effects():
    effects = msgspec.json.decode(Path("unsorted/result.json").read_bytes(), type=Result).effects
    assert effects.label == "ill"
    assert [(one.feature, one.odds_ratio, one.reason) for one in effects.features] == [
        ("Age", None, "too uncertain"),
        ("Blood marker", 1.5025, ""),
        ("wing=west", None, "the clusters mix it"),
    ]


@pytest.mark.medium
def test_an_interrupted_learner_resumes_its_round(monkeypatch):
    signed = signed_round("waiting")
    monkeypatch.setattr(time, "time", lambda: signed.manifest.opened + 5)
    assert run_interrupted_learner("by-hand --peers 3 --out waiting", key="waiting.key") == INTERRUPTED
    assert signed_round("waiting").manifest == signed.manifest


@pytest.mark.medium
def test_an_interrupted_round_keeps_the_columns_that_it_has_stored_and_gets_its_question(monkeypatch, capsys):
    opened = signed_round("waiting").manifest.opened
    monkeypatch.setattr(time, "time", lambda: opened + 5)
    for _ in range(2):
        assert run_interrupted_learner("iris --peers 3 --out waiting", key="waiting.key") == 2
        assert "the column 'x4' is not used" in " ".join(capsys.readouterr().err.split())
        assert run_interrupted_learner("by-hand --peers 3 --out waiting", key="waiting.key") == INTERRUPTED
    assert b"Posed" in Path("waiting.key.state").read_bytes()


@pytest.mark.medium
async def test_a_key_serves_only_the_question_of_its_first_round():
    rows = pd.read_csv("ward.csv")[["Age", "Blood marker"]].to_numpy()
    options = {"classes": [0, 1], "key": "served.key", "listen": "127.0.0.1:0", "peers": 40}
    with pytest.raises(ConfigurationError, match="has served another or an unnamed question"):
        async with open_round(rows, settings={"exchange.question": "exam"}, **options):
            pass
    async with open_round(rows, settings={"exchange.question": "ward"}, **options) as learner:
        assert learner.address
