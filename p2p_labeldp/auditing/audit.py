"""One audit: a lower bound on epsilon, and a verdict on the distribution, from rounds that were really run.

The audit does not know how the rounds are made. It gets a function that returns the number of ones among the reports
(T) and, for tests that need more, a function that returns whole rounds. The population engine and users' mechanisms
offer both.
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Any

import numpy as np

from p2p_labeldp.auditing import ranges
from p2p_labeldp.auditing.conformance import Conformance, ConformanceVerdict, conformance
from p2p_labeldp.auditing.distinguisher import Direction, TailEvent, best_event
from p2p_labeldp.auditing.lower_bound import CONFIDENCE, LowerBound, Tally, lower_bound, union_bound_alpha
from p2p_labeldp.auditing.observations import Array, DrawsOnes, DrawsRounds, OnesSample, Rounds
from p2p_labeldp.errors import ConfigurationError, check_integer

SHOWN_LABELS = 500_000
"""Number of labels in the rounds that are inspected, for example 5,000 rounds of 100 members. These detect a flip
probability that is 5 % too small at f = 0.1."""
EVEN_ROWS = 129
"""Number of rows of real peers in which each of the three data sets has a third. See ``labels_of_peers``."""
_LATER_CYCLE = 11  # later rows have five pairs of neighbouring data sets, and then one row of only ones


@dataclass(frozen=True, slots=True, kw_only=True)
class Audit:
    """Result of an audit.

    Args:
        bound: Lower bound on epsilon; the largest that any of ``events`` gave.
        events: Threshold tests on the number of reported ones, chosen before any round was observed.
        conformance: Results of the tests of whether the rounds have the expected distribution.
        trials: Number of rounds behind the bound, on both data sets together.
    """

    bound: LowerBound
    events: tuple[TailEvent, ...]
    conformance: Conformance
    trials: int

    @property
    def verdict(self) -> ConformanceVerdict:
        """Whether the rounds passed the tests of their distribution. It does not depend on the bound on epsilon."""
        return self.conformance.verdict

    def with_tests(self, further: Mapping[str, float]) -> Audit:
        """Returns the audit with the p-values of ``further`` tests. One that has failed before stays failed."""
        p_values = dict(self.conformance.p_values)
        for name, p_value in further.items():
            p_values[name] = min(p_value, p_values.get(name, 1.0))
        return replace(self, conformance=replace(self.conformance, p_values=p_values))

    def record(self) -> dict[str, Any]:
        """Returns plain values for JSON."""
        return {
            "epsilon_lower": self.bound.epsilon_lower,
            "confidence": self.bound.confidence,
            "delta": self.bound.delta,
            "direction": self.bound.direction,
            "trials": self.trials,
            **self.conformance.record(),
        }


def default_delta(cluster_size: int) -> float:
    """Returns 1/s^2 for a cluster of s members, the delta of the protocol's guarantee.

    Raises:
        ConfigurationError: s = 1, where 1/s^2 = 1 guarantees nothing.
    """
    if check_integer(cluster_size, "cluster_size", least=1) == 1:
        raise ConfigurationError(
            "missing; 1/s^2 would be 1 for a cluster of 1, which guarantees nothing; give a delta in [0, 1)",
            field="delta",
        )
    return 1.0 / cluster_size**2


def audit(
    draw_ones: DrawsOnes,
    *,
    cluster_size: int,
    flip_probability: float,
    trials: int,
    draw_rounds: DrawsRounds | None = None,
    delta: float | None = None,
    confidence: float = CONFIDENCE,
    ones: int = 0,
    both_directions: bool = False,
) -> Audit:
    """Audits a mechanism that claims to flip and resample binary labels: bounds epsilon and tests the distribution.

    Args:
        draw_ones: Runs rounds and returns T, the number of ones among the reports of each round.
        flip_probability: Flip probability that the mechanism claims to use. It determines the threshold on T that
            separates the two data sets. The bound is valid even if the claim is false.
        trials: Total number of rounds for the bound, half of them on each of two neighbouring data sets.
        draw_rounds: Returns whole rounds, in which no member or all members have label 1. The audit inspects
            SHOWN_LABELS labels, or ``trials`` rounds if that is less, in addition to the trials. Without this function,
            the verdict depends only on T. It then cannot detect that peers never select themselves, and it also uses T
            of ``trials`` / 10 rounds in which all members have label 1.
        ones: Number k of members with label 1 in the first data set. Its neighbour has k + 1.
        both_directions: Whether to test both tails of T and take the larger bound, which halves the error probability
            allowed for each. Otherwise the tail with the larger expected bound is chosen in advance.
    """
    ranges.cluster(cluster_size=cluster_size, ones=ones, flip_probability=flip_probability, classes=2)
    check_integer(ones, "ones", least=0, most=cluster_size - 1)
    check_integer(trials, "trials", least=2)
    delta = default_delta(cluster_size) if delta is None else ranges.delta(delta)
    directions = tuple(Direction) if both_directions else (None,)
    events = tuple(
        best_event(
            cluster_size=cluster_size,
            flip_probability=flip_probability,
            trials=trials // 2,
            delta=delta,
            alpha=union_bound_alpha(confidence, len(directions)),
            ones=ones,
            direction=direction,
        )
        for direction in directions
    )
    halves = (trials - trials // 2, trials // 2)
    true_ones = (ones, ones + 1)
    samples = [
        OnesSample(cluster_size=cluster_size, ones=k, counts=draw_ones(ones=k, rounds=rounds))
        for k, rounds in zip(true_ones, halves, strict=True)
    ]
    bound = lower_bound(*(tally(event, *samples) for event in events), delta=delta, confidence=confidence)
    observed: list[Rounds | OnesSample] = list(samples)
    if draw_rounds is not None:
        shown = max(2, min(trials, SHOWN_LABELS // cluster_size))
        observed.append(draw_rounds(labels=nobody_or_everybody(shown, cluster_size)))
    else:
        counts = draw_ones(ones=cluster_size, rounds=max(1, trials // 10))
        observed.append(OnesSample(cluster_size=cluster_size, ones=cluster_size, counts=counts))
    return Audit(
        bound=bound,
        events=events,
        conformance=conformance(*observed, flip_probability=flip_probability),
        trials=trials,
    )


def audit_of_rounds(
    rounds: Rounds, *, flip_probability: float, delta: float | None = None, confidence: float = CONFIDENCE
) -> Audit:
    """Audits rounds that were run before, if their true labels are known. The events of any engine contain such rounds.

    The bound uses the rounds in which no member or one member has label 1, and all members reported. The
    threshold that separates the two data sets is chosen from the number of these rounds, not from the reports. The
    tests of the distribution use all rounds.

    Raises:
        ConfigurationError: One of the two data sets has no complete round.
    """
    size = rounds.cluster_size
    delta = default_delta(size) if delta is None else ranges.delta(delta)
    if rounds.labels is None or rounds.reports is None:
        raise ConfigurationError(
            "missing; a lower bound on epsilon needs rounds with both true labels and reports",
            field="labels and reports",
        )
    complete = (rounds.reports >= 0).all(axis=1) & (rounds.labels >= 0).all(axis=1)
    true_ones = np.count_nonzero(rounds.labels == 1, axis=1)
    reported = np.count_nonzero(rounds.reports == 1, axis=1)
    samples = []
    for k in (0, 1):
        counts = reported[complete & (true_ones == k)]
        if not counts.size:
            raise ConfigurationError(
                f"no round in which {k} members have label 1 and all {size} reported", field="rounds"
            )
        samples.append(OnesSample(cluster_size=size, ones=k, counts=counts))
    event = best_event(
        cluster_size=size,
        flip_probability=flip_probability,
        trials=min(sample.counts.size for sample in samples),
        delta=delta,
        alpha=union_bound_alpha(confidence),
    )
    return Audit(
        bound=lower_bound(tally(event, *samples), delta=delta, confidence=confidence),
        events=(event,),
        conformance=conformance(rounds, flip_probability=flip_probability),
        trials=sum(sample.counts.size for sample in samples),
    )


def audit_of_peers(rounds: Rounds, *, flip_probability: float, delta: float, confidence: float) -> Audit:
    """Like ``audit_of_rounds``, but if a data set has no complete round, the bound is 0 and the tests still run.

    That is to be expected on a bad network, and the reports that did arrive can still show a fault.
    """
    assert rounds.labels is not None
    assert rounds.reports is not None
    is_complete = (rounds.reports >= 0).all(axis=1)
    if {0, 1} <= set(rounds.labels[is_complete].sum(axis=1).tolist()):
        return audit_of_rounds(rounds, flip_probability=flip_probability, delta=delta, confidence=confidence)
    bound = LowerBound(epsilon_lower=0.0, confidence=confidence, delta=delta, direction=Direction.ADD.value, tally=None)
    return Audit(bound=bound, events=(), conformance=conformance(rounds, flip_probability=flip_probability), trials=0)


def none_one_or_all(rows: int, cluster_size: int) -> Array:
    """Returns true labels, shape (rows, cluster_size). Rows cycle through: all 0, only the first label 1, all 1.

    With these labels, expensive rounds serve both the lower bound on epsilon and the distribution tests.
    """
    labels = np.zeros((rows, cluster_size), dtype=np.uint8)
    labels[1::3, 0] = 1
    labels[2::3] = 1
    return labels


def labels_of_peers(rows: int, cluster_size: int) -> Array:
    """Like ``none_one_or_all``, but after ``EVEN_ROWS`` rows, only one row in eleven has all labels 1.

    Such rows show whether a label 1 is flipped correctly, which a few of them do. The lower bound cannot use them, and
    it is the reason for running many rows.
    """
    labels = none_one_or_all(rows, cluster_size)
    later = labels[EVEN_ROWS:]
    place = np.arange(len(later)) % _LATER_CYCLE
    later[:] = 0
    later[place % 2 == 1, 0] = 1
    later[place == _LATER_CYCLE - 1] = 1
    return labels


def nobody_or_everybody(rows: int, cluster_size: int) -> Array:
    """Returns true labels, shape (rows, cluster_size): all 0 in the first half of the rows, all 1 in the second."""
    labels = np.zeros((rows, cluster_size), dtype=np.uint8)
    labels[rows // 2 :] = 1
    return labels


def tally(event: TailEvent, fewer: OnesSample, more: OnesSample) -> Tally:
    """Counts how often ``event`` occurred on two neighbouring data sets; in ``more``, one more member has label 1."""
    favoured, other = (fewer, more) if event.direction is Direction.ADD else (more, fewer)
    return Tally(
        direction=event.direction.value,
        hits=event.hits(favoured.counts),
        trials=favoured.counts.size,
        hits_neighbour=event.hits(other.counts),
        trials_neighbour=other.counts.size,
    )
