"""The divergence of a roster, computed as ``docs/reference/protocol.md`` describes it and without the accountant."""

import math

import numpy as np
from scipy.stats import binom


def divergence(s, n, x, y, f, epsilon):
    """Returns D(n, x, y) as the page defines it."""
    p, a, b = x + y + 1, 1 - f - math.exp(epsilon) * f, math.exp(epsilon) * (1 - f) - f
    ones = np.convolve(binom.pmf(range(x + 1), x, 1 - f), binom.pmf(range(y + 1), y, f))
    r, t, j = np.ogrid[: n + 1, : n + 1, :p]
    excess = (a * binom.pmf(t, r, j / p) - b * binom.pmf(t, r, (j + 1) / p)) @ ones
    return binom.pmf(range(n + 1), n, p / s) @ np.maximum(excess, 0).sum(axis=1)
