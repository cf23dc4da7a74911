"""Sums up the trials at one epsilon: the mean scores of each mechanism, and resampling's lead over flipping alone."""

import dataclasses
import math
from collections.abc import Sequence
from statistics import fmean

from p2p_labeldp.comparing.computing import methods
from p2p_labeldp.comparing.computing.difference import paired
from p2p_labeldp.comparing.computing.one_trial import Trial, TrialScores, worst_guarantee
from p2p_labeldp.comparing.record import WITHOUT_STRONG_FIT, ComparisonRecord, PairedDifference
from p2p_labeldp.comparing.row import Compared
from p2p_labeldp.config import Config, Mechanism
from p2p_labeldp.mechanisms import kinds, uniform_rr
from p2p_labeldp.mechanisms.kinds import Kind
from p2p_labeldp.reports import explanations
from p2p_labeldp.results.leading_score import leading_score
from p2p_labeldp.series.confidence_interval import interval


def comparison_of(
    trials: Sequence[Trial], config: Config, own: Sequence[Kind], *, seed: int | None
) -> ComparisonRecord:
    """Returns the comparison of these trials. ``own`` has a user's mechanism, if there is one."""
    assert config.mechanism.target_epsilon is not None
    refusals = {key: reason for trial in trials for key, reason in trial.refusals.items()}
    sizes = [size for trial in trials for size in trial.sizes]
    rows = [_with_colluding_share(kind, config) for kind in compared_kinds(own)]
    last = trials[-1]
    return ComparisonRecord(
        rows=tuple(_row(kind, trials) for kind in rows if kind.key not in refusals),
        left_out=tuple(f"{kind.name}: {refusals[kind.key]}" for kind in rows if kind.key in refusals),
        epsilon=config.mechanism.target_epsilon,
        trained_on=last.trained_on,
        held_out=last.held_out,
        classes=last.classes,
        cluster_sizes=(min(sizes), max(sizes)),
        trials=len(trials),
        seed=seed,
        model=config.learner.model,
        against_flipping=_against_flipping(trials),
        auc_trials=_count_auc_trials(trials) or None,
    )


def compared_kinds(own: Sequence[Kind]) -> list[Kind]:
    """Returns all mechanisms and baselines of a comparison, in the order of its rows."""
    return sorted([*own, *kinds.table().values(), methods.DP_SGD, methods.MAJORITY], key=lambda kind: kind.order)


def _with_colluding_share(kind: Kind, config: Config) -> Kind:
    """Returns the kind with the configured share of malicious peers in its adversary, in place of the default."""
    usual, share = (f"{100 * one.colluding_share:g} %" for one in (Mechanism(), config.mechanism))
    return dataclasses.replace(kind, against=kind.against.replace(usual, share))


def best_scores(kind: Kind, trials: Sequence[Trial]) -> list[TrialScores]:
    """Returns a mechanism's scores with the method that was most accurate over all trials.

    The cluster means help a mechanism with much noise, and harm one with little. Choosing on the held-out rows favours
    the other mechanisms slightly, so resampling never beats randomized response only because it was trained better.
    """
    usual = [trial.scores[kind.key] for trial in trials]
    by_method = zip(*(trial.alternatives.get(kind.key, []) for trial in trials), strict=True)
    return max([usual, *map(list, by_method)], key=lambda scores: fmean(score.accuracy for score in scores))


def best_flipping(trials: Sequence[Trial], metric: str) -> list[float]:
    """Returns the metric in each trial for the fit of randomized response that has the highest mean.

    The candidates are the fit of its row, which wins a tie, and those of ``flip_likelihood``.
    """
    strong = zip(*(trial.strong_flipping for trial in trials), strict=True)
    fits = [best_scores(uniform_rr.KIND, trials), *strong]
    return max((values_of(scores, metric) for scores in fits), key=fmean)


def _against_flipping(trials: Sequence[Trial]) -> PairedDifference:
    """Pairs the leading scores of resampling with those of the best fit of randomized response."""
    resampling = [trial.scores[kinds.RESAMPLING] for trial in trials]
    first = trials[0]
    has_auc = _count_auc_trials(trials) > 0
    metric = leading_score(has_auc=has_auc, is_built_in=first.is_built_in, method=resampling[0].method).value
    in_row = values_of(best_scores(uniform_rr.KIND, trials), metric)
    flipped = best_flipping(trials, metric)
    note = ""
    if not first.strong_flipping:
        note = WITHOUT_STRONG_FIT
    elif flipped != in_row:
        note = f"For this, flipping alone got its best fit, and reached {fmean(flipped):.3f}."
    resampled = values_of(resampling, metric)
    return paired(resampled, flipped, metric=metric, held_out=first.held_out, trained_on=first.trained_on, note=note)


def _count_auc_trials(trials: Sequence[Trial]) -> int:
    return sum(trial.scores[kinds.RESAMPLING].auc is not None for trial in trials)


def values_of(scores: Sequence[TrialScores], metric: str) -> list[float]:
    """Returns the metric of the trials that have it. Whether a trial has an AUC depends only on its held-out rows."""
    return [value for score in scores if (value := getattr(score, metric)) is not None]


def _row(kind: Kind, trials: Sequence[Trial]) -> Compared:
    scores = best_scores(kind, trials)
    accuracies = tuple(score.accuracy for score in scores)
    aucs = values_of(scores, "auc")
    low, high = interval(accuracies, held_out=trials[0].held_out, trained_on=trials[0].trained_on)
    worst = worst_guarantee(scores)
    if kind.claim and math.isfinite(worst["local_epsilon"]):  # it claims to need no curator
        kind = dataclasses.replace(kind, trusted="nobody", against="everybody")
    text = explanations.guarantee(worst["epsilon"], worst["delta"], against=kind.against, neighbours=kind.neighbours)
    if kind.claim and math.isinf(worst["epsilon"]):
        kind, text = dataclasses.replace(kind, against="nobody"), f"an epsilon is {kinds.UNSTATED.format(kind.name)}"
    elif kind.claim:
        text = f"{kind.claim}: {text}"
    return Compared(
        key=kind.key,
        name=kind.name,
        accuracy=fmean(accuracies),
        auc=fmean(aucs) if aucs else None,
        low=low,
        high=high,
        accuracies=accuracies,
        neighbours=kind.neighbours,
        against=kind.against,
        trusted=kind.trusted,
        releases=kind.releases,
        guarantee=text,
        method=scores[0].method,
        converged=all(score.converged for score in scores),
        deployable=kind.by_peers,
        **worst,
    )
