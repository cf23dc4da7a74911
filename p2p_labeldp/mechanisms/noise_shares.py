"""Noise that many members draw together: each adds a share, and enough shares make up the whole noise.

For counts, a *share* is P - P', where P and P' are independent Polya (negative binomial) variables of shape 1/h:

    P(k) = (1 - a)^(1/h) a^k (1/h)(1/h + 1)...(1/h + k - 1)/k!,    a = e^(-1/scale)

The sum of h shares is exactly the noise of ``discrete_laplace`` (its characteristic function is the h-th power of a
share's). More shares only add independent noise. The guarantee with fewer shares is in ``accounting.masked_sums``.

For sums of features and of updates, a share is a discrete Gaussian (``accounting.gaussian_shares``).

Values are drawn from uniform 64-bit integers (*words*) without floating point. ``thresholds`` has T_k = floor(2^64
P(value <= k)), and the value of a word w is the smallest k with w < T_k. If w equals a threshold, the word does not
decide, and a further word extends it. So the distribution is exact, and delta is 0, if the words are uniform.
"""

import math
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator
from decimal import ROUND_FLOOR, Context, Decimal
from fractions import Fraction
from functools import lru_cache, partial, reduce
from itertools import count, takewhile

import numpy as np
import numpy.typing as npt

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.mechanisms.discrete_laplace import check_scale
from p2p_labeldp.mechanisms.interface import Words
from p2p_labeldp.randomness import ShareWords

WORD_BITS = 64
WORDS_AT_ONCE = 1 << 22
DIGITS = 60
"""Decimal digits with which cumulative probabilities are computed. A threshold is then off by less than 10^-28."""
DIGITS_A_WORD = 20  # extra decimal digits for each further 64-bit word
MAX_SCALE = 10_000
"""Largest noise scale. Its table has some 350,000 thresholds."""


class ExactDistribution(ABC):
    """A distribution on 0, 1, 2, ... that is sampled exactly from uniformly random integers, called words.

    Args:
        bits: Number of bits in each random integer. Short words let tests reach every branch.
    """

    def __init__(self, bits: int) -> None:
        self._bits = bits
        last = (1 << bits) - 1
        table = []
        for threshold in self._thresholds(1):
            table.append(threshold)
            if threshold == last:
                break
        self.thresholds: Words = np.array(table, dtype=np.uint64)

    def draw(self, words: Words, further: Callable[[int], Iterator[int]]) -> npt.NDArray[np.int64]:
        """Converts each random integer in ``words`` to a sample of the distribution, in the shape of ``words``.

        Args:
            words: Uniformly random integers, one for each sample.
            further: Takes a flat index into ``words`` and yields more random integers. It is called only in the rare
                case that this word lies on the boundary between two values.
        """
        values = np.searchsorted(self.thresholds, words, side="right")
        # A word is undecided if it equals the largest threshold that does not exceed it.
        undecided = (values > 0) & (self.thresholds[np.maximum(values, 1) - 1] == words)
        for index in np.flatnonzero(undecided).tolist():
            values.flat[index] = self._decide(int(words.flat[index]), further(index))
        return values.astype(np.int64)

    def _decide(self, word: int, further: Iterator[int]) -> int:
        """Returns the sample for a random integer that lies on the boundary of two values, using ``further`` bits."""
        for number in count(2):
            word = word << self._bits | next(further)
            value, threshold = next((k, t) for k, t in enumerate(self._thresholds(number)) if word <= t)
            if word < threshold:
                return value
        raise AssertionError("not reached")

    def _thresholds(self, number: int) -> Iterator[int]:
        """Yields the scaled cumulative probabilities floor(2^b P(value <= k)), k = 0, 1, ...; b = number * bits."""
        context = Context(prec=DIGITS + DIGITS_A_WORD * (number - 1), rounding=ROUND_FLOOR)
        size = Decimal(1 << self._bits * number)
        total = Decimal(0)
        for probability in self._probabilities(context):
            total = context.add(total, probability)
            yield min(math.floor(context.multiply(size, total)), int(size) - 1)

    @abstractmethod
    def _probabilities(self, context: Context) -> Iterator[Decimal]:
        """Yields P(0), P(1), ... without end."""


