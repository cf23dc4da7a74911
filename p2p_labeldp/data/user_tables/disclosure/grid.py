"""Finds the grid on which the numbers of a column lie, so that no rule depends on their unit or origin.

Whole numbers lie on a grid, and still do after a scaler. So do numbers that were rounded to some decimals. Counted in
steps from the smallest one, the numbers 3, 5 and 11 are 0, 1 and 4, and so are 0.3, 0.5 and 1.1.
"""

import numpy as np

from p2p_labeldp.data.user_tables.columns.column_readings import Floats

_MOST_DIVISIONS = 4096  # of the smallest distance; 400 random numbers of eight digits need about 600
_CLOSEST = 24  # distances from which the step is found
_OFF_GRID = 0.03  # of a step; single precision can be that far off after 100,000 steps
_MOST_STEPS = 1e8  # a finer grid comes from the digits with which numbers were saved


def steps(distinct: Floats) -> Floats | None:
    """Returns how many steps each of these rising numbers lies above the first, or None if they have no grid.

    Any two or three numbers have some grid. With ten, that happens by chance less than once in a million times.
    """
    gaps = np.diff(distinct)
    if not len(gaps):
        return np.zeros(len(distinct))
    ordered = np.sort(gaps)
    if not distinct[-1] - distinct[0] < _MOST_STEPS * ordered[0]:
        return None
    # The smallest distance has some whole number of steps. Each further one rules out some of these numbers, and makes
    # the step more exact, because the errors of rounding are divided among more steps.
    lengths = np.cumsum(ordered)
    counts = np.arange(1.0, _MOST_DIVISIONS + 1)  # of the steps so far
    for gap, length in zip(ordered[1:_CLOSEST], lengths, strict=False):
        further = gap / length * counts
        counts = (counts + np.rint(further))[np.abs(further - np.rint(further)) <= _OFF_GRID]
        if not len(counts):
            return None
    known, count = min(_CLOSEST, len(gaps)), counts[0]
    while known < len(gaps):
        count += np.rint(ordered[known : 2 * known] / lengths[known - 1] * count).sum()
        known *= 2
    step = lengths[-1] / count
    counted = np.append(0.0, np.cumsum(np.rint(gaps / step)))
    found = (distinct - distinct[0]) * (counted[-1] / (distinct[-1] - distinct[0]))
    return counted if counted[-1] < _MOST_STEPS and (np.abs(found - counted) <= 2 * _OFF_GRID).all() else None
