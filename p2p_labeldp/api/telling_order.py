"""Finds an order of the rows that reveals their labels.

Each class is compared with all others, by three questions:

- Do its rows follow each other much more often than in a random order, or much less often? That finds sorted rows,
  blocks, and a case and its control in turn.
- Does the same hold for rows at some distance? That finds a pattern that repeats, such as two cases and two controls.
- Does one stretch of rows have far more than its share of the class? That finds cases that were appended to a table.

An order counts only if the effect is large, because most real tables drift a little, and if chance does not explain it.
In a random order, the number of a class's rows in a stretch is hypergeometric, and so is the number of its runs, with
any number of rows. ``CHANCE`` is divided among all classes, distances and stretches, also those that are not computed.
So a shuffled table is refused with at most that probability, however the candidates are chosen.
"""

import math

import numpy as np
import numpy.typing as npt

_Places = npt.NDArray[np.intp]  # ascending positions of the rows of a class

CHANCE = 1e-6
_FEW_RUNS = 0.45  # as a share of those in a random order
_MANY_RUNS = 1.25  # pairs of a case and its control give 1.5 if the order within each pair is random
_EXCESS = 0.55  # the share of a class that lies in a stretch, minus the share of the other rows that do
_LONG_RUN = 0.05  # share of a class that lies in one run
_FOLD_DEVIATIONS = 4
_SEARCHED_ROWS = 2**15  # in which a period is looked for


def describe(labels: npt.NDArray[np.integer]) -> str:
    """Returns how the order shows the labels, as a clause, or an empty text. ``labels`` has each row's class index."""
    rows = len(labels)
    sizes = np.bincount(labels)
    classes = [one for one in np.split(np.argsort(labels, kind="stable"), np.cumsum(sizes)[:-1]) if len(one)]
    if len(classes) < 2:
        return ""
    if len(classes) > 3:  # many small classes can be sorted although chance would explain each
        last_of_half = labels[classes[len(classes) // 2 - 1][0]]
        classes.append(np.flatnonzero(labels <= last_of_half))
    for_runs = [min(classes, key=len)] if len(classes) == 2 else classes  # the runs of two classes alternate
    of_runs, of_stretches = CHANCE / 2 / len(for_runs), CHANCE / 2 / len(classes)
    for places in for_runs:
        if direction := _unusual_runs(places, rows, 1, of_runs):
            return "the rows are sorted or grouped by their label" if direction < 0 else "the rows take turns by label"
    if any(_fills_a_stretch(places, rows, of_stretches) for places in classes):
        return "one stretch of the rows has far more than its share of a class"
    for places in for_runs:
        if any(_unusual_runs(places, rows, distance, of_runs) for distance in _likely_periods(places, rows)):
            return "the labels of the rows follow a pattern that repeats"
    return ""


def _unusual_runs(places: _Places, rows: int, distance: int, chance: float) -> int:
    """Returns -1 if a class has too few runs, 1 if it has too many, and otherwise 0.

    The rows are read in steps of ``distance``, first from row 0, then from row 1, and so on. If their order is random,
    so is this one. A class of a rows among b others has r runs in C(a - 1, r - 1) C(b + 1, r) of C(a + b, a) orders.
    """
    steps, start = np.divmod(places, distance)
    reordered = np.sort(start * (rows // distance) + np.minimum(start, rows % distance) + steps)
    runs = 1 + int(np.count_nonzero(np.diff(reordered) > 1))
    gaps = rows - len(places) + 1  # in which a run can lie
    expected = len(places) * gaps / rows
    limit = chance / (distance * (distance + 1)) / 2  # these shares add up to 1 over all distances and both directions
    if runs <= _FEW_RUNS * expected and _at_least(len(places) - runs, rows, rows - gaps, len(places)) <= limit:
        return -1
    return int(runs >= _MANY_RUNS * expected and _at_least(runs, rows, gaps, len(places)) <= limit)


def _likely_periods(places: _Places, rows: int) -> set[int]:
    """Returns the distances above 1 at which the first rows agree most and least in whether they have the class."""
    searched = min(rows, _SEARCHED_ROWS)
    if searched < 6:
        return set()
    has_class = np.zeros(searched)
    has_class[places[places < searched]] = 1
    spectrum = np.fft.rfft(has_class - has_class.mean(), 2 * searched)
    agreement = np.fft.irfft(np.abs(spectrum) ** 2)[2 : searched // 3 + 1]
    return {2 + int(agreement.argmax()), 2 + int(agreement.argmin())}


def _fills_a_stretch(places: _Places, rows: int, chance: float) -> bool:
    """Returns whether the stretch with the greatest excess of a class, or its longest run, is too much for chance."""
    size = len(places)
    others_before = places - np.arange(size)
    lead = np.arange(size) / size - others_before / (rows - size)
    last = int((lead - np.minimum.accumulate(lead)).argmax())
    first = int(lead[: last + 1].argmin())
    stretches = []  # the rows of the class, and all rows
    if lead[last] - lead[first] + 1 / size >= _EXCESS:
        stretches.append((last - first + 1, int(places[last] - places[first]) + 1))
    # A stratified fold of a shuffled table ends at another row for each class, which leaves a run of one class. The
    # standard deviation of its length is at most half of this root.
    longest = int(np.bincount(others_before).max())
    if longest >= max(_LONG_RUN * size, _FOLD_DEVIATIONS * math.sqrt(size * rows / (rows - size))):
        stretches.append((longest, longest))
    limit = chance / math.comb(rows + 1, 2)
    return any(_at_least(members, rows, size, length) <= limit for members, length in stretches)


def _at_least(found: int, rows: int, marked: int, drawn: int) -> float:
    """Returns the probability that ``found`` or more of the rows that are drawn at random are marked."""
    from scipy.stats import hypergeom

    counts = np.arange(found, min(marked, drawn) + 1)
    return float(np.exp(hypergeom.logpmf(counts, rows, marked, drawn)).sum())  # `sf` takes minutes for a million rows
