"""Runs of 0.14.0 whose lists are read otherwise today still predict as they did, and their repeats publish no more.

That version took ``crop`` for a list, kept the hashes of ``media``, read the lists of ``codes`` and ``rooms`` as
categories, and left out the lists of the Parquet file. All rows are invented.
"""

import json
import shutil
from pathlib import Path

import pytest

from p2p_labeldp.cli import main

pytestmark = pytest.mark.slow

STORED = Path(__file__).parent / "stored-0.14.0" / "lists"


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    shutil.copytree(STORED, tmp_path, dirs_exist_ok=True)
    monkeypatch.chdir(tmp_path)


def kinds_in(folder):
    return {
        column["name"]: column["kind"] for column in json.loads(Path(folder, "columns.json").read_text())["columns"]
    }


def test_the_model_predicts_as_it_did(capsys):
    assert main(["predict", "run", "lists.csv"]) == 0
    scores = [line.rpartition(",")[2] for line in capsys.readouterr().out.splitlines()]
    assert scores == Path("scores.csv").read_text().splitlines()


def test_a_repeat_names_the_misread_columns_and_does_not_blame_the_table(capsys):
    assert main(["run", "run", "--out", "again"]) == 0
    assert "has misread the cells of 'crop', 'media', so" in " ".join(capsys.readouterr().err.split())
    assert kinds_in("again") == {**kinds_in("run"), "crop": "many categories"}


@pytest.mark.parametrize(("old", "new"), [("[1]", "[7]"), ("\n4", "\n9")])
def test_the_saved_seed_is_still_refused_for_a_changed_table(capsys, old, new):
    Path("lists.csv").write_text(Path("lists.csv").read_text().replace(old, new))
    assert main(["run", "run"]) == 2
    assert "the table has changed" in " ".join(capsys.readouterr().err.split())


def test_a_repeat_leaves_out_the_lists_of_a_parquet_file_unless_the_user_asks():
    pytest.importorskip("pyarrow")
    assert main(["run", "parquet-run", "--out", "again"]) == 0
    assert kinds_in("again") == {"age": "number"}
    assert main(["run", "parquet-run", "--keep", "ways", "--out", "kept"]) == 0
    assert kinds_in("kept") == {"age": "number", "ways": "list"}
