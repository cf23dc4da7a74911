"""``measure`` prints a table or JSON, saves rows, table and figure, and continues after an interruption."""

import csv
import json
from pathlib import Path

import pytest
from support.commands.printed_output import replacing

from p2p_labeldp import measure
from p2p_labeldp.cli import main
from p2p_labeldp.measuring.computing import one_size

QUICK = [
    "breast-cancer", "--set", "data.peers=100", "--set", "mechanism.flip_probability=0.1",
    "--sizes", "8,16", "--trials", "400", "--seed", "5", "--steps", "0",
]  # fmt: skip
FILES = ["measure-overview.png", "measure-overview.svg", "measure-settings.txt"]
FILES += ["measure.csv", "measure.jsonl", "measure.pdf", "measure.png", "measure.svg"]


def told(capsys, path, *arguments):
    assert main(replacing(["measure", *QUICK, "--out", str(path)], arguments)) == 0
    return capsys.readouterr()


@pytest.mark.slow
def test_directory_gets_rows_table_and_figure_and_the_table_is_printed(capsys, tmp_path):
    out, err = told(capsys, tmp_path / "new" / "one", "--verbose")
    assert sorted(path.name for path in (tmp_path / "new" / "one").iterdir()) == FILES
    lines = out.splitlines()
    assert lines[0] == "breast-cancer, population engine, 400 trials each, confidence 0.99, seed 5"
    assert lines[2].split()[:8] == ["size", "flip", "delta", "measured", "99", "%", "interval", "exact"]
    assert [line.split()[0] for line in lines[3:5]] == ["8", "16"]
    assert lines[3].split()[5] == "0.872"  # 0.87125, rounded up
    assert "at least: lower bound" in out
    assert "follows the protocol" in out
    assert "- size 8, 16: no interval: umbrella sampling is turned off by 0 steps" in lines
    assert err.splitlines()[0] == "sizes: 2, 400 trials each"
    with (tmp_path / "new" / "one" / "measure.csv").open(newline="") as file:
        rows = list(csv.DictReader(file))
    kept = [json.loads(line) for line in (tmp_path / "new" / "one" / "measure.jsonl").read_text().splitlines()]
    for row in kept:
        del row["accuracy_runs"], row["split_sizes"], row["auc_runs"], row["lost_cluster_share"]
        del row["mate_epsilon"], row["mate_delta"]
    assert [{key: "" if value is None else str(value) for key, value in row.items()} for row in kept] == rows


@pytest.mark.slow
@pytest.mark.usefixtures("without_figure_files", "two_accuracy_runs")
def test_second_command_continues_where_the_first_ended(capsys, tmp_path):
    told(capsys, tmp_path)
    before = (tmp_path / "measure.jsonl").read_text()
    _, err = told(capsys, tmp_path, "--sizes", "8,16,4")
    assert err.splitlines()[0] == "sizes: 3, 400 trials each, 8, 16 measured already"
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
@pytest.mark.parametrize(
    ("choice", "takes_steps"),
    [((), True), (("--mechanism", "uniform_rr"), False), (("--set", "data.name=iris"), False)],
)
def test_steps_that_no_audit_needs_are_not_ignored_in_silence(capsys, tmp_path, choice, takes_steps):
    asked = ["breast-cancer", "--sizes", "8", "--trials", "400", "--steps", "20000", "--json", "--out", str(tmp_path)]
    assert main(["measure", *asked, *choice]) == 0
    out, err = capsys.readouterr()
    assert (json.loads(out)["rows"][0]["method"] == "umbrella_sampling") == takes_steps
    assert ("--steps has no effect here" in err) != takes_steps


@pytest.mark.slow
@pytest.mark.usefixtures("without_figure_files", "two_accuracy_runs")
def test_lower_bounds_are_rounded_down_and_upper_bounds_up(capsys, tmp_path):
    asked = ["--quiet", "--sizes", "8", "--steps", "20000"]
    (row,) = json.loads(told(capsys, tmp_path, "--json", *asked).out)["rows"]
    lines = told(capsys, tmp_path, *asked, "--verbose").out.splitlines()
    measured, low, high, exact, lower = map(float, lines[3].replace(" to ", " ").split()[3:8])
    assert measured == round(row["epsilon_measured"], 3)
    for shown, name in ((low, "epsilon_measured_low"), (lower, "epsilon_lower")):
        assert row[name] - 0.001 < shown <= row[name]
    for shown, name in ((high, "epsilon_measured_high"), (exact, "epsilon"), (lines[6].split()[4], "shuffle_epsilon")):
        assert row[name] <= float(shown) < row[name] + 0.001
    assert "- measured: epsilon of the best attack found, by umbrella sampling; not a guarantee" in lines


