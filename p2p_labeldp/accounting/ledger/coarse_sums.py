"""Upper bounds on the privacy profiles of thousands of options at once, from a coarse grid of privacy losses.

``sum_of_releases`` takes milliseconds for each release of an option. Here an option takes microseconds in all: the grid
has only some hundred points, and the Fourier transform of a sum of losses is the product of its releases' transforms.

**Why a bound is never too small.** It starts from the same distributions as ``sum_of_releases``, which dominate the
releases. Delta at epsilon is P(L is infinite) + E[(1 - e^(epsilon - L))_+] for the sum L of their losses.

1. Each loss is divided between its two neighbours on the grid, as in ``loss_grid``. The coarser distribution dominates
   the finer one, and so does a sum of such distributions (Zhu, Dong, Wang 2022, theorem 10).
2. A product of transforms adds the losses on a circle. A sum that lies on the grid keeps its place, and whatever wraps
   round to that place only adds to delta. A sum below the grid is negative, so it owed nothing to delta.
3. A sum above the grid is counted as infinite. Its probability is at most E[e^(rL)] e^(-r top) for every rate r > 0
   (Chernoff). Step 1 raises E[e^(rL)] by at most e^(r (r + 1) d^2 / 8) for each release, if d is the spacing: it moves
   a loss by an x in an interval of length d, with E[e^-x] = 1. Hoeffding's lemma gives E[x] <= d^2 / 8, and then that.
4. Each release adds its own allowance for rounding, and that of one more convolution.

The spacing and the width of the grid decide only how tight a bound is.
"""

import math
from collections.abc import Iterator
from dataclasses import dataclass

import numpy as np

from p2p_labeldp.accounting.distributions.binomial import Floats
from p2p_labeldp.accounting.dp_sgd import loss_grid
from p2p_labeldp.accounting.ledger import sum_of_releases
from p2p_labeldp.accounting.ledger.option_table import OptionTable, Rows
from p2p_labeldp.accounting.ledger.privacy_profile import CONVOLUTION_ERROR, INTERVAL

LEVELS = 5
"""Number of grids. Each has four times as many points as the one before, so its error is about a sixteenth."""
_FIRST_POINTS = (256, 4096)
"""Fewest and most points of the first grid."""
_POINTS_PER_DEVIATION = 4
"""Points of the first grid for a standard deviation of one release's loss. That grid raises epsilon by about 1 %."""
_MOST_ON_SECOND_GRID = 2000
"""Number of options up to which their envelope is affordable on the second grid."""
_RATES = 2.0 ** np.arange(-8, 17)
_TAIL = 1e-17
"""Probability of a sum above the grid that its width aims at."""
_TINY = 1e-300  # stands for 0 in a logarithm
_VANISHED = -50.0  # logarithm of a Fourier coefficient that is far below the allowance for rounding
_RELATIVE_ERROR = 1e-9  # of sums of positive numbers
_BATCH_POINTS = 100_000  # points of all options that are computed together; they stay in the processor's cache


@dataclass(frozen=True, slots=True, eq=False)
class Profiles:
    """Upper bounds on delta, with a row for each option and a column for each multiple of ``spacing`` from 0 on.

    Delta is convex in e^epsilon, so between two columns it is at most their chord. The last column holds from there on.
    """

    deltas: Floats
    spacing: float

    def delta(self, epsilons: Floats) -> Floats:
        """Returns delta for each option and each of the ``epsilons``."""
        last = self.deltas.shape[1] - 1
        place = np.minimum(epsilons, last * self.spacing) / self.spacing
        below = np.minimum(place.astype(np.intp), last - 1)
        share = _upper_share((place - below) * self.spacing, self.spacing) * np.exp((place - below - 1) * self.spacing)
        deltas: Floats = (1 - share) * self.deltas[:, below] + share * self.deltas[:, below + 1]
        return deltas

    def epsilon(self, deltas: Floats) -> Floats:
        """Returns epsilon for each option and each of the ``deltas``."""
        epsilons = np.full((len(self.deltas), len(deltas)), np.inf)
        for column, delta in enumerate(deltas.tolist()):
            holds = self.deltas <= delta
            epsilons[holds[:, 0], column] = 0.0
            rows = np.flatnonzero(holds[:, -1] & ~holds[:, 0])
            first = holds.argmax(axis=1)[rows]
            before, after = self.deltas[rows, first - 1], self.deltas[rows, first]
            share = (before - delta) / (before - after)
            epsilons[rows, column] = first * self.spacing + np.log(share + (1 - share) * math.exp(-self.spacing))
        return epsilons


