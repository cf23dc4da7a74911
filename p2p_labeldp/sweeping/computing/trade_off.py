"""The two sides of the paper's trade-off in one run: the heterogeneity of its clusters, and its excess risk.

Both read true labels. They are computed here, and not with the result of a run, so that no private release has them.
"""

from functools import partial
from typing import Any

from p2p_labeldp.data.thread_limit import one_thread
from p2p_labeldp.experiment import PreparedRun, shared_work, training
from p2p_labeldp.learning import convergence
from p2p_labeldp.sweeping.computing import heterogeneity


def figures_of(prepared: PreparedRun, model: Any) -> dict[str, float | None]:
    """Returns the cells of ``row.OF_TRUE_LABELS``. ``model`` is None if the run has none."""
    with one_thread(), convergence.watched():  # the run has already warned of its own fits
        return {"heterogeneity": _heterogeneity(prepared), "excess_risk": _excess_risk(prepared, model)}


def _heterogeneity(prepared: PreparedRun) -> float:
    split = prepared.split
    estimate = partial(heterogeneity.estimated_distributions, split.train_features, split.train_labels)
    return heterogeneity.of_clusters(shared_work.distributions(split, estimate), prepared.clusters)


def _excess_risk(prepared: PreparedRun, model: Any) -> float | None:
    """Returns R(h) - inf R on the held-out rows. The model without privacy stands in for the best one of its kind."""
    if model is None or not len(prepared.split.test_labels):
        return None
    return training.held_out_loss(prepared.split, model) - training.non_private_loss(prepared)
