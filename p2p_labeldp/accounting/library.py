"""Checks that Google's dp-accounting, which composes privacy loss distributions, is installed.

The library declares the dependency dm-tree, which has no wheels from Python 3.15 on. pip would try to compile that, so
``pyproject.toml`` does not ask for the library there. But the library never imports dm-tree, and works without it.

No other accounting takes its place, because the same settings would then give other noise on another computer, and
``verify`` could not recalculate a guarantee.
"""

import shlex
import sys
from importlib import invalidate_caches
from importlib.util import find_spec

MODULE = "dp_accounting"
_PACKAGES = "absl-py dp-accounting==0.6.0"
_WITH_PIP = "`{python} -m pip install --no-deps {packages}`"
_WITH_UV = "`uv pip install --python {python} --no-deps {packages}`"  # an environment of uv has no pip


def about_missing() -> str:
    """Says how to install the library. It names this Python, because a bare ``pip`` can be that of another one."""
    python = shlex.quote(sys.executable)
    if sys.platform == "win32":
        python = f'"{sys.executable}"' if " " in sys.executable else sys.executable
    command = (_WITH_PIP if find_spec("pip") else _WITH_UV).format(python=python, packages=_PACKAGES)
    return f"private updates and totals of several releases need the package dp-accounting; install it with {command}"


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
        raise ModuleNotFoundError(about_missing(), name=MODULE)
