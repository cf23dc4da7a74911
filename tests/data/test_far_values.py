"""Which values count as far, and that they do not decide the clusters."""

import numpy as np
import pytest

from p2p_labeldp.data import far_values, feature_scaling, kmeans_clusters, sized_clusters
from p2p_labeldp.data.clustering import Clustering

_RNG = np.random.default_rng(0)
AGES = _RNG.normal(50, 10, 600).round()
IS_RARE = np.arange(600) < 12
ORDINARY = {
    "normal": AGES,
    "skewed": _RNG.lognormal(0, 1.5, 600),
    "counts": _RNG.geometric(0.3, 600),
    "rare ones": IS_RARE,
    "a single one": np.arange(600) == 0,
    "rare ones with filled gaps": np.where(np.arange(600) > 400, 0.03, IS_RARE),
    "mostly no amount": np.where(np.arange(600) < 40, _RNG.lognormal(8, 1, 600), 0),
    "two kinds of people": AGES + 1000 * (np.arange(600) % 2),
    "constant": np.full(600, 0.1),
}


@pytest.mark.parametrize("name", ORDINARY)
def test_an_ordinary_column_stays_as_it_is(name):
    rows = ORDINARY[name].astype(float)[:, None]
    assert far_values.bounded(rows) is rows
    assert not far_values.is_squeezed(rows[:, 0])


@pytest.mark.parametrize("rows", [60, 600])
@pytest.mark.parametrize(
    "far", [[500], [-500], [1e300], [9999] * 5, [400, 900, 2e3, 5e3, 1e4], [1e308, -1e308, 1e6, -1e3]]
)
def test_a_far_value_counts_as_the_nearest_ordinary_one(rows, far):
    ages = AGES[:rows]
    table = np.column_stack([np.r_[far, ages], np.arange(rows + len(far))])
    bounded = far_values.bounded(table)
    assert np.array_equal(bounded[:, 0], table[:, 0].clip(ages.min(), ages.max()))
    assert np.array_equal(bounded[:, 1], table[:, 1])
    assert np.array_equal(far_values.bounded(table[::-1]), bounded[::-1])


def test_a_slip_among_zeros_and_ones_is_far():
    assert far_values.bounded(np.r_[99.0, IS_RARE][:, None]).max() == 1


def test_a_new_row_can_go_beyond_the_known_ones_but_not_far():
    bounds = far_values.bounds_of(AGES[:, None])
    old, slip = bounds.applied(np.array([[110.0], [1e100]]))[:, 0]
    assert old == 110
    assert old < slip < 300


@pytest.mark.parametrize("values", [np.where(np.arange(600) % 5, AGES, 1e7), 10 ** np.linspace(0, 12, 600)])
def test_what_cannot_be_bounded_is_squeezed(values):
    assert far_values.is_squeezed(far_values.bounded(values[:, None])[:, 0])


@pytest.mark.medium
@pytest.mark.parametrize("far", [19750312, -1e149])
@pytest.mark.parametrize(
    "fit",
    [
        lambda rows: kmeans_clusters.clustered(rows, count=16, minimum_size=20, seed=0),
        lambda rows: sized_clusters.clustered(rows, size=30),
    ],
    ids=["count", "size"],
)
def test_the_clusters_still_separate_the_column_and_are_those_that_peers_find(fit, far):
    rows = np.column_stack([1e-9 * AGES, ORDINARY["counts"]])
    rows[:20, 0] = far
    fitted = fit(rows)
    assert np.array_equal(fitted.clusters, fitted.clustering.assign(rows))
    assert np.bincount(fitted.clusters).min() >= 20
    ages, clusters = AGES[20:], fitted.clusters[20:]
    within = sum(ages[clusters == one].var() * np.mean(clusters == one) for one in set(clusters))
    assert within < ages.var() / 3


def test_clusters_that_were_signed_without_bounds_still_belong_to_their_table():
    rows = np.r_[19750312, AGES][:, None]
    signed = Clustering(mean=rows.mean(axis=0), scale=rows.std(axis=0), centroids=[[0.0]], cluster_of_centroid=[0])
    assert kmeans_clusters.kept(signed, rows, count=1, minimum_size=20) is not None
    assert not feature_scaling.is_fitted_to(signed, rows[1:])
