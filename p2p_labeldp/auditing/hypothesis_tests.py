"""Statistical tests of observed rounds. Each one compares one statistic with its exact distribution.

A test adds p-values under its name to ``Findings`` if the rounds contain what it needs, otherwise nothing.
conformance.py lists the names and their meaning.
"""

import math
from collections.abc import Iterable, Mapping, Sequence
from functools import lru_cache

import numpy as np

from p2p_labeldp.auditing import p_values, ranges, shared_randomness
from p2p_labeldp.auditing.distinguisher import binomial_distribution, flipped_distribution, ones_distribution
from p2p_labeldp.auditing.observations import Array, OnesSample, Reals, Rounds
from p2p_labeldp.auditing.p_values import Sample
from p2p_labeldp.errors import ConfigurationError


class Flips:
    """Stated flip probability for each cluster size."""

    def __init__(self, claimed: float | Mapping[int, float], sizes: set[int], classes: int) -> None:
        self._by_size: dict[int, float] = {}
        for size in sorted(sizes):
            if isinstance(claimed, Mapping) and size not in claimed:
                raise ConfigurationError(
                    f"none given for clusters of {size}; add one for this size", field="flip_probability"
                )
            self._by_size[size] = ranges.flip(claimed[size] if isinstance(claimed, Mapping) else claimed, classes)

    def of(self, size: int) -> float:
        return self._by_size[size]


class Findings:
    """P-values by name. Several p-values under one name are one test."""

    def __init__(self) -> None:
        self.by_name: dict[str, list[float]] = {}

    def add(self, name: str, *p: float) -> None:
        self.by_name.setdefault(name, []).extend(p)


def _targets(part: Rounds) -> Iterable[int]:
    """Returns the classes whose occurrences the tests count: all classes, or only class 1 if there are two."""
    return range(1, 2) if part.classes == 2 else range(part.classes)


def _histogram(values: Array, size: int) -> Array:
    return np.bincount(values, minlength=size + 1)


# T against its exact distribution.


def check_ones(found: Findings, rounds: Sequence[Rounds], samples: Sequence[OnesSample], flips: Flips) -> None:
    """Tests the number of reports with each label against its exact distribution, over all observations together.

    For ``samples``, it also tests whether this number depends on that of the previous round.
    """
    by_ones: dict[str, dict[tuple[int, ...], list[Sample]]] = {}

    def add(size: int, ones: int, classes: int, target: int, histogram: Array) -> None:
        distribution = _ones_distribution(size, ones, flips.of(size), classes)
        if ones == 0:
            name = "ones_at_zero"
        elif ones == size:
            name = "ones_at_size"
        else:
            name = "ones_between"
        by_ones.setdefault(name, {}).setdefault((classes, target), []).append(
            Sample(law=distribution, counts=histogram)
        )

    for sample in samples:
        add(sample.cluster_size, sample.ones, 2, 1, sample.histogram)
        distribution = _ones_distribution(sample.cluster_size, sample.ones, flips.of(sample.cluster_size), 2)
        median = int(np.searchsorted(np.cumsum(distribution), 0.5))
        above = sample.counts > median
        found.add("serial_ones", shared_randomness.lagged_events(above, float(distribution[median + 1 :].sum()), 1))
    for part in rounds:
        if part.labels is None or part.reports is None:
            continue
        complete = (part.labels >= 0).all(axis=1) & (part.reports >= 0).all(axis=1)
        for target in _targets(part):
            ones = np.count_nonzero(part.labels[complete] == target, axis=1)
            reported = np.count_nonzero(part.reports[complete] == target, axis=1)
            for k in np.unique(ones):
                histogram = _histogram(reported[ones == k], part.cluster_size)
                add(part.cluster_size, int(k), part.classes, target, histogram)
    for name, by_target in by_ones.items():
        found.add(name, *(p_values.fit(group) for group in by_target.values()))


@lru_cache(maxsize=256)
def _ones_distribution(size: int, ones: int, f: float, classes: int) -> Reals:
    return ones_distribution(cluster_size=size, ones=ones, flip_probability=f, classes=classes)


# Flips.


