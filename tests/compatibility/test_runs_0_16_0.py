"""Runs of version 0.16.0 keep their noisy held-out counts, their groups and the order of their classes.

``stored-0.16.0/`` was written by commit b62757fd, from the invented rows of ``ward.csv``. Never regenerate it.

    private/             a run without a seed at epsilon 2, whose held-out counts have noise
    groups/              a seeded run whose clusters are the values of the column ``wing``
    digits/              a seeded run on ``digits.csv``, whose classes are 2 and 10
    unsorted/            a seeded run with ``--classes well,ill``
    predicted-NAME.csv   what the model of each predicted for ``new.csv``
"""

from pathlib import Path

import msgspec
import pandas as pd
import pytest
from support.rounds.stored_rounds import check_predictions, json_output, verified_statuses, work_in_copy_of

from p2p_labeldp.cli import main
from p2p_labeldp.results.result import Result

SEEDED = ["groups", "digits", "unsorted"]


@pytest.fixture(autouse=True)
def _stored(tmp_path, monkeypatch):
    work_in_copy_of(Path(__file__).with_name("stored-0.16.0"), tmp_path, monkeypatch)


@pytest.mark.slow
@pytest.mark.parametrize("run", ["private", *SEEDED])
def test_a_run_is_verified_and_reported_and_predicts_the_same_columns(capsys, run):
    assert "ok" in verified_statuses(capsys, f"verify {run}").values()
    json_output(capsys, f"report {run} --out page.html")
    check_predictions(run, f"predicted-{run}.csv")
    assert list(pd.read_csv("again.csv")) == list(pd.read_csv(f"predicted-{run}.csv"))


@pytest.mark.slow
@pytest.mark.parametrize("run", SEEDED)
def test_a_seeded_run_is_repeated_with_the_same_reports(capsys, run):
    json_output(capsys, f"run ./{run} --out again")
    stored = pd.read_csv(f"{run}/noisy.csv")
    if run == "digits":  # that version wrote the index of a class, even if the class was a whole number
        stored["label"] = stored["label"].map({0: 2, 1: 10})
    pd.testing.assert_frame_equal(pd.read_csv("again/noisy.csv"), stored)


@pytest.mark.slow
def test_the_labels_in_the_table_of_reports_are_still_read_as_indices(capsys):
    assert set(pd.read_csv("digits/noisy.csv")["label"]) == {0, 1}
    assert verified_statuses(capsys, "verify digits")["noisy.csv"] == "ok"
    assert main(["view", "digits", "--as", "learner"]) == 0


def test_a_private_run_keeps_its_estimate_of_the_accuracy():
    accuracy = msgspec.json.decode(Path("private/result.json").read_bytes(), type=Result).accuracy
    assert (accuracy.epsilon, accuracy.held_out, accuracy.non_private) == (2.0, 30, None)
    assert [accuracy.private, *accuracy.interval] == pytest.approx([0.8667, 0.6792, 0.9709], abs=1e-4)


@pytest.mark.medium
def test_a_run_without_effects_keeps_its_table_of_separations(capsys):
    json_output(capsys, "report run --out page.html")
    page = Path("page.html").read_text(encoding="utf-8")
    assert "<td>can show</td>" in page
    assert "This run has measured each column alone" in page
    assert "odds" not in page
