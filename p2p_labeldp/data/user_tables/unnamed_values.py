"""Notices if far more new rows than training rows have none of the values that a column names.

A column of many categories or of lists gives every row a score: an unknown value counts as ``(other)``, and an empty
cell is an answer. So nothing fails if another export abbreviates all values or leaves the column empty, and only the
number of such rows shows it.
"""

import math
from collections.abc import Iterator, Sequence

import msgspec
import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.user_tables.cells import Cells
from p2p_labeldp.data.user_tables.columns.column_readings import (
    OTHER,
    ColumnReading,
    Floats,
    ListColumn,
    ManyCategoryColumn,
    is_missing,
)
from p2p_labeldp.data.user_tables.findings import Finding
from p2p_labeldp.user_io.long_names import short_forms

KIND = "unnamed values"
_TIMES_THE_ODDS = 3  # what "far more" means: from 10 % of the rows to 25 %, or from 50 % to 75 %
_CHANCE = 0.001  # at most so often, rows like those of the training table get a note
_SMALLEST_SHARE = 0.01  # so that a single row never gets one
_IF_UNKNOWN = 0.7  # the share that is assumed for a model that has saved none; 20 of 20 rows then get a note

_Mask = npt.NDArray[np.bool_]


class UnnamedShares(msgspec.Struct, frozen=True):
    """The shares of the training rows that count as ``other`` in a column, and that are ``empty`` without doing so."""

    other: float
    empty: float


def shares_in(columns: Sequence[ColumnReading], features: Sequence[Floats]) -> dict[str, UnnamedShares]:
    """Returns the shares of each column of many categories or of lists. ``features`` are those of all ``columns``."""
    shares = {}
    start = 0
    for rules in columns:
        end = start + len(rules.features)
        if isinstance(rules, ManyCategoryColumn | ListColumn):
            is_other, is_empty = _unnamed_rows(rules, features[start:end])
            shares[rules.name] = UnnamedShares(round(float(is_other.mean()), 3), round(float(is_empty.mean()), 3))
        start = end
    return shares


def notes(
    rules: ManyCategoryColumn | ListColumn, cells: Cells, features: Sequence[Floats], usual: UnnamedShares | None
) -> Iterator[Finding]:
    """Compares the ``features`` of a column's new ``cells`` with its ``usual`` shares, if the model has saved them."""
    is_other, is_empty = _unnamed_rows(rules, features)
    usual_other, usual_empty = (None, None) if usual is None else (usual.other, usual.empty)
    if _are_far_more(is_other, usual_other):
        text = f"{rules.name!r} counts as {OTHER!r} {_how_often(is_other, usual_other)}"
        yield Finding(text=f"{text}; {_advice(rules, cells, is_other)}", column=rules.name, kind=KIND)
    if _are_far_more(is_empty, usual_empty):
        text = f"{rules.name!r} is empty {_how_often(is_empty, usual_empty)}"
        yield Finding(text=f"{text}; check that no values were lost", column=rules.name, kind=KIND)


def _unnamed_rows(rules: ManyCategoryColumn | ListColumn, features: Sequence[Floats]) -> tuple[_Mask, _Mask]:
    """Returns masks of the rows that count as other, and of the empty ones."""
    nobody = np.zeros(len(features[0]), dtype=np.bool_)
    other = f"{rules.name}={OTHER}"
    is_other = features[rules.features.index(other)] > 0 if other in rules.features else nobody
    if isinstance(rules, ListColumn):
        return is_other, np.asarray(~np.any(features, axis=0))
    return is_other, features[-1] > 0 if rules.gaps else nobody


def _are_far_more(is_unnamed: _Mask, usual_share: float | None) -> bool:
    usual = _IF_UNKNOWN if usual_share is None else max(usual_share, _SMALLEST_SHARE)
    rows = len(is_unnamed)
    unnamed = int(is_unnamed.sum())
    named = rows - unnamed
    if not unnamed or usual >= 1 or unnamed * (1 - usual) < _TIMES_THE_ODDS * usual * named:
        return False
    # Chernoff's bound on the chance of so many among rows that have the usual share
    log_chance = unnamed * math.log(usual * rows / unnamed)
    if named:
        log_chance += named * math.log((1 - usual) * rows / named)
    return log_chance < math.log(_CHANCE)


def _how_often(is_unnamed: _Mask, usual_share: float | None) -> str:
    in_training = "" if usual_share is None else f", against {usual_share:.0%} of the training table"
    return f"in {int(is_unnamed.sum()):,} of {len(is_unnamed):,} rows{in_training}"


def _advice(rules: ManyCategoryColumn | ListColumn, cells: Cells, is_other: _Mask) -> str:
    commonest = cells.texts[int(np.bincount(cells.codes[is_other]).argmax())]
    if is_missing(commonest):
        return "an empty cell does so, because the training table had none"
    known = rules.choices if isinstance(rules, ListColumn) else rules.categories
    unknown, example = short_forms([commonest, known[0]], 40)
    return f"the commonest is {unknown!r}, whereas known values look like {example!r}"
