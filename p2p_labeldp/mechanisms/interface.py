"""Interfaces of label mechanisms.

A ``LabelMechanism`` gets the labels of all clusters at once. If ``needs_curator`` is true, a curator must be trusted
with them. Otherwise the peers could run the mechanism themselves.

Random numbers come from a ``random.Random``: ``random.SystemRandom()`` in a deployment, ``randomness.curator(seed)`` in
a seeded run, whose labels have no privacy.
"""

import random
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, Protocol, runtime_checkable

import numpy as np
import numpy.typing as npt

from p2p_labeldp.errors import ConfigurationError

Labels = npt.NDArray[np.integer[Any]]
Words = npt.NDArray[np.uint64]
Members = npt.NDArray[np.intp]


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class Released:
    """Output of a label mechanism. Using it costs no further privacy.

    Args:
        labels: Noisy labels, shape (n,), int64, in the order of the true ones.
        distributions: Each cluster's distribution from which labels were redrawn, shape (clusters, classes), rows
            summing to 1. None if labels were not replaced by draws from one distribution.
        correction: Strength with which the training loss should correct for redrawn labels, in [0, 1); 0 for none.
        counts: Noisy number of members of each class in each cluster, in the same shape, if the mechanism releases
            nothing else about labels. ``distributions`` are then the best targets for training.
    """

    labels: npt.NDArray[np.int64]
    distributions: npt.NDArray[np.float64] | None
    correction: float
    counts: npt.NDArray[np.int64] | None = None


@runtime_checkable
class LabelMechanism(Protocol):
    """Turns the labels of all clusters into noisy labels, with pure differential privacy for each label."""

    @property
    def num_classes(self) -> int:
        """Number of classes in the label space, including classes that do not occur."""
        ...

    @property
    def epsilon(self) -> float:
        """Upper bound on epsilon at delta = 0, for data sets that differ in one label."""
        ...

    @property
    def needs_curator(self) -> bool:
        """Whether a curator must be trusted with the true labels."""
        ...

    def release(self, labels: Labels, clusters: Labels, *, count: int, rng: random.Random) -> Released:
        """Releases noisy labels.

        Args:
            labels: True labels, shape (n,), 0 to K - 1.
            clusters: Public cluster of each label, shape (n,), 0 to count - 1.
            count: C, number of clusters, including empty ones.
            rng: Source of randomness: ``random.SystemRandom()`` in a deployment. A seeded one gives no privacy.

        Raises:
            ConfigurationError: Shapes, labels or cluster numbers do not fit.
        """
        ...

    def summary(self) -> dict[str, Any]:
        """Returns the guarantee and the parameters, which the command ``account`` prints."""
        ...


@runtime_checkable
class ClaimsBySize(Protocol):
    """A user's variant, which has no pure guarantee. It can claim one against the learner for each size of cluster."""

    def claim_at(self, size: int) -> tuple[float, float]:
        """Returns its epsilon and delta in a cluster of so many members. Without a claim, epsilon is infinite."""
        ...


def summary_of(mechanism: LabelMechanism, **parameters: Any) -> dict[str, Any]:
    """Returns a mechanism's guarantee and number of classes, followed by its own ``parameters``."""
    return {"epsilon": mechanism.epsilon, "delta": 0.0, "num_classes": mechanism.num_classes, **parameters}


def members_of(labels: Labels, clusters: Labels, *, num_classes: int, count: int) -> Iterator[Members]:
    """Checks labels and clusters, and returns the indices of each cluster's members in ascending order."""
    for name, values, bound in (("labels", labels, num_classes), ("clusters", clusters, count)):
        if values.ndim != 1 or values.shape != labels.shape or values.dtype.kind not in "iu":
            raise ConfigurationError(
                f"{values.dtype} of shape {values.shape} given; a one-dimensional array of integers is needed",
                field=name,
            )
        if values.size and not 0 <= values.min() <= values.max() < bound:
            raise ConfigurationError(
                f"values from {values.min()} to {values.max()} given; they must be from 0 to {bound - 1}", field=name
            )
    order = np.argsort(clusters, kind="stable")
    return iter(np.split(order, np.cumsum(np.bincount(clusters, minlength=count))[:-1]))


def draw_words(size: int, rng: random.Random) -> Words:
    """Returns ``size`` uniformly random 64-bit words."""
    return np.frombuffer(rng.randbytes(8 * size), dtype="<u8").astype(np.uint64)
