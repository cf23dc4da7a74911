"""Fits the effects of a run again, from its reports, and compares them with those in ``result.json``.

The statement signs neither the effects nor the features. So this shows that the effects follow from ``noisy.csv``,
whose clusters and labels the other checks have compared with the events. It must run only if these have passed.
"""

import csv
import math
import re
from array import array
from collections import Counter
from itertools import islice
from pathlib import Path

import msgspec
import numpy as np

from p2p_labeldp._version import __version__
from p2p_labeldp.data.user_tables.columns.column_readings import ColumnReading
from p2p_labeldp.data.user_tables.columns.number_formats import MAX_NUMBER
from p2p_labeldp.errors import LabelDPError
from p2p_labeldp.mechanisms import kinds
from p2p_labeldp.mechanisms.group_totals import Floats
from p2p_labeldp.mechanisms.masked_counts import MaskedCounts
from p2p_labeldp.results import cluster_counts, feature_odds, mechanism_guarantees, run_files
from p2p_labeldp.results.effects import Effects, FeatureEffect
from p2p_labeldp.results.log_odds_ratios import Obstacle
from p2p_labeldp.results.result import NoisyReports
from p2p_labeldp.results.separation import MOST_FEATURES
from p2p_labeldp.results.share_intervals import NoisyCounts, ReportCounts
from p2p_labeldp.results.statement import untrusted_files
from p2p_labeldp.results.statement.check_result import Check, failed, passed, unchecked
from p2p_labeldp.results.statement.content import MAX_BYTES, Statement
from p2p_labeldp.results.statement.directory_checks import Kept
from p2p_labeldp.user_io.long_names import short_forms
from p2p_labeldp.user_io.wording import counted, in_quotes

NAME = "effects"
_FIRST_VERSION = (0, 18)  # that fits as this one does; a change of the fit must raise it
_OF_MARGIN = 0.05
"""Share of an interval's margin by which its numbers may differ. Another rounding can end the fit a step sooner."""
_OF_DIGITS = 2e-4  # the numbers are saved with five digits
_NAME_WIDTH = 40
_MOST_CLUSTERS = 1 << 24  # bounds the arrays that have an entry for each id


class _SavedColumns(msgspec.Struct):
    columns: list[ColumnReading]


def check(statement: Statement, kept: Kept, directory: Path) -> Check | None:
    """Returns the result of the comparison; None for a run that has no effects, and should have none."""
    saved = kept.result.effects
    version = statement.versions.get("p2p_labeldp", "")
    if not _FIRST_VERSION <= _release(version) <= _release(__version__):
        return None if saved is None else unchecked(NAME, "they come from another version, whose fit can differ")
    if (saved is not None) != (statement.num_classes == 2):
        return failed(NAME, "result.json must have them exactly if there are two classes")
    if saved is None:
        return None
    has_columns = run_files.COLUMNS in statement.model
    if has_columns and not (directory / run_files.COLUMNS).exists():
        return unchecked(NAME, f"which features belong together needs {run_files.COLUMNS}")
    try:
        with np.errstate(all="ignore"):  # untrusted numbers can overflow; the result then differs
            fitted = _fitted(statement, kept, directory, has_columns=has_columns)
    except OSError, ValueError, LookupError, ArithmeticError, TypeError, RecursionError, csv.Error, LabelDPError:
        return failed(NAME, "cannot be estimated from noisy.csv with the columns and pools of this run")
    return _compared(saved, fitted)


def _release(version: str) -> tuple[int, ...]:
    return tuple(map(int, re.findall(r"\d{1,9}", version)[:2]))


def _fitted(statement: Statement, kept: Kept, directory: Path, *, has_columns: bool) -> Effects:
    """Returns what the learner should have found. Without any report, no file names the classes."""
    assert kept.result.effects is not None
    classes = kept.classes or [kept.result.effects.label] * 2
    names, features = _features(directory, len(kept.reports))
    clusters, labels = np.array(kept.reports, dtype=np.int64).reshape(-1, 2).T
    if clusters.max(initial=0) >= _MOST_CLUSTERS:
        raise ValueError("a cluster has no plausible id")
    result = kept.result
    sums = None
    if result.sums and len(labels):
        sums = np.zeros((clusters.max() + 1, 2), dtype=np.int64)
        for cluster, counts in zip(result.clusters, result.sums, strict=True):
            sums[cluster.id : cluster.id + 1] = counts
    has_flips = statement.mechanism.kind == kinds.RESAMPLING
    flips = {cluster.id: cluster.flip_probability or 0.0 for cluster in result.clusters} if has_flips else None
    noisy = NoisyReports(
        peers=range(len(labels)), clusters=clusters, features=features, labels=labels, counts=sums, flips=flips
    )
    columns = _columns(directory) if has_columns else feature_odds.plain_columns(names, len(names))
    return feature_odds.of_two_classes(noisy, _counts(statement, kept, noisy), classes, columns)


