"""Amplification by iteration: one pass of noisy projected gradient descent, of which only the last weights are seen.

w <- Proj(w - eta (g + Z)), Z ~ N(0, sigma^2 I), for a convex, beta-smooth loss and eta <= 2/beta, so that a step
without noise is non-expansive. An example used j steps from the end (j = 1: the last one) is then hidden by the noise
of j steps. Its guarantee is that of one Gaussian release with mu_j = Delta/(sigma sqrt j), where Delta is the distance
between neighbours' gradients. The source is theorem 22 of Feldman, Mironov, Talwar, Thakurta, arXiv 1808.06651. For
Gaussian noise it holds for the trade-off function, not only for Renyi divergences. ``ProjectedSGD`` defines
Delta: twice the Lipschitz constant between examples, and less between labels. For batches of b it is divided by b.

The last example has no amplification at all. So a statement about a data set needs one of

- a uniformly random order that stays secret: delta(eps) is the mean over positions of the delta at mu_j;
- a fixed order, evaluated at its worst position, or with m steps of noise alone appended: mu_j, j from m + 1 up.

Quantiles over positions describe most examples, but are not a guarantee for the data set. A random order at delta = 1/n
is not meaningful either, because publishing one random example satisfies it. Print the value at delta = 1/(10 n) beside
it.

Clipping gradients breaks the theorem for three classes or more: a clipped step can move points apart. Bound the
features instead.
"""

import math
from dataclasses import dataclass
from fractions import Fraction

import numpy as np

from p2p_labeldp.accounting.dp_sgd import gaussian
from p2p_labeldp.accounting.ranges import check_count, check_delta
from p2p_labeldp.errors import ConfigurationError, check_integer, check_number

MAX_STEPS = 10**7
"""Maximum number of steps. The accountant needs several arrays with one double per step."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Iteration:
    """Privacy accountant for one pass of noisy projected gradient descent.

    Args:
        steps: Number of gradient steps. Each example is used in only one of them.
        noise_multiplier: Standard deviation of the noise divided by the sensitivity of a step's gradient.
        noise_only_steps: Number of extra steps at the end that add noise but no gradient.
    """

    steps: int
    noise_multiplier: float
    noise_only_steps: int = 0

    def __post_init__(self) -> None:
        check_count(self.noise_only_steps, "noise_only_steps", least=0)
        check_integer(self.steps, "steps", least=1, most=MAX_STEPS)
        check_number(self.noise_multiplier, "noise_multiplier", above=0)

    def mu(self, remaining: int) -> float:
        """Returns the effective ratio of sensitivity to noise for an example used ``remaining`` steps from the end.

        For an example in the last step, ``remaining`` is 1.
        """
        check_integer(remaining, "remaining", least=1, most=self.steps)
        return 1.0 / (self.noise_multiplier * math.sqrt(remaining + self.noise_only_steps))

    def epsilon_at(self, remaining: int, delta: float) -> float:
        """Returns an upper bound on epsilon for an example that is used ``remaining`` steps from the end."""
        return gaussian.epsilon(self.mu(remaining), delta)

    def worst_epsilon(self, delta: float) -> float:
        """Returns an upper bound on epsilon for a fixed order, in which the last example is the worst case."""
        return self.epsilon_at(1, delta)

    def random_order_epsilon(self, delta: float) -> float:
        """Returns an upper bound on epsilon for a secret, uniformly random order."""
        means = self._means()
        return gaussian.least_epsilon(lambda eps: float(gaussian.delta(means, eps).mean()), check_delta(delta))

    def quantile_epsilon(self, share: str | float | Fraction, delta: float) -> float:
        """Returns the smallest epsilon that holds for at least a ``share`` of the positions, with 0 < share <= 1.

        For a share below 1 this is not a guarantee for the data set: the other positions have a larger epsilon.
        """
        exact = share if isinstance(share, Fraction) else Fraction(str(share))
        if not 0 < exact <= 1:
            raise ConfigurationError(f"{share} given; it must be above 0 and at most 1", field="share")
        return self.epsilon_at(1 + math.floor((1 - exact) * self.steps), delta)

    def _means(self) -> gaussian.Reals:
        remaining = np.arange(1, self.steps + 1, dtype=np.float64) + self.noise_only_steps
        return 1.0 / (self.noise_multiplier * np.sqrt(remaining))
