"""``noisy.csv`` has classes that are whole numbers as themselves, and every command that reads it knows that."""

import io
import json
import shutil

import numpy as np
import pandas as pd
import pytest

from p2p_labeldp.cli import main
from p2p_labeldp.results import class_numbers, noisy_table
from p2p_labeldp.results.result import NoisyReports
from p2p_labeldp.results.statement import verify


@pytest.mark.parametrize(
    ("classes", "numbers"),
    [
        (("1", "0"), [1, 0]),
        (("5", "4", "-3"), [5, 4, -3]),
        (("1.0", "0.0"), [1, 0]),
        (("+1", "-1"), [1, -1]),
        (("yes", "no"), [0, 1]),
        (("1", "0", "(other)"), [0, 1, 2]),
        (("2.5", "1"), [0, 1]),
        (("1", "01"), [0, 1]),
        (("1_0", "\N{ARABIC-INDIC DIGIT TWO}"), [0, 1]),
        (("9007199254740993", "9007199254740992"), [0, 1]),
    ],
)
def test_only_different_whole_numbers_stand_for_themselves(classes, numbers):
    assert class_numbers.label_numbers(classes) == numbers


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
