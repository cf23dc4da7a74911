"""UniformRR: replaces every label, with probability lambda, by a uniform draw. It needs no clusters and no curator.

This is K-ary randomized response with the parameters of Algorithm 1 (Esfandiari, Mirrokni, Syed, Vassilvitskii, arXiv
2110.02159v1, Corollary 1). If each class must have probability at least tau = 1/K, that algorithm's noisy distribution
is uniform for any counts, so no epsilon is spent on estimating it. With beta = lambda = K/(K + e^eps - 1) the corrected
loss is unbiased.

epsilon = ln(1 + K (1-lambda)/lambda).
"""

import random
from dataclasses import dataclass, field
from typing import Any, ClassVar

import numpy as np
import numpy.typing as npt

from p2p_labeldp.errors import check_number
from p2p_labeldp.mechanisms.interface import Labels, Released, Words, draw_words, members_of, summary_of
from p2p_labeldp.mechanisms.kinds import Kind
from p2p_labeldp.mechanisms.log_odds import MAX_EXPONENT, just_below
from p2p_labeldp.mechanisms.probability_floor import uniform
from p2p_labeldp.mechanisms.randomized_response import check_classes
from p2p_labeldp.mechanisms.redraw import Redraw, redraw_for

MIN_EPSILON = 1e-6
MAX_EPSILON = MAX_EXPONENT
"""Range of epsilon for calibration. Above 700, e^eps is too large for a double."""


def check_level(epsilon: float) -> float:
    """Returns ``epsilon`` if a redrawing mechanism can be calibrated to it."""
    return check_number(epsilon, "epsilon", least=MIN_EPSILON, most=MAX_EPSILON)


@dataclass(frozen=True, slots=True, kw_only=True)
class UniformRR:
    """Randomized response that replaces a label by a uniform draw. ``calibrated`` creates it from an epsilon.

    Args:
        num_classes: Number of classes, K, from 2 to 256.
        redraw_probability: Probability lambda that a label is replaced by a random draw, above 0 and at most 1.
    """

    num_classes: int
    redraw_probability: float
    _redraw: Redraw = field(init=False, repr=False, compare=False)
    needs_curator: ClassVar[bool] = False  # each peer applies the mechanism alone

    def __post_init__(self) -> None:
        check_classes(self.num_classes)
        redraw = Redraw(redraw_probability=self.redraw_probability, distribution=uniform(self.num_classes))
        object.__setattr__(self, "_redraw", redraw)

    @classmethod
    def calibrated(cls, *, num_classes: int, epsilon: float) -> UniformRR:
        """Returns the mechanism with the smallest redraw probability that meets ``epsilon`` (1e-6 to 700)."""
        target = just_below(check_level(epsilon))
        return cls(num_classes=num_classes, redraw_probability=redraw_for(target, 1 / check_classes(num_classes)))

    @property
    def epsilon(self) -> float:
        """Upper bound on epsilon at delta = 0, against an adversary that knows which noisy label is whose."""
        return self._redraw.epsilon

    @property
    def keep_probability(self) -> float:
        """Probability that the noisy label equals the true label, including redraws that happen to return it."""
        return 1.0 - self.flip_probability

    @property
    def flip_probability(self) -> float:
        """Probability that the noisy label differs from the true label."""
        return self.redraw_probability * (self.num_classes - 1) / self.num_classes

    @property
    def correction(self) -> float:
        """Parameter beta of the corrected loss: the redraw probability, or 0 if every label is redrawn."""
        return self.redraw_probability if self.redraw_probability < 1 else 0.0

    @property
    def channel(self) -> npt.NDArray[np.float64]:
        """``channel[i, j]`` = P(output j | input i), shape (K, K)."""
        return self._redraw.channel

    def randomize(self, labels: Labels, words: Words) -> Labels:
        """Returns noisy labels in the shape of ``labels``. ``words`` has one random 64-bit integer per label."""
        return self._redraw.randomize(labels, words)

    def release(self, labels: Labels, clusters: Labels, *, count: int, rng: random.Random) -> Released:
        """Releases the labels; see ``LabelMechanism``. The clusters are not used."""
        members_of(labels, clusters, num_classes=self.num_classes, count=count)
        return Released(
            labels=self.randomize(labels, draw_words(len(labels), rng)).astype(np.int64),
            distributions=np.full((count, self.num_classes), 1.0 / self.num_classes),
            correction=self.correction,
        )

    def summary(self) -> dict[str, Any]:
        """Returns the guarantee and the parameters, which the command ``account uniform-rr`` prints."""
        return summary_of(
            self,
            redraw_probability=self.redraw_probability,
            keep_probability=self.keep_probability,
            correction=self.correction,
        )


KIND = Kind(
    key="uniform_rr",
    name="UniformRR",
    trusted="nobody",
    against="everybody",
    create=UniformRR.calibrated,
    method="exact: randomized response",
    method_code="exact",
    explanation="Each participant's label is replaced, with some probability, by a random one. The learner trains a"
    " model on the result.",
    fits="epsilon must hold whatever all others do; it is for simulations only",
    order=40,
    uses_clusters=False,
)
