"""Finds out whether the groups that a user has chosen as clusters give labels away. They are public, like features."""

from collections.abc import Iterable
from typing import Any

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.user_tables.choices import GROUPS
from p2p_labeldp.data.user_tables.disclosure import revealing_values
from p2p_labeldp.data.user_tables.findings import DISCLOSURE, Finding

_ROWS_A_VALUE = 5  # on average; a column with a value for each row would determine any groups


def about_groups(
    groups: npt.NDArray[np.int64], features: Any, labels: npt.NDArray[np.integer], kept: Iterable[Any]
) -> list[Finding]:
    """Returns a question if the groups, which are numbered from 0, give labels away as a column of categories can.

    Good clusters of the features often have one class only, and yet they reveal nothing new. So such
    groups are refused only if they give almost every label. Groups that follow from one of the ``kept`` columns pass.
    """
    from p2p_labeldp.data.user_tables.disclosure import explained_groups  # only now, because it loads the clustering

    counts = revealing_values.class_counts(groups, labels)
    revealed = revealing_values.by_groups(counts)
    if not revealed or any(_determines(column, groups) for column in kept):
        return []
    if not revealing_values.is_almost_all(counts) and explained_groups.are_explained(groups, features, labels):
        return []
    problem = f"the groups alone reveal {revealed}: groups are public, so these labels are not protected"
    text = f"{problem}; form the groups only from what may be public, or leave them out"
    return [Finding(text=text, logged=text, field=GROUPS, kind=DISCLOSURE, reads_labels=True, stops_release=True)]


def _determines(column: npt.NDArray[Any], groups: npt.NDArray[np.int64]) -> bool:
    """Returns whether a column has few values, and all rows with one value are in one group."""
    values, first, place = np.unique(column, return_index=True, return_inverse=True)
    return _ROWS_A_VALUE * len(values) <= len(groups) and bool((groups[first][place] == groups).all())
