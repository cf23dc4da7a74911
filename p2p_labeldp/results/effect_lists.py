"""Chooses and names the odds ratios for an output that has no room for all of them, or for their whole names."""

import math
from collections import defaultdict
from typing import NamedTuple

from p2p_labeldp.results.effects import Effects, FeatureEffect
from p2p_labeldp.user_io.long_names import short_forms


class EffectName(NamedTuple):
    """The short name of a feature, in its parts.

    Args:
        column: Its column; or the whole feature, if that is no category.
        category: Its category, if it is one.
        compared_with: What it is compared with, without the name of the column; None for a number.
    """

    column: str
    category: str | None
    compared_with: str | None

    def __str__(self) -> str:
        return self.column if self.category is None else f"{self.column}={self.category}"


def clearest_first(effects: Effects) -> list[FeatureEffect]:
    """Returns the features that have an odds ratio, ordered by how many widths of its interval it is away from 1.

    Unlike the size of an odds ratio, this does not depend on the feature's unit.
    """

    def clarity(effect: FeatureEffect) -> float:
        assert effect.odds_ratio is not None
        assert effect.interval is not None
        low, high = effect.interval
        return abs(math.log(effect.odds_ratio)) / math.log(high / low) if high > low else math.inf

    return sorted((one for one in effects.features if one.odds_ratio and one.interval), key=clarity, reverse=True)


def whole_name(effect: FeatureEffect) -> EffectName:
    """Returns the parts of a feature's name."""
    start = f"{effect.column}="
    other = effect.compared_with and effect.compared_with.removeprefix(start)
    if effect.feature.startswith(start):
        return EffectName(effect.column, effect.feature.removeprefix(start), other)
    return EffectName(effect.feature, None, other)


def short_names(effects: Effects, *, column_width: int, category_width: int) -> dict[FeatureEffect, EffectName]:
    """Shortens each column among all columns, and each category among those of its column.

    As one text, a long question would leave no room for the answers that are compared.
    """
    names = {one: whole_name(one) for one in effects.features}
    categories: defaultdict[str, list[str]] = defaultdict(list)
    for name in names.values():
        categories[name.column] += [one for one in (name.category, name.compared_with) if one is not None]
    columns = dict(zip(categories, short_forms(categories, column_width), strict=True))
    forms: dict[str, dict[str | None, str]] = {
        column: dict(zip(whole, short_forms(whole, category_width), strict=True))
        for column, whole in categories.items()
    }
    return {
        one: EffectName(columns[column], forms[column].get(category), forms[column].get(other))
        for one, (column, category, other) in names.items()
    }
