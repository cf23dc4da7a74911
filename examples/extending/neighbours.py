"""A variant of resampling in which each peer selects among itself and its neighbours in a graph.

    p2p-labeldp audit --cluster-size 16 --flip 0.1 --mechanism examples/extending/neighbours.py:Neighbours

It protects much less than resampling. docs/optional/variants.md leads through the study that shows this.
"""

from functools import cache

import networkx as nx
import numpy as np
from numpy.typing import NDArray

Integers = NDArray[np.int64]


@cache
def choices(size: int) -> Integers:
    """Returns a row for each member: itself and its four neighbours. The graph is public, so its seed is fixed."""
    graph = nx.random_regular_graph(4, size, seed=1)
    return np.array([[member, *graph[member]] for member in range(size)])


class Neighbours:
    classes = 2

    def __init__(self, flip_probability: float) -> None:
        self.flip = flip_probability

    def sample(self, labels: Integers, rng: np.random.Generator) -> Integers:
        """Returns the reports. Like the labels, they have a row for each round and a column for each member."""
        size = labels.shape[1]
        flipped = labels ^ (rng.random(labels.shape) < self.flip)
        selected = choices(size)[np.arange(size), rng.integers(0, 5, size=labels.shape)]
        return np.take_along_axis(flipped, selected, axis=1)
