"""The table of several runs says what tells them apart."""

from dataclasses import replace
from pathlib import Path

import msgspec
import pytest
from support.commands.screens import Screen

from p2p_labeldp.cli import main
from p2p_labeldp.reports import run_differences
from p2p_labeldp.reports.html import page
from p2p_labeldp.results import saved_run

STORED = Path(__file__).parents[1] / "compatibility"
LOSSY = STORED / "stored-0.9.0" / "lossy"


@pytest.fixture(scope="module")
def lossy():
    return saved_run.read(LOSSY)


def with_sections(run, **sections):
    return replace(run, config={**run.config, **sections})


def test_only_differing_settings_come_first_and_a_key_that_is_left_out_has_its_default(lossy):
    conditions = [{}, {"message_loss": 0.2, "delay": 0.0}, {"message_loss": 0.4}]
    first, *others = run_differences.rows([with_sections(lossy, conditions=one) for one in conditions])
    assert first == ("conditions.message_loss", "0.0", "0.2", "0.4")
    assert [name for name, *_ in others[:4]] == ["Training method", "Reported", "Duration", "Messages"]


def test_a_private_run_shows_no_seed_no_directory_and_no_correction(lossy):
    private = with_sections(lossy, data={"csv": "/home/ann/t.csv", "read": ["disease:yse=yes"]})
    private = replace(private, result=msgspec.structs.replace(lossy.result, seed=None))
    cells = {name: cell for name, _, cell in run_differences.rows([lossy, private])}
    assert (cells["seed"], cells["data.csv"]) == ("not set", "t.csv")
    assert cells["data.read"].startswith("not shown")


@pytest.mark.medium
@pytest.mark.parametrize("outside_proof", [True, False])
def test_only_an_epsilon_that_needs_a_better_network_is_marked(lossy, outside_proof):
    conditions = msgspec.structs.replace(lossy.result.conditions, outside_proof=outside_proof)
    run = replace(lossy, result=msgspec.structs.replace(lossy.result, conditions=conditions))
    marked = ["not proved" in row for row in page.comparison([run, run]).split("<tr>") if "ε, " in row]
    assert marked == [outside_proof, outside_proof, False, False]


@pytest.mark.slow
def test_runs_of_earlier_releases_are_compared_in_80_columns(monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    screen = Screen(monkeypatch)
    runs = [LOSSY, STORED / "stored-0.1.0" / "round", STORED / "stored-0.2.0" / "masked-run"]
    assert main(["report", *map(str, runs), "--out", "all.html"]) == 0
    assert max(map(len, screen.lines)) <= 80
    assert any(line.startswith("Duration") and "simulated s" in line for line in screen.lines)
