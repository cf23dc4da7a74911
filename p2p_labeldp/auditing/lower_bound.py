"""Lower bounds on epsilon from counts, by Clopper-Pearson intervals.

(epsilon, delta)-privacy means P(E) <= e^epsilon Q(E) + delta for every event E and neighbours P, Q. If E occurred x
times in n runs on one data set and x' times in n' runs on the other, then with probability at least 1 - alpha

    epsilon >= log((CP_low(x) - delta) / CP_high(x')),

where CP_low and CP_high are one-sided confidence limits, each with error probability alpha / 2 (Clopper and Pearson,
Biometrika 26, 1934). The event and its direction must be chosen before the data. If the larger of two bounds on epsilon
is taken, each limit gets only alpha / 4.

A lower bound is an observation, not a guarantee. It has its own type without a field ``epsilon``, so that it cannot be
printed as a guarantee.
"""

import math
from dataclasses import dataclass
from decimal import ROUND_FLOOR, Context
from typing import Any

import numpy as np
import scipy  # loads its slow parts at their first use

from p2p_labeldp.auditing import ranges
from p2p_labeldp.auditing.observations import Reals
from p2p_labeldp.defaults import AUDIT_CONFIDENCE
from p2p_labeldp.errors import ConfigurationError, check_integer
from p2p_labeldp.user_io.added_fields import fills_added_fields

CONFIDENCE = AUDIT_CONFIDENCE


def clopper_pearson_low(successes: Any, trials: int, alpha: float) -> Reals:
    """Returns the lower confidence limit of a success probability, at confidence 1 - ``alpha``, elementwise."""
    x = np.asarray(successes, dtype=np.float64)
    ends = scipy.special.betaincinv(np.maximum(x, 1e-300), trials - x + 1.0, alpha)
    return np.asarray(np.where(x <= 0.0, 0.0, ends))


def clopper_pearson_high(successes: Any, trials: int, alpha: float) -> Reals:
    """Returns the upper confidence limit of a success probability, at confidence 1 - ``alpha``, elementwise."""
    x = np.asarray(successes, dtype=np.float64)
    ends = scipy.special.betainccinv(x + 1.0, np.maximum(trials - x, 1e-300), alpha)
    return np.asarray(np.where(x >= trials, 1.0, ends))


def log_ratios(hits: Any, hits_neighbour: Any, *, trials: int, delta: float, alpha: float) -> Reals:
    """Returns the bound on epsilon of each event, to choose one. It is very negative if the event proves nothing."""
    low = np.maximum(clopper_pearson_low(hits, trials, alpha) - delta, 1e-300)
    return np.asarray(np.log(low) - np.log(clopper_pearson_high(hits_neighbour, trials, alpha)))


@dataclass(frozen=True, slots=True, kw_only=True)
class Tally:
    """How often an event, chosen in advance, occurred on each of two neighbouring data sets.

    Args:
        direction: Name that identifies the event in the audit's result.
        hits: Number of runs in which the event occurred, on the data set where it is more likely.
        trials: Number of runs on this data set.
        hits_neighbour: Number of runs in which the event occurred, on the other data set.
        trials_neighbour: Number of runs on the other data set.
    """

    direction: str
    hits: int
    trials: int
    hits_neighbour: int
    trials_neighbour: int

    def __post_init__(self) -> None:
        check_integer(self.trials, "trials", least=1)
        check_integer(self.trials_neighbour, "trials_neighbour", least=1)
        check_integer(self.hits, "hits", least=0, most=self.trials)
        check_integer(self.hits_neighbour, "hits_neighbour", least=0, most=self.trials_neighbour)


@fills_added_fields
@dataclass(frozen=True, slots=True, kw_only=True)
class LowerBound:
    """Epsilon at ``delta`` is at least ``epsilon_lower``. This is wrong with probability at most 1 - ``confidence``.

    Args:
        epsilon_lower: The bound, finite and at least 0. 0 means that no privacy loss was observed, not that there is
            none.
        confidence: Probability that the statement holds, before the data are known.
        delta: Delta of the bound.
        direction: Direction of the event that gave the bound.
        tally: The counts behind the bound; None if no round could be counted, so that the bound is 0.
        events: Number of events that were counted. They share the probability of an error.
    """

    epsilon_lower: float
    confidence: float
    delta: float
    direction: str
    tally: Tally | None
    events: int = 1

    def __str__(self) -> str:
        rounded_down = float(Context(prec=4, rounding=ROUND_FLOOR).create_decimal(str(self.epsilon_lower)))
        return (
            f"measured: epsilon is at least {rounded_down:g} at delta {self.delta:.3g} (confidence "
            f"{self.confidence:.10g}; a lower bound, not a guarantee)"
        )


def lower_bound(*tallies: Tally, delta: float, confidence: float = CONFIDENCE) -> LowerBound:
    """Returns the largest lower bound on epsilon from any of ``tallies``, corrected for their number (union bound)."""
    if not tallies:
        raise ConfigurationError("none given; at least one is needed", field="tallies")
    ranges.delta(delta)
    alpha = union_bound_alpha(confidence, len(tallies))
    bounds = [_epsilon_lower_bound(tally, delta, alpha) for tally in tallies]
    best = int(np.argmax(bounds))
    return LowerBound(
        epsilon_lower=bounds[best],
        confidence=confidence,
        delta=delta,
        direction=tallies[best].direction,
        tally=tallies[best],
        events=len(tallies),
    )


def union_bound_alpha(confidence: float, tallies: int = 1) -> float:
    """Splits the error probability 1 - ``confidence`` evenly among the two confidence limits of each event."""
    return (1.0 - ranges.confidence(confidence)) / (2 * tallies)


def _epsilon_lower_bound(tally: Tally, delta: float, alpha: float) -> float:
    low = float(clopper_pearson_low(tally.hits, tally.trials, alpha)) - delta
    high = float(clopper_pearson_high(tally.hits_neighbour, tally.trials_neighbour, alpha))
    if not low > 0.0:
        return 0.0
    # The upper end of a Clopper-Pearson interval is always positive.
    return max(0.0, math.log(low) - math.log(high))
