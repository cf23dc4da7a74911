"""Interface of users' mechanisms, and adapters that run them for an audit.

A mechanism converts true labels into outputs, one for each member. In a local mechanism, an output depends only on the
label of its own member. In other mechanisms, it can depend on all labels of the cluster. The adversary sees all outputs
and knows which member each one belongs to.
"""

import math
import random
from dataclasses import dataclass
from typing import Any, Protocol, runtime_checkable

import numpy as np

from p2p_labeldp.auditing.observations import Array, OnesSample, Rounds
from p2p_labeldp.errors import ConfigurationError, check_number
from p2p_labeldp.mechanisms.interface import LabelMechanism

CHUNK = 1_000_000  # labels that a mechanism gets at a time: 8 MB
_MOST_ROWS = 50_000  # so that one member's labels of a call fit into a message of a node, which has at most 1 MB


@runtime_checkable
class AuditedMechanism(Protocol):
    """A mechanism that can be audited.

    Further attributes are optional. ``epsilon`` and ``delta`` (default 0) are its guarantee for one label against
    an adversary that sees all outputs. Each is a number, or a method that takes the size of the cluster.
    Without an ``epsilon``, a ``flip_probability`` states that it is Algorithm 2.
    ``channel`` has shape (K, K) with channel[i, j] = P(output j | label i), and means that the mechanism is local.
    ``show(labels, rng) -> Rounds`` reveals the insides of Algorithm 2, and allows tests of whole rounds.
    ``statistic(reports)`` returns a number, or a row of numbers, for each round, which the attack tries as a score.
    """

    classes: int

    def sample(self, labels: Array, rng: np.random.Generator) -> Array:
        """Runs the mechanism once on each row.

        Args:
            labels: True labels 0 .. classes - 1, shape (rows, size). Rows are independent runs. The mechanism must not
                change them.
            rng: The only source of randomness.

        Returns:
            Outputs 0 .. classes - 1, shape (rows, size).
        """
        ...


@runtime_checkable
class ShowsRounds(Protocol):
    """A mechanism that flips and resamples labels, and lets an audit see its flips and selected members."""

    flip_probability: float
    classes: int

    def show(self, labels: Array, rng: np.random.Generator) -> Rounds:
        """Runs the mechanism like ``sample`` and also returns flips and selected members."""
        ...


@dataclass(frozen=True, slots=True, kw_only=True)
class RoundSampler:
    """Adapts a mechanism with two classes to the functions that ``audit`` needs. Each call continues ``rng``."""

    mechanism: AuditedMechanism
    cluster_size: int
    rng: np.random.Generator

    def ones(self, *, ones: int, rounds: int) -> Array:
        """Runs rounds in which the first ``ones`` members have label 1; returns how many outputs are 1 in each."""
        row = np.zeros(self.cluster_size, dtype=np.int64)
        row[:ones] = 1
        chunk = rows_in_a_call(self.cluster_size)
        batches = (np.tile(row, (min(chunk, rounds - start), 1)) for start in range(0, rounds, chunk))
        outputs = (checked_sample(self.mechanism, labels, self.rng) for labels in batches)
        return np.concatenate([np.count_nonzero(batch == 1, axis=1) for batch in outputs])

    def rounds(self, *, labels: Array) -> Rounds:
        """Runs one round for each row of ``labels``. Includes flips and selections if the mechanism exposes them."""
        if isinstance(self.mechanism, ShowsRounds):
            return self.mechanism.show(labels, self.rng)
        outputs = self.mechanism.sample(labels.astype(np.int64), self.rng)
        return Rounds(labels=labels, reports=outputs, classes=self.mechanism.classes)

    def sample(self, *, ones: int, rounds: int) -> OnesSample:
        return OnesSample(cluster_size=self.cluster_size, ones=ones, counts=self.ones(ones=ones, rounds=rounds))


class Sampler:
    """The ``AuditedMechanism`` of a ``LabelMechanism``.

    Each row is a release of its own. A mechanism can pool clusters, so rows of one release would not be independent.
    """

    def __init__(self, mechanism: LabelMechanism) -> None:
        self.classes = mechanism.num_classes
        self.epsilon = mechanism.epsilon
        self.statistic = getattr(mechanism, "statistic", None)
        self._mechanism = mechanism

    def sample(self, labels: Array, rng: np.random.Generator) -> Array:
        """Releases each row as the only cluster; see ``AuditedMechanism``."""
        source = random.Random(rng.bytes(16))  # noqa: S311  an audit hides nothing
        outputs = np.empty(labels.shape, dtype=np.int64)
        clusters = np.zeros(labels.shape[1], dtype=np.int64)
        for number, row in enumerate(labels):
            outputs[number] = self._mechanism.release(row, clusters, count=1, rng=source).labels
        return outputs


def rows_in_a_call(cluster_size: int) -> int:
    """Returns the largest number of rounds that ``sample`` gets at a time."""
    return max(1, min(CHUNK // cluster_size, _MOST_ROWS))


def checked_sample(mechanism: AuditedMechanism, labels: Array, rng: np.random.Generator) -> Array:
    """Returns the outputs of ``sample``, or raises ``ConfigurationError`` unless they are a class for each label."""
    answer = np.asarray(mechanism.sample(labels, rng))
    if answer.shape != labels.shape or answer.dtype.kind not in "iu":
        raise ConfigurationError(
            f"{answer.dtype} of shape {answer.shape} returned; whole numbers of shape {labels.shape} are needed",
            field="mechanism.sample",
        )
    if not 0 <= answer.min() <= answer.max() < mechanism.classes:
        raise ConfigurationError(f"labels must be from 0 to {mechanism.classes - 1}", field="mechanism.sample")
    return answer


def claim_of(mechanism: object, size: int) -> tuple[float | None, float | None]:
    """Returns the epsilon and the delta that are stated for a cluster, or None. An epsilon alone has delta 0."""
    stated: list[Any] = [getattr(mechanism, name, None) for name in ("epsilon", "delta")]
    epsilon, delta = (value(size) if callable(value) else value for value in stated)
    if epsilon not in (None, math.inf):
        epsilon = check_number(epsilon, "mechanism.epsilon", least=0)
    if delta is None:
        return epsilon, None if epsilon is None else 0.0
    return epsilon, check_number(delta, "mechanism.delta", least=0, below=1)
