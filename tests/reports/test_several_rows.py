"""No answer praises the protection of a person if the table has several rows of one."""

import json
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from support.commands.ended_learner import NO_REPORT, end_at_once
from support.network.free_ports import free_ports

from p2p_labeldp import federate, simulate
from p2p_labeldp.cli import main
from p2p_labeldp.errors import PrivacyError
from p2p_labeldp.reports import privacy_answer

pytestmark = pytest.mark.medium

LIMIT = "Some people are protected less"
TABLE = ["visits.csv", "--label=ill", "--keep=several rows", "--leave-out=kod"]


@pytest.fixture(autouse=True)
def rows(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    random = np.random.default_rng(0)
    people = np.c_[random.choice(10**4, 60, replace=False), random.integers(20, 80, (60, 2))].repeat(6, axis=0)
    table = np.c_[people, random.random(360).round(4), random.integers(2, size=360)]
    np.savetxt("visits.csv", table, fmt="%g", delimiter=",", header="kod,wiek,waga,marker,ill", comments="")
    return table


@pytest.mark.parametrize(
    "command",
    [
        ["run", *TABLE, "--engine=population"],
        ["federate", *TABLE, "--engine=population", "--set=data.test_share=0.2"],
        ["deploy", "compose", *TABLE],
        ["deploy", "compose", *TABLE, "--set=updates.rounds=20", "--set=data.test_share=0.2"],
    ],
    ids=" ".join,
)
def test_the_answer_rates_only_a_row(command, capsys):
    assert main([*command, "--out=out"]) == 0
    answer = " ".join(capsys.readouterr().out.split())
    assert LIMIT in answer
    assert " per row " in answer
    assert "strong" not in answer
    if command[0] != "deploy":
        assert main(["report", "out"]) == 0
        page = Path("out/report.html").read_text(encoding="utf-8")
        assert page.index(LIMIT) < page.index("The protection of one row is")


def test_the_result_of_a_deployment_has_the_warning(monkeypatch):
    assert main(["deploy", "compose", *TABLE, "--out=out"]) == 0
    assert main(["keygen", "k"]) == 0
    end_at_once(monkeypatch)
    [file] = Path("out").glob("*.public.json")
    assert (
        main(["learner", str(file), "--key=k", f"--listen=127.0.0.1:{free_ports(1)[0]}", "--out=result"]) == NO_REPORT
    )
    [note] = json.loads(Path("result/result.json").read_text(encoding="utf-8"))["notes"]
    assert note.startswith("'kod' repeats")


def test_a_function_asks(rows):
    with pytest.raises(PrivacyError, match="'x0' repeats, up to 6 rows"):
        simulate(X=rows[:, :-1], y=rows[:, -1])
    run = simulate(X=rows[:, :-1], y=rows[:, -1], settings={"data.keep": ["several rows", "x0"]})
    assert privacy_answer.statements(run.result)[0].claim == LIMIT


@pytest.mark.parametrize("form", [np.array, pd.DataFrame])
def test_the_function_for_private_updates_warns(rows, form):
    with pytest.warns(UserWarning, match="in the held-out rows: .* repeats") as caught:
        federate(X=form(rows[:, :-1]), y=rows[:, -1], seed=0, settings={"updates.rounds": 1})
    assert {one.category for one in caught if "repeats" in str(one.message)} == {UserWarning}  # nothing is private
