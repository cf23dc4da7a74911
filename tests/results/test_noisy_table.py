"""``noisy.csv`` has the classes themselves if one is a number, and every command that reads it knows that."""

import csv
import io
import json
import shutil

import numpy as np
import pandas as pd
import pytest

from p2p_labeldp.cli import main
from p2p_labeldp.results import label_cells, noisy_table
from p2p_labeldp.results.result import NoisyReports
from p2p_labeldp.results.statement import verify


@pytest.mark.parametrize(
    ("classes", "cells"),
    [
        (("1", "0"), "1 0"),
        (("5", "4", "-3"), "5 4 -3"),
        (("1.0", "0.0"), "1 0"),
        (("+1", "-1"), "1 -1"),
        (("yes", "no"), "0 1"),
        (("True", "False"), "1 0"),
        (("FALSE", "TRUE"), "0 1"),
        (("1", "0", "(other)"), "1 0 (other)"),
        (("2.5", "1"), "2.5 1"),
        (("-0.5", "1e3"), "-0.5 1e3"),
        (("1", "01"), "1 01"),
        (("1_0", "\N{ARABIC-INDIC DIGIT TWO}"), "0 1"),
        (("9007199254740993", "9007199254740992"), "9007199254740993 9007199254740992"),
        (("1", "=A1", "'=A1", "'90s"), "1 '=A1 ''=A1 '90s"),
    ],
)
def test_an_index_stands_for_a_class_only_if_no_class_is_a_number(classes, cells):
    assert label_cells.cells_of(classes) == cells.split()


def test_a_class_keeps_its_commas_quotes_and_brackets():
    classes = ("1", 'more, or "[many]"', "two\nlines", "a\rb", "größer")
    peers = np.arange(len(classes))
    file = io.BytesIO()
    noisy_table.write(NoisyReports(peers=peers, clusters=peers, features=peers[:, None], labels=peers), classes, file)
    rows = list(csv.reader(io.StringIO(file.getvalue().decode(), newline="")))
    assert rows[1:] == [[str(peer), str(peer), name] for peer, name in enumerate(classes)]


def test_features_of_any_magnitude_are_saved_as_repr_writes_them():
    edges = [0.0, -0.0, 1.0, 1e-4, np.nextafter(1e-4, 0), 1e16, np.nextafter(1e16, 0), 5e-324, np.inf, np.nan]
    values = np.append(edges, np.random.default_rng(0).normal(size=2000) * np.logspace(-8, 20, 2000))
    peers = np.arange(len(values))
    noisy = NoisyReports(peers=peers, clusters=peers, features=values[:, None], labels=peers % 2)
    file = io.BytesIO()
    noisy_table.write(noisy, ("no", "yes"), file)
    expected = [f"{value!r},{peer},{peer % 2}" for peer, value in enumerate(values.tolist())]
    assert file.getvalue().decode().splitlines() == ["x0,cluster,label", *expected]


@pytest.fixture(scope="module")
def saved(tmp_path_factory):
    """Has a run for each of three mechanisms, on a table in which a tenth of the people have the class 1."""
    home = tmp_path_factory.mktemp("numbers")
    age = np.random.default_rng(0).uniform(20, 80, 300).round(1)
    pd.DataFrame({"age": age, "ill": np.arange(300) % 10 == 0}).astype({"ill": int}).to_csv(home / "t.csv", index=False)
    command = ["run", str(home / "t.csv"), "--label", "ill", "--classes", "1,0", "--epsilon", "3", "--seed", "1"]
    for mechanism in ("resampling", "masked_counts", "cluster_rr"):
        assert main([*command, "--engine", "population", "--mechanism", mechanism, "--out", str(home / mechanism)]) == 0
    return home


def statuses(run):
    return {check.name: check.status.value for check in verify(run).checks}


def change_labels(run, change):
    table = pd.read_csv(run / "noisy.csv")
    table.assign(label=change(table["label"])).to_csv(run / "noisy.csv", index=False)


@pytest.mark.slow
@pytest.mark.parametrize("mechanism", ["resampling", "masked_counts", "cluster_rr"])
def test_a_one_means_the_class_one_whatever_the_order_of_the_classes(saved, mechanism, capsys):
    run = saved / mechanism
    labels = pd.read_csv(run / "noisy.csv")["label"]
    assert 0 < labels.mean() < 0.3
    assert statuses(run)["noisy.csv"] == "ok"
    assert verify(run).holds
    capsys.readouterr()
    assert main(["view", str(run), "--as", "learner"]) == 0
    seen = [json.loads(line) for line in capsys.readouterr().out.splitlines()]
    assert sum(one["saw"] in ("report", "vector") for one in seen) == len(labels)


@pytest.mark.slow
@pytest.mark.parametrize("change", [lambda labels: 1 - labels, lambda labels: labels + 2], ids=["swapped", "unknown"])
@pytest.mark.parametrize(
    ("mechanism", "has_columns", "status"),
    [
        ("resampling", True, "failed"),
        ("resampling", False, "failed"),
        ("cluster_rr", True, "failed"),
        ("cluster_rr", False, "not checked"),  # its result has no shares, so no file names the classes
    ],
)
def test_other_numbers_for_the_classes_do_not_pass(saved, tmp_path, change, mechanism, has_columns, status):
    run = shutil.copytree(saved / mechanism, tmp_path / "run")
    if not has_columns:
        (run / "columns.json").unlink()
        assert verify(run).holds
    change_labels(run, change)
    assert statuses(run)["noisy.csv"] == status


@pytest.mark.slow
def test_one_changed_label_fails_even_if_no_file_names_the_classes(saved, tmp_path):
    run = shutil.copytree(saved / "cluster_rr", tmp_path / "run")
    (run / "columns.json").unlink()
    change_labels(run, lambda labels: labels.mask(labels.index == 0, 1 - labels))
    assert statuses(run)["noisy.csv"] == "failed"
    assert main(["view", str(run), "--as", "learner"]) == 2


@pytest.mark.slow
@pytest.mark.parametrize("mechanism", ["resampling", "masked_counts"])
@pytest.mark.parametrize("classes", [("0", "0.5", "1", "2"), ("3", "2", "1", "more, or none")], ids=" ".join)
def test_classes_beside_a_number_are_written_explained_and_verified(tmp_path, classes, mechanism):
    random = np.random.default_rng(0)
    table = {"age": random.uniform(20, 80, 300).round(1), "y": random.choice(classes, 300, p=[0.1, 0.1, 0.7, 0.1])}
    pd.DataFrame(table).to_csv(tmp_path / "t.csv", index=False)
    run, options = tmp_path / "run", f"--label y --epsilon 3 --seed 1 --engine population --mechanism {mechanism}"
    assert main(["run", str(tmp_path / "t.csv"), *options.split(), "--out", str(run)]) == 0
    written = pd.read_csv(run / "noisy.csv", dtype=str)
    assert (set(written["label"]), written["label"].mode()[0]) == (set(classes), "1")
    assert "the class itself" in (run / "README.txt").read_text(encoding="utf-8")
    assert verify(run).holds
    assert main(["view", str(run), "--as", "learner"]) == 0
    written.replace({"label": {"1": "2", "2": "1"}}).to_csv(run / "noisy.csv", index=False)
    assert statuses(run)["noisy.csv"] == "failed"
