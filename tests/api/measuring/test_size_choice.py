"""The suggested cluster size follows from paired runs, and its sentence claims no more than they show."""

from pathlib import Path

import numpy as np
import pytest
from msgspec.structs import replace

from p2p_labeldp import measure
from p2p_labeldp.api.comparing.confidence_interval import interval
from p2p_labeldp.api.measuring import model_quality
from p2p_labeldp.api.measuring.row import from_line, plain, to_line
from p2p_labeldp.api.measuring.size_choice import choose
from p2p_labeldp.cli import main
from p2p_labeldp.experiment import run_round

STORED = Path(__file__).parents[2] / "compatibility/stored-0.10.0/measure/measure.jsonl"
OLD = from_line(STORED.read_bytes().splitlines()[0])
RUNS = np.array([0.75, 0.8, 0.85, 0.8, 0.8])
NOISE = np.array([0.01, -0.01, 0, 0.01, -0.01])


def row(size, runs=RUNS, **changes):
    runs = tuple(map(float, runs))
    low, high = interval(runs, held_out=100, trained_on=400)
    fields = {"accuracy": float(np.mean(runs)), "accuracy_low": low, "accuracy_high": high, "accuracy_majority": 0.5}
    fields |= {"accuracy_runs": runs, "split_sizes": (400, 100), "single_cluster_runs": 0, "auc_low": None}
    return replace(OLD, cluster_size=size, **fields | changes)


CASES = {
    # 2.776 * sqrt(1/5 + 1/4) * 0.01 + 1/100 = 0.0286
    "no loss": ([row(16, RUNS + NOISE), row(8)], 16, "is shown, but one of 0.029 could have been missed"),
    "overlapping intervals": ([row(8), row(16, RUNS + NOISE - 0.04)], 8, "less accurate than size 8, by up to 0.069"),
    "a row without runs": (
        [row(8, accuracy_runs=None), row(16, RUNS - 0.04)],
        16,
        "unpaired intervals, but one of 0.172",
    ),
    "a peak": ([row(8), row(16, RUNS + 0.1), row(32)], 16, "up to 16,"),
    "a dip": ([row(8), row(16), row(32, RUNS - 0.3), row(64)], 16, "up to 16,"),
    "equal runs": ([row(8), row(16)], 16, "one of 0.010"),
    "erratic models": ([row(8), row(16), row(32, [0.2, 0.9, 0.3, 0.9, 0.5])], 16, "up to 16,"),
    "one cluster": ([row(8), row(16), row(32, single_cluster_runs=1)], 16, "up to 16,"),
    "one cluster of another mechanism": ([row(8), row(16, single_cluster_runs=5, flip_probability=None)], 16, "to 16,"),
    "constants": ([row(8, RUNS - 0.3), row(16, RUNS - 0.3)], 16, "no size is shown to beat the best constant"),
    "a rare class": ([row(8, accuracy_majority=0.9, auc_low=0.7)], 8, "an AUC is above chance"),
    "one size, given twice": ([row(8), row(8)], 8, "only size 8 has an accuracy"),
}


@pytest.mark.parametrize(("rows", "size", "words"), CASES.values(), ids=CASES)
def test_the_size_and_its_reason(rows, size, words):
    chosen, reason = choose(rows)
    assert chosen.cluster_size == size
    assert words in reason


@pytest.mark.slow
def test_a_single_run_gives_no_accuracy_and_no_claim(monkeypatch):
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
        assert "size 32 up to 128, no loss of accuracy is shown," in text
    assert "run breast-cancer --cluster-size 128 " in out
