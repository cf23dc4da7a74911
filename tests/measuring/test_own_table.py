"""``measure`` takes a user's table, gives its accuracy an interval, and measures the pool of the peers that stay."""

import csv
import json

import numpy as np
import pytest

import p2p_labeldp
from p2p_labeldp.accounting import one_pool
from p2p_labeldp.cli import main
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.measuring.computing import one_size

QUICK = {"sizes": [12], "trials": 2000, "steps": 0, "flip_probability": 0.1}
OPTIONS = ["--sizes", "12", "--trials", "2000", "--steps", "0", "--out", "measured"]


def rows(classes=2, count=150):
    rng = np.random.default_rng(0)
    y = np.arange(count) % classes
    return rng.normal(size=(count, 2)) + 1.5 * y[:, None], y


@pytest.fixture
def table(tmp_path, monkeypatch):
    def write(classes=2):
        lines = [f"{a:.4f};{b:.4f};{a * b:.4f};class {label}" for (a, b), label in zip(*rows(classes), strict=True)]
        (tmp_path / "people.csv").write_text("\n".join(["a;b;extra;kind", *lines]))
        return "people.csv"

    monkeypatch.chdir(tmp_path)
    return write


@pytest.mark.slow
@pytest.mark.usefixtures("without_figure_files")
@pytest.mark.parametrize("named", [["people.csv"], ["--csv", "people.csv"]])
def test_the_command_takes_a_table_with_the_options_of_run(table, named, capsys, tmp_path):
    table()
    given = ["--label", "kind", "--leave-out", "extra", "--separator", ";", "--epsilon", "2"]
    assert main(["measure", *named, *given, *OPTIONS]) == 0
    assert "the AUC (mean of 5 runs, not private) is" in capsys.readouterr().out
    assert main(["measure", *named, *given, *OPTIONS, "--verbose"]) == 0
    printed = capsys.readouterr().out
    assert printed.startswith("people.csv, population engine")
    assert printed.index("AUC   95 % interval  guessing") < printed.index("accuracy   95 % interval  best constant")
    assert "so they are not private" in printed
    with (tmp_path / "measured/measure.csv").open() as file:
        (row,) = csv.DictReader(file)
    assert float(row["epsilon"]) == pytest.approx(2, abs=1e-3)
    assert 0.5 < float(row["accuracy_low"]) < float(row["accuracy"]) < float(row["accuracy_high"])
    assert 0.5 < float(row["auc_low"]) < float(row["auc"]) < float(row["auc_high"])
    digest = json.loads((tmp_path / "measured/measure.jsonl").read_text())["table"]
    assert digest not in printed + str(row)


@pytest.mark.parametrize(
    ("given", "said"),
    [
        ([], "--label: missing"),
        (["--label", "kinds"], "--label: "),
        (["--label", "kind", "--leave-out", "nothing"], "--leave-out: "),
        (["--label", "kind", "--engine", "virtual"], "--label: the labels have 3 classes"),
        (["--label", "kind", "--set", "conditions.leaving=0.2"], "--label: the labels have 3 classes"),
    ],
)
def test_an_error_names_the_option_and_leaves_no_directory(table, given, said, capsys, tmp_path):
    assert main(["measure", table(classes=3), *given, *OPTIONS]) == 2
    assert said in capsys.readouterr().err
    assert not (tmp_path / "measured").exists()


@pytest.mark.slow
def test_three_classes_have_two_bounds_and_an_accuracy_with_its_interval():
    X, y = rows(classes=3)
    found = p2p_labeldp.measure(X=X, y=y, **QUICK)
    (row,) = found.rows
    assert 0 < row.epsilon_lower < row.epsilon <= row.local_epsilon == pytest.approx(np.log(18))
    assert (row.verdict, row.classes, row.auc, row.epsilon_measured) == ("pass", 3, None, None)
    assert row.accuracy_low < row.accuracy < row.accuracy_high
    assert "at most" in str(found)
    assert "exact" not in str(found) + str([text.get_text() for text in found.figure().legends[0].get_texts()])


@pytest.mark.slow
@pytest.mark.usefixtures("two_accuracy_runs")
def test_saved_rows_are_reused_only_for_the_same_arrays(tmp_path, monkeypatch, request):
    monkeypatch.setattr("p2p_labeldp.reports.plots.FORMATS", ("png",))
    X, y = rows()
    first = p2p_labeldp.measure(X=X, y=y, out=tmp_path, **QUICK)
    assert (tmp_path / "measure.png").exists()
    request.getfixturevalue("without_figure_files")
    assert p2p_labeldp.measure(X=X, y=np.roll(y, 75) * (y < 1), out=tmp_path, **QUICK).rows != first.rows
    monkeypatch.setattr(one_size, "_cluster_audit", None)  # measuring again would fail
    assert p2p_labeldp.measure(X=X, y=y, out=tmp_path, **QUICK).rows == first.rows


@pytest.mark.slow
def test_a_result_prints_its_table_and_its_figure_has_error_bars_and_a_whole_legend():
    X, y = rows()
    found = p2p_labeldp.measure(X=X, y=y, **QUICK | {"steps": 20_000})
    (row,), figure = found.rows, found.figure()
    assert f"{row.auc:.3f}" in str(found).splitlines()[1]
    figure.draw_without_rendering()
    legend = figure.legends[0].get_window_extent()
    assert 0 <= legend.x0 < legend.x1 <= figure.bbox.width
    bars = {axis.get_ylabel(): axis.collections[0].get_segments()[0][:, 1] for axis in figure.axes}
    assert bars["held-out accuracy"] == pytest.approx([row.accuracy_low, row.accuracy_high])
    assert bars["held-out AUC"] == pytest.approx([row.auc_low, row.auc_high])


@pytest.mark.slow
@pytest.mark.parametrize("engine", [{}, {"engine": "virtual", "peers": 72}])
def test_with_peers_that_leave_epsilon_is_that_of_the_pool(engine):
    X, y = rows()
    given = {"sizes": [12], "epsilon": 1, "steps": 0, "settings": {"conditions.leaving": 0.25}}
    found = p2p_labeldp.measure(X=X, y=y, **given, **engine)
    (row,) = found.rows
    assert (row.pool, row.verdict) == (9, "pass")
    exact = one_pool.epsilon(cluster_size=12, pool=9, flip_probability=row.flip_probability, delta=1 / 144)
    assert row.epsilon == exact <= 1
    assert str(found).split()[:2] == ["size", "pool"]


def test_peers_cannot_leave_another_mechanism():
    with pytest.raises(ConfigurationError, match=r"conditions\.leaving: 0.2 given, .* needs mechanism.kind resampling"):
        p2p_labeldp.measure(mechanism="uniform_rr", settings={"conditions.leaving": 0.2})
