"""Finds numbers such as 999 that stand for a missing value.

Used as a number, such a code outweighs all real values of its column, in the clusters and in the model. The labels of
a private release cannot be spent again, so a number that is hardly ever real is a question that stops the release.

A scaler turns 999 into any other number. So a value also counts if several rows share it, very far from all others.
"""

from collections.abc import Collection, Iterator
from dataclasses import dataclass

import numpy as np
import numpy.typing as npt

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
_VERY_FAR = 5.0001  # the same for any other number; whole numbers can give exactly 5
_MANY_STEPS = 80.5  # that distance over the smallest one between the other values, as for 99 beside a scale of 0 to 10
_WIDE_GAPS = 20.5  # the same over the largest one, because the doses 1, 10 and 100 are followed by 1,000
_ROUNDING = 1e-13  # values that differ by less of that distance are one value, such as 0.3 and 0.1 + 0.2
_SHARED = 3  # rows
_MOST_CODES = 3  # such as 997, 998 and 999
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
    """Yields the codes that lie far from the other ``values``, of which each row has one, or NaN.

    They were read from the ``cells``, if there are any. The user has said what the ``explained`` ones mean.
    """
    known, sizes = np.unique(values[np.isfinite(values)], return_counts=True)
    if len(known) < 3:
        return
    very_far = [*_very_far(known, sizes), *(-one for one in _very_far(-known[::-1], sizes[::-1]))]
    has_usual_code = (np.abs(known[[0, -1], None] - _CODES) <= _NEIGHBOURS).any()
    codes = list(dict.fromkeys([*(_apart(known) if has_usual_code else ()), *very_far]))
    others = known[~np.isin(known, codes)] + 0.0
    has_round_number = any(code % 100 == 0 for code in codes)  # 100 is an answer, so 99 beside it can be one
    for code in codes:
        has_code = values == code
        texts = [_short(code)] if cells is None else cells.rows(has_code).texts
        is_likely = (abs(code) > 90 or code == -9) and not has_round_number  # -1 and 88 are often real values
        is_likely = is_likely or (code in very_far and not (has_round_number and 99 in codes))
        if len(others) >= (2 if is_likely else _MIN_VALUES) and not any(text in explained for text in texts):
            yield FarCode(
                text=min(texts),
                rows=int(has_code.sum()),
                others=f"{_short(others.min())} to {_short(others.max())}",
                is_likely=is_likely,
                is_in_cells=cells is not None,
                gaps=float(np.isnan(values).mean()),
            )


def _short(number: float) -> str:
    return f"{number:.15g}" if number == round(number) else f"{number:.6g}"


def _very_far(values: Floats, sizes: npt.NDArray[np.intp]) -> list[float]:
    """Returns the largest of the sorted and distinct ``values`` if they lie very far above the others."""
    for count in range(1, min(_MOST_CODES, (len(values) - 1) // 2) + 1):
        others, codes = values[:-count], values[-count:]
        distance = codes[0] - others[-1]
        is_far = _VERY_FAR * max(np.ptp(others), np.ptp(codes)) < distance < np.ptp(others) / _ROUNDING
        if is_far and sizes[-count:].max() >= _SHARED:
            gaps = np.diff(others)
            return list(codes.tolist()) if distance > max(_MANY_STEPS * gaps.min(), _WIDE_GAPS * gaps.max()) else []
    return []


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
