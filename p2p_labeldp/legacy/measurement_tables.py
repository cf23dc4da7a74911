"""The released names of the tables of ``measure``. Today's columns are objects in ``measuring.output``."""

from p2p_labeldp.measuring.output.printed_answer import text

__all__ = ["COLUMNS", "text"]

COLUMNS = {
    "size": "cluster_size",
    "flip": "flip_probability",
    "delta": "delta",
    "measured": "epsilon_measured",
    "by flip rate": "epsilon_measured",
    "interval": "interval",
    "exact": "epsilon",
    "at least": "epsilon_lower",
    "conforms": "verdict",
    "shuffle": "shuffle_epsilon",
    "learner alone": "epsilon",
    "1 colluder": "colluder_epsilon",
    "larger delta": "mate_delta",
    "1 colluder at that delta": "mate_epsilon",
    "local": "local_epsilon",
    "paper ~": "paper_epsilon",
    "trials": "trials",
    "rule": "adversary",
    "stated": "epsilon",
    "verdict": "verdict",
    "pool": "pool",
    "at most": "epsilon",
    "tolerated": "tolerated_loss",
    "accuracy": "accuracy",
    "AUC": "auc",
    "at size": "accuracy_cluster_size",
    "models": "runs_without_model",
    "non-private": "accuracy_non_private",
}
"""The field of ``Row`` behind each heading."""
