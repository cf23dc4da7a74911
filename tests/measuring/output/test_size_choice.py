"""The suggested cluster size follows from paired runs, and its sentence claims no more than they show."""

from pathlib import Path

import numpy as np
import pytest
from msgspec.structs import replace

from p2p_labeldp import measure
from p2p_labeldp.cli import main
from p2p_labeldp.experiment import run_round
from p2p_labeldp.measuring.computing import model_quality
from p2p_labeldp.measuring.output.size_choice import choose
from p2p_labeldp.measuring.row import from_line, plain, to_line
from p2p_labeldp.series.confidence_interval import interval

STORED = Path(__file__).parents[2] / "compatibility/stored-0.10.0/measure/measure.jsonl"
OLD = from_line(STORED.read_bytes().splitlines()[0])
RUNS = np.array([0.75, 0.8, 0.85, 0.8, 0.8])
NOISE = np.array([0.01, -0.01, 0, 0.01, -0.01])


def row(size, runs=RUNS, **changes):
    runs = tuple(map(float, runs))
    low, high = interval(runs, held_out=100, trained_on=400)
    fields = {"accuracy": float(np.mean(runs)), "accuracy_low": low, "accuracy_high": high, "accuracy_majority": 0.5}
    fields |= {"accuracy_runs": runs, "split_sizes": (400, 100), "single_cluster_runs": 0, "auc_low": None}
    fields |= {"accuracy_cluster_size": size}
    return replace(OLD, cluster_size=size, **fields | changes)


def with_auc(size, runs):
    """Returns a row of a user's table with a rare class, whose accuracy is below that of the best constant."""
    like = row(size, runs)
    auc = {"auc": like.accuracy, "auc_low": like.accuracy_low, "auc_high": like.accuracy_high}
    return row(size, accuracy_majority=0.95, table="digest", learner_method="risk", auc_runs=like.accuracy_runs, **auc)


CASES = {
    # 2.776 * sqrt(1/5 + 1/4) * 0.01 + 1/100 = 0.0286
    "no loss": ([row(16, RUNS + NOISE), row(8)], 16, "those of 16 may lose up to 0.029"),
    "overlapping intervals": ([row(8), row(16, RUNS + NOISE - 0.04)], 8, "clusters, those of 16 clearly lose"),
    "a row without runs": (
        [row(8, accuracy_runs=None), row(16, RUNS - 0.04)],
        16,
        "(unpaired runs), those of 16 may lose up to 0.172",
    ),
    "a peak": ([row(8), row(16, RUNS + 0.1), row(32)], 16, "16 do better, and those of 32 clearly lose"),
    "a dip": ([row(8), row(16), row(32, RUNS - 0.3), row(64)], 16, "those of 32 clearly lose"),
    "equal runs": ([row(8), row(16)], 16, "up to 0.010"),
    "erratic models": ([row(8), row(16), row(32, [0.2, 0.9, 0.3, 0.9, 0.5])], 16, "of 16 may lose"),
    "one cluster": ([row(8), row(16), row(32, single_cluster_runs=1)], 16, "of 16 may lose"),
    "one cluster of another mechanism": (
        [row(8), row(16, single_cluster_runs=5, flip_probability=None, mate_delta=None)],
        16,
        "16 may",
    ),
    "constants": ([row(8, RUNS - 0.3), row(16, RUNS - 0.3)], 16, "no size is shown to beat the best constant"),
    "a rare class": ([with_auc(8, RUNS), with_auc(16, RUNS), with_auc(32, RUNS - 0.1)], 16, "of 32 clearly lose"),
    "an AUC of chance": ([with_auc(8, RUNS - 0.3)], 8, "no size is shown to beat guessing"),
    "larger clusters": ([row(8), row(512, RUNS - 0.1, accuracy_cluster_size=718.5)], 8, "of 718 clearly lose"),
    "the same clusters": (
        [row(160, accuracy_cluster_size=227), row(200, accuracy_cluster_size=227)],
        200,
        "of 227 have",
    ),
    "runs without a model": ([row(8), row(16), row(32, RUNS[:3] + 0.1, runs_without_model=2)], 16, "of 16 may lose"),
    "one size, given twice": ([row(8), row(8)], 8, "only clusters of 8 have a score"),
}


@pytest.mark.parametrize(("rows", "size", "words"), CASES.values(), ids=CASES)
def test_the_size_and_its_reason(rows, size, words):
    chosen, reason = choose(rows)
    assert chosen.cluster_size == size
    assert words in reason


@pytest.mark.slow
def test_a_single_run_gives_no_interval_and_no_claim(monkeypatch):
    monkeypatch.setattr(model_quality, "ACCURACY_ROUNDS", 1)
    rows = measure("iris", sizes=[8, 16], trials=100, steps=0).rows
    assert choose(rows) == (rows[1], "")


def test_the_runs_are_saved_but_are_no_columns():
    assert from_line(to_line(row(8))) == row(8)
    assert not {"accuracy_runs", "split_sizes"} & set(plain(row(8)))


@pytest.mark.slow
@pytest.mark.usefixtures("two_accuracy_runs")
@pytest.mark.parametrize("data", [("iris",), (np.random.default_rng(0).random((60, 2)), np.arange(60) % 2)])
def test_the_runs_of_all_sizes_hold_out_the_same_rows(monkeypatch, data):
    splits = []
    play = run_round.play

    def recorded(prepared, progress):
        splits.append(prepared.split.test_features.tobytes())
        return play(prepared, progress)

    monkeypatch.setattr(run_round, "play", recorded)
    measure(*data, sizes=[8, 16], trials=100, steps=0)
    assert splits[:2] == splits[2:]
    assert splits[0] != splits[1]


@pytest.mark.slow
@pytest.mark.usefixtures("without_figure_files")
def test_the_command_and_python_say_the_same_and_the_run_has_that_size(capsys, tmp_path):
    found = measure("breast-cancer", sizes=[32, 64, 128], trials=100, steps=0, out=tmp_path)
    assert main(["measure", "--sizes", "32,64,128", "--trials", "100", "--steps", "0", "--out", str(tmp_path)]) == 0
    out = capsys.readouterr().out
    for text in (out, repr(found), found._repr_html_()):
        assert f"those of {int(found.rows[-1].accuracy_cluster_size)} may lose up to 0." in text
    assert "run breast-cancer --cluster-size 128 " in out