class Polya(ExactDistribution):
    """Exact sampler of Polya (negative binomial) variables of shape 1/``shares``.

    Args:
        scale: Scale of the discrete Laplace noise that the noise shares add up to.
        shares: Number of shares that make up the whole noise. Each is the difference of two Polya variables.
        bits: Number of bits in each random integer.
    """

    def __init__(self, *, scale: Fraction, shares: int, bits: int = WORD_BITS) -> None:
        if check_scale(scale) > MAX_SCALE:
            raise ConfigurationError(f"{float(scale):g} given; it must be at most {MAX_SCALE}", field="noise_scale")
        if shares < 1:
            raise ConfigurationError(f"{shares} given; at least 1 is needed", field="shares")
        self._scale = scale
        self._shares = shares
        super().__init__(bits)

    def _probabilities(self, context: Context) -> Iterator[Decimal]:
        ratio = context.exp(context.divide(Decimal(-self._scale.denominator), Decimal(self._scale.numerator)))
        stop = context.subtract(Decimal(1), ratio)
        probability = context.exp(context.divide(context.ln(stop), Decimal(self._shares)))
        for k in count():
            yield probability
            factor = context.divide(Decimal(1 + k * self._shares), Decimal((k + 1) * self._shares))
            probability = context.multiply(context.multiply(probability, ratio), factor)


class DiscreteGaussian(ExactDistribution):
    """Exact sampler of integers j with P(j) proportional to exp(-j^2 / 2v), tabulated as 0, 1, -1, 2, -2, ... .

    Args:
        variance: Variance parameter v, above 0.
        bits: Number of bits in each random integer.
    """

    def __init__(self, variance: int, bits: int = WORD_BITS) -> None:
        self._variance = variance
        super().__init__(bits)

    def draw(self, words: Words, further: Callable[[int], Iterator[int]]) -> npt.NDArray[np.int64]:
        """Converts each random integer in ``words`` to a signed sample of the discrete Gaussian."""
        places = super().draw(words, further)
        return np.where(places & 1, places + 1, -places) >> 1

    def _probabilities(self, context: Context) -> Iterator[Decimal]:
        negligible = Decimal(10) ** -context.prec
        total = reduce(context.add, takewhile(lambda weight: weight > negligible, self._weights(context)))
        return (context.divide(weight, total) for weight in self._weights(context))

    def _weights(self, context: Context) -> Iterator[Decimal]:
        ratio = context.exp(context.divide(Decimal(-1), Decimal(2 * self._variance)))
        weight = Decimal(1)
        growth = context.multiply(ratio, ratio)
        yield weight
        while True:
            weight = context.multiply(weight, ratio)
            ratio = context.multiply(ratio, growth)
            yield from (weight, weight)


_gaussian = lru_cache(maxsize=16)(DiscreteGaussian)


def gaussian_noise(variance: int, words: ShareWords, *, members: int, length: int) -> npt.NDArray[np.int64]:
    """Returns the sum of the discrete Gaussian shares of the first ``members`` peers, shape (length,)."""
    total = np.zeros(length, dtype=np.int64)
    peers_per_block = max(1, WORDS_AT_ONCE // length)

    def further(start: int, at: int) -> Iterator[int]:
        return words.further(start + at // length, at % length)

    for start in range(0, members, peers_per_block):
        block = words.of(start, min(peers_per_block, members - start), length)
        total += _gaussian(variance).draw(block, partial(further, start)).sum(axis=0)
    return total


def check_gaussian_sum(*, members: int, largest: int, variance: int) -> None:
    """Raises ``ConfigurationError`` if ``variance`` is too large to sample, or the noisy sum could exceed 32 bits."""
    if variance > MAX_SCALE**2:
        raise ConfigurationError(
            f"too small for {members} peers: their noise would exceed the largest scale; choose a larger epsilon",
            field="epsilon",
        )
    if members * largest + 40 * math.sqrt(members * variance) >= 1 << 31:
        raise ConfigurationError(
            f"{members} given; their sum can exceed 32 bits, so use fewer members", field="members"
        )


@lru_cache(maxsize=256)
def polya(scale: Fraction, shares: int) -> Polya:
    """Returns a cached ``Polya`` sampler, because its table takes up to a second to compute."""
    return Polya(scale=scale, shares=shares)
