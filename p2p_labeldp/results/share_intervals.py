"""Estimates the share of each class in several clusters together, with a 95 % interval.

**Reports.** Suppose that t of the n members of a pool have a class. A flipped label has it with the probability
q = g + (k - g) t / n, where k = 1 - f keeps a label and g = f / (K - 1) gains it. If y of the m reports have the class,
n (y / m - g) / (k - g) estimates t without bias. The round's estimate is the sum over its clusters, so a cluster counts
by its pool however many of its reports were lost.

The interval has every total that is within reach of the estimate, as Wilson's does. The variance depends on how the
total is spread over the clusters, which is not known, so the reach uses the spread with the largest variance. An even
spread would be too hopeful, because a rare class can sit in the cluster that has lost most reports. The reach is 1.96
standard deviations and the weight of the heaviest report, which allows for the steps and the skew of small counts.
That this covers 95 % is not proved. The tests compute the coverage of small rounds exactly, and sample large ones.

**Masked counts.** Their noise does not depend on the labels, so its own quantile gives an exact interval.
"""

import math
from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np
import numpy.typing as npt

from p2p_labeldp.results.class_shares import ClassShare

Integers = npt.NDArray[np.int64]
Floats = npt.NDArray[np.float64]

_CONFIDENCE = 0.95
_DEVIATIONS = 1.96
_LEAST_CONTRAST = 1e-9  # below it, the flips have erased the labels
_NOISE_WINDOW = 40  # standard deviations, outside which the noise of masked counts is negligible


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class ReportCounts:
    """The reports of C clusters, each of which has at least one.

    Args:
        counts: Number of reports with each class, shape (C, K).
        members: Size of each pool, shape (C,).
        flips: Flip probability of each cluster, shape (C,).
        is_resampled: Whether a report has the label of a random member. Otherwise each label is reported once.
    """

    counts: Integers
    members: Integers
    flips: Floats
    is_resampled: bool = True

    def only(self, clusters: npt.NDArray[np.bool_]) -> ReportCounts:
        """Returns the counts of some of the clusters."""
        return replace(self, counts=self.counts[clusters], members=self.members[clusters], flips=self.flips[clusters])

    def shares(self, classes: Sequence[str]) -> list[ClassShare]:
        """Returns the share of each class among all members."""
        if self._contrasts.min() < _LEAST_CONTRAST:
            return [ClassShare(label=name, share=1 / len(classes), interval=(0.0, 1.0)) for name in classes]
        estimates = self.estimates(self.counts)
        return _as_shares(classes, estimates, *self.bounds(estimates), members=int(self.members.sum()))

    def margin(self) -> float:
        """Returns half the width of the interval for a share of one half, where it is about the widest."""
        if self._contrasts.min() < _LEAST_CONTRAST:
            return 0.5
        members = self.members.sum()
        [fewest], [most] = self.bounds(np.array([members / 2]))
        return float((most - fewest) / members / 2)

    def estimates(self, counts: Integers) -> Floats:
        """Returns an unbiased number of members for each column of ``counts``, which has a row for each cluster."""
        gained = self._reports * self._gains
        return np.asarray((self._weights[:, None] * (counts - gained[:, None])).sum(axis=0))

    def bounds(self, estimates: Floats) -> tuple[Integers, Integers]:
        """Returns the fewest and the most members with a class that can explain each estimate."""
        totals = np.arange(self.members.sum() + 1)
        reach = _DEVIATIONS * np.sqrt(self._largest_variances()) + self._weights.max()
        highest = np.maximum.accumulate(totals + reach)
        lowest = np.minimum.accumulate((totals - reach)[::-1])[::-1]
        # An impossible estimate would give a very short interval, or an empty one.
        possible = np.clip(estimates, 0, totals[-1])
        return np.searchsorted(highest, possible), np.searchsorted(lowest, possible, side="right") - 1

    @property
    def _reports(self) -> Integers:
        return np.asarray(self.counts.sum(axis=1))

    @property
    def _gains(self) -> Floats:
        return self.flips / int(self.counts.shape[1] - 1)

    @property
    def _contrasts(self) -> Floats:
        return 1 - self.flips - self._gains

    @property
    def _weights(self) -> Floats:
        """What one report of each cluster adds to the estimate."""
        return self.members / (self._reports * self._contrasts)

    def _variances(self, holders: int) -> Floats:
        """Returns the variance of each cluster's estimate if so many of its members have the class."""
        gains = self._gains
        of_flips = holders * self.flips * (1 - self.flips) + (self.members - holders) * gains * (1 - gains)
        if not self.is_resampled:
            return of_flips / self._contrasts**2
        chance = gains + self._contrasts * holders / self.members
        of_one_report = self.members**2 * chance * (1 - chance)
        return (of_flips + (of_one_report - of_flips) / self._reports) / self._contrasts**2

    def _largest_variances(self) -> Floats:
        """Returns the largest variance of the estimate for each total of holders, from none to all members.

        A cluster's variance is a parabola in its holders, so each further holder adds less than the one before. The
        worst spread of t holders therefore takes the t largest additions of all clusters.
        """
        without_holders = self._variances(0)
        first_additions = self._variances(1) - without_holders
        additions = np.repeat(first_additions, self.members)
        if self.is_resampled:
            starts = np.cumsum(self.members) - self.members
            earlier_holders = np.arange(len(additions)) - np.repeat(starts, self.members)
            additions -= earlier_holders * np.repeat(2 / self._reports, self.members)
        additions.sort()
        variances: Floats = np.cumsum(np.append(without_holders.sum(), additions[::-1]))
        return np.maximum(variances, 0.0)


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class NoisyCounts:
    """The masked counts of C clusters.

    Args:
        counts: Noisy number of members with each class, shape (C, K).
        members: Number of summed members of each cluster, shape (C,).
        shapes: The noise shares in each cluster's counts, divided by those that make one whole noise, shape (C,).
        scale: Scale of that discrete Laplace noise.
    """

    counts: Integers
    members: Integers
    shapes: Floats
    scale: float

    @property
    def variances(self) -> Floats:
        """The variance of the noise in each cluster's counts."""
        return 2 * self.shapes * math.exp(-1 / self.scale) / math.expm1(-1 / self.scale) ** 2

    def only(self, clusters: npt.NDArray[np.bool_]) -> NoisyCounts:
        """Returns the counts of some of the clusters."""
        return replace(self, counts=self.counts[clusters], members=self.members[clusters], shapes=self.shapes[clusters])

    def shares(self, classes: Sequence[str]) -> list[ClassShare]:
        """Returns the share of each class among all members."""
        members = int(self.members.sum())
        estimates = np.clip(self.counts.sum(axis=0), 0, members)
        reach = noise_reach(float(self.shapes.sum()), self.scale, members)
        return _as_shares(classes, estimates, estimates - reach, estimates + reach, members=members)


