"""Converts the ``seed`` and ``random_state`` arguments of the Python functions to integers."""

from numbers import Integral

import numpy as np

from p2p_labeldp.errors import ConfigurationError

type Seed = int | np.random.Generator | np.random.RandomState | None
"""A number, or a generator that one is drawn from. None: random values of the operating system."""


def seed_of(given: Seed, field: str = "seed") -> int | None:
    """Returns the seed as an integer, drawing one if a generator is given. None stays None."""
    if isinstance(given, np.random.Generator):
        return int(given.integers(2**63))
    if isinstance(given, np.random.RandomState):
        return int(given.randint(2**31))
    if given is None:
        return None
    if isinstance(given, Integral) and not isinstance(given, bool) and 0 <= given < 2**64:
        return int(given)
    raise ConfigurationError(
        f"{given!r} given; it must be a whole number from 0 to 2^64 - 1, a NumPy generator or None", field=field
    )
