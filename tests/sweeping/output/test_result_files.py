"""The directory of a sweep says what was run, keeps each cell under its name, and survives a file that is in use."""

import errno
import json
import os
import re
import shlex
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from support.features import needs

from p2p_labeldp import ConfigurationError, load_model, sweep
from p2p_labeldp.cli import main
from p2p_labeldp.sweeping.row import COLUMNS, METHOD

pytestmark = pytest.mark.usefixtures("coarse_accountant", "without_figure_files")

MANUAL = Path(__file__).parents[3] / "docs/reference/files.md"
SWEEP = "sweep t.csv --label ill --cluster-size 20 --model naive_bayes --vary epsilon=1,2 --out out --trials"
RELEASED = (
    "seed peers reported accuracy auc accuracy_non_private accuracy_majority epsilon delta epsilon_proved local_epsilon"
    " clusters smallest_cluster tolerated_loss messages round_seconds knew_cluster periods error"
)


@pytest.fixture(autouse=True)
def _table(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    a, b, noise = np.random.default_rng(0).normal(size=(3, 100)).round(2)
    pd.DataFrame({"a": a, "b": b, "ill": np.where(a + noise > 0, "sick", "well")}).to_csv("t.csv", index=False)


@pytest.fixture
def typed(capsys):
    def run(line, status=0):
        found = main(shlex.split(line))
        printed = capsys.readouterr()
        assert found == status, printed.err
        return printed

    return run


def test_the_manual_has_every_column():
    section = MANUAL.read_text(encoding="utf-8").partition("## The files of a sweep")[2]
    table = section.partition("| columns | content |")[2].partition("\n\n")[0]
    documented = [name for line in table.splitlines()[1:] for name in re.findall(r"`(\w+)`", line.split("|")[1])]
    assert sorted(documented) == sorted([*COLUMNS, METHOD])


def test_the_released_columns_keep_their_positions():
    assert " ".join(COLUMNS).startswith(RELEASED)


@pytest.mark.slow
def test_saved_runs_with_other_columns_shift_no_cell(typed):
    typed(f"{SWEEP} 2")
    whole = pd.read_csv("out/runs.csv")
    saved = Path("out/sweep.jsonl")
    older, reordered, *_ = map(json.loads, saved.read_text().splitlines())
    del older["figures"]["auc_non_private"]
    older["figures"]["auc"] = 0.12
    reordered["figures"] = {"unknown": 7, **dict(reversed(reordered["figures"].items()))}
    saved.write_text(f"{json.dumps(older)}\n{json.dumps(reordered)}\n")
    assert "leaves out" not in typed(f"{SWEEP} 2").err
    pd.testing.assert_frame_equal(pd.read_csv("out/runs.csv"), whole)
    assert len(saved.read_text().splitlines()) == 2 + 3
    assert whole.groupby("mechanism.target_epsilon").mean()["private"].tolist() == [0, 0]  # no column has text


@pytest.mark.slow
def test_the_settings_repeat_each_sweep_of_a_directory(typed):
    typed(f"{SWEEP} 1 --adversary malicious")
    first_table = Path("out/runs.csv").read_bytes()
    with pytest.warns(UserWarning, match="see sweep-settings.txt"):
        sweep(pd.read_csv("t.csv"), label="ill", vary={"cluster_size": [10, 20]}, trials=1, out="out")
    text = Path("out/sweep-settings.txt").read_text(encoding="utf-8")
    heading, latest, earlier = text.split("\n\n")
    assert "not private" in heading
    assert all(words in latest for words in ("in Python", "clusters.size = [10, 20]", "target_epsilon = 1"))
    assert not re.search("clusters.count|minimum_size", latest)  # these differ between its points
    assert all(words in earlier for words in ('"t.csv"', '"ill"', '= "naive_bayes"', '= "malicious"'))
    assert not re.search("sick|well|[0-9a-f]{16}", text)
    typed(earlier.splitlines()[0].partition("p2p-labeldp")[2])
    assert Path("out/runs.csv").read_bytes() == first_table
    assert Path("out/sweep-settings.txt").read_text(encoding="utf-8").split() == f"{heading} {earlier} {latest}".split()


@pytest.mark.medium
def test_a_users_own_text_stays(typed):
    Path("out").mkdir()
    Path("out/sweep-settings.txt").write_text("mine")
    assert "the settings are not saved" in typed(f"{SWEEP} 1").err
    assert Path("out/sweep-settings.txt").read_text() == "mine"


@needs("file modes")
@pytest.mark.medium
def test_only_the_owner_can_read_the_digests_of_a_table(typed):
    assert "do not share sweep.jsonl" in typed(f"{SWEEP} 1").out
    assert Path("out/sweep.jsonl").stat().st_mode & 0o077 == 0


@pytest.mark.parametrize(
    "command",
    ["report out", "verify out", "view out --as learner", "predict out t.csv", "run out", "sweep ./out --vary flip=0"],
)
@pytest.mark.medium
def test_a_command_says_that_a_directory_holds_a_sweep(typed, command):
    Path("out").mkdir()
    for name in ("sweep.jsonl", "runs.csv"):
        Path("out", name).touch()
    assert "out' holds a sweep, and not a saved run; see runs.csv for its results\n" in typed(command, status=2).err
    with pytest.raises(ConfigurationError, match="holds a sweep"):
        load_model("out")


@pytest.mark.slow
def test_a_table_that_is_open_costs_neither_the_answer_nor_the_figure(typed, monkeypatch):
    def refuse(*_):
        raise PermissionError(errno.EACCES, "Access is denied")

    typed(f"{SWEEP} 1")
    Path("out/sweep.png").write_text("old")
    before = {path: path.read_bytes() for path in Path("out").iterdir() if path.suffix != ".jsonl"}
    monkeypatch.setattr(Path, "replace", refuse)
    printed = typed(f"{SWEEP} 2", status=1)
    assert ("means of 2 trials" in printed.out, "Saved" in printed.out) == (True, False)
    assert re.search(r"same command continues\n.*runs\.csv' can't be written: Access is denied; close it", printed.err)
    assert {path: path.read_bytes() for path in Path("out").iterdir() if path.suffix != ".jsonl"} == before
    with pytest.raises(PermissionError, match="the same call continues"), pytest.warns(UserWarning, match="no effect"):
        sweep("iris", vary={"cluster_size": [30]}, settings={"mechanism.floor": 0.1}, trials=1, out="out")


@pytest.mark.medium
def test_a_figure_that_is_open_is_called_old(typed, monkeypatch):
    def refuse(*_, **__):
        raise PermissionError(errno.EACCES, "Access is denied")

    typed(f"{SWEEP} 1")
    Path("out/sweep.png").write_text("old")
    monkeypatch.setattr(Path, "unlink", refuse)
    monkeypatch.setattr("p2p_labeldp.reports.plots.save", refuse)
    printed = typed(f"{SWEEP} 1")
    assert ("sweep.png may be the old one" in printed.err, "sweep.png" in printed.out) == (True, False)


@pytest.mark.medium
def test_a_full_disk_is_named_and_the_sweep_continues(typed, monkeypatch):
    write = os.write

    def write_a_part(descriptor, line):
        if not line.startswith(b'{"digest'):
            raise OSError(errno.ENOSPC, "No space left on device")
        return write(descriptor, line[:50])

    with monkeypatch.context() as patch:
        patch.setattr(os, "write", write_a_part)
        error = typed(f"{SWEEP} 1", status=1).err
    assert re.search(r"same command continues\n.*sweep\.jsonl' can't be written: No space.*; free some", error)
    assert "naive_bayes" in Path("out/sweep-settings.txt").read_text(encoding="utf-8")
    typed(f"{SWEEP} 1")
    assert len(pd.read_csv("out/runs.csv")) == 2
