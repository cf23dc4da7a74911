"""Equal rows are divided evenly among the copies of their cluster, in an order that shows nothing about a label."""

import hashlib

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from scipy import stats

from p2p_labeldp.data import copies, given_clusters, joined_rows, kmeans_clusters, sized_clusters
from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.data.copies import Division


def divided(rows, size, *, seed=0, most_centres=None, peers=None):
    division = Division(size=size, peers=peers or len(rows), seed=seed)
    size_in_rows = max(size * len(rows) // division.peers, 1)
    return sized_clusters.clustered(rows, size=size_in_rows, most_centres=most_centres, division=division)


def survey(counts):
    """Returns the rows of one question, sorted by the answer."""
    return np.repeat(np.eye(len(counts)), counts, axis=0)


@settings(max_examples=40)
@given(
    counts=st.lists(st.integers(1, 300), min_size=1, max_size=6),
    size=st.integers(2, 40),
    seed=st.integers(0, 2**32),
    peer_id=st.binary(min_size=32, max_size=32),
)
def test_any_survey_gets_even_clusters_of_the_size_which_a_peer_finds_again(counts, size, seed, peer_id):
    rows = survey([2 * size + counts[0], *counts[1:]])
    found = divided(rows, size, seed=seed)
    sizes = np.bincount(found.clusters, minlength=found.clustering.count)
    assert size <= sizes.min() <= sizes.max() < 2 * size
    assert np.array_equal(sizes, copies.expected_sizes(found, len(rows)))

    originals = copies.originals(found.clustering)
    assert np.array_equal(originals[found.clusters], found.clustering.assign(rows))
    assert all(np.ptp(sizes[originals == original]) <= 1 for original in set(originals))

    in_another_order = divided(rows[::-1], size, seed=seed)
    assert in_another_order.clustering.to_payload() == found.clustering.to_payload()

    after_a_restart = Clustering.from_payload(found.clustering.to_payload())
    for row in (0, -1):
        possible = copies.of_row(after_a_restart, rows[row])
        assert possible == np.flatnonzero(originals == originals[found.clusters[row]]).tolist()
        assert copies.for_peer(possible, peer_id) == copies.for_peer(
            copies.of_row(found.clustering, rows[row]), peer_id
        )


@pytest.mark.parametrize("seed", [0, None])
@pytest.mark.parametrize("labels", [np.arange(2000) < 1000, np.arange(2000) % 2 == 0], ids=["sorted", "alternating"])
def test_the_copies_of_a_sorted_table_have_labels_like_random_samples(labels, seed):
    """Each case fails by chance with a probability of 2 in a million. Dealing in turn would be too even, or uneven."""
    found = divided(survey([2000]), 50, seed=seed)
    cases = np.bincount(found.clusters, weights=labels)
    p_value = stats.chi2_contingency([cases, 50 - cases]).pvalue
    assert 1e-6 < p_value < 1 - 1e-6


def test_only_a_seed_repeats_the_order():
    rows = survey([200])
    first, again, other, secret, another_secret = (
        divided(rows, 10, seed=seed).clusters for seed in (1, 1, 2, None, None)
    )
    assert np.array_equal(first, again)
    assert not np.array_equal(first, other)
    assert not np.array_equal(secret, another_secret)


def test_ids_name_all_copies_equally_often():
    """It fails by chance once in a million."""
    ids = [hashlib.sha256(b"%d" % number).digest() for number in range(6000)]
    taken = [copies.for_peer(range(3, 27), peer_id) for peer_id in ids]
    assert stats.chisquare(np.bincount(taken)[3:]).pvalue > 1e-6


def test_rows_that_do_not_fill_two_clusters_keep_their_clusters():
    rows = survey([19] * 25)
    found = divided(rows, 10)
    assert found.clustering.to_payload() == sized_clusters.clustered(rows, size=10).clustering.to_payload()
    assert not copies.exist(found.clustering)


def with_rounding_errors(values, steps):
    """Returns a column with 400 of each value, each of which is off by up to so many steps of double precision."""
    exact = np.repeat(values, 400)
    return (exact + np.spacing(exact) * (np.arange(len(exact)) % (steps + 1)))[:, None]


@pytest.mark.parametrize(
    "rows",
    [
        pytest.param(with_rounding_errors([0.3, 0.7], 1), id="two values"),
        pytest.param(with_rounding_errors([0.3, 0.5, 0.7], 19), id="none fills a cluster, and one is the origin"),
        pytest.param(np.vstack([with_rounding_errors([0.3], 5), with_rounding_errors([0.7, 0.9], 0)]), id="only one"),
        pytest.param(np.append(np.arange(400) * 1e-30, np.ones(400))[:, None], id="lost in scaling"),
    ],
)
def test_rows_that_differ_only_by_rounding_are_divided_like_equal_rows(rows):
    found = divided(rows, 40)
    originals = copies.originals(found.clustering)[found.clusters]
    assert np.bincount(found.clusters).tolist() == [40] * (len(rows) // 40)
    assert np.bincount(originals).tolist() == [400] * (len(rows) // 400)
    assert not np.ptp(originals.reshape(-1, 400), axis=1).any()
    assert all(found.clusters[row] in copies.of_row(found.clustering, rows[row]) for row in range(0, len(rows), 37))


def test_a_huge_constant_column_does_not_make_rows_equal():
    rows = np.column_stack([np.full(100, 1.7e18), np.arange(100.0)])
    assert joined_rows.joined(rows, size=10).repeats.tolist() == [1] * 100


def test_a_few_rows_that_the_search_cannot_tell_apart_stay_points_of_their_own():
    """Any large table has such rows, and joining them would change its clusters."""
    rows = np.append(np.arange(100.0), 90 + 1e-12)[:, None]
    assert joined_rows.joined(rows, size=10).repeats.tolist() == [1] * 101


def test_no_two_answers_share_a_cluster_if_each_fills_one():
    ages = np.repeat(np.arange(18.0, 80.0), 25)[:, None]
    found = divided(ages, 10)
    assert copies.count_originals(found.clustering) == 62
    assert found.clustering.count == 124


def test_a_few_rows_get_copies_for_the_peers_that_they_stand_for():
    found = divided(survey([1, 1, 2]), 50, peers=4000)
    assert copies.expected_sizes(found, 4000).tolist() == [50] * 80
    assert np.bincount(copies.originals(found.clustering)).tolist() in ([20, 20, 40], [20, 40, 20], [40, 20, 20])


def test_the_copies_grow_until_their_centres_fit():
    found = divided(survey([500, 500]), 10, most_centres=25)
    assert 22 <= len(found.clustering.centroids) <= 25


def test_a_copy_has_every_distinct_centre_of_its_original_and_can_be_removed_again():
    rows = np.repeat([[0.0], [1.0], [9.0]], [90, 5, 40], axis=0)
    fitted = kmeans_clusters.clustered(rows, count=8, minimum_size=20, seed=0)
    found = Division(size=20, peers=len(rows), seed=0).applied(fitted)
    assert copies.of_row(found.clustering, [0.0]) == copies.of_row(found.clustering, [1.0])
    assert len(copies.of_row(found.clustering, [1.0])) == 4
    assert copies.removed(found.clustering).to_payload() == fitted.clustering.to_payload()


def test_given_groups_with_equal_centres_are_no_copies():
    rows = np.array([[-1.0], [1.0], [0.0], [0.0]])  # both groups have the mean 0
    clustering = given_clusters.exact(rows, np.array([0, 0, 1, 1]), most_centroids=10)
    assert len(np.unique(clustering.centroids)) < len(clustering.centroids)
    assert not copies.exist(clustering)