@pytest.mark.slow
@pytest.mark.usefixtures("without_figure_files")
def test_with_a_target_the_output_says_first_how_to_see_epsilon_fall(capsys, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert main(["measure", "--sizes", "500", "--trials", "100", "--steps", "0", "--out", "flat"]) == 0
    out, err = capsys.readouterr()
    note, command, *_ = err.splitlines()
    assert note.startswith("note: epsilon is fixed at 1, so the figure will show a flat epsilon")
    assert "use --flip 0.1" in note
    assert command.endswith(" measure cluster-sizes --out sizes")
    assert f"Saved    {Path('flat', 'measure-overview.png')}, and more in measure.png and measure.csv." in out


@pytest.fixture
def _ctrl_c_at_size_16(monkeypatch, two_accuracy_runs):
    planned_flip = one_size.planned_flip

    def interrupted(config, size, classes):
        if size == 16:
            raise KeyboardInterrupt
        return planned_flip(config, size, classes)

    monkeypatch.setattr(one_size, "planned_flip", interrupted)


@pytest.mark.slow
@pytest.mark.usefixtures("_ctrl_c_at_size_16")
def test_ctrl_c_leaves_the_table_and_the_figures_of_the_finished_sizes(capsys, tmp_path):
    assert main(["measure", *QUICK, "--out", str(tmp_path)]) == 130
    out, err = capsys.readouterr()
    assert "size 8 done: delta 1.57e-2, exact 0.872, " in err
    assert "the files have only size 8;" in err
    assert " 8  1.57e-2  0.872 " in out
    assert sorted(path.name for path in tmp_path.iterdir()) == FILES


@pytest.mark.slow
@pytest.mark.usefixtures("_ctrl_c_at_size_16", "without_figure_files")
def test_ctrl_c_gives_a_program_no_result_but_leaves_the_table(capsys, tmp_path):
    assert main(["measure", *QUICK, "--json", "--out", str(tmp_path / "command")]) == 130
    assert capsys.readouterr().out == ""
    with pytest.raises(KeyboardInterrupt):
        measure("iris", sizes=[8, 16], trials=100, steps=0, out=tmp_path / "python")
    assert len(list(tmp_path.glob("*/measure.csv"))) == 2


class SweepBeganError(Exception):
    """Carries the settings and sizes of a sweep, which is not run."""


@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        (["cluster-sizes"], (0.1, [8, 32, 128, 512], 20_000, 60_000)),
        (["cluster-sizes", "--sizes", "9", "--trials", "50", "--steps", "0"], (0.1, [9], 50, 0)),
        (["cluster-sizes", "--engine", "virtual", "--sizes", "8"], (0.1, [8], None, 60_000)),
        ([], (None, [8, 16, 32, 64, 128, 256, 512, 1024], None, 300_000)),
    ],
)
def test_only_the_quick_configuration_has_other_defaults(tmp_path, monkeypatch, arguments, expected):
    def sweep(settings, *, sizes, **_others):
        raise SweepBeganError(settings.config.mechanism.flip_probability, sizes, settings.trials, settings.steps)

    monkeypatch.setattr("p2p_labeldp.measuring.computing.all_sizes.sweep", sweep)
    with pytest.raises(SweepBeganError) as began:
        main(["measure", *arguments, "--out", str(tmp_path)])
    assert began.value.args == expected


@pytest.mark.slow
@pytest.mark.usefixtures("without_figure_files")
def test_runs_with_a_single_cluster_are_counted_and_named(capsys, tmp_path):
    lines = told(
        capsys, tmp_path, "--sizes", "8,60", "--verbose"
    ).out.splitlines()  # 100 peers fill only one cluster of 60
    with (tmp_path / "measure.csv").open(newline="") as file:
        assert [row["single_cluster_runs"] for row in csv.DictReader(file)] == ["0", "5"]
    assert [line.partition(",")[0] for line in lines if "single cluster" in line] == [
        "- size 60: 5 of the 5 runs had a single cluster"
    ]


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
    assert main(replacing(["measure", *QUICK, "--out", str(tmp_path / "new")], arguments)) == 2
    out, err = capsys.readouterr()
    assert out == ""
    assert err.startswith(f"p2p-labeldp: {line}")
    assert err.count("\n") == 1
    assert not (tmp_path / "new").exists()


def test_missing_directory_option_is_wrong_usage(capsys):
    assert main(["measure", *QUICK]) == 2
    assert capsys.readouterr().err == "p2p-labeldp: Missing option '--out'; see p2p-labeldp measure --help\n"


@pytest.mark.slow
def test_the_answer_is_printed_if_no_figure_can_be_drawn(capsys, monkeypatch, tmp_path):
    def fail(*_, **__):
        raise RuntimeError("latex could\nnot be found")

    monkeypatch.setattr("p2p_labeldp.measuring.output.figure_layout.bands_against_size", fail)
    out, err = told(capsys, tmp_path, "--sizes", "8")
    assert "warning: the figures could not be drawn (latex could not be found)" in err
    assert "measure.csv has the numbers" in out
    assert "measure.png" not in out


@pytest.mark.slow
@pytest.mark.usefixtures("without_figure_files", "two_accuracy_runs")
def test_a_table_that_cannot_be_written_does_not_cost_the_answer(capsys, tmp_path):
    told(capsys, tmp_path, "--sizes", "8")
    (tmp_path / "measure.csv").unlink()
    (tmp_path / "measure.csv").mkdir()
    assert main(["measure", *QUICK, "--out", str(tmp_path)]) == 1
    out, err = capsys.readouterr()
    assert " 8  1.57e-2  0.872 " in out
    assert "Saved" not in out
    assert "the finished sizes are saved" in err
    assert "measure.csv' can't be written" in err
    assert not list(tmp_path.glob(".*.partial"))


@pytest.mark.slow
@pytest.mark.usefixtures("without_figure_files", "two_accuracy_runs")
def test_the_directory_says_what_was_measured_and_other_commands_recognise_it(capsys, tmp_path):
    told(capsys, tmp_path, "--sizes", "8")
    told(capsys, tmp_path, "--sizes", "8,16")
    _, latest, earlier = (tmp_path / "measure-settings.txt").read_text(encoding="utf-8").split("\n\n")
    assert latest.startswith("command    p2p-labeldp measure breast-cancer ")
    assert {"data       breast-cancer", "sizes      8, 16", "fixed      data.peers = 100"} <= set(latest.splitlines())
    assert "sizes      8" in earlier.splitlines()
    assert main(["verify", str(tmp_path)]) == 2
    assert "holds a measurement, and not a saved run; see measure.csv for its results" in capsys.readouterr().err
