"""Comparisons with chosen scores, for tests of what is said about them."""

import math

from p2p_labeldp.comparing import Compared, Comparison


def row_of(key, accuracy, **fields):
    """Returns the row of a mechanism. The two baselines have no privacy, and all others the epsilon 1."""
    epsilon = math.inf if key in ("none", "majority") else 1.0
    usual = {"name": key, "low": accuracy, "high": accuracy, "accuracies": (accuracy, accuracy)}
    usual |= {"epsilon": epsilon, "delta": 0.0, "local_epsilon": 3 * epsilon, "against": "the learner"}
    usual |= {"neighbours": "differ in one label", "trusted": "nobody", "releases": "labels", "guarantee": "it holds"}
    return Compared(key=key, accuracy=accuracy, **usual | fields)


def comparison_of(**accuracies):
    """Returns a comparison whose mechanisms, named by their keys, have these accuracies."""
    return Comparison(
        rows=tuple(row_of(key, accuracy) for key, accuracy in accuracies.items()),
        epsilon=1.0,
        trained_on=80,
        held_out=20,
        classes=("a", "b", "c"),
        cluster_sizes=(20, 40),
        trials=2,
        seed=0,
        model="logistic_regression",
    )
