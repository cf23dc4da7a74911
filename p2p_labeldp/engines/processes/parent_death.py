"""Ends processes when their parent ends, even if the parent was killed."""

from __future__ import annotations

import ctypes
import os
import resource
import signal
import sys
from functools import cache

from p2p_labeldp.errors import ConfigurationError

_PR_SET_PDEATHSIG = 1


@cache
def _libc() -> ctypes.CDLL:
    """Loads the C library once, so that forked children share it."""
    return ctypes.CDLL(None, use_errno=True)


def tie(parent: int) -> None:
    """Tells the kernel to kill this process when ``parent`` ends. If it has ended already, this process exits at once.

    Each child must call this itself, because a fork clears the setting.

    Raises:
        ConfigurationError: The system is not Linux.
    """
    if sys.platform != "linux":
        raise ConfigurationError("the engine 'processes' needs Linux; use --engine virtual")
    if _libc().prctl(_PR_SET_PDEATHSIG, signal.SIGKILL, 0, 0, 0) != 0:
        raise OSError(ctypes.get_errno(), "prctl(PR_SET_PDEATHSIG) failed")
    if os.getppid() != parent:
        os._exit(1)


def raise_descriptor_limit() -> int:
    """Raises the soft limit on open files to the hard limit, and returns it."""
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    return hard
