"""A run with the origins of its settings, a sweep and saved measurements of versions 0.11.0 to 0.17.0 can be used.

``stored-0.11.0/`` was written by commit c332e496, ``stored-0.12.0/`` by cc590bff, ``stored-0.13.0/`` by 4cc65644,
``stored-0.14.0/`` by 5b8171f4, ``stored-0.15.0/`` by 953f436d, ``stored-0.16.0/`` by b62757fd, and later ones by
``support.record_release``. Never regenerate them.

    ward.csv, run/                invented rows, and a seeded run on them in clusters of 24, without the column ``bed``
    new.csv, predicted-run.csv    some rows, and what its model predicted for them
    sweep/                        the runs of ``SWEEP`` with two trials, without the figures
    measure/                      the rows of ``MEASURE``
    left/                         a seeded run on arrays in which peers left; from 0.12.0 on
    shares/                       a seeded run with one cluster, which has the share of each class; from 0.12.0 on
"""

import json
from pathlib import Path

import pandas as pd
import pytest
from support.rounds.stored_rounds import check_predictions, json_output, verified_statuses, work_in_copy_of

from p2p_labeldp.cli import main

VERSIONS = ["0.11.0", "0.12.0", "0.13.0", "0.14.0", "0.15.0", "0.16.0", "0.17.0"]
SWEEP = "sweep ward.csv --label outcome --vary epsilon=0.5,2 --seed 1 --jobs 1 --out sweep"
MEASURE = "measure iris --sizes 4,8 --trials 2000 --seed 1 --jobs 1 --out measure"


@pytest.fixture(autouse=True, params=VERSIONS)
def version(request, tmp_path, monkeypatch):
    work_in_copy_of(Path(__file__).with_name(f"stored-{request.param}"), tmp_path, monkeypatch)
    return request.param


@pytest.mark.slow
def test_a_model_predicts_the_same_classes_and_scores():
    check_predictions("run", "predicted-run.csv")


@pytest.mark.slow
def test_a_saved_run_is_repeated_with_the_same_reports(capsys):
    json_output(capsys, "run run --out again")
    pd.testing.assert_frame_equal(pd.read_csv("again/noisy.csv"), pd.read_csv("run/noisy.csv"))


@pytest.mark.medium
def test_a_repeat_with_another_result_blames_the_table_and_refuses_the_saved_seed(capsys):
    file = Path("run/result.json")
    result = json.loads(file.read_bytes())
    result["accuracy"]["private"] = 0.123
    file.write_text(json.dumps(result))
    assert main(["run", "run", "--out", "again"]) == 2
    assert "so the table has changed" in capsys.readouterr().err


@pytest.mark.slow
@pytest.mark.parametrize("version", VERSIONS[1:], indirect=True)
@pytest.mark.parametrize("run", ["left", "shares"])
def test_a_run_with_leaving_peers_or_one_cluster_is_verified_reported_and_repeated(capsys, run):
    assert "ok" in verified_statuses(capsys, f"verify {run}").values()
    json_output(capsys, f"report {run} --out page.html")
    json_output(capsys, f"run {run} --out again")
    pd.testing.assert_frame_equal(pd.read_csv("again/noisy.csv"), pd.read_csv(f"{run}/noisy.csv"))


@pytest.mark.slow
@pytest.mark.usefixtures("without_figure_files")
def test_a_continued_sweep_keeps_its_saved_runs_and_the_columns_of_its_table(capsys):
    saved_lines = Path("sweep/sweep.jsonl").read_bytes().splitlines()
    saved_table = pd.read_csv("sweep/runs.csv")
    json_output(capsys, f"{SWEEP} --trials 3")
    table = pd.read_csv("sweep/runs.csv")
    assert set(saved_lines) <= set(Path("sweep/sweep.jsonl").read_bytes().splitlines())
    assert set(saved_table) <= set(table)
    assert len(table) == 6
    repeatable = ["seed", "peers", "reported", "accuracy", "epsilon", "delta"]
    earlier_rows = table[table["seed"].isin(saved_table["seed"])].reset_index()
    pd.testing.assert_frame_equal(earlier_rows[repeatable], saved_table[repeatable])


@pytest.mark.medium
@pytest.mark.usefixtures("without_figure_files")
def test_a_measurement_reuses_its_rows(capsys, monkeypatch, version):
    monkeypatch.setattr(
        "p2p_labeldp.measuring.computing.one_size._cluster_audit", lambda *_: pytest.fail("measured again")
    )
    rows = json_output(capsys, MEASURE)["rows"]
    assert [row["version"] for row in rows] == [version] * 2
