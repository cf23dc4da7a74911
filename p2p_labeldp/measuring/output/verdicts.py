"""The verdict of one size as every table has it: on the screen, in ``measure.csv`` and in ``frame()``."""

from typing import Any

from p2p_labeldp.measuring.output import notes
from p2p_labeldp.measuring.row import Row, columns

_NARROW = 0.1  # an interval of this width is narrow enough even for an epsilon near 0


def is_too_wide(row: Row) -> bool:
    """Returns whether a row has an interval that reaches its epsilon, but is too wide to confirm it."""
    low, high = row.epsilon_measured_low, row.epsilon_measured_high
    if low is None or high is None or high < row.epsilon:
        return False
    return not high - low < max(row.epsilon, _NARROW)  # also true for NaN


def in_tables(row: Row) -> str:
    """Returns ``fail`` or ``pass``, or ``unclear`` if no check has failed but the printed answer warns of this size."""
    is_doubtful = row.caveat or is_too_wide(row) or notes.contradiction(row)
    return "unclear" if row.verdict == "pass" and is_doubtful else row.verdict


def columns_with_verdict(row: Row) -> dict[str, Any]:
    """Returns the columns of ``measure.csv`` and ``frame()``."""
    return columns(row) | {"verdict": in_tables(row)}
