"""Noisy sum of the features of each class, computed so that no party sees the exact sum.

Each member turns its standardised features x into integers, g = trunc(1024 x/|x|) with 205 appended for the intercept.
It puts g into the row of its label, adds a share of discrete Gaussian noise to every number, and all members add up
their values by secure aggregation. The loss of logistic regression depends on the labels through this sum only.

A changed label moves g from one row to another. With two classes only the second row is summed: the first row is the
public sum of all g minus the second. ``accounting.gaussian_shares`` has the guarantee.
"""

from dataclasses import dataclass

import numpy as np
import numpy.typing as npt

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.mechanisms.interface import Labels
from p2p_labeldp.mechanisms.kinds import Kind
from p2p_labeldp.mechanisms.masked_counts import Group
from p2p_labeldp.mechanisms.noise_shares import check_gaussian_sum, gaussian_noise
from p2p_labeldp.randomness import ShareWords

GRID = 1024
INTERCEPT = 205
MAX_NUMBERS = 10**6

Integers = npt.NDArray[np.int64]


def to_integers(features: npt.NDArray[np.floating]) -> Integers:
    """Scales each row of standardised features to norm 1024, truncates it to integers, and appends the intercept 205.

    Shape (n, d) becomes (n, d + 1). A row of zeros stays zero, apart from the intercept.
    """
    rows = np.asarray(features, dtype=np.float64)
    norms = np.maximum(np.linalg.norm(rows, axis=1, keepdims=True), 1e-12)
    return np.column_stack([np.trunc(GRID * rows / norms).astype(np.int64), np.full(len(rows), INTERCEPT)])


def squared_sensitivity(num_classes: int) -> int:
    """Returns the largest squared distance between the sums of two data sets that differ in one label."""
    return (GRID**2 + INTERCEPT**2) * (1 if num_classes == 2 else 2)


@dataclass(frozen=True, slots=True, kw_only=True)
class MaskedFeatureSums:
    """Mechanism that releases the noisy sum of each class's features, without a curator.

    Args:
        num_classes: Number of classes, K.
        group: Number of peers, and how many may be missing or malicious. All peers take part in one sum.
        share_variance: Variance parameter v of each member's noise.
        epsilon: Epsilon that the noise shares of ``group.honest`` members guarantee.
        delta: Delta at which ``epsilon`` holds.

    Raises:
        ConfigurationError: The sum would not fit into 32 bits.
    """

    num_classes: int
    group: Group
    share_variance: int
    epsilon: float
    delta: float

    def __post_init__(self) -> None:
        check_gaussian_sum(members=self.group.size, largest=GRID, variance=self.share_variance)

    def numbers(self, features: int) -> int:
        """Returns the length of the vector that each member adds to the sum. It must not exceed ``MAX_NUMBERS``."""
        numbers = (features + 1) * (1 if self.num_classes == 2 else self.num_classes)
        if numbers > MAX_NUMBERS:
            raise ConfigurationError(
                f"{features} given; these features need {numbers} sums, but the maximum is {MAX_NUMBERS}; use fewer "
                "features",
                field="features",
            )
        return numbers

    def release(self, rows: Integers, labels: Labels, words: ShareWords) -> Integers:
        """Returns the noisy sum of the ``rows`` of each class, shape (K, d + 1), or (1, d + 1) with two classes.

        Raises:
            ConfigurationError: The number of rows is not the group's size, or a row's norm is too large for the noise.
        """
        if len(rows) != self.group.size or np.square(rows, dtype=np.float64).sum(axis=1).max() > squared_sensitivity(2):
            raise ConfigurationError(
                f"give {self.group.size} rows, one for each member, as to_integers() returns them", field="rows"
            )
        sums = np.stack([rows[labels == label].sum(axis=0) for label in range(self.num_classes == 2, self.num_classes)])
        noise = gaussian_noise(self.share_variance, words, members=len(rows), length=self.numbers(rows.shape[1] - 1))
        return np.asarray(sums + noise.reshape(sums.shape))


KIND = Kind(
    key="masked_feature_sums",
    name="masked feature sums",
    trusted="nobody",
    against="the learner with 5 % of the peers",
    releases="noisy sums of each class's features",
    explanation="Each participant writes its features under its own label and adds random noise. All participants add"
    " up these values in such a way that only the sum becomes known: about what is typical of the people with each"
    " label. The learner trains a model on this sum.",
    fits="at most 5 % of the peers help the learner and none sends false sums; it is for simulations only",
    masked=True,
    order=25,
    uses_clusters=False,
)
