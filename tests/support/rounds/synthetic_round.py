"""A local round of synthetic peers, which every engine can run."""

from collections.abc import Sequence
from typing import Any

import numpy as np

from p2p_labeldp.data import topology
from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.engines.interface import LocalRound
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.protocol.round_parameters import RoundParameters

SIZES = (5, 12, 23, 40)  # unequal; the first is the minimum size of a cluster


def make_round(
    *,
    seed: int = 0,
    sizes: Sequence[int] = SIZES,
    labels: Sequence[int] | None = None,
    topology_seed: int | None = None,
    degree: int = 4,
    **terms: Any,
) -> LocalRound:
    """Returns a local round of synthetic peers in random order, with clusters around (0, 0), (20, 0), ...

    With two classes, the label says whether the second feature is positive. With more classes, it is the quantile group
    of that feature. About one label in ten is changed to the next class.

    ``terms`` replaces fields of the round's parameters. As in every local run, the adversary is ``curious`` by default.
    """
    rng = np.random.default_rng(len(sizes))
    centres = np.array([[20.0 * i, 0.0] for i in range(len(sizes))])
    features = np.repeat(centres, sizes, axis=0) + rng.normal(size=(sum(sizes), 2))
    rng.shuffle(features)
    clustering = Clustering(mean=[0.0, 0.0], scale=[1.0, 1.0], centroids=centres, cluster_of_centroid=range(len(sizes)))
    defaults = {
        "classes": ("no", "yes"),
        "clustering": clustering.to_payload(),
        "target_epsilon": None,
        "flip_probability": None if "target_epsilon" in terms else 0.1,
        "tolerated_loss": 0.05,
        "minimum_size": min(sizes),
        # Phases of 16 and 8 gossip periods: 300 rounds of 80 peers, each on another graph, lost no report.
        "deadlines": Deadlines(join=16.0, exchange=24.0, closing=32.0, report=40.0),
        "gossip_period": 1.0,
        "study": True,
    }
    parameters = RoundParameters(**defaults | terms)
    if labels is None:
        is_mislabelled = rng.random(len(features)) < 0.1
        labels = _labels(features[:, 1], is_mislabelled, len(parameters.classes))
    graph = topology.neighbours("random_regular", len(features), degree=degree, seed=topology_seed or seed)
    return LocalRound(terms=parameters, features=features, labels=np.asarray(labels), neighbours=graph, seed=seed)


def _labels(feature: np.ndarray, is_mislabelled: np.ndarray, num_classes: int) -> np.ndarray:
    if num_classes == 2:
        classes = (feature > 0).astype(int)
    else:
        boundaries = np.quantile(feature, np.arange(1, num_classes) / num_classes)
        classes = np.searchsorted(boundaries, feature)
    return (classes + is_mislabelled) % num_classes
