"""Resampling as a class that runs many rounds at once. The audit recognises it, and estimates its epsilon.

    p2p-labeldp audit --cluster-size 16 --trials 100000 --mechanism examples/extending/variant.py:Variant

The class gets only the made-up labels of an audit, so it has nothing to protect. An audit can refute the privacy of a
variant, but cannot prove it. docs/optional/mechanisms.md explains the interface.
"""

import numpy as np
from numpy.typing import NDArray

Integers = NDArray[np.int64]


class Variant:
    classes = 2
    flip_probability = 0.1  # it claims to be resampling; for a variant, rename this or add an `epsilon`

    def sample(self, labels: Integers, rng: np.random.Generator) -> Integers:
        """Returns the reports. Like the labels, they have a row for each round and a column for each member."""
        cluster_size = labels.shape[1]
        flipped = labels ^ (rng.random(labels.shape) < self.flip_probability)
        selected = rng.integers(0, cluster_size, size=labels.shape)
        return np.take_along_axis(flipped, selected, axis=1)
