"""The ``Effects`` of a finished round with two classes: the odds ratio of each feature, given the others.

Nothing here reads more than the mechanism's output, the features of those who reported and the sizes of the pools. So
the effects cost no privacy, and a simulation has the same ones as a real learner. ``log_odds_ratios`` has the
statistics.
"""

import math
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

import msgspec
import numpy as np

from p2p_labeldp.data import far_values
from p2p_labeldp.data.labels import is_absence
from p2p_labeldp.data.user_tables.columns.column_readings import CategoryColumn, ColumnReading, NumberColumn
from p2p_labeldp.mechanisms.group_totals import Floats, GroupTotals
from p2p_labeldp.results import log_odds_ratios
from p2p_labeldp.results.effects import Effects, FeatureEffect
from p2p_labeldp.results.log_odds_ratios import LogOddsRatio, Obstacle
from p2p_labeldp.results.result import NoisyReports
from p2p_labeldp.results.separation import MOST_FEATURES
from p2p_labeldp.results.share_intervals import NoisyCounts, ReportCounts

_FIRST_ROWS = 200  # most columns show in so few that they have more than two values
_LEAST_DEVIATION = 1e-300  # so that a unit is a normal number
_LARGEST_EXPONENT = 700  # of a finite odds ratio


class ScaledTerms(NamedTuple):
    """The features that get an odds ratio: their names, their values for the fit, and what a difference of 1 means."""

    effects: list[FeatureEffect]
    values: Floats
    spans: list[float]


def of_two_classes(
    noisy: NoisyReports,
    counts: ReportCounts | NoisyCounts | None,
    classes: Sequence[str],
    columns: Sequence[ColumnReading],
) -> Effects:
    """Returns the effects. ``counts`` come from ``cluster_counts``, and are None if the mechanism has none."""
    is_first = is_absence(classes[1]) and not is_absence(classes[0])
    label = classes[0 if is_first else 1]
    if not noisy.features.size:
        return Effects(label=label, reason="no features were reported")
    if counts is None:
        return Effects(label=label, reason="this mechanism has no estimate of them")
    if (width := noisy.features.shape[1]) > MOST_FEATURES:
        return Effects(label=label, reason=f"there are {width:,} features, and the limit is {MOST_FEATURES}")
    terms = terms_of(noisy.features, columns)
    sums, reporting = _sums(noisy, counts)
    estimates = log_odds_ratios.estimate(sums, terms.values, reporting, _unadjusted(terms.values))
    sign = -1 if is_first else 1
    features = [
        _with_number(one, found, sign * (one.unit or 1.0) / span)
        for one, found, span in zip(terms.effects, estimates, terms.spans, strict=True)
    ]
    return Effects(label=label, features=features)


def plain_columns(names: Sequence[object] | None, width: int) -> list[NumberColumn]:
    """Returns a column for each feature of an array or a frame."""
    return [NumberColumn(name=f"x{place}" if names is None else str(names[place])) for place in range(width)]


def terms_of(features: Floats, columns: Sequence[ColumnReading]) -> ScaledTerms:
    """Returns the terms of these rows, shape (n, d), with their far values bounded."""
    places, compared = zip(*_comparisons(features, columns), strict=True)
    values = np.asfortranarray(far_values.bounded(features)[:, places])
    spans, units = _standardise(values)
    effects = [
        msgspec.structs.replace(one, unit=unit) if one.compared_with is None else one
        for one, unit in zip(compared, units, strict=True)
    ]
    return ScaledTerms(effects, values, spans)


def _unadjusted(terms: Floats) -> Floats | None:
    """Returns the ranks of the terms that a fit cannot adjust for, scaled like terms; None if there are none."""
    ranks = []
    for values in terms.T:
        if far_values.is_squeezed(values):
            ordered = np.sort(values)
            ranks.append(np.searchsorted(ordered, values) + np.searchsorted(ordered, values, "right"))
    if not ranks:
        return None
    scaled = np.array(ranks, dtype=np.float64).T
    _standardise(scaled)
    return scaled


