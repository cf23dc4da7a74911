"""What version 0.14.0 wrote for a table with rounding errors can be used, although its clusters mixed all rows.

``stored-0.14.0/rounding/`` was written by commit 5b8171f4. Its key protects no data. Never regenerate it.

    doses.csv, doses.toml   200 invented people with the doses 0.3, 0.1 + 0.2, 0.7 and 0.1 * 7, in clusters of 20
    even/, uneven/          seeded runs; today's clusters have the same sizes in the first, and others in the second
    measure/                the row of ``MEASURE``
    doses.key*              key and state of a learner, which was interrupted before any peer came
"""

import json
import time
from pathlib import Path

import pandas as pd
import pytest
from support.rounds.stored_rounds import INTERRUPTED, run_interrupted_learner, signed_round, work_in_copy_of

from p2p_labeldp import __version__
from p2p_labeldp.cli import main
from p2p_labeldp.experiment import configured_data

pytestmark = pytest.mark.slow

MEASURE = "measure doses.toml --sizes 20 --trials 2000 --seed 1 --jobs 1 --out measure"


@pytest.fixture(autouse=True)
def _stored(tmp_path, monkeypatch):
    work_in_copy_of(Path(__file__).with_name("stored-0.14.0") / "rounding", tmp_path, monkeypatch)
    configured_data._read_table_cached.cache_clear()


def messages(capsys):
    return " ".join(capsys.readouterr().err.split())


def test_an_interrupted_learner_resumes_with_its_single_cluster(monkeypatch, capsys):
    signed = signed_round("doses")
    assert signed.clustering.count == 1
    monkeypatch.setattr(time, "time", lambda: signed.manifest.opened + 5)
    assert run_interrupted_learner("doses.toml", key="doses.key") == INTERRUPTED
    assert "the round keeps the 1 cluster of 160" in messages(capsys)
    assert signed_round("doses").manifest == signed.manifest


@pytest.mark.parametrize("run", ["even", "uneven"])
def test_a_repeat_separates_the_doses_and_blames_the_version(run, capsys):
    assert main(["run", run, "--out", "again"]) == 0
    assert messages(capsys).count("its version was misled by rounding errors") == 1
    assert "with a single cluster" not in Path("again/result.json").read_text(encoding="utf-8")


@pytest.mark.parametrize("run", ["even", "uneven"])
def test_a_repeat_with_other_labels_is_still_refused_the_saved_seed(run, capsys):
    table = pd.read_csv("doses.csv", dtype=str)
    table["ill"] = table["ill"].to_numpy()[::-1]
    table.to_csv("doses.csv", index=False)
    assert main(["run", run, "--out", "again"]) == 2
    assert "the table has changed" in messages(capsys)
    assert not Path("again/noisy.csv").exists()


def test_a_measurement_trains_its_models_again():
    [before] = map(json.loads, Path("measure/measure.jsonl").read_bytes().splitlines())
    assert main(MEASURE.split()) == 0
    after = json.loads(Path("measure/measure.jsonl").read_bytes().splitlines()[-1])
    assert (before["version"], after["version"]) == ("0.14.0", __version__)
    assert after["epsilon_lower"] == before["epsilon_lower"]
    assert after["accuracy"] > before["accuracy"]
