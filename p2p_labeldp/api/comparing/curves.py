"""Compares the mechanisms at several epsilons, on the same trials."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from statistics import fmean
from typing import Any

from p2p_labeldp.api.comparing import methods, summary
from p2p_labeldp.api.comparing.confidence_interval import interval
from p2p_labeldp.api.comparing.curves_result import CurvePoint, Curves
from p2p_labeldp.api.comparing.one_trial import Trial, TrialData
from p2p_labeldp.api.comparing.row import Comparison
from p2p_labeldp.api.comparing.trials import TRIALS, check, run_trials
from p2p_labeldp.api.data_name import data_name
from p2p_labeldp.common_settings import EPSILON
from p2p_labeldp.config import Config
from p2p_labeldp.data.user_tables import UserTable
from p2p_labeldp.errors import check_number, renaming_field
from p2p_labeldp.mechanisms import kinds, masked_counts, no_privacy, uniform_rr
from p2p_labeldp.mechanisms.kinds import Kind
from p2p_labeldp.reports.curve_lines import BEST_FIT, BEST_FLIPPING
from p2p_labeldp.reports.terminal.comparison_table import name_of

_FIELDS = dict.fromkeys((EPSILON.key, "epsilon", "target_epsilon"), "epsilons")


def check_epsilons(epsilons: Sequence[float]) -> None:
    """Refuses an epsilon that flipping alone cannot have, because every comparison needs that mechanism."""
    for epsilon in epsilons:
        check_number(epsilon, "epsilons", least=uniform_rr.MIN_EPSILON, most=uniform_rr.MAX_EPSILON)


def compare_epsilons(
    configs: Sequence[Config],
    *,
    seed: int | None,
    trials: int = TRIALS,
    data_directory: str | None = None,
    table: UserTable | None = None,
    on_step: Callable[[int], None] = lambda number: None,
    kind: Kind | None = None,
    dask: str | None = None,
) -> Curves:
    """Like ``compare``, for configurations that differ only in their clusters and in epsilon, which must increase.

    ``on_step`` is called with the number of finished steps. A step is one trial at one epsilon.
    """
    check_epsilons([check(config, seed=seed, trials=trials) for config in configs])
    own = [kind] if kind is not None and kind.claim else []
    with renaming_field(_FIELDS):
        data = TrialData(seed, table, data_directory)
        by_epsilon = run_trials(data, configs, own, trials=trials, dask=dask, on_step=on_step)
    comparisons = []
    points: list[CurvePoint] = []
    for config, done in zip(configs, by_epsilon, strict=True):
        comparisons.append(summary.comparison_of(done, config, own, seed=seed))
        points += _points(comparisons[-1], done, own)
    return Curves(
        points=tuple(points),
        comparisons=tuple(comparisons),
        data=data_name(configs[0]),
        adversary=configs[0].exchange.adversary or "curious",
        drawn=_drawn(kind),
        has_strong_fit=bool(by_epsilon[0][0].strong_flipping),
    )


def _drawn(named: Kind | None) -> tuple[str, ...]:
    """Chooses four lines: the two of the verdict, the other one that peers can run, and one with a trusted party.

    A further mechanism that the user has named takes the third place.
    """
    shown_anyway = (kinds.RESAMPLING, uniform_rr.KIND.key, no_privacy.KIND.key)
    third = masked_counts.KIND if named is None or named.key in shown_anyway else named
    return kinds.RESAMPLING, BEST_FLIPPING, third.key, methods.DP_SGD.key


def _points(comparison: Comparison, trials: Sequence[Trial], own: Sequence[Kind]) -> Iterator[CurvePoint]:
    """Yields a point for each row of a comparison, for the best fit of flipping alone, and for each missing row."""
    rows = {row.key: row for row in comparison.rows}
    refusals = {key: reason for trial in trials for key, reason in trial.refusals.items()}
    for kind in summary.compared_kinds(own):
        name = name_of({"key": kind.key, "name": kind.name})
        point = CurvePoint(epsilon=comparison.epsilon, key=kind.key, name=name)
        if kind.key in refusals:
            yield replace(point, left_out=refusals[kind.key])
            continue
        row = rows[kind.key]
        scores = summary.best_scores(kind, trials)
        point = replace(
            point, against=row.against, delta=row.delta, local_epsilon=row.local_epsilon, trusted=row.trusted
        )
        accuracies, aucs = (summary.values_of(scores, metric) for metric in ("accuracy", "auc"))
        yield replace(point, **_means(comparison, accuracies, aucs))
        if kind.key == uniform_rr.KIND.key:
            accuracies = summary.best_flipping(trials, "accuracy")
            aucs = aucs and summary.best_flipping(trials, "auc")
            name += BEST_FIT if trials[0].strong_flipping else ""
            yield replace(point, key=BEST_FLIPPING, name=name, **_means(comparison, accuracies, aucs))


def _means(comparison: Comparison, accuracies: Sequence[float], aucs: Sequence[float]) -> dict[str, Any]:
    """Returns the fields of a point with the means and their intervals. Only trials with both classes have an AUC."""
    fields = {}
    for metric, values in (("accuracy", accuracies), ("auc", aucs)):
        if values:
            fields[metric] = fmean(values)
        if len(values) > 1:
            ends = interval(values, held_out=comparison.held_out, trained_on=comparison.trained_on)
            fields[f"{metric}_low"], fields[f"{metric}_high"] = ends
    return fields
