"""What version 0.15.0 has saved with the corrected loss under the name ``plain`` keeps that loss.

``stored-0.15.0/corrected-loss/`` was written by commit 953f436d, with ``RUN``, ``SWEEP`` and ``MEASURE``. Never
regenerate it.
"""

import json
from pathlib import Path

import pandas as pd
import pytest
from support.rounds.stored_rounds import json_output, work_in_copy_of

from p2p_labeldp.cli import main

PLAIN = "--set learner.method=plain --seed 1"
RUN = f"run iris --mechanism uniform_rr --engine population {PLAIN}"
SWEEP = f"sweep iris --vary mechanism.kind=resampling,uniform_rr --trials 2 --jobs 1 {PLAIN}"
MEASURE = f"measure breast-cancer --mechanism uniform_rr --trials 200 --jobs 1 {PLAIN} --sizes 8"

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("without_figure_files")]


@pytest.fixture(autouse=True)
def _stored(tmp_path, monkeypatch):
    work_in_copy_of(Path(__file__).with_name("stored-0.15.0") / "corrected-loss", tmp_path, monkeypatch)


def test_an_earlier_run_repeats_with_the_corrected_loss_and_a_new_one_with_the_ordinary(capsys):
    stored = json.loads(Path("run/result.json").read_bytes())
    again = json_output(capsys, "run run --out again")
    assert (again["learner"]["method"], again["accuracy"]) == ("corrected", stored["accuracy"])
    new = json_output(capsys, f"{RUN} --out new")
    assert new["config_hash"] == stored["config_hash"]
    assert new["accuracy"] != stored["accuracy"]
    assert json_output(capsys, "run new --out new-again")["learner"] == new["learner"]
    assert main(["verify", "run"]) == main(["report", "run", "new", "--out", "both.html"]) == 0
    assert "Training method corrected plain" in " ".join(capsys.readouterr().out.split())


def test_an_earlier_sweep_continues_with_the_corrected_loss_and_says_so(capsys):
    stored = pd.read_csv("sweep/runs.csv")["accuracy"].tolist()
    for _ in range(2):
        assert main([*SWEEP.split(), "--out", "sweep"]) == 0
        assert "plain gave uniform_rr the method corrected" in " ".join(capsys.readouterr().err.split())
        table = pd.read_csv("sweep/runs.csv")
        assert table["accuracy"].tolist() == stored
        assert table["learner_method"].tolist() == ["plain", "plain", "corrected", "corrected"]
    assert {row["learner_method"] for row in json_output(capsys, f"{SWEEP} --out new")["rows"]} == {"plain"}


def test_an_earlier_measurement_continues_with_the_corrected_loss(capsys):
    stored = json.loads(Path("measure/measure.jsonl").read_bytes())
    for _ in range(2):
        kept, added = json_output(capsys, f"{MEASURE},16 --out measure")["rows"]
        assert (kept["version"], kept["accuracy"]) == ("0.15.0", stored["accuracy"])
        assert kept["learner_method"] == added["learner_method"] == "corrected"
    assert len(Path("measure/measure.jsonl").read_bytes().splitlines()) == 2
    assert json_output(capsys, f"{MEASURE} --out new")["rows"][0]["learner_method"] == "plain"
