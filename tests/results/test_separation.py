"""The share of each column's variance that lies between the clusters."""

import numpy as np
import pandas as pd
import pytest

from p2p_labeldp.data.user_tables.columns.column_readings import CategoryColumn, NumberColumn
from p2p_labeldp.results import separation

COLUMNS = [NumberColumn(name=name) for name in "abc"]


@pytest.mark.parametrize("offset", [0, 1e12])
def test_figures_agree_with_pandas_over_several_blocks_and_with_lost_clusters(offset):
    rng = np.random.default_rng(0)
    clusters = rng.choice([0, 2, 3, 7], 50_000)
    frame = pd.DataFrame(rng.normal(size=(50_000, 3)) + np.outer(clusters, [0, 0.3, 2]), columns=[*"abc"])
    expected = frame.groupby(clusters).transform("mean").var() / frame.var()
    assert separation.of_columns(frame.to_numpy() + offset, clusters, COLUMNS) == expected.round(2).to_dict()


def test_rare_categories_and_gaps_do_not_make_a_column_mixed():
    clusters = np.arange(100) % 2
    wards = np.eye(3)[[2, 2, *clusters[2:]]]
    columns = [NumberColumn(name="age", marked=True), CategoryColumn(name="ward", categories=("a", "b", "rare"))]
    features = np.column_stack([clusters, wards[:, 2], wards])
    assert separation.of_columns(features, clusters, columns) == {"age": 1.0, "ward": 0.92}


def test_constant_and_huge_columns_get_no_figure():
    features = np.array([[0.1, 1e300, 0], [0.1, -1e300, 0], [0.1, 0, 1]])
    assert separation.of_columns(features, np.array([0, 0, 1]), COLUMNS) == {"c": 1.0}


@pytest.mark.parametrize("rows", [0, 3])
def test_there_are_no_figures_without_two_clusters(rows):
    assert separation.of_columns(np.eye(3)[:rows], np.ones(rows, dtype=int), COLUMNS) == {}