def _comparisons(features: Floats, columns: Sequence[ColumnReading]) -> Iterator[tuple[int, FeatureEffect]]:
    """Yields the place of each feature that gets an odds ratio, with its names."""
    start = 0
    for column in columns:
        names = column.features
        others: list[str | None]
        reference = None
        if isinstance(column, NumberColumn):
            others = [None, f"the median, {column.median:g}"]  # which replaces a missing number
        elif not isinstance(column, CategoryColumn):
            others = [None if column.is_ranking else "not chosen"] * len(names)
        elif len(names) == 1:
            others = [f"{column.name}={column.categories[0]}"]
        else:
            reference = int(np.einsum("ij->j", features[:, start : start + len(names)]).argmax())
            others = [names[reference]] * len(names)
        for place, (name, other) in enumerate(zip(names, others, strict=False)):
            if place != reference:
                yield start + place, FeatureEffect(feature=name, column=column.name, compared_with=other)
        start += len(names)


def _standardise(terms: Floats) -> tuple[list[float], list[float]]:
    """Centres and scales the terms in place. Returns what a difference of 1 then means, and a unit for readers.

    A term with two values is scaled by their distance, and any other by two standard deviations, which is the same for
    two equally common values. Its unit is the power of ten nearest to one standard deviation.
    """
    with np.errstate(all="ignore"):  # a peer can state any finite number
        terms -= terms[0].copy()  # makes a constant exactly 0, and keeps the digits of large numbers
        means = np.einsum("ij->j", terms) / len(terms)
        deviations = np.array([_deviation(values) for values in terms.T])
    spans, units = [], []
    for place, deviation in enumerate(deviations.tolist()):
        values = terms[:, place]
        if not _LEAST_DEVIATION < deviation < math.inf:
            values[:] = means[place] = 0.0
            span = unit = 1.0
        elif distance := _distance_of_two(values):
            span, unit = distance, float(f"{distance:.12g}")
        else:
            span, unit = 2 * deviation, 10.0 ** round(math.log10(deviation))
            if unit < 1 and np.array_equal(values, values.round()):
                unit = 1.0
        spans.append(span)
        units.append(unit)
    terms -= means
    terms /= spans
    return spans, units


def _deviation(values: Floats) -> float:
    """Returns the standard deviation, also of numbers whose squares would underflow."""
    largest = float(np.abs(values).max())
    return largest and largest * float(np.std(values / largest))


def _distance_of_two(values: Floats) -> float:
    """Returns the distance between the values if there are exactly two, of which one is 0, and otherwise 0."""
    if len(set(values[:_FIRST_ROWS].tolist())) > 2:
        return 0.0
    others = values[values != 0]
    return abs(float(others[0])) if (others == others[0]).all() else 0.0


def _sums(noisy: NoisyReports, counts: ReportCounts | NoisyCounts) -> tuple[GroupTotals, Floats]:
    """Describes the output as noisy sums, and returns the share of each sum's members that have a row."""
    rows = np.bincount(noisy.clusters)
    reporting = np.minimum(rows[rows > 0] / counts.members, 1.0)
    if isinstance(counts, NoisyCounts):
        assert noisy.counts is not None
        return GroupTotals.of_counts(noisy.clusters, noisy.counts, counts.variances), reporting
    flips = np.zeros(len(rows))
    flips[rows > 0] = counts.flips
    has_own_label = noisy.flips is None
    groups = np.arange(len(noisy.labels)) if has_own_label else noisy.clusters
    sums = GroupTotals.of_reports(groups, noisy.labels, flips[noisy.clusters])
    if counts.is_resampled:
        return sums, reporting
    return replace(sums, flips=None), np.ones(len(sums.totals))  # each label is reported once


def _with_number(effect: FeatureEffect, found: LogOddsRatio | Obstacle, factor: float) -> FeatureEffect:
    """Adds the odds ratio, or the reason for having none. The ``factor`` converts a coefficient to the unit."""
    if isinstance(found, Obstacle):
        return msgspec.structs.replace(effect, reason=found.value)
    exponents = np.sort(factor * (found.value + found.margin * np.array([-1, 0, 1])))
    ratios = np.exp(exponents.clip(-_LARGEST_EXPONENT, _LARGEST_EXPONENT))
    low, ratio, high = (float(f"{one:.5g}") for one in ratios)  # further digits would differ between computers
    return msgspec.structs.replace(effect, odds_ratio=ratio, interval=(low, high))
