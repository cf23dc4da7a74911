"""Ends processes when their parent ends, even if the parent was killed."""

from __future__ import annotations

import atexit
import ctypes
import os
import signal
import sys
from contextlib import suppress
from functools import cache

from p2p_labeldp.engines.processes import check_system

_PR_SET_PDEATHSIG = 1
_LOOK_SECONDS = 1.0  # between two looks at the parent, where the kernel does not watch it
_DESCRIPTORS = (1 << 20, 1 << 16, 24_576, 10_240)  # to ask for in turn; macOS allows at least the last
_DESCRIPTORS_A_PEER = 12  # both ends of a few connections, and a listener


@cache
def _libc() -> ctypes.CDLL:
    """Loads the C library once, so that forked children share it."""
    return ctypes.CDLL(None, use_errno=True)


def tie(parent: int) -> None:
    """Makes this process end when ``parent`` ends. If it has ended already, this process exits at once.

    Each child must call this itself, in its main thread, because a fork clears the setting. Linux kills the process.
    On other systems a timer looks at the parent. A thread could wait instead, but the zygote must fork without threads.

    Raises:
        ConfigurationError: The system is Windows.
    """

    def exit_without_parent(*_signal: object) -> None:
        if os.getppid() != parent:
            os._exit(1)

    check_system()
    if sys.platform == "linux":
        if _libc().prctl(_PR_SET_PDEATHSIG, signal.SIGKILL, 0, 0, 0) != 0:
            raise OSError(ctypes.get_errno(), "prctl(PR_SET_PDEATHSIG) failed")
    elif sys.platform != "win32":
        signal.signal(signal.SIGALRM, exit_without_parent)
        signal.setitimer(signal.ITIMER_REAL, _LOOK_SECONDS, _LOOK_SECONDS)
        atexit.register(signal.setitimer, signal.ITIMER_REAL, 0)  # an exiting interpreter has no handler
    exit_without_parent()


def raise_descriptor_limit() -> int:
    """Raises the soft limit on open files as far as the system allows, and returns it. Windows has no such limit."""
    if sys.platform == "win32":
        return sys.maxsize
    import resource

    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    # macOS calls the hard limit infinite, but refuses a soft limit above a number of its own.
    for wanted in _DESCRIPTORS if hard == resource.RLIM_INFINITY else (hard, *_DESCRIPTORS):
        if soft != resource.RLIM_INFINITY and wanted > soft:
            with suppress(ValueError, OSError):
                resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, hard))
                return wanted
    return soft


def can_keep_connections(peers: int) -> bool:
    """Whether this process may open enough files to keep its connections with all ``peers`` of a round."""
    return _DESCRIPTORS_A_PEER * (peers + 100) <= raise_descriptor_limit()
