"""``examples/true_probabilities.py`` turns the output of one's own model into probabilities of the true label.

All draws are seeded. Over other seeds, observed/expected has a standard deviation of up to about 0.07, so a bound of
0.25 would fail less than once in 200 times.
"""

import re
from functools import partial

import numpy as np
import pytest
from sklearn.metrics import log_loss
from support.manual.pages import read_page

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore::p2p_labeldp.errors.PrivacyWarning")]


def load_example(*changes, seed=0):
    """Returns the names of the example, with seeds, after replacing some words of its code."""
    code = read_page("examples/true_probabilities.py").partition('\n"""\n')[2]  # the docstring names the changes too
    for old, new in changes:
        assert old in code
        code = code.replace(old, new)
    names = {"__name__": "example"}
    exec(code, names)
    for name in ("release_labels", "train_test_split"):
        names[name] = partial(names[name], random_state=seed)
    return names


def follow_recipe(*changes):
    """Takes the steps of the example's ``main``, and returns its variables."""
    example = load_example(*changes)
    X, X_new, y, y_new = example["train_test_split"](*example["invent_impressions"]())
    uncorrected, probabilities = example["predict"](X, y, X_new)
    return {"X_new": X_new, "y_new": y_new, "uncorrected": uncorrected, "probabilities": probabilities}


def test_the_example_prints_the_observed_and_the_expected_conversions(capsys):
    load_example()["main"]()
    rows, observed, uncorrected, corrected = map(int, re.findall(r"\d+", capsys.readouterr().out))
    assert rows == 20_000
    assert observed / uncorrected < 0.7
    assert observed / corrected == pytest.approx(1, abs=0.25)


def test_the_recipe_expects_as_many_conversions_as_occur():
    names = follow_recipe()
    truth, probabilities = names["y_new"], names["probabilities"]
    assert truth.sum() / probabilities.sum() == pytest.approx(1, abs=0.25)
    assert log_loss(truth, probabilities) < log_loss(truth, np.full(len(truth), truth.mean()))
    assert truth.sum() / names["uncorrected"].sum() < 0.7


def test_the_same_lines_serve_randomized_response():
    """Its flips add noise, so the label is more common here."""
    names = follow_recipe(("epsilon=1.0", "epsilon=1.0, mechanism='uniform_rr'"), ("-4.5", "-2.5"))
    assert names["y_new"].sum() / names["probabilities"].sum() == pytest.approx(1, abs=0.25)


def test_the_recipe_for_each_class_serves_more_classes():
    three_classes = [("converted.astype(int)", "converted * rng.integers(1, 3, 80_000)"), ("-4.5", "-3")]
    columns = []
    for label in range(3):
        names = follow_recipe(
            *three_classes,
            ("[:, 1]", f"[:, {label}]"),
            ("f + (1 - 2 * f)", "f / 2 + (1 - f - f / 2)"),
            ("released.y == 1", f"released.y == {label}"),
        )
        columns.append(names["probabilities"])
    expected = (columns / np.sum(columns, axis=0)).sum(axis=1)
    assert np.bincount(names["y_new"]) / expected == pytest.approx(1, abs=0.25)


def test_unequal_groups_leave_the_risks_of_small_groups_too_high():
    small_and_large = "np.where(places < 30_000, places // 20, 10_000 + places // 500)"
    names = follow_recipe(("places * (len(rows) // 100) // len(rows)", small_and_large))
    in_small = (names["X_new"]["campaign"] < 15).to_numpy()
    assert names["y_new"][in_small].sum() / names["probabilities"][in_small].sum() < 0.85
    assert names["y_new"].sum() / names["probabilities"].sum() == pytest.approx(1, abs=0.25)
