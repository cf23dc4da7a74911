"""Finds numbers that mean a missing value, such as 999 for an unknown age."""

import numpy as np

from p2p_labeldp.data.user_tables.column_readings import Floats

_REPEATED = [float(sign + digit * length) for sign in "+-" for digit in "9876" for length in range(2, 9)]
CODES = (*_REPEATED, 99.9, 999.9, 9999.9, 99.99, 999.99, -99.9, -999.9, -9.0, -8.0, -7.0, -1.0)
_CODES = np.array(CODES)
NEIGHBOURS = 3.0
"""Distance up to which values near a code are codes too: 998 and 997 often mean "refused" or "does not apply"."""
FAR = 3.0
"""Factor by which a positive code must exceed all other values. A negative code must be the only negative value."""
MIN_VALUES = 5  # with fewer other values, the column itself probably consists of category codes


def missing_codes(values: Floats) -> list[float]:
    """Returns those of the finite values of a column that look like codes for a missing number, such as 999."""
    values = np.unique(values)
    found: list[float] = []
    for code in _CODES[np.searchsorted(values, _CODES) < np.searchsorted(values, _CODES, "right")].tolist():
        beside = values[np.abs(values - code) <= (NEIGHBOURS if abs(code) >= 99 and code == round(code) else 0)]
        others = values[~np.isin(values, [*beside, *CODES])]
        if len(others) < MIN_VALUES:
            continue
        far = code > FAR * max(abs(others[0]), abs(others[-1])) if code > 0 else others[0] >= 0
        if far:
            found += [float(value) for value in beside if value not in found]
    return found
