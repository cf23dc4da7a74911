"""What a system or an installation lacks. A test is skipped there by ``needs``, so that each skip names its reason."""

import ctypes
import os
import stat
import sys
from pathlib import Path

import pytest

from p2p_labeldp.accounting import library

WINDOWS = sys.platform == "win32"
WINE = WINDOWS and hasattr(ctypes.cdll.ntdll, "wine_get_version")
FORKS = sys.platform == "linux"

_LACKING = {
    "Windows": (
        WINDOWS,
        {
            "fork",
            "signals",
            "file modes",
            "flock",
            "a Unix shell",
            "named pipes in folders",
            "a limit of open files",
            "limits of processes",
            "uvloop",
            "a selector loop",  # as the default of asyncio
            "files with holes",  # unless a program asks for them; `truncate` would fill the disk
            "the module resource",
            "the module fcntl",
            "syncs of directories",
        },
    ),
    "this system": (not FORKS, {"/proc", "forked peers"}),
    "Wine": (WINE, {"symbolic links"}),  # it reports success, but creates none
    "this installation": (not library.is_installed(), {"dp-accounting"}),
}


def needs(feature):
    """Returns a mark that skips a test on a system without this feature."""
    [(system, lacks)] = [(system, here) for system, (here, features) in _LACKING.items() if feature in features]
    return pytest.mark.skipif(lacks, reason=f"needs {feature}, which {system} lacks")


def has_mode(path, mode):
    """Whether a file has these permissions. Windows has no file modes, so there the file only has to exist."""
    return stat.S_IMODE(os.stat(path).st_mode) == mode or WINDOWS


def in_quotes(path):
    """Returns a path as a message names it: in quotes, and on Windows with doubled backslashes."""
    return repr(str(Path(path)))
