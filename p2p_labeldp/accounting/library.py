"""Checks that Google's dp-accounting, which composes privacy loss distributions, is installed.

The library declares the dependency dm-tree, which has no wheels from Python 3.15 on. pip would try to compile that, so
``pyproject.toml`` does not ask for the library there. But the library never imports dm-tree, and works without it.

No other accounting takes its place, because the same settings would then give other noise on another computer, and
``verify`` could not recalculate a guarantee.
"""

from importlib import invalidate_caches
from importlib.util import find_spec

MODULE = "dp_accounting"
MISSING = (
    "private updates and totals of several releases need the package dp-accounting; install it with"
    " `pip install --no-deps absl-py dp-accounting==0.6.0`"
)


def is_installed() -> bool:
    """Whether the library can be imported. This does not import it, because that takes a second."""
    if find_spec(MODULE) is None:
        invalidate_caches()  # the user of a notebook may just have installed it
    return find_spec(MODULE) is not None


def require() -> None:
    """Raises ``ModuleNotFoundError`` with the remedy if the library is missing. Call this before you import it.

    It is no ``ConfigurationError``, because callers take that for a fault of a setting or of a signed guarantee.
    """
    if not is_installed():
        raise ModuleNotFoundError(MISSING, name=MODULE)
