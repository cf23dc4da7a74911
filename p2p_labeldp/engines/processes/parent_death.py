"""Ends processes when their parent ends, even if the parent was killed."""

from __future__ import annotations

import atexit
import ctypes
import os
import signal
import sys
from functools import cache

from p2p_labeldp.engines.processes import check_system
from p2p_labeldp.network.open_files import raise_descriptor_limit as raise_descriptor_limit

_PR_SET_PDEATHSIG = 1
_LOOK_SECONDS = 1.0  # between two looks at the parent, where the kernel does not watch it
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


def can_keep_connections(peers: int) -> bool:
    """Whether this process may open enough files to keep its connections with all ``peers`` of a round."""
    return _DESCRIPTORS_A_PEER * (peers + 100) <= raise_descriptor_limit()
