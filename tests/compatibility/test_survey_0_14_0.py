"""What version 0.14.0 wrote for divided clusters, lists of choices and kept categories can be used.

``stored-0.14.0/survey/`` was written by commit 5b8171f4. Its keys protect no data. Never regenerate it.

    visits.csv                      400 invented people, with one of three ages, one of many clinics and a list of signs
    divided.toml, divided/          a seeded run on the ages alone, whose equal rows are divided among clusters of 20
    kept.toml, kept/                a seeded run that keeps the clinics and the signs
    new.csv, predicted-NAME.csv     some rows, and what the model of each run predicted for them
    measure/                        the row of ``MEASURE``
    answers.csv                     one row for each age, without a label
    NAME.key*                       key and state of each of the ``LEARNERS``, interrupted before any peer came
"""

import json
import time
from pathlib import Path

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

from p2p_labeldp.cli import main
from p2p_labeldp.experiment import configured_data

pytestmark = pytest.mark.slow

MEASURE = "measure divided.toml --sizes 16 --trials 2000 --seed 1 --jobs 1 --out measure"
LEARNERS = {
    "answers": "answers.csv --classes no,yes --cluster-size 20 --peers 180 --set exchange.mail=3600",
    "kept": "kept.toml",
}


@pytest.fixture(autouse=True)
def _stored(tmp_path, monkeypatch):
    work_in_copy_of(Path(__file__).with_name("stored-0.14.0") / "survey", tmp_path, monkeypatch)
    configured_data._read_table_cached.cache_clear()


@pytest.mark.parametrize("run", ["divided", "kept"])
def test_a_run_is_verified_and_reported_and_predicts_as_it_did(capsys, run):
    assert "ok" in verified_statuses(capsys, f"verify {run}").values()
    json_output(capsys, f"report {run} --out page.html")
    check_predictions(run, f"predicted-{run}.csv")


@pytest.mark.parametrize("run", ["divided", "kept"])
def test_a_repeat_has_the_same_columns_and_reports(capsys, run):
    assert main(["run", run, "--out", "again"]) == 0
    assert "differ" not in capsys.readouterr().err
    assert Path("again/noisy.csv").read_text() == Path(run, "noisy.csv").read_text()


@pytest.mark.parametrize(("name", "clusters"), [("answers", 6), ("kept", 10)])
def test_an_interrupted_learner_resumes_with_its_clusters_and_columns(name, clusters, monkeypatch, capsys):
    signed = signed_round(name)
    assert signed.clustering.count == clusters
    monkeypatch.setattr(time, "time", lambda: signed.manifest.opened + 5)
    assert run_interrupted_learner(LEARNERS[name], key=f"{name}.key") == INTERRUPTED
    assert "differently" not in capsys.readouterr().err
    assert signed_round(name).manifest == signed.manifest


@pytest.mark.usefixtures("without_figure_files")
def test_a_measured_size_with_divided_rows_keeps_its_audit_and_its_accuracy(capsys, monkeypatch):
    saved = json.loads(Path("measure/measure.jsonl").read_bytes())
    monkeypatch.setattr(
        "p2p_labeldp.measuring.computing.one_size._cluster_audit", lambda *_: pytest.fail("measured again")
    )
    monkeypatch.setattr("p2p_labeldp.measuring.computing.one_size._of_models", lambda *_: pytest.fail("trained again"))
    [row] = json_output(capsys, MEASURE)["rows"]
    assert (row["version"], row["accuracy"]) == ("0.14.0", saved["accuracy"])
