"""Labels that are ranges of one number are a question, also if other columns are as strong."""

import itertools

import numpy as np
import pandas as pd
import pytest

from p2p_labeldp import release_labels
from p2p_labeldp.data.user_tables.disclosure.label_ranges import define_the_label, most_right
from p2p_labeldp.data.user_tables.disclosure.public_column import PublicColumn
from p2p_labeldp.errors import PrivacyError

LIMITS = [25, 30]


def bmi_of(rows, seed=0):
    return np.random.default_rng(seed).normal(27, 5, rows).round(1)


def defines(values, labels, chance=1e-3):
    return define_the_label(PublicColumn("x", values), np.asarray(labels, dtype=np.int64), chance=chance)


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
        assert defines(bmi, np.take(classes, np.digitize(bmi, limits)))


def test_gaps_do_not_hide_the_ranges():
    bmi = bmi_of(400)
    assert defines(np.where(np.arange(400) % 4, bmi, np.nan), np.digitize(bmi, LIMITS))


@pytest.mark.parametrize(("limit", "noise"), [(27, 4), (36, 4), (36, 1.5)])
def test_a_risk_factor_or_a_strong_test_for_a_rare_class_defines_no_label(limit, noise):
    bmi = bmi_of(4000)
    assert not defines(bmi, bmi + np.random.default_rng(1).normal(0, noise, 4000) > limit)


def test_further_ranges_do_not_pick_single_rows_out_of_an_overlap():
    labels = np.repeat([0, 1, 2], 20)
    labels[[17, 42]] = 1
    assert not defines(np.arange(60) / 7, labels)


@pytest.mark.medium
def test_few_random_labels_are_not_fitted_by_one_of_many_columns():
    """The bound is 1e-3 for each of the five tables, so this fails with a probability below 0.005."""
    rng = np.random.default_rng(0)
    for cases in (2, 3, 4, 6, 10):
        assert not any(defines(column, np.arange(20) < cases, 1e-3 / 400) for column in rng.random((400, 20)))


def test_python_refuses_exact_ranges_beside_a_column_that_is_almost_as_strong():
    bmi = bmi_of(120)
    with pytest.raises(PrivacyError, match="'bmi' alone reveals almost every label"):
        release_labels(pd.DataFrame({"bmi": bmi, "waist": 3 * bmi + bmi_of(120, 1)}), np.digitize(bmi, LIMITS))
