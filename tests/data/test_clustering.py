"""Every party gets the same clustering from a manifest, and assigns a row to the same cluster."""

import subprocess
import sys

import msgspec
import numpy as np
import pytest
from support import depth

from p2p_labeldp.data import clustering, datasets, kmeans_clusters
from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.errors import ConfigurationError


@pytest.mark.slow
@pytest.mark.parametrize("seed", depth.cases(range(20), usual=range(3)))
def test_a_row_has_the_same_cluster_and_distances_alone_and_among_others(seed):
    split = datasets.load("breast-cancer", seed=seed, test_share=0.2)
    fitted = kmeans_clusters.fit(split.train_features, count=15, minimum_size=20, seed=seed)
    together = fitted.assign(split.train_features)
    assert [int(fitted.assign(row)[0]) for row in split.train_features] == together.tolist()
    assert [int(fitted.assign(row.tolist())[0]) for row in split.train_features[:20]] == together[:20].tolist()
    assert (np.bincount(together) >= 20).all()
    assert len(np.bincount(together)) == fitted.count


@pytest.mark.slow
def test_nearly_equal_distances_are_decided_alike_alone_and_among_others():
    # Rows half-way between two centres up to rounding, in a width where sums in another order do differ.
    random = np.random.default_rng(5)
    centroids = random.standard_normal((2, 301))
    rows = centroids.mean(axis=0) + 1e-16 * random.standard_normal((1_000, 301))
    fitted = Clustering(mean=np.zeros(301), scale=np.ones(301), centroids=centroids, cluster_of_centroid=[0, 1])
    together = fitted.assign(rows)
    assert 0 < together.sum() < len(rows)
    alone = np.array([fitted.assign(row)[0] for row in rows])
    strided = fitted.assign(np.asfortranarray(rows))
    assert (alone == together).all()
    assert (strided == together).all()


def test_the_merge_order_is_the_documented_one():
    centroids = np.array([[0.0], [1.0], [10.0], [10.4]])
    # 3 (size 1) joins 2 at 0.4; then 0 (size 2) joins 1 at 1.
    assert clustering.merge_small_clusters(centroids, np.array([2, 9, 9, 1]), 5).tolist() == [0, 0, 1, 1]
    # Equally small: the lowest-numbered one goes first, and may thereby save the other.
    assert clustering.merge_small_clusters(centroids, np.array([1, 9, 9, 1]), 2).tolist() == [0, 0, 1, 1]
    assert clustering.merge_small_clusters(np.array([[0.0], [1.0], [1.5]]), np.array([2, 2, 9]), 4).tolist() == [
        0,
        0,
        1,
    ]
    # Empty clusters vanish too.
    assert clustering.merge_small_clusters(centroids, np.array([0, 0, 9, 9]), 2).tolist() == [0, 0, 0, 1]


def test_a_payload_survives_msgpack_exactly():
    rows = np.random.default_rng(0).standard_normal((50, 3))
    fitted = kmeans_clusters.fit(rows, count=2, minimum_size=2, seed=0)
    wire = msgspec.msgpack.decode(msgspec.msgpack.encode(fitted.to_payload()))
    again = Clustering.from_payload(wire)
    assert again.to_payload() == fitted.to_payload()
    assert (again.assign(rows) == fitted.assign(rows)).all()


PAYLOAD = {"mean": [0.0], "scale": [1.0], "centroids": [[0.0], [1.0]], "cluster_of_centroid": [0, 1]}


@pytest.mark.parametrize(
    "changes",
    [
        {"mean": []},
        {"mean": [float("nan")]},
        {"mean": 0.0},
        {"mean": ["x"]},
        {"scale": [0.0]},
        {"scale": [-1.0]},
        {"scale": [float("inf")]},
        {"scale": [1.0, 1.0]},
        {"centroids": []},
        {"centroids": [[0.0], [1.0, 2.0]]},
        {"centroids": [[0.0], [float("inf")]]},
        {"centroids": [0.0, 1.0]},
        {"cluster_of_centroid": [0]},
        {"cluster_of_centroid": [0, 2]},
        {"cluster_of_centroid": [-1, 0]},
        {"cluster_of_centroid": [0, 2**70]},
        {"more": 1},
    ],
)
def test_an_invalid_payload_is_refused(changes):
    assert Clustering.from_payload(PAYLOAD).count == 2
    with pytest.raises(ConfigurationError, match=r"^clustering: "):
        Clustering.from_payload({**PAYLOAD, **changes})


def test_a_clustering_is_read_only():
    fitted = Clustering.from_payload(PAYLOAD)
    with pytest.raises(ValueError, match="read-only"):
        fitted.mean[0] = 1
    with pytest.raises(AttributeError):
        fitted.mean = np.zeros(1)


def test_another_number_of_features_is_refused():
    fitted = Clustering.from_payload(PAYLOAD)
    for bad in ([1.0, 2.0], [[1.0, 2.0]], [], [[[1.0]]]):
        with pytest.raises(ConfigurationError, match=r"^features: shape .* rows of 1 features are needed"):
            fitted.assign(bad)


@pytest.mark.medium
def test_assigning_does_not_import_scikit_learn():
    code = (
        "import sys; from p2p_labeldp.data.clustering import Clustering as C;"
        f"C.from_payload({PAYLOAD!r}).assign([1.0]); sys.exit('sklearn' in sys.modules)"
    )
    assert subprocess.run([sys.executable, "-c", code], check=False).returncode == 0


def test_rows_get_the_same_cluster_alone_and_among_many():
    """Rows on a grid lie exactly between centroids, where estimated distances can't decide."""
    rng = np.random.default_rng(5)
    rows = rng.integers(0, 4, size=(3000, 3)).astype(float)
    centroids = np.unique(rng.integers(0, 7, size=(200, 3)) / 2, axis=0)
    clustering = Clustering(
        mean=np.zeros(3), scale=np.ones(3), centroids=centroids, cluster_of_centroid=np.arange(len(centroids))
    )
    together = clustering.assign(rows)
    alone = np.concatenate([clustering.assign(row) for row in rows[:300]])
    assert np.array_equal(together[:300], alone)