def check_flips(found: Findings, rounds: Sequence[Rounds], flips: Flips) -> None:
    """Tests the flip rate: in total, for each true label and for each member.

    The first two add up the counts of all ``rounds``, so that many small clusters together still reveal a fault. With
    more than two classes, it also tests that flips choose the other classes uniformly.
    """
    totals: dict[int, list[tuple[int, int, float]]] = {}  # by label: flips, labels and f of each part
    for part in rounds:
        flipped = _flipped_as_seen(part)
        if part.labels is None or flipped is None:
            continue
        f = flips.of(part.cluster_size)
        observed = (part.labels >= 0) & (flipped >= 0)
        changed = observed & (flipped != part.labels)
        for label in range(part.classes):
            of_label = part.labels == label
            changes, trials = (int(np.count_nonzero(array & of_label)) for array in (changed, observed))
            totals.setdefault(label, []).append((changes, trials, f))
        members = [array.reshape(-1, part.clusters * part.cluster_size).sum(axis=0) for array in (changed, observed)]
        pairs = np.unique(np.array(members), axis=1).T
        of_member = min(p_values.binomial(int(x), int(n), f) for x, n in pairs)
        found.add("flip_rate", min(1.0, of_member * members[0].size))
        if part.classes > 2:
            uniform = np.full(part.classes - 1, 1.0 / (part.classes - 1))
            distance = (flipped[changed].astype(np.int64) - part.labels[changed]) % part.classes - 1
            found.add("lies", p_values.multinomial(np.bincount(distance, minlength=part.classes - 1), uniform))
    if totals:
        all_counts = [counts for of_label in totals.values() for counts in of_label]
        found.add("flip_rate", *(_pooled_p_value(counts) for counts in (all_counts, *totals.values())))


def _pooled_p_value(counts: Sequence[tuple[int, int, float]]) -> float:
    successes, trials, probabilities = zip(*counts, strict=True)
    return p_values.poisson_binomial(sum(successes), np.array(trials), np.array(probabilities))


def _flipped_as_seen(part: Rounds) -> Array | None:
    """Returns the flipped labels. If they were not observed, infers those of the selected members from the reports."""
    if part.flipped is not None or part.mates is None or part.reports is None:
        return part.flipped
    revealed = np.full(part.shape, -1, dtype=np.int64)
    row, column = np.nonzero((part.mates >= 0) & (part.reports >= 0))
    revealed[row, part.mates[row, column]] = part.reports[row, column]
    return revealed


# Selection of members.


