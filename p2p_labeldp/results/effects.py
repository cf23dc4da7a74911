"""The odds ratios of a round with two classes, as a result has them. ``feature_odds`` computes them."""

from typing import Any

import msgspec

from p2p_labeldp.user_io.brief_repr import brief_repr
from p2p_labeldp.user_io.tabular import Tabular


class FeatureEffect(msgspec.Struct, frozen=True, kw_only=True):
    """The odds ratio of one feature, given all other features."""

    feature: str
    """Name of the feature, such as ``age`` or ``ward=b``."""
    column: str
    """The column from which it comes."""
    unit: float | None = None
    """The increase of a number to which the odds ratio belongs; null for a category."""
    compared_with: str | None = None
    """The category with which a category is compared; null for a number."""
    odds_ratio: float | None = None
    """The factor by which the odds change; null if the round cannot estimate it."""
    interval: tuple[float, float] | None = None
    """Its 95 % confidence interval, which allows for the privacy noise and for the chance in people's labels."""
    reason: str = ""
    """Why there is no odds ratio; otherwise empty."""


class Effects(msgspec.Struct, Tabular, frozen=True, kw_only=True):
    """The odds ratios of the published features. ``frame()`` has a row for each.

    They are estimated from the reports alone, so they cost no privacy. They are not the coefficients of the model.

    Example:
        >>> import numpy as np
        >>> from p2p_labeldp import simulate
        >>> rng = np.random.default_rng(0)
        >>> X = rng.normal(size=(3000, 2))
        >>> y = rng.random(3000) < 1 / (1 + 2 ** -X[:, 0])  # x0 doubles the odds
        >>> effects = simulate(X, y, seed=0).result.effects
        >>> low, high = effects.features[0].interval
        >>> effects.label, low < 2 < high
        ('True', True)
    """

    label: str
    """The class whose odds are meant. It is the second class, unless only that is named like ``no`` or ``0``."""
    features: list[FeatureEffect] = []
    """The features in their order, without the most frequent category of a column, with which the others compare."""
    reason: str = ""
    """Why ``features`` is empty: the mechanism, more than 100 features, or no reports. Otherwise empty."""

    def __repr__(self) -> str:
        return brief_repr(self)

    def _rows(self) -> list[dict[str, Any]]:
        """Unknown numbers are NaN, so that these columns have numbers even if nothing is stated."""
        missing = float("nan")
        return [
            {
                "feature": one.feature,
                "column": one.column,
                "label": self.label,
                "unit": one.unit or missing,
                "compared_with": one.compared_with,
                "odds_ratio": one.odds_ratio or missing,
                "low": one.interval[0] if one.interval else missing,
                "high": one.interval[1] if one.interval else missing,
                "reason": one.reason or self.reason,
            }
            for one in self.features or [FeatureEffect(feature="", column="")]
        ]