def _features(directory: Path, reports: int) -> tuple[list[str], Floats]:
    """Returns the names and the values of the features. Those of a table that is too wide for effects are not read."""
    with untrusted_files.opened(directory / "noisy.csv") as file:
        rows = csv.reader(line.decode("utf-8") for line in untrusted_files.lines_of(file))
        names = next(rows, [])[:-2]
        if len(names) > MOST_FEATURES:
            return names, np.broadcast_to(0.0, (reports, len(names)))
        values = array("d")
        for row in islice(rows, reports):
            if len(row) != len(names) + 2:
                raise ValueError("a row has another width than the header")
            values.extend(map(float, row[:-2]))
    features = np.array(values).reshape(reports, len(names))
    if not (np.abs(features) < MAX_NUMBER).all():
        raise ValueError("no report can have such a feature")
    return names, features


def _columns(directory: Path) -> list[ColumnReading]:
    text = untrusted_files.content_of(directory / run_files.COLUMNS, longest=MAX_BYTES)
    return msgspec.json.decode(text, type=_SavedColumns).columns


def _counts(statement: Statement, kept: Kept, noisy: NoisyReports) -> ReportCounts | NoisyCounts | None:
    result = kept.result
    config = statement.read_config()
    kind = config.mechanism.kind
    if kind not in cluster_counts.KINDS or not len(noisy.labels):
        return None
    if kind == mechanism_guarantees.MASKED_COUNTS:
        mechanism = mechanism_guarantees.of_labels(kinds.named(kind), config.mechanism, 2)
        assert isinstance(mechanism, MaskedCounts)
        return cluster_counts.of_masked_counts(noisy, result.clusters, result.groups, mechanism)
    pools = {}
    if config.resamples:
        reports = Counter(noisy.clusters.tolist())
        for cluster, pool in zip(result.clusters, result.pools, strict=True):
            if not reports[cluster.id] <= pool <= cluster.size:
                raise ValueError("a pool does not fit its roster")
            pools[cluster.id] = pool
    return cluster_counts.of_reports(noisy, result.clusters, pools, num_classes=2, is_resampled=config.resamples)


def _compared(saved: Effects, fitted: Effects) -> Check:
    if (saved.label, saved.reason, len(saved.features)) != (fitted.label, fitted.reason, len(fitted.features)):
        return failed(NAME, "result.json has another class or other features than the reports give")
    names = short_forms([one.feature for one in fitted.features], _NAME_WIDTH)
    for name, one, other in zip(names, saved.features, fitted.features, strict=True):
        if not _agree(one, other):
            return failed(NAME, f"result.json has another effect of {in_quotes(name)} than the reports give")
    stated = sum(one.odds_ratio is not None for one in saved.features)
    return passed(NAME, f"noisy.csv gives the same {counted(stated, 'odds ratio')}, apart from rounding")


def _agree(saved: FeatureEffect, fitted: FeatureEffect) -> bool:
    """Rounding can decide which obstacle a hopeless fit meets first, so any will do."""
    fields = ("feature", "column", "unit", "compared_with")
    if any(getattr(saved, field) != getattr(fitted, field) for field in fields):
        return False
    if fitted.odds_ratio is None or fitted.interval is None:
        return saved.odds_ratio is None and saved.interval is None and saved.reason in Obstacle
    if saved.odds_ratio is None or saved.interval is None or saved.reason:
        return False
    low, high = map(math.log, fitted.interval)
    allowed = _OF_MARGIN * (high - low) / 2 + _OF_DIGITS
    pairs = zip((saved.odds_ratio, *saved.interval), (fitted.odds_ratio, *fitted.interval), strict=True)
    return all(one > 0 and abs(math.log(one) - math.log(other)) <= allowed for one, other in pairs)