class CoarseSums:
    """Bounds the profiles of the options in ``table`` against the adversary ``view``.

    Attributes:
        rounding: For each option, the part of delta that is an allowance for rounding.
        reach: A loss that the finite sum of no option is likely to exceed.
    """

    def __init__(self, table: OptionTable, view: str) -> None:
        self._counts = table.counts
        self._points = [loss_grid.points(sum_of_releases.losses({kind: 1}, view)) for kind in table.kinds]
        self._releases = table.counts.sum(axis=1)
        self.rounding: Floats = table.counts @ np.array(
            [kind.rounding(view) + CONVOLUTION_ERROR for kind in table.kinds]
        )
        log_finite = np.log1p(-np.minimum([points.infinite for points in self._points], math.nextafter(1.0, 0.0)))
        self._infinite = -np.expm1(table.counts @ log_finite)
        self._log_moments = table.counts @ np.array([_log_moments(points) for points in self._points])

        self.reach = float(((self._log_moments - math.log(_TAIL)) / _RATES).min(axis=1).max())
        self._width = 2.2 * max(self.reach, INTERVAL)  # the margin is for the losses that a coarse grid raises
        variances = table.counts @ np.array([_variance(points) for points in self._points])
        deviation = max(INTERVAL, math.sqrt(variances.max() / max(1, self._releases.max())))
        wanted = np.clip(self._width / deviation * _POINTS_PER_DEVIATION, *_FIRST_POINTS)
        self._first_size = 128 * math.ceil(wanted / 128)

    def profiles(self, rows: Rows, level: int) -> Iterator[Profiles]:
        """Yields the profiles of the options ``rows`` in batches, on the grid ``level``, which is below ``LEVELS``."""
        from scipy.signal import lfilter

        size = self._first_size * 4**level
        spacing = self._width / size
        used = np.flatnonzero(self._counts[rows].any(axis=0))
        logs = np.zeros((len(used), size // 2 + 1), dtype=np.complex128)
        for place, kind in enumerate(used.tolist()):
            transform = np.fft.rfft(_on_circle(self._points[kind], spacing, size))
            logs[place] = np.log(np.maximum(np.abs(transform), _TINY)) + 1j * np.angle(transform)
        exponents = self._log_moments[rows] + self._releases[rows, None] * _RATES * (_RATES + 1) * spacing**2 / 8
        above = np.exp(np.minimum((exponents - _RATES * self._width / 2).min(axis=1), 0.0))
        added = self._infinite[rows] + above + self.rounding[rows]

        step = max(1, _BATCH_POINTS // size)
        for start in range(0, len(rows), step):
            counts = self._counts[rows[start : start + step]][:, used].astype(np.float64)
            summed = (counts @ logs.view(np.float64)).view(np.complex128)
            masses = np.fft.irfft(np.exp(summed, out=np.zeros_like(summed), where=summed.real > _VANISHED), size)
            # From the top down, delta(k) = e^-d delta(k + 1) + (1 - e^-d) P(L > k d), in which nothing cancels.
            larger = masses[:, size // 2 : 0 : -1].cumsum(axis=1)
            falling = lfilter([-math.expm1(-spacing)], [1.0, -math.exp(-spacing)], larger, axis=1)
            deltas = np.maximum(falling[:, ::-1], 0.0) * (1 + _RELATIVE_ERROR) + added[start : start + step, None]
            yield Profiles(np.minimum(deltas, 1.0), spacing)

    def envelope(self) -> Profiles:
        """Returns a single profile that bounds those of all options."""
        level = 1 if len(self._counts) <= _MOST_ON_SECOND_GRID else 0
        largest = [
            Profiles(batch.deltas.max(axis=0, keepdims=True), batch.spacing)
            for batch in self.profiles(np.arange(len(self._counts)), level)
        ]
        return Profiles(np.maximum.reduce([batch.deltas for batch in largest]), largest[0].spacing)


def _upper_share(excess: Floats, spacing: float) -> Floats:
    """Returns the share of a loss, ``excess`` above a point, that goes to the next point. This keeps E e^-loss."""
    return np.expm1(-excess) / math.expm1(-spacing)


def _on_circle(points: loss_grid.Points, spacing: float, size: int) -> Floats:
    """Returns the masses at the multiples of ``spacing``, of which those that are ``size`` apart share a place."""
    below, excess = np.divmod(points.losses, spacing)
    places = below.astype(np.intp)
    raised = points.masses * _upper_share(excess, spacing)
    masses = np.bincount(places % size, points.masses - raised, size) + np.bincount((places + 1) % size, raised, size)
    return masses.astype(np.float64)


def _log_moments(points: loss_grid.Points) -> Floats:
    """Returns ln E[e^(r loss)] over the finite losses, for each r of ``_RATES``."""
    top = float(points.losses.max(initial=0.0))
    moments = [points.masses @ np.exp(np.maximum(rate * (points.losses - top), -600.0)) for rate in _RATES]
    logs: Floats = _RATES * top + np.log(np.maximum(moments, _TINY))
    return logs


def _variance(points: loss_grid.Points) -> float:
    return float(points.masses @ (points.losses - points.masses @ points.losses) ** 2)
