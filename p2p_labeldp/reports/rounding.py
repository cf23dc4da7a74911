"""Formats bounds so that they stay true: upper bounds are rounded up, lower bounds down."""

import math
from decimal import ROUND_CEILING, ROUND_FLOOR, Context, Decimal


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
    # repr gives the shortest decimal; the exact binary value can be slightly above a round number.
    return f"{Context(prec=3, rounding=ROUND_CEILING).create_decimal(repr(value)):.2e}" if value else "0"
