"""Average of a round's updates whose noise the peers add themselves, under masks.

Definition. A sampled peer clips its update to norm rho and truncates it to integers of norm at most 1024. All other
peers use zeros. Every peer adds a discrete Gaussian with variance v to each number. The learner gets only the sum, and
multiplies it by rho / (1024 q N), where q N is the expected number of sampled peers.

So the learner sees neither an update nor who was sampled, and the guarantee of the subsampled Gaussian mechanism holds
against it too. ``accounting.gaussian_shares`` computes the continuous Gaussian noise that gives the same guarantee as
the honest peers' discrete noise.
"""

from dataclasses import dataclass

import numpy as np

from p2p_labeldp.mechanisms.masked_counts import Group
from p2p_labeldp.mechanisms.noise_shares import check_gaussian_sum, gaussian_noise
from p2p_labeldp.mechanisms.rounded_gaussian import Integers
from p2p_labeldp.optional.updates.mechanisms.norms import Vector, clip
from p2p_labeldp.randomness import ShareWords

GRID = 1024


@dataclass(frozen=True, slots=True, kw_only=True)
class MaskedAverage:
    """Encodes updates as noisy integers, and decodes their sum as an average.

    Args:
        radius: Norm rho to which updates are clipped.
        expected_cohort: Expected number of sampled peers, q N.
        group: The peers that share the masked sum, which are all N peers.
        share_variance: Variance v of the noise that one peer adds to each integer.

    Raises:
        ConfigurationError: The sum would not fit into 32 bits.
    """

    dimension: int
    radius: float
    expected_cohort: float
    group: Group
    share_variance: int

    def __post_init__(self) -> None:
        check_gaussian_sum(members=self.group.size, largest=GRID, variance=self.share_variance)

    def of(self, total: Integers) -> Vector:
        """Returns the noisy average, from the sum of all peers' integers."""
        return total.astype(np.float64) * (self.radius / (GRID * self.expected_cohort))

    def to_integers(self, update: Vector) -> Integers:
        """Clips a finite update and scales it to integers of norm at most 1024.

        The squared norm is an integer, so floating-point errors cannot lift it above 1024^2.
        """
        return np.trunc(clip(update, self.radius, self.dimension) / self.radius * GRID).astype(np.int64)

    def noise(self, words: ShareWords, *, members: int) -> Integers:
        """Returns the total noise that the first ``members`` peers add. ``words`` supplies their random bits."""
        return gaussian_noise(self.share_variance, words, members=members, length=self.dimension)
