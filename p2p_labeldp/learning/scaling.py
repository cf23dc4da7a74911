"""The standard scaling before our models. Importing this module does not import scikit-learn."""

from typing import Any

import numpy as np
import numpy.typing as npt

Floats = npt.NDArray[np.float64]

_LEAST_RELATIVE_SCALE = 2.0**-40  # of a feature's mean; smaller differences are hardly more than rounding errors
_NEGLIGIBLE = 1e-30  # standard deviations
_FARTHEST = 1e15  # standard deviations; its square still fits the single precision of a forest


def new_scaler() -> Any:
    """Returns a ``BoundedScaler`` that gives arrays, even if ``sklearn.set_config`` asks for data frames."""
    from p2p_labeldp.learning.bounded_scaler import BoundedScaler

    return BoundedScaler().set_output(transform="default")


def fitted_scaler(features: Floats) -> Any:
    """Returns a scaler that is fitted to these rows, and gives them moderate values whatever their size.

    scikit-learn leaves a nearly constant feature unscaled. Near 1e100, its rounding errors alone would then overflow
    a classifier.
    """
    scaler = new_scaler().fit(features)
    scaler.scale_ = np.maximum(scaler.scale_, _LEAST_RELATIVE_SCALE * np.abs(scaler.mean_))
    return scaler


def training_rows(scaler: Any, features: Floats) -> Floats:
    """Returns the scaled rows, with 0 for tiny values, on which the solver of a linear SVM can loop for ever."""
    rows: Floats = scaler.transform(features)
    rows[(rows > -_NEGLIGIBLE) & (rows < _NEGLIGIBLE)] = 0.0
    return rows


def within_reach(model: Any, features: Floats) -> Floats:
    """Returns the rows without values that a pipeline's scaler would make too large for its classifier.

    Ordinary rows are that far away if a feature was tiny in all reports.
    """
    scaler = model[0] if hasattr(model, "steps") else None
    if scaler is None or not hasattr(scaler, "scale_"):
        return features
    reach = _FARTHEST * scaler.scale_
    return np.asarray(np.clip(features, scaler.mean_ - reach, scaler.mean_ + reach))
