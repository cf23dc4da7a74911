"""A run can hold out no row, and further runs hold out few other rows."""

import json
from pathlib import Path

import numpy as np
import pytest

import p2p_labeldp
from p2p_labeldp import config, experiment
from p2p_labeldp.cli import main
from p2p_labeldp.errors import ConfigurationError

NONE = ["--set", "data.test_share=0", "--keep", "age"]  # the age gives the label
AGES = np.random.default_rng(0).permutation(60) * 1.25
LABELS = np.where(AGES > 40, "yes", "no")


@pytest.fixture(autouse=True)
def _table(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    rows = [f"{i % 3 % 2},{age},{label}\n" for i, (age, label) in enumerate(zip(AGES, LABELS, strict=True))]
    Path("table.csv").write_text("smoker,age,diagnosis\n" + "".join(rows))


def held_out(**data):
    chosen = config.from_mapping({"data": {"csv": "table.csv", "label": "diagnosis", **data}})
    return set(experiment.split_of(chosen, seed=None).test_features[:, -1])


def test_a_smaller_share_holds_out_no_other_row():
    assert held_out(test_share=0) < held_out(test_share=0.1) < held_out(test_share=0.2) < held_out(test_share=0.5)


def test_leaving_out_a_coarse_column_holds_out_the_same_rows():
    assert held_out(leave_out=["smoker"]) == held_out()


@pytest.mark.slow
@pytest.mark.parametrize("more", [["population"], ["virtual"], ["population", "--seed", "1"]])
def test_a_run_without_held_out_rows_has_all_reports_a_model_and_no_accuracy(more, capsys):
    assert main(["run", "table.csv", "--label", "diagnosis", *NONE, "--out", "out", "--engine", *more]) == 0
    assert "no rows were held out" in capsys.readouterr().out
    result = json.loads(Path("out/result.json").read_text())
    assert result["outcomes"] == {"reported": 60}
    assert result["accuracy"] == {"private": None, "non_private": None, "majority": None, "held_out": 0}
    assert main(["verify", "out"]) == 0
    assert main(["report", "out", "--out", "page.html"]) == 0
    assert "no rows were held out" in Path("page.html").read_text()
    assert main(["predict", "out", "table.csv"]) == 0
    assert "60 of 60 rows scored" in capsys.readouterr().err


def test_a_simulation_without_held_out_rows_predicts():
    done = p2p_labeldp.simulate(X=AGES[:, None], y=LABELS, test_size=0, epsilon=8, seed=0)
    assert (done.result.peers, done.result.accuracy.private) == (60, None)
    assert done.predict([[0.0], [75.0]]).tolist() == ["no", "yes"]


def test_a_measurement_without_held_out_rows_has_no_accuracy():
    Path("all.toml").write_text('[data]\nname = "breast-cancer"\ntest_share = 0\n')
    (row,) = p2p_labeldp.measure(data="all.toml", sizes=[8], trials=100, steps=0).frame().to_dict("records")
    assert row.pop("no_accuracy").startswith("no rows are held out")
    assert {value for name, value in row.items() if "accuracy" in name} == {None}


def test_jobs_that_need_held_out_rows_say_so():
    with pytest.raises(ConfigurationError, match="test_size: 0 given, but a comparison needs held-out rows"):
        p2p_labeldp.compare(X=AGES[:, None], y=LABELS, test_size=0)
    with pytest.raises(ConfigurationError, match="0 given, but training with private updates needs held-out rows"):
        p2p_labeldp.federate(settings={"data.test_share": 0})
