"""Replaces a label, with probability lambda, by a draw from a public distribution q.

The decision is one 64-bit word, compared with integers as in ``randomized_response``. ``ceil(lambda q_j 2^64)`` words
give label j whatever the true label was. The remaining words, at most (1 - lambda) 2^64, keep the true label. So
rounding never makes a replacement less likely or the true label more likely than stated, and

    epsilon = ln(1 + (1 - lambda)/(lambda min q))

holds for the words as for real numbers. ``channel[i, j]`` = P(output j | input i) is within K 2^-64 of (1 - lambda) I +
lambda 1 q^T. The draw can return the true label; the formulas include that.
"""

import math
from dataclasses import dataclass, field
from fractions import Fraction

import numpy as np
import numpy.typing as npt

from p2p_labeldp.errors import ConfigurationError, check_number
from p2p_labeldp.mechanisms.interface import Labels, Words
from p2p_labeldp.mechanisms.probability_floor import Distribution
from p2p_labeldp.mechanisms.randomized_response import WORDS, check_classes


def check_redraw(redraw_probability: float) -> float:
    """Returns ``redraw_probability`` if it is in (0, 1]. A label that is never redrawn has no privacy."""
    return check_number(redraw_probability, "redraw_probability", above=0, most=1)


def redraw_epsilon(redraw_probability: float, least: float) -> float:
    """Returns the epsilon of redrawing a label with probability lambda: ln(1 + (1 - lambda)/(lambda least)).

    ``least`` is the probability of the rarest class in a redraw. Epsilon is 0 at lambda = 1, and otherwise infinite if
    ``least`` is 0.
    """
    if redraw_probability == 1:
        return 0.0
    if least == 0:
        return math.inf
    return math.log1p((1.0 - redraw_probability) / redraw_probability / least)


def redraw_for(epsilon: float, least: float) -> float:
    """Returns the redraw probability that gives ``epsilon``: 1/(1 + (e^epsilon - 1) least).

    ``least`` is the probability of the rarest class in a redraw. ``epsilon`` must be at most 700, so that e^epsilon is
    finite. A result near 1 loses precision, so it is rounded up until ``redraw_epsilon`` is at most ``epsilon``.
    """
    redraw = 1.0 / (1.0 + math.expm1(epsilon) * least)
    while redraw_epsilon(redraw, least) > epsilon:
        redraw = math.nextafter(redraw, 1.0)
    return redraw


@dataclass(frozen=True, slots=True, kw_only=True)
class Redraw:
    """Mechanism that replaces a label, with a fixed probability, by a draw from a public distribution.

    Args:
        redraw_probability: Probability that a label is replaced, above 0 and at most 1.
        distribution: Probability of each class in a draw, as fractions that sum to exactly 1.
    """

    redraw_probability: float
    distribution: Distribution
    _outputs: npt.NDArray[np.int64] = field(init=False, repr=False, compare=False)
    _last: npt.NDArray[np.uint64] = field(init=False, repr=False, compare=False)

    def __post_init__(self) -> None:
        check_redraw(self.redraw_probability)
        check_classes(len(self.distribution))
        if min(self.distribution) < 0 or sum(self.distribution) != 1:
            raise ConfigurationError("the probabilities must be at least 0 and sum to 1", field="distribution")
        redrawn_words = Fraction(self.redraw_probability) * WORDS
        outputs = []
        last_words = []
        end = 0
        for label, probability in enumerate(self.distribution):
            width = math.ceil(redrawn_words * probability)
            if width and end < WORDS:
                end = min(WORDS, end + width)
                outputs.append(label)
                last_words.append(end - 1)
        # Words above the last threshold keep the label. If rounding leaves none, the output is independent of it.
        object.__setattr__(self, "_outputs", np.array(outputs, dtype=np.int64))
        object.__setattr__(self, "_last", np.array(last_words, dtype=np.uint64))

    @property
    def num_classes(self) -> int:
        return len(self.distribution)

    @property
    def epsilon(self) -> float:
        """Upper bound on epsilon at delta = 0, given the distribution."""
        return redraw_epsilon(self.redraw_probability, float(min(self.distribution)))

    @property
    def channel(self) -> npt.NDArray[np.float64]:
        """``channel[i, j]`` = P(output j | input i), shape (K, K); rows sum to 1."""
        q = np.array([float(probability) for probability in self.distribution])
        return np.asarray((1.0 - self.redraw_probability) * np.eye(len(q)) + self.redraw_probability * q)

    def randomize(self, labels: Labels, words: Words) -> Labels:
        """Returns noisy labels in the shape and type of ``labels``. ``words`` has a random 64-bit integer per label."""
        index = np.searchsorted(self._last, words)
        redrawn = index < len(self._last)
        fresh = self._outputs[np.minimum(index, len(self._last) - 1)]
        return np.where(redrawn, fresh, labels).astype(labels.dtype)
