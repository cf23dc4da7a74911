"""Runs of 0.13.0 with lists, a scale, and a ``--keep`` that had no effect still predict and repeat as they did."""

import json
import shutil
from pathlib import Path

import pytest

from p2p_labeldp.cli import main

pytestmark = pytest.mark.slow

STORED = Path(__file__).parent / "stored-0.13.0" / "columns"
PUBLIC = ["age", "commute", "trust", "creatinine"]


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    shutil.copytree(STORED, tmp_path, dirs_exist_ok=True)
    monkeypatch.chdir(tmp_path)


def columns_in(folder):
    return [column["name"] for column in json.loads(Path(folder, "columns.json").read_text())["columns"]]


def test_the_model_predicts_as_it_did(capsys):
    assert main(["predict", "run", "survey.csv"]) == 0
    assert capsys.readouterr().out.splitlines() == Path("predicted.csv").read_text().splitlines()


def test_a_repeat_has_the_same_reports_and_says_that_it_keeps_no_further_column(capsys):
    assert main(["run", "run", "--out", "again"]) == 0
    assert Path("again/noisy.csv").read_text() == Path("run/noisy.csv").read_text()
    assert capsys.readouterr().err.count("data.keep has no effect on 'state'") == 1
    assert main(["run", "again", "--out", "third"]) == 0
    assert columns_in("third") == PUBLIC


def test_a_table_that_the_user_names_is_read_by_todays_rules_but_publishes_no_more(capsys):
    assert main(["run", "run", "--csv", "survey.csv"]) == 2
    assert "6 - No opinion" in capsys.readouterr().err
    Path("next.csv").write_text(Path("survey.csv").read_text().replace("6 - No opinion", "3"))
    assert main(["run", "run", "--csv", "next.csv", "--out", "private"]) == 0
    assert columns_in("private") == PUBLIC


def test_the_column_is_published_once_the_user_asks_again():
    assert main(["run", "run", "--keep", "state", "--out", "again"]) == 0
    assert columns_in("again") == ["age", "state", *PUBLIC[1:]]


def test_a_configuration_that_was_copied_from_the_run_warns_that_it_publishes_the_column(capsys):
    shutil.copy("run/config.json", "copy.json")
    command = ["run", "copy.json", "--engine", "population", "--read", "trust:category", "--out", "copied"]
    assert main(command) == 2
    assert "'zip' may identify a person" in capsys.readouterr().err
    assert main([*command, "--keep", "zip"]) == 0
    warnings = " ".join(capsys.readouterr().err.split())
    assert "'copy.json' is used like a configuration file" in warnings
    assert "publishes the values of 'state', 'fuel', 'zip', even if" in warnings
    assert "the saved run 'copy.json'" not in warnings
    assert "state" in columns_in("copied")


def test_a_repeat_of_private_updates_names_no_value_of_the_column():
    assert main(["federate", "federated", "--out", "same"]) == 0
    assert "age" in columns_in("same")
    assert "state" not in columns_in("same")  # the others can differ, because the repeat holds out other rows
    assert not any(b"state 1" in file.read_bytes() for file in Path("same").iterdir())
