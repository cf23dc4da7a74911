"""Versions of the software that a result of either pipeline depends on."""

import platform
from functools import cache
from importlib import metadata

from p2p_labeldp._version import __version__

_VERSIONED = ("numpy", "scipy", "scikit-learn", "networkx", "msgspec", "cryptography", "pynacl", "aiohttp")
_version_of = cache(metadata.version)  # each lookup searches the disk


def versions() -> dict[str, str]:
    """Returns the versions of the software that a result depends on."""
    libraries = {name.replace("-", "_"): _version_of(name) for name in _VERSIONED}
    return {"p2p_labeldp": __version__, "python": platform.python_version(), **libraries}
