"""Ends processes when their parent ends, even if the parent was killed."""

import ctypes
import os
import signal
import struct
import sys
import threading
import time
from contextlib import suppress
from functools import cache

from p2p_labeldp.runtime.processes import orders
from p2p_labeldp.runtime.sockets.open_files import raise_descriptor_limit

_PR_SET_PDEATHSIG = 1
_POLL_SECONDS = 0.5
_DESCRIPTORS_A_PEER = 12  # both ends of a few connections, and a listener


@cache
def _libc() -> ctypes.CDLL:
    """Loads the C library once, so that forked children share it."""
    return ctypes.CDLL(None, use_errno=True)


def tie(parent: int) -> None:
    """Makes this process end when ``parent`` ends. If it has ended already, this process exits at once.

    Each child must call this itself, in its main thread, because a fork clears the setting. Linux kills the process.
    A spawned process ends with the pipe of its ``orders`` instead, which works on every system.
    """
    if not orders.is_spawned() and sys.platform == "linux":
        if _libc().prctl(_PR_SET_PDEATHSIG, signal.SIGKILL, 0, 0, 0) != 0:
            raise OSError(ctypes.get_errno(), "prctl(PR_SET_PDEATHSIG) failed")
        if os.getppid() != parent:
            os._exit(1)


def watch(parent: int) -> None:
    """Like ``tie``, for a process that a library has started. A thread waits for the end of ``parent``, on any system.

    The signal of Linux would not do here. It is sent when the *thread* ends that has started the process, and a library
    keeps its workers for other threads.
    """

    def exit_after_parent() -> None:
        _wait_for_end(parent)
        os._exit(1)

    threading.Thread(target=exit_after_parent, name="parent", daemon=True).start()


def _wait_for_end(parent: int) -> None:
    if sys.platform == "win32":  # there, `getppid` still names a parent that has ended
        import _winapi

        with suppress(OSError):  # it has ended already
            _winapi.WaitForSingleObject(_winapi.OpenProcess(_winapi.SYNCHRONIZE, False, parent), _winapi.INFINITE)
    else:
        while os.getppid() == parent:
            time.sleep(_POLL_SECONDS)


def adopt(pid: int) -> None:
    """Makes Windows kill a child when this process ends, even a child that hangs too badly to notice that by itself.

    If Windows refuses, which a job of another program can cause, the child still ends as ``tie`` describes.
    """
    if sys.platform == "win32":
        import _winapi

        child = _winapi.OpenProcess(_winapi.PROCESS_ALL_ACCESS, False, pid)
        ctypes.windll.kernel32.AssignProcessToJobObject(_job(), ctypes.c_void_p(child))
        _winapi.CloseHandle(child)


if sys.platform == "win32":
    _EXTENDED_LIMITS = 9
    _KILL_ON_JOB_CLOSE = 0x2000

    @cache
    def _job() -> ctypes.c_void_p:
        """Returns a job, whose members Windows kills when its handle is closed. That happens when this process ends."""
        kernel = ctypes.WinDLL("kernel32")
        kernel.CreateJobObjectW.restype = ctypes.c_void_p
        job = ctypes.c_void_p(kernel.CreateJobObjectW(None, None))
        # JOBOBJECT_EXTENDED_LIMIT_INFORMATION, in which only the flags are set.
        limits = struct.pack("qqI", 0, 0, _KILL_ON_JOB_CLOSE).ljust(struct.calcsize("qqINNINII6Q4N"), b"\0")
        kernel.SetInformationJobObject(job, _EXTENDED_LIMITS, limits, len(limits))
        return job


def can_keep_connections(peers: int) -> bool:
    """Whether this process may open enough files to keep its connections with all ``peers`` of a round."""
    return _DESCRIPTORS_A_PEER * (peers + 100) <= raise_descriptor_limit()
