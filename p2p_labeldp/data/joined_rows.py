"""Turns rows into the points of ``centre_search``, and decides which rows count as equal.

No centres can divide equal rows, so these are joined to one point, which counts for at most one cluster. What matters
is whether the search can tell them apart. It works in single precision, where 0.3 and 0.1 + 0.2 are the same. As two
points they would get two centres in one place. Neither could rely on a row, and both would be dissolved.
"""

from dataclasses import dataclass

import numpy as np

from p2p_labeldp.data import copies, feature_scaling
from p2p_labeldp.data.centre_search import WeightedRows
from p2p_labeldp.data.clustering import Floats, Ids, standardise
from p2p_labeldp.data.equal_parts import Points

_TYPICAL_ROWS = 500  # that give the origin and the unit of the search
_FARTHEST = 1e4  # in this unit; a row beyond it is searched as if it were there
_OUT_OF_REACH = 5e3
"""Standard deviations, which only a far value has. The search cannot tell which cluster a peer with such a value will
find, so no cluster counts on it."""
_STEPS_PER_UNIT = 2.0**33
"""Near the origin, single precision has ever finer steps. But the search cannot use finer ones than these."""
_ROUNDING = 32 * float(np.finfo(np.float64).eps)  # the relative error that a few operations on a value can leave


@dataclass(frozen=True, slots=True, kw_only=True)
class JoinedRows:
    """The points of a search.

    Args:
        table: The points, and how many members each counts for.
        repeats: Number of rows at each point.
        mean: With ``scale``, it standardises a row, as in a ``Clustering``.
        scale: See ``mean``.
        origin: A point p stands for the standardised row ``origin + unit * p``.
        unit: The distance of a typical row from the origin. Extreme values can squeeze all other standardised values
            together, and single precision could otherwise not tell them apart.
        has_raised_unit: Whether the typical rows differ only by rounding, so that the others have given the unit.
    """

    table: WeightedRows
    repeats: Ids
    mean: Floats
    scale: Floats
    origin: Floats
    unit: float
    has_raised_unit: bool


def joined(features: Floats, *, size: int, rescale: bool = True) -> JoinedRows:
    """Returns the points for clusters of ``size`` rows. ``rescale`` is as for ``feature_scaling.mean_and_scale``."""
    mean, scale = feature_scaling.mean_and_scale(features, rescale=rescale)
    rows = standardise(features, mean, scale)
    if rescale and max(rows.max(), -rows.min()) > _OUT_OF_REACH:
        is_in_reach = np.abs(rows).max(axis=1) <= _OUT_OF_REACH
        rows = rows[is_in_reach] if is_in_reach.sum() >= size else rows.clip(-_OUT_OF_REACH, _OUT_OF_REACH)
    first, repeats = copies.distinct_rows(rows)
    sample = rows[first[:: 1 + len(first) // _TYPICAL_ROWS]]
    origin = np.median(sample, axis=0)
    usual_unit = max(float(np.median(np.linalg.norm(sample - origin, axis=1))), 1e-30)
    rounding = _ROUNDING * (np.abs(origin) + np.abs(mean) / scale)
    unit = _unit_beyond_rounding(sample - origin, rounding, usual_unit)

    shifted = np.empty(rows.shape, dtype=np.float32)
    np.subtract(rows, origin, out=shifted)
    points = shifted.take(first, axis=0)
    points /= unit
    points.clip(-_FARTHEST, _FARTHEST, out=points)
    points, repeats = _without_twins(points, repeats, size)
    table = WeightedRows(points, np.minimum(repeats, size).astype(np.float64), size)
    return JoinedRows(
        table=table,
        repeats=repeats,
        mean=mean,
        scale=scale,
        origin=origin,
        unit=unit,
        has_raised_unit=unit != usual_unit,
    )


def has_rounding_errors(features: Floats, *, size: int, rescale: bool = True) -> bool:
    """Returns whether ``joined`` has to allow for rounding. Versions up to 0.14.0 gave such a table other clusters."""
    points = joined(features, size=size, rescale=rescale)
    distinct, _ = copies.distinct_rows(features)
    return points.has_raised_unit or len(points.repeats) != len(distinct)


def _unit_beyond_rounding(offsets: Floats, rounding: Floats, usual_unit: float) -> float:
    """Returns a larger unit if most rows are one value with rounding errors, and would make all others seem extreme."""
    differs = (np.abs(offsets) > rounding).any(axis=1)
    if not 0 < differs.mean() < 1 / 2:
        return usual_unit
    unit = float(np.median(np.linalg.norm(offsets[differs], axis=1)))
    return unit if unit > _FARTHEST * usual_unit else usual_unit


def _without_twins(points: Points, repeats: Ids, size: int) -> tuple[Points, Ids]:
    """Joins the points that the search cannot tell apart, if they have more rows than a cluster needs.

    Fewer rows do no harm, because they get no two centres. Any large table has a few such points by chance.
    """
    keys = copies.keys_of(np.rint(points * _STEPS_PER_UNIT))
    _, first_twins, group = np.unique(keys, return_index=True, return_inverse=True)
    rows_of_group = np.bincount(group, weights=repeats).astype(np.int64)[group]
    is_joined = rows_of_group > size
    is_kept = ~is_joined | (first_twins[group] == np.arange(len(points)))
    if is_kept.all():
        return points, repeats
    return points[is_kept], np.where(is_joined, rows_of_group, repeats)[is_kept]
