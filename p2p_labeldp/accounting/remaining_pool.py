"""Predicts how many members of a cluster report if some leave before its pool is fixed.

If L of the s members leave, the other m = s - L form the pool. Nobody reports if m is below the roster's minimum h.
Otherwise a member reports if the member that it selected is in the pool, which has probability m/s. So about m^2/s
members report.

Against a malicious learner, more than half of all members must also sign a vote for the pool. That is the argument
``majority``. It makes a difference only from a tolerated loss of one half on.
"""

from collections.abc import Callable

import numpy as np

from p2p_labeldp.accounting.distributions.binomial import Floats, likely_range, pmf
from p2p_labeldp.accounting.planning import holding_minimum
from p2p_labeldp.errors import ConfigurationError, check_number

CONFIDENCE = 0.99  # with which a planned cluster reports
_NEGLIGIBLE_TAIL = 1e-12  # probability of the pool sizes that are left out on each side


def min_remaining(size: int, tolerated_loss: float, *, majority: bool = False) -> int:
    """Returns how many of the ``size`` members must remain, so that any of them reports."""
    return max(holding_minimum(size, tolerated_loss), size // 2 + 1 if majority else 1)


def report_probability(size: int, tolerated_loss: float, leaving: float, *, majority: bool = False) -> float:
    """Returns the probability that enough members remain if each leaves with probability ``leaving``."""
    _, probabilities = _pool_size_distribution(size, min_remaining(size, tolerated_loss, majority=majority), leaving)
    return min(1.0, float(probabilities.sum()))


def reporting_share(size: int, tolerated_loss: float, leaving: float, *, majority: bool = False) -> float:
    """Returns the expected fraction of all members that report if each leaves with probability ``leaving``."""
    pools, probabilities = _pool_size_distribution(
        size, min_remaining(size, tolerated_loss, majority=majority), leaving
    )
    return min(1.0, float(probabilities @ (pools / size) ** 2))


def least_tolerated_loss(probability: Callable[[float], float]) -> float | None:
    """Returns the smallest tolerated loss, in hundredths, whose ``probability`` is at least ``CONFIDENCE``, or None.

    All values are tried in order, so ``probability`` need not be monotone.
    """
    return next((step / 100 for step in range(100) if probability(step / 100) >= CONFIDENCE), None)


def tolerated_loss_for(size: int, leaving: float, *, majority: bool = False) -> float:
    """Returns the smallest tolerated loss with which a cluster reports with probability ``CONFIDENCE``.

    Raises:
        ConfigurationError: ``leaving`` is outside [0, 1), or too large for a cluster of this size.
    """
    tolerated_loss = least_tolerated_loss(lambda loss: report_probability(size, loss, leaving, majority=majority))
    if tolerated_loss is None:
        remedy = "use larger clusters"
        if majority:
            remedy = "more than half must remain against a malicious learner"
            if leaving < 0.5:
                remedy += ", so use larger clusters"
        raise ConfigurationError(
            f"{leaving:g} given; no tolerated loss is enough for {size} members; {remedy}", field="leaving"
        )
    return tolerated_loss


def _pool_size_distribution(size: int, least: int, leaving: float) -> tuple[Floats, Floats]:
    """Returns the probable numbers of remaining members from ``least`` on, and their probabilities."""
    staying = 1 - check_number(leaving, "leaving", least=0, below=1)
    first, last = likely_range(size, staying, _NEGLIGIBLE_TAIL)
    pools = np.arange(first, last + 1, dtype=np.float64)
    return pools, pmf(size, staying, first, last) * (pools >= least)
