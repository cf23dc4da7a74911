"""Accuracy and AUC of models that are trained on the reports of clusters of one size, with confidence intervals.

A single round says little, because its result depends on which rows were held out and which labels were flipped. So
several rounds are run, each with a seed of its own. Their spread gives the interval, as in ``compare``.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace
from statistics import fmean
from typing import Any

import numpy as np

from p2p_labeldp import experiment, randomness
from p2p_labeldp.api.comparing.confidence_interval import interval
from p2p_labeldp.data.datasets.split import constant_accuracy
from p2p_labeldp.events import Asked
from p2p_labeldp.experiment import PreparedRun, run_round, training
from p2p_labeldp.learning import convergence
from p2p_labeldp.results import risk_figures
from p2p_labeldp.results.result import NoisyReports

ACCURACY_ROUNDS = 5
"""Number of runs whose accuracy is averaged. Each has its own seed, and so its own split, clusters and flips."""
Baselines = dict[int, tuple[dict[str, float], bool]]
"""For each seed, the scores of the model that is trained on the true labels, and whether its fit converged."""


def pool_size(size: int, leaving: float) -> int:
    """Returns how many of ``size`` members stay if the share ``leaving`` of them leave; at least one."""
    return max(1, round(size * (1 - leaving)))


def measured(
    prepare: Callable[[int], PreparedRun],
    release: Callable[[int], experiment.Release | None],
    *,
    seed: int,
    baselines: Baselines,
    leaving: float = 0.0,
) -> dict[str, Any]:
    """Returns the fields of ``Row`` about the models: their accuracy and AUC, their method, and whether they converged.

    Args:
        prepare: Returns the round of a seed, for the population engine.
        release: Returns a user's mechanism for a seed, or None if the engine runs the round.
        baselines: Those that are known already. The missing ones are added.
        leaving: Fraction of each cluster's members that are not in its pool.
    """
    trials = []
    sizes = []
    constants = []
    single_cluster_runs = 0
    with convergence.watched() as fits:
        for offset in range(ACCURACY_ROUNDS):
            own_seed = (seed + offset) % 2**64
            prepared = prepare(own_seed)
            own = release(own_seed)
            noisy = _reports(prepared, leaving) if own is None else run_round.released(prepared, own)
            if (model := training.fit(prepared, noisy)) is None:
                return {"no_accuracy": "in one of the runs, no peer reported"}
            if own_seed not in baselines:
                with convergence.watched() as true_fit:
                    baselines[own_seed] = (_scores(prepared, training.non_private_model(prepared)), true_fit.converged)
            true_scores, has_converged = baselines[own_seed]
            fits.converged &= has_converged
            trials.append((_scores(prepared, model), true_scores))
            constants.append(constant_accuracy(prepared.split.test_labels))
            sizes += prepared.sizes.tolist()
            if len(prepared.sizes) == 1:
                single_cluster_runs += 1
    fields: dict[str, Any] = {"learner_method": training.identify_method(model), "converged": fits.converged}
    fields["accuracy_cluster_size"] = float(np.median(sizes))
    fields["accuracy_majority"] = fmean(constants)
    fields["single_cluster_runs"] = single_cluster_runs
    fields["accuracy_runs"] = tuple(private["accuracy"] for private, _ in trials)
    fields["split_sizes"] = (len(prepared.local_round), len(prepared.split.test_labels))
    for name in ("accuracy", "auc"):
        pairs = [(private[name], true[name]) for private, true in trials if name in private]
        fields |= _summary(name, pairs, prepared) if len(pairs) > 1 else {}
    return fields


def _summary(name: str, pairs: Sequence[tuple[float, float]], prepared: PreparedRun) -> dict[str, float]:
    private, true = zip(*pairs, strict=True)
    low, high = interval(private, held_out=len(prepared.split.test_labels), trained_on=len(prepared.local_round))
    return {name: float(np.mean(private)), f"{name}_low": low, f"{name}_high": high, f"{name}_non_private": fmean(true)}


def _scores(prepared: PreparedRun, model: Any) -> dict[str, float]:
    """Returns the accuracy, and the AUC if there are two classes and the held-out rows have both."""
    split = prepared.split
    scores = {"accuracy": training.held_out_accuracy(prepared, model)}
    if len(split.label_space) == 2 and np.ptp(split.test_labels):
        scores["auc"] = risk_figures.auc(training.scores(model, split.test_features), split.test_labels == 1)
    return scores


def _reports(prepared: PreparedRun, leaving: float) -> NoisyReports:
    """Runs the round. Returns the reports of those members of the pools that have selected a member of their pool."""
    played = run_round.play(prepared, run_round.NoProgress())
    if not leaving:
        return played.noisy
    rng = np.random.default_rng(randomness.draw_word(prepared.local_round.seed, randomness.Stream.FAULTS, 0))
    stays = np.zeros(len(prepared.local_round), dtype=bool)
    for cluster in range(len(prepared.sizes)):
        members = np.flatnonzero(prepared.clusters == cluster)
        stays[rng.choice(members, pool_size(len(members), leaving), replace=False)] = True
    selected: dict[Any, Any] = {event.peer: event.mate for event in played.events if isinstance(event, Asked)}
    noisy = played.noisy
    peers = np.array(played.noisy.peers)
    kept = stays[peers] & stays[[selected[peer] for peer in noisy.peers]]
    columns = {name: getattr(noisy, name)[kept] for name in ("clusters", "features", "labels")}
    return replace(noisy, peers=peers[kept].tolist(), **columns)
