"""Audits a noisy count whose noise should be at least discrete Laplace noise.

The true count is 0 or 1, depending on the protected label. With correct noise, the events "at most 0" and "at least 1"
distinguish the two cases best. If some members' noise shares are missing, the noise is 0 too often, which the events
"exactly 0" and "exactly 1" detect.
"""

from collections.abc import Callable

import numpy as np

from p2p_labeldp.auditing.lower_bound import CONFIDENCE, LowerBound, Tally, lower_bound
from p2p_labeldp.auditing.observations import Array

CHUNK = 1000  # rounds at a time


def audit_count(
    draw: Callable[[int, int], Array], *, trials: int, delta: float = 0.0, confidence: float = CONFIDENCE
) -> LowerBound:
    """Returns a lower bound on the epsilon of a noisy count.

    Args:
        draw: Takes the true count and a number of rounds, and returns the noisy count of each.
        trials: Total number of rounds, half with true count 0 and half with true count 1.
    """
    trials_per_count = trials // 2
    histograms = np.zeros((2, 4), dtype=np.int64)  # by true count: below 0, 0, 1, above 1
    for start in range(0, trials_per_count, CHUNK):
        for true_count in (0, 1):
            histograms[true_count] += np.bincount(
                np.clip(draw(true_count, min(CHUNK, trials_per_count - start)), -1, 2) + 1, minlength=4
            )
    events = {"at most 0": (0, [0, 1]), "0": (0, [1]), "1": (1, [2]), "at least 1": (1, [2, 3])}
    tallies = [
        Tally(
            direction=name,
            hits=int(histograms[likelier, cells].sum()),
            trials=trials_per_count,
            hits_neighbour=int(histograms[1 - likelier, cells].sum()),
            trials_neighbour=trials_per_count,
        )
        for name, (likelier, cells) in events.items()
    ]
    return lower_bound(*tallies, delta=delta, confidence=confidence)
