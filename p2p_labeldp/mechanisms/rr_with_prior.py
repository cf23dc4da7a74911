"""RRWithPrior: randomized response among the labels that are likely under a public prior.

Definition. Given a prior p on K labels and epsilon, let Y_k be the k most likely labels; among equally likely ones,
lower numbers come first. Choose the k that maximises

    e^eps/(e^eps + k - 1) * sum of p over Y_k,

the probability that the true label is released if it follows the prior. If several k are equally good, take the
smallest. A label in Y_k is kept with probability e^eps/(e^eps + k - 1), and each other label of Y_k replaces it with
probability 1/(e^eps + k - 1). A label outside Y_k is replaced by a uniform draw from Y_k.

The mechanism is eps-private for every prior that does not depend on the label. ``staged_rr`` estimates priors. One
64-bit word decides about a label, and rounding makes the true label less likely, never more.

Source: Ghazi, Golowich, Kumar, Manurangsi, Zhang, "Deep learning with label differential privacy" (arXiv 2102.06062),
algorithms 2 and 3.
"""

import math
from dataclasses import dataclass
from fractions import Fraction

import numpy as np
import numpy.typing as npt

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.mechanisms.interface import Labels, Words
from p2p_labeldp.mechanisms.randomized_response import WORDS, check_classes
from p2p_labeldp.mechanisms.uniform_rr import check_level

_ROUNDING = Fraction(1, 10**15)  # upper bound on the relative error of 1/(e^eps + k - 1) in doubles


@dataclass(frozen=True, slots=True, kw_only=True)
class RRWithPrior:
    """Randomized response among the labels that are most likely under a public prior.

    Args:
        num_classes: Number of classes, K, from 2 to 256.
        epsilon: Epsilon that the mechanism guarantees at delta = 0, from 1e-6 to 700.
    """

    num_classes: int
    epsilon: float

    def __post_init__(self) -> None:
        check_classes(self.num_classes)
        check_level(self.epsilon)

    def likely(self, prior: npt.ArrayLike) -> npt.NDArray[np.int64]:
        """Returns the labels that the mechanism can output: the k most likely under ``prior``, most likely first.

        Args:
            prior: Probability of each of the K classes; the sum must be within 1e-6 of 1.
        """
        p = np.asarray(prior, dtype=np.float64)
        if p.shape != (self.num_classes,) or not (p >= 0).all() or not abs(p.sum() - 1) <= 1e-6:
            raise ConfigurationError(
                f"shape {p.shape} given; {self.num_classes} probabilities that sum to 1 are needed", field="prior"
            )
        order = np.argsort(-p, kind="stable")
        others = np.arange(self.num_classes)  # k - 1
        keep_probability = np.cumsum(p[order]) / (1.0 + others * math.exp(-self.epsilon))
        return order[: int(keep_probability.argmax()) + 1].astype(np.int64)

    def randomize(self, labels: Labels, prior: npt.ArrayLike, words: Words) -> Labels:
        """Returns noisy labels in the shape and type of ``labels``, (n,), using the same ``prior`` for all.

        ``words`` has one random 64-bit integer per label.
        """
        likely = self.likely(prior)
        k = len(likely)
        if k == 1:
            return np.full_like(labels, likely[0])
        width = math.ceil(Fraction(self._other(k)) * (1 + _ROUNDING) * WORDS)
        ranks = np.full(self.num_classes, k)
        ranks[likely] = np.arange(k)
        rank = ranks[labels]
        # Each of the k - 1 other likely labels gets `width` words. For an unlikely label, k labels share all words.
        slot = np.minimum(words // np.uint64(width), np.uint64(k - 1)).astype(np.int64)
        released = np.where(slot < k - 1, slot + (slot >= rank), rank)
        share = np.uint64(-(-WORDS // k))
        released = np.where(rank == k, (words // share).astype(np.int64), released)
        return likely[released].astype(labels.dtype)

    def _other(self, k: int) -> float:
        """Returns the probability of each of the k - 1 other likely labels: 1/(e^eps + k - 1)."""
        return 1.0 / (math.exp(self.epsilon) + k - 1)
