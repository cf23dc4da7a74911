"""``measure`` prints a table or JSON, saves rows, table and figure, and continues after an interruption."""

import csv
import json

import pytest

from p2p_labeldp.cli import main

QUICK = [
    "breast-cancer", "--set", "data.peers=100", "--set", "mechanism.flip_probability=0.1",
    "--sizes", "8,16", "--trials", "400", "--seed", "5", "--steps", "0",
]  # fmt: skip
FILES = ["measure.csv", "measure.jsonl", "measure.pdf", "measure.png", "measure.svg"]


def told(capsys, path, *arguments):
    assert main(["measure", *QUICK, "--out", str(path), *arguments]) == 0
    return capsys.readouterr()


@pytest.mark.slow
def test_directory_gets_rows_table_and_figure_and_the_table_is_printed(capsys, tmp_path):
    out, err = told(capsys, tmp_path / "new" / "one")
    assert sorted(path.name for path in (tmp_path / "new" / "one").iterdir()) == FILES
    lines = out.splitlines()
    assert lines[0] == "breast-cancer, population engine, 400 trials each, confidence 0.99, seed 5"
    assert lines[2].split()[:8] == ["size", "flip", "delta", "measured", "99", "%", "interval", "exact"]
    assert [line.split()[0] for line in lines[3:5]] == ["8", "16"]
    assert lines[3].split()[5] == "0.872"  # 0.87125, rounded up
    assert "at least: lower bound" in out
    assert "follows the protocol" in out
    assert lines[-1] == "size 8, 16: no interval: umbrella sampling is turned off by 0 steps"
    assert err.splitlines()[0] == "sizes: 2, 400 trials each"
    assert len(err.splitlines()) == 3
    with (tmp_path / "new" / "one" / "measure.csv").open(newline="") as file:
        rows = list(csv.DictReader(file))
    kept = [json.loads(line) for line in (tmp_path / "new" / "one" / "measure.jsonl").read_text().splitlines()]
    assert [{key: "" if value is None else str(value) for key, value in row.items()} for row in kept[::-1]] == rows


@pytest.mark.slow
@pytest.mark.usefixtures("without_figure_files", "two_accuracy_runs")
def test_second_command_continues_where_the_first_ended(capsys, tmp_path):
    told(capsys, tmp_path)
    before = (tmp_path / "measure.jsonl").read_text()
    _, err = told(capsys, tmp_path, "--sizes", "8,16,4")
    assert err.splitlines()[0] == "sizes: 3, 400 trials each, 8, 16 measured already"
    assert len(err.splitlines()) == 2
    after = (tmp_path / "measure.jsonl").read_text()
    assert after.startswith(before)
    assert after.count("\n") == 3


@pytest.mark.slow
@pytest.mark.usefixtures("without_figure_files", "two_accuracy_runs")
def test_stdout_has_only_the_json_object(capsys, tmp_path):
    out, err = told(capsys, tmp_path, "--json", "--quiet")
    assert err == ""
    assert out.count("\n") == 1
    rows = json.loads(out)["rows"]
    assert [row["cluster_size"] for row in rows] == [8, 16]
    assert {"epsilon", "epsilon_lower", "local_epsilon", "shuffle_epsilon", "paper_epsilon", "verdict", "accuracy",
            "delta", "confidence", "mate_epsilon", "config_hash", "seed", "version"} <= set(rows[0])  # fmt: skip
    assert rows[0]["paper_epsilon"] == "inf"


@pytest.mark.slow
@pytest.mark.usefixtures("without_figure_files", "two_accuracy_runs")
def test_lower_bounds_are_rounded_down_and_upper_bounds_up(capsys, tmp_path):
    asked = ["--quiet", "--sizes", "8", "--steps", "20000"]
    (row,) = json.loads(told(capsys, tmp_path, "--json", *asked).out)["rows"]
    lines = told(capsys, tmp_path, *asked).out.splitlines()
    measured, low, high, exact, lower = map(float, lines[3].replace(" to ", " ").split()[3:8])
    assert measured == round(row["epsilon_measured"], 3)
    for shown, name in ((low, "epsilon_measured_low"), (lower, "epsilon_lower")):
        assert row[name] - 0.001 < shown <= row[name]
    for shown, name in ((high, "epsilon_measured_high"), (exact, "epsilon"), (lines[6].split()[1], "shuffle_epsilon")):
        assert row[name] <= float(shown) < row[name] + 0.001
    assert "measured: epsilon of the best attack found, by umbrella sampling; not a guarantee" in lines


@pytest.mark.slow
@pytest.mark.usefixtures("without_figure_files")
def test_with_a_target_the_output_says_how_to_see_epsilon_fall(capsys, tmp_path):
    assert main(["measure", "--sizes", "500", "--trials", "100", "--steps", "0", "--out", str(tmp_path)]) == 0
    assert "p2p-labeldp measure --set mechanism.flip_probability=0.1" in capsys.readouterr().out.splitlines()[-1]


@pytest.mark.parametrize(
    ("arguments", "line"),
    [
        (["--sizes", "8,x"], "--sizes: '8,x' given; whole numbers"),
        (["--sizes", ""], "--sizes: '' given; whole numbers"),
        (["--sizes", "1"], "--sizes: 1 given; each size must be from 2 to 1000000"),
        (["--trials", "1"], "--trials: 1 given"),
        (["--jobs", "0"], "--jobs: 0 given"),
        (["--seed", "-1"], "--seed: -1 given"),
        (["--confidence", "nan"], "--confidence: nan given"),
        (["--set", "exchange.kind=permute"], "exchange.kind: 'permute' given"),
        (["--set", "mechanism.flip_probability=0.6"], "mechanism.flip_probability: 0.6 given"),
    ],
)
def test_bad_input_is_one_line_and_leaves_no_directory(capsys, tmp_path, arguments, line):
    assert main(["measure", *QUICK, "--out", str(tmp_path / "new"), *arguments]) == 2
    out, err = capsys.readouterr()
    assert out == ""
    assert err.startswith(f"p2p-labeldp: {line}")
    assert err.count("\n") == 1
    assert not (tmp_path / "new").exists()


def test_missing_directory_option_is_wrong_usage(capsys):
    assert main(["measure", *QUICK]) == 2
    assert capsys.readouterr().err == "p2p-labeldp: Missing option '--out'; see p2p-labeldp measure --help\n"
