"""Formats bounds so that they stay true: upper bounds are rounded up, lower bounds down."""

import math
from decimal import ROUND_CEILING, ROUND_FLOOR, Decimal

from p2p_labeldp.user_io.wording import rounded_up


def places_up(value: float) -> str:
    """Formats a number with three decimals, rounded up."""
    if math.isinf(value):
        return "inf"
    return str(Decimal(repr(float(value))).quantize(Decimal("0.001"), rounding=ROUND_CEILING))  # 0.2 is not 0.201


def places_down(value: float) -> str:
    """Formats a finite number with three decimals, rounded down."""
    return str(Decimal(value).quantize(Decimal("0.001"), rounding=ROUND_FLOOR))


def digits_up(value: float) -> str:
    """Formats a number with three significant digits, rounded up."""
    return f"{Decimal(rounded_up(value)):.2e}" if value else "0"
