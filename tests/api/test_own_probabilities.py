"""The guide's recipe turns the output of one's own model into probabilities of the true label.

All draws are seeded. Over other seeds, observed/expected has a standard deviation of up to about 0.07, so a bound of
0.25 would fail less than once in 200 times.
"""

from functools import partial

import numpy as np
import pytest
from sklearn.metrics import log_loss
from support.manual.markdown import parse_blocks
from support.manual.pages import read_page

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore::p2p_labeldp.errors.PrivacyWarning")]


def follow_recipe(*changes, seed=0):
    """Runs the guide's example with seeds, after replacing some of its words, and returns its variables."""
    section = read_page("docs/guide/python.md").partition("\n### True probabilities from your own model\n")[2]
    imports, _, steps = parse_blocks(section)[0].code.partition("\n\n")
    for old, new in changes:
        assert old in steps
        steps = steps.replace(old, new)
    names = {}
    exec(imports, names)
    for name in ("release_labels", "train_test_split"):
        names[name] = partial(names[name], random_state=seed)
    exec(steps, names)
    return names


def test_the_recipe_expects_as_many_conversions_as_occur():
    names = follow_recipe()
    truth, probabilities = names["y_new"], names["probabilities"]
    assert truth.sum() / probabilities.sum() == pytest.approx(1, abs=0.25)
    assert log_loss(truth, probabilities) < log_loss(truth, np.full(len(truth), truth.mean()))
    uncorrected = names["models"][0].predict_proba(names["X_new"])[:, 1]
    assert truth.sum() / uncorrected.sum() < 0.7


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
    names = follow_recipe(("places * (len(X) // 100) // len(X)", small_and_large))
    in_small = (names["X_new"]["campaign"] < 15).to_numpy()
    assert names["y_new"][in_small].sum() / names["probabilities"][in_small].sum() < 0.85
    assert names["y_new"].sum() / names["probabilities"].sum() == pytest.approx(1, abs=0.25)
