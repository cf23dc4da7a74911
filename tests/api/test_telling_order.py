"""Orders that reveal labels are found, and a shuffle is taken for one no more often than stated."""

from itertools import combinations

import numpy as np
import pytest
from sklearn.datasets import load_breast_cancer
from sklearn.model_selection import KFold, StratifiedKFold

from p2p_labeldp.api import telling_order
from p2p_labeldp.api.telling_order import describe

RANDOM = np.random.default_rng(0)
PLACE = np.arange(600)
NOISE = RANDOM.random(600) < 0.1
ORDERS = {
    "sorted": PLACE >= 300,
    "sorted, 30 rows": PLACE[:30] >= 15,
    "almost sorted": (PLACE >= 300) ^ NOISE,
    "five cases at the end": PLACE >= 595,
    "many small classes": PLACE[:100] // 5,
    "in turn": PLACE % 2,
    "in turn, 30 rows": PLACE[:30] % 2,
    "almost in turn": PLACE % 2 ^ NOISE,
    "pairs in either order": RANDOM.permuted(np.tile([0, 1], (300, 1)), axis=1).ravel(),
    "ten classes in turn": PLACE % 10,
    "blocks of 2": PLACE // 2 % 2,
    "blocks of 25": PLACE // 25 % 2,
    "a case and nine controls": PLACE % 10 == 0,
    "a pattern of 50": np.resize(RANDOM.integers(2, size=50), 600),
    "one class at every seventh row": np.where(PLACE % 7, RANDOM.integers(1, 7, size=600), 0),
    "appended cases": (RANDOM.random(600) < 0.4) | (PLACE >= 480),
    "two sources": RANDOM.random(600) < np.where(PLACE < 300, 0.8, 0.2),
}


@pytest.mark.parametrize("order", ORDERS)
def test_an_order_is_found_and_its_shuffles_are_not(order):
    """Another seed would fail with a probability below 1e-5 for each order."""
    labels, random = ORDERS[order].astype(np.int64), np.random.default_rng(1)
    assert describe(labels)
    assert not any(describe(random.permutation(labels)) for _ in range(10))


@pytest.mark.slow
@pytest.mark.parametrize(("rows", "cases"), [(14, 7), (20, 4), (30, 3)])
def test_of_all_orders_at_most_the_stated_share_is_refused(rows, cases, monkeypatch):
    """Every order is tried, with a limit that so few rows can reach."""
    monkeypatch.setattr(telling_order, "CHANCE", 0.3)
    orders = (np.isin(np.arange(rows), places).astype(np.int64) for places in combinations(range(rows), cases))
    assert 0 < np.mean([bool(describe(labels)) for labels in orders]) <= 0.3


def test_a_table_that_drifts_a_little_passes_and_so_do_its_folds():
    labels = load_breast_cancer().target
    assert not describe(labels)
    for folds in (KFold(5), StratifiedKFold(5)):
        assert not any(describe(labels[train]) for train, _ in folds.split(labels, labels))


@pytest.mark.parametrize("folds", [2, 5])
def test_stratified_folds_of_a_shuffled_table_pass(folds):
    random = np.random.default_rng(0)
    for sizes in ([3000, 1000, 60], [500, 500], [2000, 100]):
        labels = random.permutation(np.repeat(range(len(sizes)), sizes))
        assert not any(describe(labels[train]) for train, _ in StratifiedKFold(folds).split(labels, labels))


@pytest.mark.parametrize("labels", [[0], [0, 1], [2, 2, 2], [0, 3, 0, 3, 3]], ids=str)
def test_a_few_rows_or_unused_classes_are_no_order(labels):
    assert not describe(np.array(labels))
