"""A notebook prints a result and its parts on one screen, however many peers they have."""

from dataclasses import dataclass

import numpy as np
import pytest

from p2p_labeldp import load, run
from p2p_labeldp.data.user_tables import TableReading
from p2p_labeldp.data.user_tables.columns.column_readings import NumberColumn
from p2p_labeldp.user_io.brief_repr import brief_repr


@dataclass
class Parts:
    seed: int
    names: tuple[str, ...]
    peers: list[int]
    labels: object
    missing: object = None


def test_small_values_are_printed_large_ones_described_and_unset_ones_left_out():
    assert brief_repr(Parts(0, ("a", "b"), list(range(1000)), np.zeros((3, 2)))).splitlines() == [
        "Parts(",
        "    seed=0,",
        "    names=('a', 'b'),",
        "    peers=<list of length 1,000>,",
        "    labels=<array of shape (3, 2)>,",
        ")",
    ]


def test_the_reading_of_a_wide_table_only_counts_its_columns():
    columns = tuple(NumberColumn(name=f"gene {number}", decimal=".") for number in range(100))
    assert repr(TableReading(label="ill", classes=("no", "yes"), columns=columns)).splitlines() == [
        "TableReading(",
        "    label='ill',",
        "    classes=('no', 'yes'),",
        "    columns=<tuple of length 100>,",
        "    version=1,",
        ")",
    ]


@pytest.mark.medium
@pytest.mark.usefixtures("coarse_accountant")
def test_a_run_and_its_parts_fit_on_a_screen():
    done = run(load("breast-cancer"), engine="population", seed=0)
    for part in (done, done.noisy, done.result):
        assert len(repr(part)) < 1200
        assert len(repr(part).splitlines()) <= 24
    assert "features=<array of shape (455, 30)>" in repr(done.noisy)
    assert repr(done.result.accuracy) in repr(done.result)
