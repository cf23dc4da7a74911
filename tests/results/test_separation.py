"""The share of each column's variance, given the others, that lies between the clusters."""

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
    rests = pd.DataFrame(index=frame.index)
    for name in frame:
        others = frame.drop(columns=name).assign(intercept=1.0)
        rests[name] = frame[name] - others @ np.linalg.lstsq(others, frame[name])[0]
    expected = rests.groupby(clusters).transform("mean").var() / rests.var()
    assert separation.of_columns(frame.to_numpy() + offset, clusters, COLUMNS) == expected.round(2).to_dict()


def test_rare_categories_and_gaps_do_not_make_a_column_mixed():
    clusters = np.arange(100) % 4
    wards = np.eye(3)[[2, 2, 2, 2, *clusters[4:] % 2]]
    columns = [NumberColumn(name="age", marked=True), CategoryColumn(name="ward", categories=("a", "b", "rare"))]
    features = np.column_stack([clusters // 2, np.arange(100) // 4 == 7, wards])
    assert separation.of_columns(features, clusters, columns) == {"age": 1.0, "ward": 0.86}


def test_a_column_is_mixed_if_the_clusters_separate_only_what_another_explains():
    rng = np.random.default_rng(0)
    clusters = np.arange(5000) % 10
    features = clusters[:, None] + rng.normal(scale=0.3, size=(5000, 2))
    assert separation.of_columns(features[:, :1], clusters, COLUMNS[:1]) == {"a": 0.99}
    assert separation.mixed(separation.of_columns(features, clusters, COLUMNS[:2])) == ["a", "b"]


def test_a_repeated_column_is_not_blamed_on_the_clusters():
    clusters = np.arange(100) % 2
    assert separation.of_columns(np.outer(clusters, [1.0, 3.0]), clusters, COLUMNS[:2]) == {"a": 1.0, "b": 1.0}


def test_constant_and_huge_columns_get_no_figure():
    features = np.array([[0.1, 1e300, 0], [0.1, -1e300, 0], [0.1, 0, 1]])
    assert separation.of_columns(features, np.array([0, 0, 1]), COLUMNS) == {"c": 1.0}


@pytest.mark.parametrize("rows", [0, 3])
def test_there_are_no_figures_without_two_clusters(rows):
    assert separation.of_columns(np.eye(3)[:rows], np.ones(rows, dtype=int), COLUMNS) == {}
