"""Tests that every mechanism should pass. Run them on your own mechanism before you trust its numbers.

    report = contract.check(mine, cluster_size=8)
    assert not report.broken, report

Each requirement has a name in the report:

    outputs            outputs are whole numbers 0 .. K - 1 in the shape of the labels; the labels stay unchanged
    determinism        the same generator gives the same outputs; no other random source or global state is used
    randomness         another generator gives other outputs, if a finite epsilon is stated
    channel            (if there is one) shape (K, K), finite, not negative, rows sum to 1
    channel_observed   (if there is one) the outputs of each label have its distribution
    channel_epsilon    (with epsilon) the channel's hockey-stick divergence at epsilon is at most delta
    conformance        (if it shows rounds) the rounds have the distribution of Algorithm 2

A mechanism that meets all requirements is reported as broken with probability at most 2 SIGNIFICANCE. Only
channel_observed and conformance depend on chance. Whether the stated epsilon holds is left to ``learned_attack``.
"""

import math
import random
from dataclasses import dataclass

import numpy as np

from p2p_labeldp.auditing import p_values
from p2p_labeldp.auditing.conformance import SIGNIFICANCE, Conformance, conformance
from p2p_labeldp.auditing.mechanism import AuditedMechanism, ShowsRounds, claim_of
from p2p_labeldp.auditing.observations import Array, Reals
from p2p_labeldp.errors import check_integer
from p2p_labeldp.mechanisms.log_odds import factor_of

ROUNDING = 1e-9  # allowed error of a stated value, for floating-point rounding


@dataclass(frozen=True, slots=True, kw_only=True)
class ContractReport:
    """Result for each requirement that applies to the mechanism.

    Args:
        clauses: For each requirement's name, the observed fault, or an empty string if the requirement is met.
        conformance: Result of the distribution tests, if the mechanism shows rounds.
    """

    clauses: dict[str, str]
    conformance: Conformance | None = None

    @property
    def broken(self) -> dict[str, str]:
        """Requirements that are not met."""
        return {name: fault for name, fault in self.clauses.items() if fault}

    def __str__(self) -> str:
        return "\n".join(f"{name}: {fault or 'holds'}" for name, fault in self.clauses.items())


def check(mechanism: AuditedMechanism, *, cluster_size: int, seed: int, rows: int = 2_000) -> ContractReport:
    """Tests all requirements that apply to the mechanism.

    Args:
        cluster_size: Number of labels in one run of the mechanism. 1 is enough for a local mechanism.
        seed: Seed of the generators that the mechanism gets.
        rows: Number of runs in each test.
    """
    classes = check_integer(mechanism.classes, "classes", least=2)
    check_integer(cluster_size, "cluster_size", least=1)
    check_integer(rows, "rows", least=2)
    generator = np.random.default_rng(seed)
    labels = generator.integers(0, classes, size=(rows, cluster_size), dtype=np.int64)
    clauses = {"outputs": _describe_output_fault(mechanism, labels, seed)}
    if clauses["outputs"]:
        return ContractReport(clauses=clauses)  # the other tests need valid outputs
    stated, delta = claim_of(mechanism, cluster_size)
    epsilon = math.inf if stated is None else stated
    clauses["determinism"] = _determinism(mechanism, labels, seed)
    if epsilon < math.inf:
        clauses["randomness"] = _randomness(mechanism, labels, seed)
    channel = getattr(mechanism, "channel", None)
    if channel is not None:
        matrix = np.asarray(channel() if callable(channel) else channel, dtype=np.float64)
        clauses["channel"] = _channel(matrix, classes)
        if not clauses["channel"]:
            clauses["channel_observed"] = _channel_observed(mechanism, labels, matrix, seed)
            if epsilon < math.inf:
                clauses["channel_epsilon"] = _channel_epsilon(matrix, epsilon, delta or 0.0)
    results = None
    if isinstance(mechanism, ShowsRounds):
        shown = mechanism.show(labels, np.random.default_rng([seed, 2]))
        results = conformance(shown, flip_probability=mechanism.flip_probability)
        clauses["conformance"] = f"failed: {', '.join(results.failed)}" if results.failed else ""
    return ContractReport(clauses=clauses, conformance=results)


def _describe_output_fault(mechanism: AuditedMechanism, labels: Array, seed: int) -> str:
    passed_labels = labels.copy()
    outputs = np.asarray(mechanism.sample(passed_labels, np.random.default_rng(seed)))
    if outputs.shape != labels.shape:
        return f"shape {outputs.shape} for labels of shape {labels.shape}"
    if outputs.dtype.kind not in "iu":
        return f"dtype {outputs.dtype} instead of whole numbers"
    if int(outputs.min()) < 0 or int(outputs.max()) >= mechanism.classes:
        return f"values {outputs.min()} to {outputs.max()} outside 0 to {mechanism.classes - 1}"
    if not np.array_equal(passed_labels, labels):
        return "the mechanism changed the labels that it got"
    return ""


def _determinism(mechanism: AuditedMechanism, labels: Array, seed: int) -> str:
    before = (random.getstate(), repr(np.random.get_state()))
    first, second = (mechanism.sample(labels.copy(), np.random.default_rng(seed)) for _ in range(2))
    if not np.array_equal(first, second):
        return "two runs with the same generator differ"
    if before != (random.getstate(), repr(np.random.get_state())):
        return "a global random generator was used"
    return ""


def _randomness(mechanism: AuditedMechanism, labels: Array, seed: int) -> str:
    first, second = (mechanism.sample(labels.copy(), np.random.default_rng([seed, i])) for i in (3, 4))
    return "two runs with different generators give the same outputs" if np.array_equal(first, second) else ""


def _channel(matrix: Reals, classes: int) -> str:
    if matrix.shape != (classes, classes):
        return f"shape {matrix.shape}, not {(classes, classes)}"
    if not np.isfinite(matrix).all() or (matrix < 0.0).any():
        return "an entry is negative or not finite"
    sums = matrix.sum(axis=1)
    worst = int(np.argmax(np.abs(sums - 1.0)))
    return f"row {worst} sums to {sums[worst]:.12g}, not 1" if abs(sums[worst] - 1.0) > 1e-12 else ""


def _channel_observed(mechanism: AuditedMechanism, labels: Array, matrix: Reals, seed: int) -> str:
    outputs = mechanism.sample(labels.copy(), np.random.default_rng([seed, 5]))
    by_label = []
    for label, row in enumerate(matrix):
        counts = np.bincount(outputs[labels == label].astype(np.int64), minlength=row.size)
        by_label.append(p_values.multinomial(counts, row))
    p = p_values.bonferroni(by_label)
    if p < SIGNIFICANCE:
        return f"the outputs of label {int(np.argmin(by_label))} do not have the distribution in its row (p = {p:.2g})"
    return ""


def _channel_epsilon(matrix: Reals, epsilon: float, delta: float) -> str:
    factor = factor_of(epsilon)
    excess = np.maximum(matrix[:, None, :] - factor * matrix[None, :, :], 0.0).sum(axis=2)
    worst = float(excess.max())
    return f"the channel needs delta {worst:.6g} at epsilon {epsilon:.6g}" if worst > delta + ROUNDING else ""
