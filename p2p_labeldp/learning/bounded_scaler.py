"""The first step of our pipelines. Importing this module imports scikit-learn."""

from typing import Any

import numpy as np
from sklearn.preprocessing import StandardScaler

from p2p_labeldp.data import far_values
from p2p_labeldp.data.far_values import Bounds, Floats


class BoundedScaler(StandardScaler):  # type: ignore[misc]  # scikit-learn has no types
    """Standard scaling that ``far_values`` cannot upset. New rows get the ``bounds_`` of the training rows."""

    bounds_: Bounds

    def fit(self, X: Any, y: Any = None, sample_weight: Any = None) -> BoundedScaler:
        """Finds the bounds, and then the mean and the scale within them."""
        self.bounds_ = far_values.bounds_of(np.asarray(X, dtype=np.float64))
        super().fit(self._bounded(X), y, sample_weight)
        return self

    def transform(self, X: Any, copy: bool | None = None) -> Floats:
        """Bounds and scales the rows."""
        return np.asarray(super().transform(self._bounded(X), copy=copy))

    def _bounded(self, X: Any) -> Any:
        """Leaves it to scikit-learn to refuse what is no table of finite numbers of the right width."""
        rows = np.asarray(X, dtype=np.float64)
        if rows.shape[1:] != self.bounds_.low.shape or not self.bounds_.are_far(rows).any():
            return X
        return np.where(np.isinf(rows), rows, self.bounds_.applied(rows))