def noise_reach(shape: float, scale: float, members: int) -> int:
    """Returns the size that the noise of masked counts exceeds in at most 5 % of the rounds, or ``members`` if less.

    The noise is the difference of two Polya variables of this ``shape``; see ``mechanisms.noise_shares``.
    """
    ratio = math.exp(-1 / scale)
    deviation = math.sqrt(2 * shape * ratio) / (1 - ratio)
    if deviation >= members:
        return members
    length = 1 << math.ceil(_NOISE_WINDOW * (deviation + 1)).bit_length()
    sines = np.sin(np.pi * np.fft.rfftfreq(length))
    characteristic_function = (1 + 4 * ratio * (sines / (1 - ratio)) ** 2) ** -shape
    probabilities = np.fft.irfft(characteristic_function)[: length // 2]
    within = 2 * np.cumsum(probabilities) - probabilities[0]
    return min(int(np.argmax(within >= _CONFIDENCE)), members)


def _as_shares(
    classes: Sequence[str], estimates: Floats | Integers, fewest: Integers, most: Integers, *, members: int
) -> list[ClassShare]:
    rows = np.clip(np.column_stack([estimates, fewest, most]) / members, 0, 1).tolist()
    return [
        ClassShare(label=name, share=share, interval=(lower, upper))
        for name, (share, lower, upper) in zip(classes, rows, strict=True)
    ]
