"""The figures of one run, which are the columns of ``runs.csv``. docs/reference/files.md explains them."""

from collections.abc import Callable, Mapping
from statistics import fmean
from typing import Any

from p2p_labeldp.experiment import Run
from p2p_labeldp.reports import losses, privacy_answer


def _epsilon(run: Run) -> float | None:
    learner = privacy_answer.decided(run.result).learner
    return None if learner is None else learner.epsilon


def _delta(run: Run) -> float | None:
    learner = privacy_answer.decided(run.result).learner
    return None if learner is None else learner.delta


def _is_proved(run: Run) -> bool | None:
    claims = privacy_answer.decided(run.result)
    return None if claims.learner is None else not (claims.outside_proof or run.result.claim)


def _mean_flip_probability(run: Run) -> float | None:
    flipping = [cluster for cluster in run.result.clusters if cluster.flip_probability is not None]
    flips = [cluster.flip_probability or 0.0 for cluster in flipping]
    return fmean(flips, weights=[cluster.size for cluster in flipping]) if flipping else None


OF_TRUE_LABELS = ("heterogeneity", "excess_risk")
"""The columns that a finished run cannot give, because it keeps no true labels. ``computing.trade_off`` fills them."""
COLUMNS: dict[str, Callable[[Run], Any] | None] = {
    "seed": None,
    "peers": lambda run: run.result.peers,
    "reported": lambda run: losses.outcomes(run.result).get("reported", 0),
    "accuracy": lambda run: run.result.accuracy.private,
    "auc": lambda run: run.result.accuracy.auc,
    "accuracy_non_private": lambda run: run.result.accuracy.non_private,
    "accuracy_majority": lambda run: run.result.accuracy.majority,
    "epsilon": _epsilon,
    "delta": _delta,
    "epsilon_proved": _is_proved,
    "local_epsilon": lambda run: max((cluster.local_epsilon for cluster in run.result.clusters), default=None),
    "clusters": lambda run: len(run.result.clusters),
    "smallest_cluster": lambda run: min((cluster.size for cluster in run.result.clusters), default=None),
    "tolerated_loss": lambda run: float(run.config.mechanism.tolerated_loss),
    "messages": lambda run: run.result.messages,
    "round_seconds": lambda run: run.result.round_seconds,
    "knew_cluster": lambda run: run.result.gossip and run.result.gossip.knew_cluster,
    "periods": lambda run: run.result.gossip and run.result.gossip.periods,
    "error": None,
    "auc_non_private": lambda run: run.result.accuracy.auc_non_private,
    "private": None,
    "mean_flip_probability": _mean_flip_probability,
    **dict.fromkeys(OF_TRUE_LABELS),
}
"""The columns after the varied settings, each with the function that reads its cell from a finished run.

``of_run`` fills the others without a function, because a run that could not start has them too. A new column comes
last, since programs may count columns.
"""
METHOD = "learner_method"
"""A further column of a sweep over mechanisms, whose default fits differ. Other sweeps do without its words, because
programs average whole tables."""


def figures_of(run: Run) -> dict[str, Any]:
    """Returns the cells that a finished run fills, by their column."""
    cells = {name: read(run) for name, read in COLUMNS.items() if read is not None}
    return cells | {METHOD: run.result.learner and run.result.learner.method}


def are_complete(figures: Mapping[str, Any]) -> bool:
    """Returns whether a saved run has all of today's figures. Otherwise it has to be run again."""
    return all(name in figures for name, read in COLUMNS.items() if read is not None or name in OF_TRUE_LABELS)


def of_run(settings: Mapping[str, Any], figures: Mapping[str, Any], *, seed: int, error: str | None) -> dict[str, Any]:
    """Returns the row of a run at the point with these ``settings``."""
    cells = {**figures, "seed": seed, "error": error, "private": False}  # the file may be passed on alone
    names = [*COLUMNS, METHOD] if "mechanism.kind" in settings else COLUMNS
    return {**settings, **{name: cells.get(name) for name in names}}
