"""``compare --epsilons`` saves a figure and its numbers, and its answer fits on one screen."""

import csv
import json
import os
from pathlib import Path

import numpy as np
import pytest
from sklearn.datasets import make_classification
from support.commands.screens import Screen

from p2p_labeldp import comparing
from p2p_labeldp.cli import main

QUICK = "compare iris --trials 2"


@pytest.fixture(autouse=True)
def _empty_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def said(capsys, command, status=0):
    assert main(command.split()) == status
    return capsys.readouterr()


@pytest.mark.slow
def test_the_files_have_the_numbers_of_an_answer_that_fits_the_screen(monkeypatch):
    screen = Screen(monkeypatch)
    assert main(f"{QUICK} --epsilons 2,0.5 --out curves".split()) == 0
    assert screen.rows <= 22
    assert max(map(len, screen.lines)) <= 80
    assert sorted(os.listdir("curves")) == ["compare.csv", "compare.png", "compare.svg"]
    assert "best constant</text>" in Path("curves/compare.svg").read_text(encoding="utf-8")
    assert Path("curves/compare.png").read_bytes().startswith(b"\x89PNG")
    with open("curves/compare.csv", encoding="utf-8", newline="") as file:
        rows = [row for row in csv.DictReader(file) if row["key"] == "uniform_rr_best_fit"]
    assert [row["epsilon"] for row in rows] == ["0.5", "2.0"]
    assert all(float(row["accuracy_low"]) <= float(row["accuracy"]) <= float(row["accuracy_high"]) for row in rows)
    answer = " ".join(" ".join(screen.lines).split())
    assert "flipping alone, best fit " + " ".join(f"{float(row['accuracy']):.3f}" for row in rows) in answer
    assert "uses the true labels, so it is not private" in answer
    assert "DP-SGD everybody but the trainer" in answer


@pytest.mark.slow
def test_each_epsilon_of_a_table_has_the_clusters_and_the_result_of_its_own_command(capsys):
    X, y = make_classification(570, 5, n_informative=5, n_redundant=0, n_classes=4, random_state=0)
    np.savetxt("t.csv", np.column_stack([X, y]), delimiter=",", header="a,b,c,d,e,kind", comments="", fmt="%g")
    command = (
        "compare t.csv --label kind --trials 2 --seed 1 --json --set learner.method=plain --set clusters.minimum_size=5"
    )
    small, large = json.loads(said(capsys, f"{command} --epsilons 0.5,4").out)["comparisons"]
    assert small["cluster_sizes"] != large["cluster_sizes"]
    assert large == json.loads(said(capsys, f"{command} --epsilon 4").out)


@pytest.mark.slow
def test_without_out_nothing_is_saved_and_the_answer_says_how_to_get_the_figure(capsys):
    out = said(capsys, f"{QUICK} --epsilons 1 --verbose").out
    assert "Add --out DIR to save the figure" in out
    assert "ClusterRR" in out
    assert os.listdir() == []


@pytest.mark.slow
def test_a_figure_that_cannot_be_drawn_costs_neither_the_numbers_nor_the_answer(capsys, monkeypatch):
    monkeypatch.setattr("p2p_labeldp.comparing.output.figures.figure", None)
    out, err = said(capsys, f"{QUICK} --epsilons 1 --out curves --json")
    assert json.loads(out)["epsilons"] == [1]
    assert "the figure could not be drawn" in err
    assert os.listdir("curves") == ["compare.csv"]


def test_a_directory_with_files_is_refused_before_the_work(capsys, monkeypatch):
    monkeypatch.setattr(comparing, "compare_epsilons", None)
    Path("compare.png").write_text("mine")
    assert "--out: '.' is not empty" in said(capsys, f"{QUICK} --epsilons 1,2 --out .", 2).err
    assert (os.listdir(), Path("compare.png").read_text()) == (["compare.png"], "mine")


@pytest.mark.medium
@pytest.mark.parametrize(
    ("command", "problem"),
    [
        ("compare --out new", "--out: given without --epsilons"),
        ("compare --epsilons 1,2 --epsilon 1", "--epsilons: given together with --epsilon;"),
        ("compare --epsilons 1,2 --set mechanism.target_epsilon=1", "--epsilons: given together with --set"),
        ("compare --epsilons 1;2", "--epsilons: '1;2' given; numbers separated by commas"),
        ("compare --epsilons 0,5", "the decimal sign is a point"),
        ("compare --epsilons 1,-2", "--epsilons: -2.0 given"),
        ("compare --epsilons 1,1e3 --out new", "--epsilons: 1000.0 given"),
        ("compare iris --epsilons 1,0.0001 --out new", "--epsilons: 0.0001 given"),
        ("compare --epsilons 0.5 1", "--epsilons: followed by 1; separate the values by commas"),
        ("compare iris --epsilons 0.5 1 2", "`compare --epsilons E,E,...`"),
        ("compare --epsilon 0.5,1", "`compare --epsilons E,E,...`"),
        ("run --epsilon 1,5", "`compare --epsilons E,E,...`"),
        ("deploy compose --out new --epsilon [1,2]", "`compare --epsilons E,E,...`"),
    ],
)
def test_a_mistake_gets_one_line_and_leaves_no_directory(capsys, command, problem):
    (line,) = said(capsys, command, 2).err.splitlines()
    assert problem in line
    assert os.listdir() == []


def test_an_epsilon_that_is_no_list_gets_no_advice_on_lists(capsys):
    assert "--epsilons" not in said(capsys, "run --epsilon one", 2).err
