"""Labels that are ranges of one number get a warning, or a note if the ranges are not exact."""

import itertools
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from sklearn import datasets

from p2p_labeldp import release_labels
from p2p_labeldp.cli.app import main
from p2p_labeldp.data.user_tables.disclosure.disclosure_warnings import disclosures
from p2p_labeldp.data.user_tables.disclosure.label_ranges import most_right, telling_ranges
from p2p_labeldp.errors import PrivacyError

LIMITS = [25, 30]


def bmi_of(rows, seed=0):
    return np.random.default_rng(seed).normal(27, 5, rows).round(1)


def sentences(labels, **columns):
    names = tuple(name.replace("_", " ") for name in columns)
    return disclosures(np.column_stack([*columns.values()]).astype(float), names, np.asarray(labels, dtype=np.uint8))


@pytest.mark.medium
def test_the_best_ranges_agree_with_enumeration():
    rng = np.random.default_rng(0)
    for _ in range(40):
        ranks = np.unique(rng.integers(7, size=16), return_inverse=True)[1]
        labels = rng.integers(3, size=16)
        expected = []
        for limits in range(4):
            choices = itertools.combinations_with_replacement(range(8), limits)
            tables = (np.bincount(3 * np.digitize(ranks, cuts) + labels, minlength=12) for cuts in choices)
            expected.append(max(table.reshape(4, 3).max(axis=1).sum() for table in tables))
        assert list(most_right(ranks, labels, 4)) == expected


@pytest.mark.medium
@pytest.mark.parametrize("rows", [40, 120, 2000])
@pytest.mark.parametrize(
    ("limits", "classes"),
    [([25], [0, 1]), (LIMITS, [2, 0, 1]), ([22, 31], [1, 0, 1]), ([18.5, 25, 30, 35], [0, 1, 2, 3, 4])],
    ids=["two classes", "three classes", "both ends", "five classes"],
)
def test_exact_ranges_always_get_a_warning(rows, limits, classes):
    for seed in range(5):
        bmi = bmi_of(rows, seed)
        result = sentences(np.take(classes, np.digitize(bmi, limits)), bmi=bmi, age=bmi_of(rows, seed + 99))
        [warning] = result.sentences.values()
        assert warning == "'bmi' alone reveals the label of 100% of the rows"
        assert result.notes == []


def test_gaps_do_not_hide_the_ranges():
    bmi = bmi_of(400)
    labels = np.digitize(bmi, LIMITS)
    gaps = np.arange(400) % 4 == 0
    for columns in ({"bmi": np.where(gaps, np.nan, bmi)}, {"bmi": np.where(gaps, 27, bmi), "bmi_missing": gaps}):
        assert "100% of the rows in which it has a value" in sentences(labels, **columns).sentences[("bmi",)]


def test_only_the_strongest_column_with_inexact_ranges_gets_a_note():
    bmi = bmi_of(1000)
    labels = np.digitize(bmi, LIMITS)
    of_another_class = np.where(labels, 21, 31) + np.random.default_rng(1).uniform(0, 3, 1000).round(1)
    misplaced = {every: np.where(np.arange(1000) % every, bmi, of_another_class) for every in (12, 20, 14)}
    result = sentences(labels, a=misplaced[12], b=misplaced[20], c=misplaced[14])
    [note] = result.notes
    assert note.startswith("ranges of 'b' give the label of 95% of the rows:")
    assert result.sentences == {}


@pytest.mark.parametrize("limit", [27, 36], ids=["even classes", "nine in ten have one class"])
def test_a_risk_factor_gets_neither_warning_nor_note(limit):
    bmi = bmi_of(2000)
    result = sentences(bmi + np.random.default_rng(1).normal(0, 4, 2000) > limit, bmi=bmi)
    assert (result.sentences, result.notes) == ({}, [])


def test_a_strong_test_for_a_rare_class_gets_only_a_note():
    marker = bmi_of(4000)
    result = sentences(marker + np.random.default_rng(1).normal(0, 1.5, 4000) > 36, marker=marker)
    assert (len(result.sentences), len(result.notes)) == (0, 1)


def test_further_ranges_do_not_pick_single_rows_out_of_an_overlap():
    labels = np.repeat([0, 1, 2], 20)
    labels[[17, 42]] = 1
    result = sentences(labels, length=np.arange(60) / 7)
    assert result.sentences == {}
    assert "97% of the rows" in result.notes[0]


@pytest.mark.medium
def test_few_random_labels_are_not_fitted_by_one_of_many_columns():
    """The bound is 1e-3 for each of the five tables, so this fails with a probability below 0.005."""
    rng = np.random.default_rng(0)
    names = tuple(map(str, range(400)))
    for cases in (2, 3, 4, 6, 10):
        assert not list(telling_ranges(rng.random((20, 400)), names, 1 * (np.arange(20) < cases)))


def test_python_refuses_exact_ranges_and_is_quiet_about_a_good_measurement():
    bmi = bmi_of(120)
    with pytest.raises(PrivacyError, match="'bmi' alone reveals"):
        release_labels(pd.DataFrame({"bmi": bmi, "age": np.arange(120) * 7 % 121}), np.digitize(bmi, LIMITS))
    X, y = datasets.load_breast_cancer(return_X_y=True)
    assert disclosures(X, tuple(map(str, range(30))), y).sentences == {}


@pytest.mark.slow
def test_commands_print_the_note_and_no_file_shows_that_there_was_one(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    bmi = bmi_of(300)
    labels = np.digitize(bmi + np.random.default_rng(1).normal(0, 0.7, 300), LIMITS)
    table = ["t.csv", "--label", "group"]
    pages = []
    for group in (np.roll(labels, 1), labels):
        pd.DataFrame({"bmi": bmi, "age": bmi_of(300, 1), "group": group}).to_csv("t.csv", index=False)
        assert main(["look", *table, "--page", "look.html"]) == 0
        pages.append(Path("look.html").read_text(encoding="utf-8"))
    assert capsys.readouterr().out.count("ranges of 'bmi' give") == 1
    assert pages[0] == pages[1]
    assert main(["run", *table, "--engine", "population", "--out", "out"]) == 0
    [line] = [line for line in capsys.readouterr().err.splitlines() if "ranges of 'bmi' give" in line]
    assert line.startswith("note")
    assert not any(b"ranges of" in file.read_bytes() for file in Path("out").iterdir())
    assert main(["run", *table, "--engine", "population", "--quiet"]) == 0
    assert "ranges of" not in capsys.readouterr().err
