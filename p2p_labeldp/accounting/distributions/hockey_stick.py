"""Hockey-stick divergence of two distributions over the same outcomes, and its exact inverse.

For dominating pairs, see Zhu, Dong, Wang, "Optimal accounting of differential privacy via characteristic function"
(2022). The inverse is elementary. The divergence delta(eps) = max over events E of P(E) - e^eps Q(E) is attained where
P/Q is above e^eps. So e^eps(delta) = max over such E of (P(E) - delta)/Q(E). These events are the prefixes of the
outcomes sorted by ratio.
"""

import math
from collections.abc import Callable
from dataclasses import dataclass

import numpy as np

from p2p_labeldp.accounting.distributions.binomial import Floats
from p2p_labeldp.accounting.distributions.reported_ones import ROUNDING
from p2p_labeldp.mechanisms.log_odds import factor_of


@dataclass(frozen=True, slots=True, kw_only=True)
class Pair:
    """Two distributions over the same outcomes, possibly truncated.

    Args:
        left: Probability of each outcome under the first distribution, in any shape.
        right: Probability of each outcome under the second distribution, in the same shape.
        omitted: Upper bound on the mass truncated from each. It is added to delta.
    """

    left: Floats
    right: Floats
    omitted: float = 0.0

    def delta(self, epsilon: float) -> float:
        """Returns the hockey-stick divergence of ``left`` from ``right`` at ``epsilon``, rounded up."""
        e = factor_of(epsilon)
        return min(1.0, float(np.maximum(self.left - e * self.right, 0.0).sum()) * (1 + ROUNDING) + self.omitted)

    def epsilon(self, delta: float) -> float:
        """Returns the smallest eps >= 0 with a divergence of at most ``delta``, rounded up, or infinity."""
        return self.inverse()(delta)

    def inverse(self) -> Callable[[float], float]:
        """Returns a function from delta to epsilon. It is fast for many deltas, as outcomes are sorted only once."""
        revealing = self.left > self.right  # other outcomes add nothing to delta at any eps >= 0
        left, right = self.left[revealing], self.right[revealing]
        with np.errstate(divide="ignore", over="ignore"):
            order = np.argsort(-left / right, kind="stable")
        left = np.cumsum(left[order])
        right = np.cumsum(right[order])
        omitted = self.omitted

        def epsilon(delta: float) -> float:
            if delta < omitted:
                return math.inf
            surplus = left - (delta - omitted)
            with np.errstate(divide="ignore", invalid="ignore", over="ignore"):
                top = float(np.where(surplus > 0, surplus / right, 0.0).max(initial=0.0))
            return math.log(top) * (1 + ROUNDING) + ROUNDING / 10 if top > 1 else 0.0

        return epsilon

    def losses(self) -> tuple[Floats, Floats, Floats]:
        """Returns ``left``, ``right`` and ln(left/right) of the outcomes that are possible under ``left``."""
        support = self.left > 0
        left, right = self.left[support], self.right[support]
        with np.errstate(divide="ignore"):
            return left, right, np.log(left) - np.log(right)
