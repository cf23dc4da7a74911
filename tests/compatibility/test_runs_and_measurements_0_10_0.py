"""A run with a chosen cluster size, and saved measurements of version 0.10.0 can be used.

``stored-0.10.0/`` was written by commit 45e922a0. Never regenerate it.

    ward.csv, run/                invented rows, and a seeded run on them in clusters of 24, without the column ``bed``
    new.csv, predicted-run.csv    some rows, and what its model predicted for them
    measure/measure.jsonl         two rows: of arrays with too few trials, and of real peers with small clusters
    default-measure/              the rows of ``measure breast-cancer``
"""

import json
from pathlib import Path

import msgspec
import pandas as pd
import pytest
from support.rounds.stored_rounds import check_predictions, json_output, work_in_copy_of

from p2p_labeldp import __version__, load
from p2p_labeldp.auditing.caveats import FEW_FLIPS
from p2p_labeldp.measuring.computing.settings import MeasureSettings
from p2p_labeldp.measuring.row import from_line, to_line


@pytest.fixture(autouse=True)
def _stored(tmp_path, monkeypatch):
    work_in_copy_of(Path(__file__).with_name("stored-0.10.0"), tmp_path, monkeypatch)


@pytest.mark.slow
def test_a_model_predicts_the_same_classes_and_scores():
    check_predictions("run", "predicted-run.csv")


@pytest.mark.slow
def test_a_saved_run_is_repeated_with_the_same_reports(capsys):
    json_output(capsys, "run run --out again")
    pd.testing.assert_frame_equal(pd.read_csv("again/noisy.csv"), pd.read_csv("run/noisy.csv"))


def test_saved_rows_keep_their_small_clusters_their_caveat_and_all_other_values():
    lines = Path("measure/measure.jsonl").read_bytes().splitlines()
    rows = [from_line(line) for line in lines]
    assert [(row.small_clusters, row.caveat) for row in rows] == [(0, FEW_FLIPS), (48, None)]
    for line, row in zip(lines, rows, strict=True):
        assert json.loads(line).items() <= json.loads(to_line(row)).items()


@pytest.mark.slow
@pytest.mark.usefixtures("without_figure_files", "two_accuracy_runs")
def test_the_default_command_reuses_the_audits_of_its_rows(capsys, monkeypatch):
    monkeypatch.setattr(
        "p2p_labeldp.measuring.computing.one_size._cluster_audit", lambda *_: pytest.fail("measured again")
    )
    rows = json_output(capsys, "measure breast-cancer --out default-measure")["rows"]
    assert [(row["version"], row["trials"]) for row in rows] == [("0.10.0", 1_000_000)] * 8


@pytest.mark.parametrize(("trials", "is_reused"), [(None, True), (1_000_000, True), (31_250, False)])
def test_given_trials_must_be_those_of_the_row(trials, is_reused):
    row = from_line(Path("default-measure/measure.jsonl").read_bytes().splitlines()[-1])
    assert MeasureSettings(config=load("breast-cancer"), trials=trials).accepts_audit_of(row) == is_reused


def test_a_row_of_real_peers_is_not_reused_because_it_had_fewer_checks():
    row = from_line(Path("measure/measure.jsonl").read_bytes().splitlines()[1])
    settings = MeasureSettings(config=load("breast-cancer"), engine="virtual", peers=row.peers, trials=row.trials)
    assert settings.accepts_audit_of(msgspec.structs.replace(row, version=__version__))
    assert not settings.accepts_audit_of(row)
