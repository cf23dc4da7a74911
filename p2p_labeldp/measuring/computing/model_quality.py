"""Accuracy and AUC of models that are trained on the reports of clusters of one size, with confidence intervals.

A single round says little, because its result depends on which rows were held out and which labels were flipped. So
several rounds are run, each with a seed of its own. Their spread gives the interval, as in ``compare``.
"""

from collections.abc import Callable, Sequence
from statistics import fmean
from typing import Any

import numpy as np

from p2p_labeldp.data.datasets.split import Split, constant_accuracy
from p2p_labeldp.experiment import PreparedRun, run_round, training
from p2p_labeldp.learning import convergence, erm
from p2p_labeldp.results import risk_figures
from p2p_labeldp.series.confidence_interval import interval

ACCURACY_ROUNDS = 5
"""Number of runs whose accuracy is averaged. Each has its own seed, and so its own split, clusters and flips."""


def measured(prepare: Callable[[int], PreparedRun], *, seed: int) -> dict[str, Any]:
    """Returns the fields of ``Row`` about the models: their accuracy and AUC, their method, and whether they converged.

    ``prepare`` returns the round of a seed, for the population engine. A run that gives no model is counted, and left
    out of the means.
    """
    trials = []
    sizes = []
    constants = []
    single_cluster_runs = 0
    runs_without_model = 0
    lost_clusters = 0
    with convergence.watched() as fits:
        for offset in range(ACCURACY_ROUNDS):
            own_seed = (seed + offset) % 2**64
            prepared = prepare(own_seed)
            noisy = run_round.play(prepared, run_round.NoProgress()).noisy
            sizes += prepared.sizes.tolist()
            lost_clusters += len(prepared.sizes) - len(np.unique(noisy.clusters))
            if not len(noisy.labels):
                runs_without_model += 1
                continue
            model = training.fit(prepared, noisy)
            trials.append((_scores(prepared.split, model), training.non_private_scores(prepared, _scores)))
            constants.append(constant_accuracy(prepared.split.test_labels))
            if prepared.has_one_centre:
                single_cluster_runs += 1
    fields: dict[str, Any] = {"runs_without_model": runs_without_model}
    fields["accuracy_cluster_size"] = float(np.median(sizes))
    if not trials:
        return fields
    fields |= {"learner_method": training.identify_method(model), "converged": fits.converged}
    fields["accuracy_majority"] = fmean(constants)
    fields["single_cluster_runs"] = single_cluster_runs
    fields["lost_cluster_share"] = lost_clusters / len(sizes)
    fields["split_sizes"] = (len(prepared.local_round), len(prepared.split.test_labels))
    for name in ("accuracy", "auc"):
        pairs = [(private[name], true[name]) for private, true in trials if name in private]
        fields |= _summary(name, pairs, prepared) if pairs else {}
    if "auc" in fields:
        fields["runs_without_auc"] = len(trials) - len(fields["auc_runs"])
    return fields


def _summary(name: str, pairs: Sequence[tuple[float, float]], prepared: PreparedRun) -> dict[str, Any]:
    """Returns the fields of one score. A single run gives no interval."""
    private, true = zip(*pairs, strict=True)
    fields = {name: float(np.mean(private)), f"{name}_runs": private, f"{name}_non_private": fmean(true)}
    if len(pairs) > 1:
        ends = interval(private, held_out=len(prepared.split.test_labels), trained_on=len(prepared.local_round))
        fields[f"{name}_low"], fields[f"{name}_high"] = ends
    return fields


def _scores(split: Split, model: Any) -> dict[str, float]:
    """Returns the accuracy, and the AUC if there are two classes and the held-out rows have both."""
    scores = {"accuracy": erm.accuracy(model, split.test_features, split.test_labels)}
    if len(split.label_space) == 2 and np.ptp(split.test_labels):
        scores["auc"] = risk_figures.auc(training.scores(model, split.test_features), split.test_labels == 1)
    return scores
