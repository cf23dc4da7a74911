"""An interval for a mean over trials that share rows.

Each trial holds out different rows, but trains on most of the rows that the others train on. Trials are therefore not
independent, and the usual interval of a mean is too narrow. Nadeau and Bengio ("Inference for the generalization
error", Machine Learning 52, 2003, section 3) widen it: the variance of a mean of J trials is taken as (1/J + m/n) times
that of a trial, for m held-out rows and n training rows. It is an approximation, and a good one in their experiments.
"""

import math
from collections.abc import Sequence
from statistics import fmean, variance

from p2p_labeldp.errors import ConfigurationError

CONFIDENCE = 0.95


def interval(shares: Sequence[float], *, held_out: int, trained_on: int) -> tuple[float, float]:
    """Returns the 95 % confidence interval of the mean accuracy, clipped to [0, 1].

    Args:
        shares: The accuracy of each trial; at least 2.
        held_out: Number of held-out rows in a trial.
        trained_on: Number of training rows in a trial.

    Raises:
        ConfigurationError: There is only one trial, so the variance is unknown.
    """
    half = half_width(shares, held_out=held_out, trained_on=trained_on)
    mean = fmean(shares)
    return max(0.0, mean - half), min(1.0, mean + half)


def half_width(values: Sequence[float], *, held_out: int, trained_on: int) -> float:
    """Returns the distance from the mean of the trials' values to each end of its interval."""
    from scipy.stats import t

    trials = len(values)
    if trials < 2:
        raise ConfigurationError(f"{trials} given; at least 2 are needed", field="trials")
    spread = math.sqrt((1 / trials + held_out / trained_on) * variance(values))
    return float(t.ppf((1 + CONFIDENCE) / 2, trials - 1)) * spread
