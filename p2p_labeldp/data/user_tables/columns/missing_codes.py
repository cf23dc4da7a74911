"""Finds numbers such as 999 that stand for a missing value.

Used as a number, such a code outweighs all real values of its column, in the clusters and in the model. The labels of
a private release cannot be spent again, so a number that is hardly ever real is a question that stops the release.
"""

from collections.abc import Collection, Iterator
from dataclasses import dataclass

import numpy as np

from p2p_labeldp.data.user_tables.cells import Cells
from p2p_labeldp.data.user_tables.columns.column_readings import Floats
from p2p_labeldp.user_io.wording import counted

MISSING_CODE = "missing code"
"""Kind of these findings."""
_REPEATED = [float(sign + digit * length) for sign in "+-" for digit in "9876" for length in range(2, 13)]
_FRACTIONS = [float(f"{sign}{'9' * whole}.{'9' * rest}") for sign in "+-" for whole in (2, 3, 4) for rest in (1, 2)]
_CODES = np.array([*_REPEATED, *_FRACTIONS, -9.0, -8.0, -7.0, -1.0])
_NEIGHBOURS = 3.0  # distance up to which values near a code are codes too: 998 often means "refused"
_FAR = 2.0  # least distance of a code from the other values, in multiples of their range
_MIN_VALUES = 5  # with fewer other values, a number that is often real is probably a step of the scale
MOST_COLUMNS = 200
"""A wider array holds pixels or counts of words, among which some column always has such a number by chance."""


@dataclass(frozen=True, slots=True, kw_only=True)
class FarCode:
    """A number that may be a code.

    Args:
        text: The number, as the table spells it.
        rows: How many rows have it.
        others: The range of the other values, in words.
        is_likely: Whether the number is hardly ever real.
        is_in_cells: Whether it was read from a text, which ``--read`` can replace.
        gaps: The share of the rows that have no value at all.
    """

    text: str
    rows: int
    others: str
    is_likely: bool
    is_in_cells: bool
    gaps: float

    def evidence(self, name: str) -> str:
        """Returns the sentence about the code in the column of this name."""
        return (
            f"{name!r}: {self.text} in {counted(self.rows, 'row')}, all others are {self.others}; a code for missing?"
        )


def far_codes(values: Floats, cells: Cells | None = None, explained: Collection[str] = ()) -> Iterator[FarCode]:
    """Yields the usual codes that lie far from the other ``values``, of which each row has one, or NaN.

    They were read from the ``cells``, if there are any. The user has said what the ``explained`` ones mean.
    """
    extremes = np.array([np.fmin.reduce(values), np.fmax.reduce(values)])
    if not (np.abs(extremes[:, None] - _CODES) <= _NEIGHBOURS).any():
        return
    known = np.unique(values[np.isfinite(values)])
    codes = _apart(known)
    others = known[~np.isin(known, codes)] + 0.0
    has_round_number = any(code % 100 == 0 for code in codes)  # 100 is an answer, so 99 beside it can be one
    for code in codes:
        has_code = values == code
        texts = [f"{code:.15g}"] if cells is None else cells.rows(has_code).texts
        is_likely = (abs(code) > 90 or code == -9) and not has_round_number  # -1 and 88 are often real values
        if (is_likely or len(others) >= _MIN_VALUES) and not any(text in explained for text in texts):
            yield FarCode(
                text=min(texts),
                rows=int(has_code.sum()),
                others=f"{others.min():.15g} to {others.max():.15g}",
                is_likely=is_likely,
                is_in_cells=cells is not None,
                gaps=float(np.isnan(values).mean()),
            )


def _apart(values: Floats) -> list[float]:
    """Returns those of the sorted and distinct ``values`` that are usual codes, and lie apart from the others."""
    suspects: list[float] = []
    for code in _CODES[np.searchsorted(values, _CODES) < np.searchsorted(values, _CODES, "right")].tolist():
        beside = values[np.abs(values - code) <= (_NEIGHBOURS if abs(code) >= 99 and code == round(code) else 0)]
        others = values[~np.isin(values, [*beside, *_CODES])]
        if len(others) < 2:
            continue
        low, high = others[0], others[-1]
        is_far = max(code - high, low - code) > _FAR * (high - low) and not 0.5 < code / (high or 1) < 2
        if is_far or code < 0 <= low:
            suspects += [float(value) for value in beside if value not in suspects]
    return suspects
