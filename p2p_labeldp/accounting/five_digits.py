"""The grid on which flip probabilities are planned: all numbers of five significant digits, from 1e-12 upward."""

import numpy as np
import numpy.typing as npt

DIGITS = 10_000


def number(step: int) -> float:
    """Returns the grid value with index ``step``: 1.0000e-12 for 0, 1.0001e-12 for 1, and so on, correctly rounded."""
    decade, digits = divmod(step, 9 * DIGITS)
    return float(f"{DIGITS + digits}e{decade - 16}")


def step_of(value: float) -> int:
    """Returns the index of the grid value nearest to ``value``. This is the inverse of ``number``."""
    digits, exponent = f"{value:.4e}".split("e")
    return 9 * DIGITS * (int(exponent) + 12) + int(digits.replace(".", "")) - DIGITS


def numbers(steps_: npt.NDArray[np.int64]) -> npt.NDArray[np.float64]:
    """Returns the grid value for each index in an array."""
    return np.array([number(step) for step in steps_.tolist()])


def steps(values: npt.NDArray[np.float64]) -> npt.NDArray[np.int64]:
    """Returns the grid index for each value in an array."""
    return np.array([step_of(value) for value in values.tolist()], dtype=np.int64)
