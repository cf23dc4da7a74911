"""A sweep has the rows of single runs, however it is run, and its means and its figure hide no failed round."""

import csv
import json
import math
import shlex
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

from p2p_labeldp import ConfigurationError, sweep
from p2p_labeldp.cli import main
from p2p_labeldp.reports import plots
from p2p_labeldp.sweeping.computing import plan
from p2p_labeldp.sweeping.computing.one_run import run_one

SMALL = {"data.peers": 16, "clusters.size": 8}
TABLE = "t.csv --label ill"
MECHANISM = """
class Mine:
    def __init__(self, *, num_classes, epsilon):
        self.num_classes, self.epsilon = num_classes, epsilon

    def release(self, labels, clusters, *, count, rng):
        return [label if rng.random() < 0.6 else 1 - label for label in labels]
"""


@pytest.fixture(autouse=True)
def _table(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    a, b, noise = np.random.default_rng(0).normal(size=(3, 100)).round(2)
    pd.DataFrame({"a": a, "b": b, "ill": np.where(a + noise > 0, "yes", "no")}).to_csv("t.csv", index=False)


@pytest.fixture
def started(monkeypatch):
    """The point and the seed of each run that starts. No figure is drawn, because that takes most of the time."""
    tasks = []
    monkeypatch.setattr(
        "p2p_labeldp.sweeping.computing.one_run.run_one",
        lambda planned, task: tasks.append((*task[0], task[2])) or run_one(planned, task),
    )
    monkeypatch.setattr("p2p_labeldp.sweeping.output.figures.figure", lambda done: None)
    monkeypatch.setattr(plots, "save", lambda *arguments, **named: None)
    return tasks


@pytest.fixture
def typed(capsys):
    def run(line, status=0):
        found = main([*shlex.split(line), "--quiet"])
        printed = capsys.readouterr()
        assert found == status, printed.err
        return printed

    return run


def saved_rows(directory):
    return list(csv.DictReader(Path(directory, "runs.csv").read_text(encoding="utf-8").splitlines()))


@pytest.mark.parametrize(
    ("fixed", "varied", "engine"),
    [
        (TABLE, "peers=45,80", "population"),
        (TABLE, "mechanism.kind=masked_counts,masked_feature_sums", "population"),
        ("iris", "flip=0.1,0.3", "population"),
        ("--peers 16 --cluster-size 8", "conditions.leaving=0,0.1", "virtual"),
        ("--peers 16 --cluster-size 8 --set conditions.region_delay=0.1", "conditions.regions=2,3", "virtual"),
    ],
)
@pytest.mark.slow
def test_each_row_equals_its_run(typed, fixed, varied, engine):
    record = json.loads(typed(f"sweep {fixed} --vary {varied} --trials 2 --seed 7 --json").out)
    (key,) = record["varied"]
    assert (record["engine"], [row["seed"] for row in record["rows"]]) == (engine, [7, 8, 7, 8])
    for row in record["rows"]:
        run = json.loads(typed(f"run {fixed} --set {key}={row[key]} --seed {row['seed']} --engine {engine} --json").out)
        expected = {
            **{name: run.get(name) for name in ("peers", "messages", "round_seconds")},
            **{name: run["views"][0][name] for name in ("epsilon", "delta")},
            "reported": run["outcomes"].get("reported", 0),
            "accuracy": run["accuracy"]["private"],
            "accuracy_non_private": run["accuracy"]["non_private"],
            "auc": run["accuracy"].get("auc"),
            "auc_non_private": run["accuracy"].get("auc_non_private"),
            "clusters": len(run["clusters"]),
        }
        assert {name: row[name] for name in expected} == expected


@pytest.mark.parametrize(
    ("options", "words"),
    [
        ("--vary loss=0,0.1,1.5", "conditions.message_loss: 1.5 given"),
        ("--vary loss=0,", "use NAME=V,V,..."),
        ("iris --vary loss=0 0.1", "by commas without spaces"),
        ("--vary delay=0,1", "did you mean conditions.delay?"),
        ("--vary seed=0,1", "--trials"),
        ("--vary loss=0 --vary message-loss=0.1", "given twice"),
        ("--vary epsilon=1,2 --epsilon 1", "it is varied, but --epsilon 1.0"),
        ("--vary epsilon=1,2 --set mechanism.flip_probability=0.1", "it is varied"),
        ("--vary mechanism.floor=0.01,0.02", "has no effect"),
        ("--vary topology.degree=4,6 --engine population", "no effect on the population engine"),
        ("--vary mechanism.kind=resampling,uniform_rr --loss 0.1", "peers run only"),
        ("--vary cluster-size=20,2", "clusters.size: 2 given"),
        ("--peers 16 --vary cluster-size=8,40", "only 16 peers"),
        ("--mechanism cluster_rr --vary learner.method=plain,risk", "'risk' given"),
        ("--vary data.name=iris,irsi", "'irsi' given"),
        ("--vary epsilon=1,2 --trials 50001", "the limit is 100,000"),
        ("--vary epsilon=1 --loss 0,0.1", "sweep --vary loss=V,V,..."),
    ],
)
@pytest.mark.slow
def test_a_mistake_gets_one_line_before_anything_runs(typed, started, options, words):
    (line,) = typed(f"sweep {options} --out out", status=2).err.splitlines()
    assert words in line
    assert (started, Path("out").exists()) == ([], False)


@pytest.mark.parametrize("vary", [{}, ["loss"], {"loss": 0.1}, {"loss": "0,0.1"}, {"loss": []}, {"loss": [[0]]}])
def test_python_needs_a_list_for_each_setting(vary):
    with pytest.raises(ConfigurationError, match=r"^vary: "):
        sweep("iris", vary=vary)


@pytest.mark.slow
def test_python_takes_a_frame_and_numpys_numbers():
    of_frame = sweep(pd.read_csv("t.csv"), label="ill", vary={"cluster_size": np.array([20, 40, 20])}, trials=1)
    of_file = sweep("t.csv", label="ill", vary={"clusters.size": range(20, 41, 20)}, trials=1)
    assert of_frame.rows == of_file.rows
    assert list(of_frame.frame()["smallest_cluster"]) == [20, 40]


def test_a_file_beats_the_defaults_in_python():
    Path("mine.toml").write_text('data = {name = "iris", test_share = 0.4}\nmechanism.target_epsilon = 3.0')
    (row,) = sweep("mine.toml", vary={"cluster_size": [30]}, trials=1).rows
    assert (row["epsilon"], row["peers"]) == (3, 90)


@pytest.mark.slow
def test_only_missing_runs_are_repeated_after_a_crash(typed, started):
    command = f"sweep {TABLE} --vary epsilon=1,2 --trials 2 --out out"
    typed(command)
    whole = saved_rows("out")
    saved = Path("out/sweep.jsonl")
    saved.write_bytes(saved.read_bytes()[:-20])
    typed(command)
    assert (started[4:], saved_rows("out")) == ([(2, 1)], whole)
    typed(f"sweep {TABLE} --vary epsilon=3,2.0,1 --trials 2 --out out")
    assert started[5:] == [(3, 0), (3, 1)]


@pytest.mark.parametrize("change", ["setting", "label", "version", "code"])
@pytest.mark.slow
def test_other_runs_are_neither_mixed_in_nor_lost(typed, started, monkeypatch, change):
    files = {"t.csv": Path("t.csv").read_text(), "mine.py": MECHANISM}
    command = f"sweep {TABLE} --mechanism mine.py:Mine --vary epsilon=1 --trials 1 --out out"
    Path("mine.py").write_text(MECHANISM)
    assert "nothing is proved" in typed(command).out
    first = saved_rows("out")
    with monkeypatch.context() as patch:
        if change == "label":
            Path("t.csv").write_text(files["t.csv"].replace("yes", "no", 1))
        elif change == "code":
            Path("mine.py").write_text(MECHANISM.replace("0.6", "0.65"))
        elif change == "version":
            patch.setattr(plan, "versions", dict)
        assert "leaves out 1 saved run" in typed(command + " --peers 60" * (change == "setting")).err
    for name, text in files.items():
        Path(name).write_text(text)
    typed(command)
    assert (len(started), saved_rows("out")) == (2, first)


@pytest.mark.parametrize("name", ["runs.csv", "sweep.png", "sweep.jsonl"])
def test_a_users_own_file_stays(typed, name):
    Path(name).write_text("mine\n")
    assert name in typed("sweep iris --vary epsilon=1 --out .", status=2).err
    assert Path(name).read_text() == "mine\n"


@pytest.mark.usefixtures("started")
@pytest.mark.slow
def test_a_point_that_does_not_suit_the_data_is_a_row(typed):
    assert "1 of 2 runs" in typed("sweep iris --vary cluster-size=500,20 --trials 1 --out out", status=1).err
    failed, finished = saved_rows("out")
    assert "only 120 peers" in failed["error"]
    assert (failed["peers"], finished["peers"], finished["error"]) == ("", "120", "")


@pytest.mark.slow
def test_rounds_without_a_report_have_no_score():
    done = sweep("t.csv", label="ill", vary={"conditions.leaving": [0, 0.9]}, settings=SMALL, trials=2)
    lost = done.means[1]
    assert [row["accuracy"] for row in done.rows[2:]] == [None, None]
    assert (lost["reported_share"], lost["auc"], lost["round_seconds"]) == (0, None, None)
    assert (lost["accuracy"], lost["auc_runs"], lost["auc_non_private"] > 0.5) == (None, [], True)
    assert repr(done).splitlines()[3].split()[:6] == ["0.9", "-", "0", "of", "2", "-"]
    assert done.changing_defaults == {"mechanism.tolerated_loss": [0.05, 0.25]}
    assert len({axes.get_xlim() for axes in done.figure().axes}) == 1


@pytest.mark.slow
def test_a_lossy_sweep_says_what_is_proved_and_what_else_changes():
    done = sweep("iris", vary={"loss": [0, 0.3], "adversary": ["curious", "malicious"]}, settings=SMALL, trials=2)
    assert [point["epsilon_proved"] for point in done.means] == [True, True, False, True]
    assert ["*" in line for line in repr(done).splitlines()[2:6]] == [False, False, True, False]
    assert set(done.changing_defaults) >= {"exchange.deadlines.join", "exchange.patience"}
    first, second = (row["round_seconds"] for row in done.rows[-2:])
    factor = math.exp(12.7062 * abs(first - second) / (first + second))  # Student's t with one degree of freedom
    assert done.means[-1]["round_seconds_low"] == pytest.approx((first + second) / 2 / factor, rel=1e-4)


@pytest.mark.slow
def test_a_target_does_not_stand_in_for_an_epsilon_that_misses_it():
    with pytest.warns(UserWarning, match="^at some points, "):
        done = sweep("iris", vary={"mechanism.kind": ["uniform_rr", "none"], "epsilon": [1]}, trials=1)
    assert "inf" in repr(done).splitlines()[3]
    assert "With none, some party can see true labels" in repr(done)


@pytest.mark.slow
def test_a_large_grid_fits_on_a_screen_and_warns_once():
    vary = {"cluster_size": [20, 30], "model": ["naive_bayes", "logistic_regression"], "data.test_share": [0.2, 0.3]}
    with pytest.warns(UserWarning, match="mechanism.floor has no effect") as warned:
        done = sweep("iris", vary=vary | {"peers": [90, 100]}, settings={"mechanism.floor": 0.01}, trials=1)
    lines = repr(done).splitlines()
    assert (len(warned), len(lines) <= 22, max(map(len, lines)) <= 80) == (1, True, True)
    assert "all 16 points" in repr(done)


@pytest.mark.slow
def test_users_text_stays_text(typed):
    names = ["=1+1", r"$\x$ 血"]
    table = pd.read_csv("t.csv").rename(columns={"ill": names[0]})
    table.assign(**{names[1]: ["u", "v"] * 50}).to_csv("$_$.csv", index=False)
    typed(f"sweep '$_$.csv' --vary 'data.label={','.join(names)}' --trials 1 --out out")
    assert [row["data.label"] for row in saved_rows("out")] == ["'=1+1", names[1]]
    drawing = Path("out/sweep.svg").read_text(encoding="utf-8")
    assert all(f">{text}" in drawing for text in (*names, "$_$.csv"))


@pytest.mark.processes
@pytest.mark.slow
def test_two_jobs_give_the_same_rows_and_advice():
    arguments = {"label": "ill", "vary": {"loss": [0, 0.2]}, "settings": SMALL, "trials": 2}
    assert sweep("t.csv", jobs=2, **arguments) == sweep("t.csv", **arguments)
    arguments |= {"vary": {"conditions.leaving": [0, 0.4], "peers": [40, 80]}, "engine": "population"}
    arguments["settings"] = {"clusters.size": 20}
    in_batches = sweep("t.csv", jobs=2, **arguments)
    assert (in_batches, len(in_batches.advice)) == (sweep("t.csv", **arguments), 1)


@pytest.mark.processes
@pytest.mark.slow
def test_real_processes_run_one_round_after_another():
    arguments = {"vary": {"epsilon": [1, 2]}, "settings": {"data.peers": 8, "clusters.size": 4}, "trials": 1}
    with pytest.warns(UserWarning, match="one after another"):
        real = sweep("iris", engine="processes", jobs=2, **arguments).rows
    assert [row["accuracy"] for row in real] == [row["accuracy"] for row in sweep("iris", **arguments).rows]
    assert all(row["round_seconds"] > 0 for row in real)
