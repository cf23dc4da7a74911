"""The order that a run without a seed gives to a table's rows, and the secret that orders equal rows."""

import os
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from threading import Barrier

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from support.features import has_mode

from p2p_labeldp.data import row_order, user_tables
from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.data.user_tables import TableReading, UserTable
from p2p_labeldp.errors import ConfigurationError


def table_of(features, labels, classes="abc"):
    return UserTable(
        features=np.array(features, dtype=np.float64).reshape(len(labels), -1),
        labels=np.array(labels, dtype=np.uint8),
        label_space=LabelSpace(classes=tuple(classes)),
        names=(),
        notes=(),
    )


def arranged(table):
    """Returns the bytes of the features, and the names of the classes, in the sorted order."""
    rows = row_order.sorted_rows(table)
    assert sorted(rows) == list(range(len(table)))
    return table.features[rows].tobytes(), "".join(table.label_space.classes[i] for i in table.labels[rows])


EQUAL = table_of(np.zeros(100), np.arange(100) % 2)  # two secrets give it the same order with probability 1e-29
VALUES = st.sampled_from([0.0, -0.0, 1.0, -2.5])
ROWS = st.lists(st.tuples(st.tuples(VALUES, VALUES, VALUES), st.integers(0, 2)), min_size=1, max_size=40)


@pytest.mark.slow
@given(ROWS, st.randoms())
def test_every_order_of_the_rows_gives_the_same_order(rows, random):
    shuffled = random.sample(rows, len(rows))
    assert arranged(table_of(*zip(*rows, strict=True))) == arranged(table_of(*zip(*shuffled, strict=True)))


@pytest.mark.parametrize("classes", [2, 3])
def test_a_changed_label_changes_few_labels_and_only_among_its_equal_rows(classes):
    rng = np.random.default_rng(0)
    table = table_of(rng.integers(3, size=(90, 2)), rng.integers(classes, size=90))
    before = row_order.sorted_rows(table)
    for row in range(len(table)):
        labels = table.labels.copy()
        labels[row] = (labels[row] + 1) % classes
        after = row_order.sorted_rows(replace(table, labels=labels))
        changed = labels[after] != table.labels[before]
        assert np.array_equal(table.features[after], table.features[before])
        assert 1 <= changed.sum() < classes
        assert (table.features[after][changed] == table.features[row]).all()


def test_all_orders_of_equal_rows_are_equally_likely(monkeypatch):
    """The secret is fixed. A random one fails with probability below 1e-5."""
    monkeypatch.setattr(row_order, "_secret", lambda: bytes(32))
    _, labels = arranged(table_of(np.repeat(np.arange(6000), 3), np.tile([0, 1, 2], 6000)))
    counts = Counter(labels[i : i + 3] for i in range(0, len(labels), 3))
    assert len(counts) == 6
    assert all(abs(count - 1000) < 145 for count in counts.values())


def test_users_agree_on_the_features_but_not_on_the_order_of_equal_rows(monkeypatch, tmp_path):
    table = table_of(np.arange(200) % 4, np.arange(200) // 100)
    ours = arranged(table)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    theirs = arranged(table)
    assert theirs[0] == ours[0]
    assert theirs[1] != ours[1]


def test_another_table_or_label_column_has_another_shuffle():
    other_label = replace(EQUAL, reading=TableReading(label="other", classes=("a", "b"), columns=()))
    tables = EQUAL, other_label, replace(EQUAL, features=EQUAL.features + 1)
    assert len({arranged(table)[1] for table in tables}) == 3


def test_the_order_of_the_classes_does_not_matter():
    assert arranged(table_of(EQUAL.features, 1 - EQUAL.labels, classes="ba")) == arranged(EQUAL)


def test_leaving_out_a_column_moves_no_row_that_the_finest_column_tells_apart():
    rng = np.random.default_rng(0)
    features = np.column_stack([rng.integers(2, size=200), rng.integers(50, size=200), rng.normal(size=200)])
    orders = [row_order.sorted_rows(user_tables.from_arrays(features[:, i:], np.arange(200) % 2)) for i in range(3)]
    assert orders[0].tolist() == orders[1].tolist() == orders[2].tolist()


def test_distinct_rows_need_no_state_directory(own_state):
    arranged(table_of(np.arange(10), np.arange(10) % 2))
    assert not own_state.exists()


def test_commands_that_start_together_keep_one_secret_that_only_the_user_can_read(own_state, monkeypatch):
    together, link = Barrier(4), os.link
    monkeypatch.setattr(os, "link", lambda *paths: (together.wait(600), link(*paths)))
    with ThreadPoolExecutor(4) as pool:
        assert set(pool.map(arranged, [EQUAL] * 4)) == {arranged(EQUAL)}
    (file,) = own_state.iterdir()
    assert has_mode(file, 0o600)


def test_without_a_state_directory_a_process_has_one_secret_and_warns_once(monkeypatch, tmp_path, caplog):
    kept = arranged(EQUAL)
    (tmp_path / "file").touch()
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "file"))
    row_order._secret_of_process.cache_clear()
    assert arranged(EQUAL) == arranged(EQUAL) != kept
    (warning,) = caplog.messages
    assert "XDG_STATE_HOME" in warning


def test_a_damaged_secret_is_refused(own_state):
    arranged(EQUAL)
    (own_state / "row-order.secret").write_bytes(b"")
    with pytest.raises(ConfigurationError, match=r"row-order\.secret' is damaged"):
        arranged(EQUAL)
