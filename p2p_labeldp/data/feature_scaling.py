"""Chooses the mean and the scale by which a clustering standardises its features.

Distances decide the clusters, so without a scale the feature with the largest unit would decide alone. The two arrays
depend only on the rows, and not on any search. So they also tell whether signed clusters belong to a given table.
"""

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data import far_values
from p2p_labeldp.data.clustering import Clustering, Floats

_MIN_MARKED_SHARE = 0.2
"""0/1 features count as categories if this share of rows has a 1 in any. Otherwise they may be mostly dark pixels."""


def mean_and_scale(rows: Floats, *, rescale: bool = True) -> tuple[Floats, Floats]:
    """Returns the ``mean`` and ``scale`` of a ``Clustering`` of these rows. Without ``rescale``, every scale is 1."""
    return of_bounded(rows_to_fit(rows, rescale=rescale), rescale=rescale)


def rows_to_fit(rows: Floats, *, rescale: bool) -> Floats:
    """Returns the rows with their far values bounded. Features that share a scale, such as pixels, have none."""
    return far_values.bounded(rows) if rescale else rows


def of_bounded(rows: Floats, *, rescale: bool) -> tuple[Floats, Floats]:
    """Like ``mean_and_scale``, for the result of ``rows_to_fit``."""
    mean = rows.mean(axis=0)
    if not rescale:
        return mean, np.ones_like(mean)
    deviation = rows.std(axis=0)
    low, high = rows.min(axis=0), rows.max(axis=0)
    # Rounding gives a constant feature a slightly wrong mean and a standard deviation just above 0. Dividing by it
    # would magnify the error. A standard deviation that underflows cannot be used either.
    is_constant = (low == high) | (deviation <= 1e-150)
    is_unscaled = is_constant | _indicator_mask(rows, low, high)
    return np.where(is_constant, low, mean), np.where(is_unscaled, 1.0, deviation)


def _indicator_mask(rows: Floats, low: Floats, high: Floats) -> npt.NDArray[np.bool_]:
    """Returns a mask of the features that are not rescaled: 0/1 indicators of categories and missing values.

    Rescaling would put a category with 1 % of the rows ten units away from all other rows. K-means would then spend its
    centroids on rare categories and ignore the measurements. ``_MIN_MARKED_SHARE`` says when 0/1 features count as
    indicators.
    """
    is_binary: npt.NDArray[np.bool_] = (low == 0) & (high == 1)
    is_one = rows == 1
    is_binary &= (is_one | (rows == 0)).all(axis=0)
    marked_rows = (is_one & is_binary).any(axis=1)
    if marked_rows.mean() >= _MIN_MARKED_SHARE:
        return is_binary
    return np.zeros_like(is_binary)


def is_fitted_to(fitted: Clustering, features: Floats, *, rescale: bool = True) -> bool:
    """Returns whether a clustering has the mean and the scale of these rows, apart from rounding."""
    if features.shape[1] != fitted.dimension:
        return False
    ways = (mean_and_scale, of_bounded)  # migration: up to 0.17.0, a learner signed the scale of unbounded rows
    return not all(differing_features(*way(features, rescale=rescale), fitted.mean, fitted.scale).any() for way in ways)


def differing_features(
    mean: npt.ArrayLike, scale: npt.ArrayLike, other_mean: npt.ArrayLike, other_scale: npt.ArrayLike
) -> npt.NDArray[np.bool_]:
    """Returns a mask of the features whose mean or scale differs by more than another order of summing explains."""
    mean, scale = np.asarray(mean), np.asarray(scale)
    # A tolerance relative to the mean alone would fail for standardised data, whose mean is only a rounding error.
    tolerance = 1e-9 * np.abs(scale) + 1e-12 * np.abs(mean)
    of_mean, of_scale = abs(mean - np.asarray(other_mean)), abs(scale - np.asarray(other_scale))
    difference = np.maximum(of_mean, of_scale)
    is_different: npt.NDArray[np.bool_] = difference > tolerance
    return is_different
