"""A dialogue's folder, a round with merged rosters and the models of version 0.7.0 can be used.

``stored-0.7.0/`` was written by commit 36fca79b from invented rows. Its key protects no data. Never regenerate it.

    merged/                     a real round to which 28 of 120 people came, so that its clusters were merged
    answers/                    the folder of a person who answered in that round through the dialogue
    run/                        a local run with three classes and the method ``risk``
    new.csv, predicted-*.csv    some rows, and what the models of both predicted for them
"""

import shutil
from pathlib import Path

import pytest
from support.rounds.stored_rounds import check_predictions, json_output, verified_statuses, work_in_copy_of

from p2p_labeldp.cli.dialogue import earlier_answers, own_folder
from p2p_labeldp.user_io.user_state import state_directory


@pytest.fixture(autouse=True)
def _stored(tmp_path, monkeypatch):
    work_in_copy_of(Path(__file__).with_name("stored-0.7.0"), tmp_path, monkeypatch)


def test_an_earlier_answer_stays_spent_and_keeps_its_name(own_state):
    answers = shutil.copytree("answers", state_directory() / "answers")
    (answers / "peer.key").chmod(0o600)  # git does not keep this mode
    with own_folder.open_or_create() as folder:
        assert earlier_answers.spent_label_ids(folder) == ["answer-1"]
        assert "flu in March" in earlier_answers.describe_question(folder, "answer-1")


@pytest.mark.slow
def test_a_round_with_merged_rosters_fits_the_receipt_and_gets_a_report_page(capsys):
    checks = verified_statuses(capsys, "verify merged --receipt answers/9404ebc7ce045847.receipt")
    assert (checks["signature"], checks["model"], checks["own receipt"]) == ("ok", "ok", "ok")
    json_output(capsys, "report merged --out page.html")


@pytest.mark.slow
@pytest.mark.parametrize("run", ["run", "merged"])
def test_a_model_predicts_the_same_classes_and_scores(run):
    check_predictions(run, f"predicted-{run}.csv")
