"""Converts the ``seed`` and ``random_state`` arguments of the Python functions to integers.

A seed reveals every flip, so only the user may choose one.
"""

import traceback
from numbers import Integral

import numpy as np

from p2p_labeldp.errors import ConfigurationError, PrivacyError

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


def refuse_seed_of_ensemble() -> None:
    """Raises ``PrivacyError`` if the caller, which gives a private classifier a seed, is an ensemble of scikit-learn.

    Bagging does that even if it has no seed itself. Only the stack shows that the seed is not the user's choice.
    """
    if any(frame.f_globals.get("__name__") == "sklearn.ensemble._base" for frame, _ in traceback.walk_stack(None)):
        raise PrivacyError(
            "an ensemble would release the labels once for each of its members, and with a seed that gives every flip;"
            " put it inside, as in LabelDPClassifier(BaggingClassifier(...))"
        )
