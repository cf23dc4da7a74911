"""Checks of numbers given to an audit. Each one returns the value or raises a one-line error."""

from p2p_labeldp.errors import check_integer, check_number


def delta(value: float) -> float:
    """Returns ``value`` if it is in [0, 1)."""
    return check_number(value, "delta", least=0, below=1)


def confidence(value: float) -> float:
    """Returns ``value`` if it is in (0, 1)."""
    return check_number(value, "confidence", above=0, below=1)


def flip(value: float, classes: int = 2) -> float:
    """Returns ``value`` if it is in [0, (K - 1)/K]. Above that, the true label would be the least likely output."""
    check_integer(classes, "classes", least=2)
    return check_number(value, "flip_probability", least=0, most=(classes - 1) / classes)


def cluster(*, cluster_size: int, ones: int, flip_probability: float, classes: int) -> None:
    """Checks the ranges of a cluster's size, number of ones, flip probability and number of classes."""
    check_integer(cluster_size, "cluster_size", least=1)
    check_integer(ones, "ones", least=0, most=cluster_size)
    flip(flip_probability, classes)
