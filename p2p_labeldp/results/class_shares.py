"""Estimates the true share of each class from the reports of a single cluster, with a confidence interval.

A model cannot learn from the features of a single cluster, but the reports still show how common each class is. Suppose
that t of the n members of the pool have a class, and that there are K classes and the flip probability f. Then

    Z = Binomial(t, 1 - f) + Binomial(n - t, f / (K - 1))     members have that class after flipping, and
    Y = Binomial(m, Z / n)                                    of the m reports have it.

The estimate solves E[Y] = y for t / n. The interval has every t / n for which the observed y lies in neither tail of
2.5 %, as in the method of Clopper and Pearson. So it covers the share with a probability of at least 95 % for any n
and t. The usual normal interval does not: with eight people and a share near 0, it often has no width at all.

The share is that among the members themselves, not in a population from which they came. Only the reports are read, so
it costs no further privacy.
"""

import math
from bisect import bisect_left
from collections.abc import Sequence
from dataclasses import dataclass

import msgspec
import numpy as np
import numpy.typing as npt

_TAIL = 0.025
_WINDOW = 10  # standard deviations, and as many further values; a binomial has less than 1e-12 outside


class ClassShare(msgspec.Struct, frozen=True, kw_only=True):
    """The share of one class among the members whose labels could be reported, corrected for the flips."""

    label: str
    share: float
    """The estimate, limited to the range from 0 to 1."""
    interval: tuple[float, float]
    """The 95 % confidence interval. It allows for the privacy noise, and not for who took part."""


class ValueShares(msgspec.Struct, frozen=True, kw_only=True):
    """The shares among the members with one value of a public column, or in one of the given ``groups``."""

    column: str | None
    """Name of the column; null for ``groups``."""
    value: str
    """The category or number. No result keeps the name of a group, so it has its index among the sorted names."""
    members: int
    """Number of members in the pools of the clusters with this value."""
    shares: list[ClassShare]
    """The share of each class among them."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ShareSurvey:
    """A cluster whose ``reports`` each have the flipped label of a random one of its ``members``."""

    members: int
    reports: int
    flip_probability: float
    num_classes: int

    def shares(self, labels: npt.NDArray[np.int64], classes: Sequence[str]) -> list[ClassShare]:
        """Returns the share of each class. ``labels`` are those of the reports, as indices into ``classes``."""
        counts = np.bincount(labels, minlength=len(classes)).tolist()
        intervals = {count: self.interval(count) for count in set(counts)}
        return [
            ClassShare(label=name, share=self.estimate(count), interval=intervals[count])
            for name, count in zip(classes, counts, strict=True)
        ]

    def estimate(self, count: int) -> float:
        """Returns the share of a class that ``count`` reports have."""
        contrast = self._keep_probability - self._gain_probability
        if contrast <= 0:  # the flips have erased the labels
            return 1 / self.num_classes
        return min(max((count / self.reports - self._gain_probability) / contrast, 0.0), 1.0)

    def interval(self, count: int) -> tuple[float, float]:
        """Returns the 95 % interval for the share of a class that ``count`` reports have."""
        # A count beyond those that the shares 0 and 1 lead to would give a very short interval, or an empty one.
        for_lower = min(count, math.ceil(self.reports * self._keep_probability))
        for_upper = max(count, math.floor(self.reports * self._gain_probability))
        holders = range(self.members + 1)
        fewest = bisect_left(holders, True, key=lambda t: self._at_least(for_lower, t) > _TAIL)
        most = bisect_left(holders, True, key=lambda t: 1 - self._at_least(for_upper + 1, t) <= _TAIL) - 1
        estimate = self.estimate(count)
        return min(fewest / self.members, estimate), max(most / self.members, estimate)

    def margin(self) -> float:
        """Returns half the width of the interval for a share of one half, where it is about the widest."""
        lower, upper = self.interval(round(self.reports * (self._keep_probability + self._gain_probability) / 2))
        return (upper - lower) / 2

    @property
    def _keep_probability(self) -> float:
        return 1 - self.flip_probability

    @property
    def _gain_probability(self) -> float:
        return self.flip_probability / (self.num_classes - 1)

    def _at_least(self, count: int, holders: int) -> float:
        """Returns P(Y >= count) if so many members have the class."""
        least_kept, kept = _binomial(holders, self._keep_probability)
        least_gained, gained = _binomial(self.members - holders, self._gain_probability)
        length = len(kept) + len(gained) - 1
        padded = 1 << length.bit_length()
        probabilities = np.fft.irfft(np.fft.rfft(kept, padded) * np.fft.rfft(gained, padded), padded)[:length]
        flipped = least_kept + least_gained + np.arange(length)
        return float(probabilities @ _upper_tail(np.array(count), self.reports, flipped / self.members))


def _binomial(trials: int, probability: float) -> tuple[int, npt.NDArray[np.float64]]:
    """Returns the least value that is not negligible, and the probabilities of the values from there on."""
    mean = trials * probability
    reach = _WINDOW * (math.sqrt(mean * (1 - probability)) + 1)
    lowest_count = max(math.floor(mean - reach), 0)
    values = np.arange(lowest_count, min(math.ceil(mean + reach), trials) + 2)
    return lowest_count, -np.diff(_upper_tail(values, trials, np.array(probability)))


def _upper_tail(
    counts: npt.NDArray[np.int64], trials: int, probabilities: npt.NDArray[np.float64]
) -> npt.NDArray[np.float64]:
    """Returns P(Binomial(trials, probability) >= count)."""
    from scipy.special import betainc

    inside = betainc(np.maximum(counts, 1), np.maximum(trials - counts + 1, 1), probabilities)
    return np.select([counts <= 0, counts > trials], [1.0, 0.0], inside)