def check_mates(found: Findings, part: Rounds) -> None:
    """Tests whether peers select the member whose label they request uniformly.

    Selections are counted by position in the roster, by eighth of the roster, by distance to the peer, and for each
    peer. The number of different selected members is tested too.
    """
    if part.mates is None:
        return
    s = part.cluster_size
    drawn = part.mates >= 0
    row, column = np.nonzero(drawn)
    selected = part.mates[drawn].astype(np.int64)
    uniform = np.full(s, 1.0 / s)
    blocks = min(shared_randomness.BLOCKS, s)
    block = selected * blocks // s
    block_shares = np.bincount(np.arange(s) * blocks // s) / s
    member = (row % part.clusters) * s + column
    of_member = np.bincount(member * blocks + block, minlength=part.clusters * s * blocks).reshape(-1, blocks)
    found.add(
        "mate_uniformity",
        p_values.multinomial(np.bincount(selected, minlength=s), uniform),
        p_values.multinomial(np.bincount(block, minlength=blocks), block_shares),
        p_values.multinomial(np.bincount((selected - column) % s, minlength=s), uniform),
        p_values.multinomial(of_member, block_shares),
    )
    complete = drawn.all(axis=1)
    if complete.any():
        chosen = np.zeros((int(complete.sum()), s), dtype=bool)
        np.put_along_axis(chosen, part.mates[complete].astype(np.int64), True, axis=1)
        counts = _histogram(np.count_nonzero(chosen, axis=1), s)
        found.add("distinct_mates", p_values.fit([Sample(law=occupancy_distribution(s), counts=counts)]))


def check_self_picks(found: Findings, rounds: Sequence[Rounds]) -> None:
    """Tests whether peers select themselves with probability 1 / cluster size, over all ``rounds`` together."""
    drawn = [(part, part.mates) for part in rounds if part.mates is not None]
    if drawn:
        picks = sum(int(np.count_nonzero(selected == np.arange(part.cluster_size))) for part, selected in drawn)
        draws = np.array([int(np.count_nonzero(selected >= 0)) for _, selected in drawn])
        probability = np.array([1.0 / part.cluster_size for part, _ in drawn])
        found.add("self_picks", p_values.poisson_binomial(picks, draws, probability))


@lru_cache(maxsize=16)
def occupancy_distribution(size: int) -> Reals:
    """Returns P(``size`` uniform draws from ``size`` members hit exactly j different ones), for j = 0 .. size."""
    distribution = np.zeros(size + 1)
    distribution[0] = 1.0
    old = np.arange(size + 1) / size
    for _ in range(size):
        distribution = distribution * old + np.concatenate(([0.0], distribution[:-1] * (1.0 - old[:-1])))
    return distribution


# Reports against flips and selected members.


def check_reports(found: Findings, part: Rounds) -> None:
    """Tests that reports equal the selected flipped labels, and follow the frequencies of the cluster's flipped labels.

    It also tests that a report does not depend on the reporter's own flipped label.
    """
    if part.reports is None:
        return
    flipped = _flipped_as_seen(part)
    if part.mates is not None and flipped is not None:
        row, column = np.nonzero((part.mates >= 0) & (part.reports >= 0))
        answered = flipped[row, part.mates[row, column]]
        mismatch = (answered >= 0) & (answered != part.reports[row, column])
        found.add("one_flip_for_all", p_values.IMPOSSIBLE if mismatch.any() else 1.0)
    if part.flipped is None:
        return
    complete = (part.flipped >= 0).all(axis=1) & (part.reports >= 0).all(axis=1)
    if not complete.any():
        return
    for target in _targets(part):
        bits = part.flipped[complete] == target
        reported = part.reports[complete] == target
        flipped_ones = np.count_nonzero(bits, axis=1)
        ones = np.count_nonzero(reported, axis=1)
        own = np.count_nonzero(bits & reported, axis=1)
        found.add("ones_given_flips", _fit_given_flips(flipped_ones, ones, part.cluster_size))
        found.add("joint", _joint_p_value(flipped_ones, ones, own, part.cluster_size))


def _fit_given_flips(flipped_ones: Array, ones: Array, size: int) -> float:
    return p_values.fit(
        [
            Sample(law=binomial_distribution(size, m / size), counts=_histogram(ones[flipped_ones == m], size))
            for m in np.unique(flipped_ones)
        ]
    )


def _joint_p_value(flipped_ones: Array, ones: Array, own: Array, size: int) -> float:
    """Returns the p-value of a test that a member's report y_i does not depend on its own flipped label b_i.

    The statistic is X = sum over rows and members of (b_i - q) y_i, where q = m / s is the share of flipped labels that
    are 1. Given the flips, all y_i are independent Bin(1, q). So log E e^(uX) is the sum over rows of
    m log(1 - q + q e^(u (1 - q))) + (s - m) log(1 - q + q e^(-u q)), and X has mean 0 and variance s q^2 (1 - q)^2 per
    row. If peers never selected themselves, its mean would be -q (1 - q) s / (s - 1).
    """
    total = float(own.sum()) - float((flipped_ones * (ones / size)).sum())
    rows = np.bincount(flipped_ones, minlength=size + 1).astype(np.float64)
    m = np.arange(size + 1)
    mixed = (rows > 0) & (m > 0) & (m < size)
    if not mixed.any():
        return 1.0
    rows = rows[mixed]
    m = m[mixed]
    q = m / size
    variance = float(rows @ (size * q**2 * (1.0 - q) ** 2))

    def log_moment(u: float) -> float:
        # log(1 - q + q e^a) by logaddexp, which does not overflow.
        holders = np.logaddexp(np.log1p(-q), np.log(q) + u * (1.0 - q))
        others = np.logaddexp(np.log1p(-q), np.log(q) - u * q)
        return float(rows @ (m * holders + (size - m) * others))

    return p_values.chernoff(total, log_moment, scale=1.0 / math.sqrt(variance))


# Independence of random choices.


def check_coins(found: Findings, part: Rounds, f: float) -> None:
    """Tests that flips and selections are independent: of each other, and across members, clusters and rounds."""
    size = part.cluster_size
    columns = part.clusters * part.cluster_size
    lags = sorted({1, size, *(back * columns for back in range(1, 5))})  # members, clusters, up to four rounds
    flips = None
    if part.labels is not None and part.flipped is not None and (part.flipped >= 0).all() and (part.labels >= 0).all():
        flips = part.flipped != part.labels
    if part.mates is not None:
        by_round = part.mates.reshape(-1, columns)
        found.add("shared_coins", shared_randomness.repeated_choices(by_round, size))
        found.add("repeated_rounds", shared_randomness.repeated_choices(by_round.T, size))
        found.add("serial_mates", *(shared_randomness.lagged_choices(part.mates.ravel(), size, lag) for lag in lags))
    if flips is not None:
        found.add("shared_coins", shared_randomness.common_events(flips.reshape(-1, columns), f * f))
        found.add("serial_flips", *(shared_randomness.lagged_events(flips.ravel(), f, lag) for lag in lags))
    if flips is not None and part.mates is not None:
        found.add("flip_apart_from_mate", shared_randomness.choices_given(flips, part.mates, size))
    _check_common_reports(found, part, f)


def _check_common_reports(found: Findings, part: Rounds, f: float) -> None:
    """Tests whether two peers both report a given label in too many rounds, which suggests shared randomness.

    If m of a cluster's s flipped labels have this value, the probability is E (m / s)^2 for two peers of the cluster.
    It is smaller for peers of different clusters.
    """
    if part.reports is None or part.labels is None or (part.reports < 0).any() or (part.labels < 0).any():
        return
    size = part.cluster_size
    for target in _targets(part):
        ones = np.unique(np.count_nonzero(part.labels == target, axis=1))
        if ones.size != 1:
            continue
        distribution = flipped_distribution(
            cluster_size=size, ones=int(ones[0]), flip_probability=f, classes=part.classes
        )
        both = min(1.0, float(distribution @ (np.arange(size + 1) / size) ** 2))
        events = (part.reports == target).reshape(-1, part.clusters * size)
        found.add("shared_coins", shared_randomness.common_events(events, both))
