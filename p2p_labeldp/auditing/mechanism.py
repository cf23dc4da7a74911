"""Interface of users' mechanisms, and a lower bound on epsilon for any mechanism.

A mechanism converts true labels into outputs, one for each member. In a local mechanism, an output depends only on the
label of its own member. In other mechanisms, it can depend on all labels of the cluster. The adversary sees all outputs
and knows which member each one belongs to.
"""

import random
from collections.abc import Callable
from dataclasses import dataclass
from typing import Protocol, runtime_checkable

import numpy as np

from p2p_labeldp.auditing import ranges
from p2p_labeldp.auditing.lower_bound import CONFIDENCE, LowerBound, Tally, log_ratios, lower_bound, union_bound_alpha
from p2p_labeldp.auditing.observations import Array, OnesSample, Rounds
from p2p_labeldp.errors import ConfigurationError, check_integer
from p2p_labeldp.mechanisms.interface import LabelMechanism

CHUNK = 1_000_000  # labels that a mechanism gets at a time: 8 MB


@runtime_checkable
class AuditedMechanism(Protocol):
    """A mechanism that can be audited.

    Three optional attributes are also used. ``epsilon`` and ``delta`` (default 0) are its stated guarantee for one
    label against an adversary that sees all outputs. ``channel`` has shape (K, K) with channel[i, j] = P(output j |
    label i), and means that the mechanism is local. ``show(labels, rng) -> Rounds`` means that it is Algorithm 2 with
    ``flip_probability``, and allows tests of whole rounds.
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
        return np.concatenate(
            [np.count_nonzero(outputs == 1, axis=1) for outputs in _runs(self.mechanism, row, rounds, self.rng)]
        )

    def rounds(self, *, labels: Array) -> Rounds:
        """Runs one round for each row of ``labels``. Includes flips and selections if the mechanism exposes them."""
        if isinstance(self.mechanism, ShowsRounds):
            return self.mechanism.show(labels, self.rng)
        outputs = self.mechanism.sample(labels.astype(np.int64), self.rng)
        return Rounds(labels=labels, reports=outputs, classes=self.mechanism.classes)

    def sample(self, *, ones: int, rounds: int) -> OnesSample:
        return OnesSample(cluster_size=self.cluster_size, ones=ones, counts=self.ones(ones=ones, rounds=rounds))


class Sampler:
    """The ``AuditedMechanism`` of a ``LabelMechanism``. ``drawn`` is called with 1 after each release.

    Each row is a release of its own. A mechanism can pool clusters, so rows of one release would not be independent.
    """

    def __init__(self, mechanism: LabelMechanism, drawn: Callable[[int], None] = lambda releases: None) -> None:
        self.classes = mechanism.num_classes
        self.epsilon = mechanism.epsilon
        self._mechanism = mechanism
        self._count_releases = drawn

    def sample(self, labels: Array, rng: np.random.Generator) -> Array:
        """Releases each row as the only cluster; see ``AuditedMechanism``."""
        source = random.Random(rng.bytes(16))  # noqa: S311  an audit hides nothing
        outputs = np.empty(labels.shape, dtype=np.int64)
        clusters = np.zeros(labels.shape[1], dtype=np.int64)
        for number, row in enumerate(labels):
            outputs[number] = self._mechanism.release(row, clusters, count=1, rng=source).labels
            self._count_releases(1)
        return outputs


def measured_epsilon(
    mechanism: AuditedMechanism,
    *,
    cluster_size: int,
    trials: int,
    rng: np.random.Generator,
    delta: float = 0.0,
    confidence: float = CONFIDENCE,
) -> LowerBound:
    """Returns a lower bound on epsilon of any mechanism, without knowledge of its distribution.

    For each pair of labels (a, b), member 0 has label a or b, and the other members are all in class 0 or all in the
    last class. The outcome consists of the output of member 0 and the number of other outputs that equal a. The first
    half of the runs ranks the outcomes by likelihood ratio and chooses the best set of outcomes as the event. The
    second half counts how often this event occurs. A union bound covers all pairs.

    If the other members are in neither a nor b, which needs three classes, a second outcome is tested in the same way:
    the numbers of all outputs that equal a and that equal b. That is the attack on resampling of ``many_classes``.

    Args:
        cluster_size: Number of labels in one run. 1 is enough for a local mechanism.
        trials: Number of runs on each data set of each pair.
    """
    check_integer(cluster_size, "cluster_size", least=1)
    check_integer(trials, "trials", least=2)
    ranges.delta(delta)
    classes = check_integer(mechanism.classes, "classes", least=2)
    other_labels = (0,) if cluster_size == 1 else (0, classes - 1)
    cases = [(a, b, other) for other in other_labels for a in range(classes) for b in range(classes) if a != b]
    alpha = union_bound_alpha(confidence, len(cases) + sum(other not in (a, b) for a, b, other in cases))
    tallies = []
    for a, b, other in cases:
        outcomes = []
        pairs = []
        for victim in (a, b):
            row = np.full(cluster_size, other, dtype=np.int64)
            row[0] = victim
            parts = _runs(mechanism, row, trials, rng)
            outcomes.append(np.concatenate([_outcomes(outputs, a, cluster_size) for outputs in parts]))
            if other not in (a, b):
                pairs += [_count_pairs(outputs, a, b) for outputs in parts]
        tallies.append(_split_tally(f"{a} against {b}", outcomes[0], outcomes[1], delta, alpha))
        if pairs:
            numbered = np.unique(np.concatenate(pairs), return_inverse=True)[1]  # few of the possible pairs occur
            tallies.append(_split_tally(f"{a} against {b}", numbered[:trials], numbered[trials:], delta, alpha))
    return lower_bound(*tallies, delta=delta, confidence=confidence)


def _runs(mechanism: AuditedMechanism, row: Array, rounds: int, rng: np.random.Generator) -> list[Array]:
    chunk = max(1, CHUNK // row.size)
    outputs = []
    for start in range(0, rounds, chunk):
        labels = np.tile(row, (min(chunk, rounds - start), 1))
        answer = np.asarray(mechanism.sample(labels, rng))
        if answer.shape != labels.shape or answer.dtype.kind not in "iu":
            raise ConfigurationError(
                f"{answer.dtype} of shape {answer.shape} returned; whole numbers of shape {labels.shape} are needed",
                field="mechanism.sample",
            )
        if not 0 <= answer.min() <= answer.max() < mechanism.classes:
            raise ConfigurationError(f"labels must be from 0 to {mechanism.classes - 1}", field="mechanism.sample")
        outputs.append(answer)
    return outputs


def _outcomes(outputs: Array, label: int, cluster_size: int) -> Array:
    """Encodes each row as one number: the output of member 0, and how many other outputs equal ``label``."""
    others = np.count_nonzero(outputs[:, 1:] == label, axis=1)
    own: Array = outputs[:, 0].astype(np.int64)
    return np.asarray(own * cluster_size + others)


def _count_pairs(outputs: Array, a: int, b: int) -> Array:
    """Encodes each row as one number: how many outputs equal ``a``, and how many equal ``b``."""
    of_a, of_b = (np.count_nonzero(outputs == label, axis=1) for label in (a, b))
    return np.asarray(of_a * (outputs.shape[1] + 1) + of_b)


def _split_tally(name: str, favoured: Array, other: Array, delta: float, alpha: float) -> Tally:
    half = favoured.size // 2
    outcomes = int(max(favoured.max(), other.max())) + 1
    p = np.bincount(favoured[:half], minlength=outcomes)
    q = np.bincount(other[:half], minlength=outcomes)
    order = np.argsort(-(p + 0.5) / (q + 0.5), kind="stable")  # outcomes that never occurred are in the middle
    best = int(np.argmax(log_ratios(np.cumsum(p[order]), np.cumsum(q[order]), trials=half, delta=delta, alpha=alpha)))
    event = np.zeros(outcomes, dtype=bool)
    event[order[: best + 1]] = True
    return Tally(
        direction=name,
        hits=int(event[favoured[half:]].sum()),
        trials=favoured.size - half,
        hits_neighbour=int(event[other[half:]].sum()),
        trials_neighbour=other.size - half,
    )
