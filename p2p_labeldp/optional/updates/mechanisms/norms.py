"""Checks, measures and clips vectors, in double precision.

Updates can be integers or floats of any width. Values that are not finite are refused before anything is clipped or
drawn, because a test ``x > limit`` does not catch NaN. Sums of squares are calculated in float64. If they would leave
its range, the update is first scaled by a power of two, so that the norm of 1e300 is not infinite and that of 1e-320 is
not 0.
"""

import math
from dataclasses import dataclass
from typing import Any

import numpy as np
import numpy.typing as npt

from p2p_labeldp.errors import ConfigurationError

Vector = npt.NDArray[np.float64]
Floats = npt.NDArray[np.floating[Any]]
"""float64, or float32 if the update came as float32."""

Update = npt.NDArray[np.floating[Any]] | npt.NDArray[np.integer[Any]]

CHUNK = 1 << 15
"""Entries that are processed at once. 256 kB of doubles stay in a core's cache between the passes over them."""

_BATCH_ENTRIES = 1 << 20  # 8 MB of doubles
_SAFE_LOW = 1e-280
_SAFE_HIGH = 1e280


@dataclass(frozen=True, slots=True, kw_only=True)
class Measured:
    """An update whose shape and entries were checked, with its norm.

    Args:
        values: The update divided by 2^exponent, shape (d,), float32 or float64, contiguous.
        norm: Norm of ``values``; 0 only if the update is 0.
        exponent: Power of two that was divided out to avoid overflow or underflow; usually 0.
    """

    values: Floats
    norm: float
    exponent: int

    @property
    def radius(self) -> float:
        """Norm of the update. It is infinite if it exceeds the largest double although every entry is finite."""
        try:
            return math.ldexp(self.norm, self.exponent)
        except OverflowError:
            return math.inf


def batch_size(dimension: int) -> int:
    """Returns the number of updates that are processed at once, as the rows of one array."""
    return max(1, _BATCH_ENTRIES // dimension)


def check_update(update: Update, shape: tuple[int, ...]) -> Floats:
    """Returns the update as a contiguous float32 or float64 array of ``shape`` (-1 means any length).

    It does not check that the entries are finite.

    Raises:
        ConfigurationError: The shape is wrong, or entries are neither integers nor real floats.
    """
    values = np.asarray(update)
    if values.dtype.kind not in "iuf":
        raise ConfigurationError(
            f"entries of type {values.dtype} given; they must be integers or floats", field="update"
        )
    if len(values.shape) != len(shape) or any(w not in (-1, s) for s, w in zip(values.shape, shape, strict=True)):
        raise ConfigurationError(f"shape {values.shape} given; {shape} is needed", field="update")
    if values.dtype not in (np.float32, np.float64):
        with np.errstate(over="ignore"):  # a long double above the largest double becomes infinite and is refused
            values = values.astype(np.float64, copy=False)
    return np.ascontiguousarray(values)


def euclidean(update: Update, dimension: int) -> Measured:
    """Checks an update of shape (dimension,) and measures its Euclidean norm."""
    values = check_update(update, (dimension,))
    with np.errstate(over="ignore", under="ignore", invalid="ignore"):  # these cases are handled below
        squares = dot(values, values)
    if _SAFE_LOW < squares < _SAFE_HIGH:
        return Measured(values=values, norm=math.sqrt(squares), exponent=0)
    _, exponent = math.frexp(float(_largest_magnitudes(values)))
    values = np.ldexp(values.astype(np.float64), -exponent)
    return Measured(values=values, norm=math.sqrt(dot(values, values)), exponent=exponent)


def clip(update: Update, max_radius: float, dimension: int) -> Vector:
    """Returns an update of shape (dimension,), scaled down to norm ``max_radius`` if it is longer.

    Raises:
        ConfigurationError: The shape is wrong, or an entry is NaN or infinite.
    """
    clipped: Vector = clip_rows(check_update(update, (dimension,))[None], max_radius, dimension)[0]
    return clipped


def clip_rows(updates: Update, max_radius: float, dimension: int) -> Vector:
    """Applies ``clip`` to each row of shape (n, dimension). No digit of a row depends on the other rows."""
    values = check_update(updates, (-1, dimension)).astype(np.float64)
    with np.errstate(over="ignore", under="ignore", invalid="ignore"):  # ``euclidean`` handles these cases
        squares = np.vecdot(values, values)
    norms = np.sqrt(squares)
    is_long = norms > max_radius
    for row in np.flatnonzero(~((squares > _SAFE_LOW) & (squares < _SAFE_HIGH))):
        measured = euclidean(values[row], dimension)
        is_long[row] = measured.radius > max_radius
        if is_long[row]:
            values[row], norms[row] = measured.values, measured.norm
    factors = np.ones(len(values))
    factors[is_long] = max_radius / norms[is_long] * (1.0 - 1e-15)  # rounding margin
    values *= factors[:, None]
    return values


def maximum(update: Update, dimension: int) -> Measured:
    """Checks an update of shape (dimension,) and measures its largest absolute entry."""
    values = check_update(update, (dimension,))
    return Measured(values=values, norm=float(_largest_magnitudes(values)), exponent=0)


def euclidean_rows(updates: Update, dimension: int) -> tuple[Vector, Vector]:
    """Returns updates of shape (n, dimension) as unit rows, and their norms, which can be infinite. Zeros stay zero."""
    values = check_update(updates, (-1, dimension)).astype(np.float64, copy=False)
    _, exponents = np.frexp(_largest_magnitudes(values))
    scaled = np.ldexp(values, -exponents[:, None])
    norms = np.sqrt(np.einsum("ij,ij->i", scaled, scaled))
    units = scaled / np.where(norms > 0.0, norms, 1.0)[:, None]
    with np.errstate(over="ignore"):
        return units, np.ldexp(norms, exponents)


def maximum_rows(updates: Update, dimension: int) -> tuple[Vector, Vector]:
    """Does the same as ``euclidean_rows`` in the maximum norm."""
    values = check_update(updates, (-1, dimension)).astype(np.float64, copy=False)
    peaks = _largest_magnitudes(values).astype(np.float64, copy=False)
    return values / np.where(peaks > 0.0, peaks, 1.0)[:, None], peaks


def dot(left: Floats, right: Floats) -> float:
    """Returns the inner product, accumulated in float64 for any input."""
    if left.dtype == right.dtype == np.float64:
        return float(np.dot(left, right))
    total = 0.0
    for start in range(0, left.size, CHUNK):
        window = slice(start, start + CHUNK)
        total += float(np.dot(left[window].astype(np.float64), right[window].astype(np.float64)))
    return total


def _largest_magnitudes(values: Floats) -> Floats:
    """Returns the largest absolute entry of a vector, or of each row. Refuses entries that are not finite."""
    peaks: Floats = np.abs(values).max(axis=-1, initial=0.0)
    if not np.isfinite(peaks).all():
        raise ConfigurationError("an entry is NaN or infinite; all entries must be finite", field="update")
    return peaks
