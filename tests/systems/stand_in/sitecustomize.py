"""Makes Linux look like macOS to the package, in every process that has this directory on its path:

    PYTHONPATH=tests/systems/stand_in p2p-labeldp doctor

The package then misses the functions and files that macOS lacks, and is refused what macOS refuses. Other libraries
still see Linux, so this is no proof for a real Mac. Windows needs no stand-in, because its Python runs under Wine.
"""

import builtins
import errno
import fcntl
import os
import resource
import sys
import time
import types

F_FULLFSYNC, MOST_FILES = 51, 10_240

ONLY_LINUX = {
    "os": "eventfd memfd_create O_TMPFILE pidfd_open pipe2 posix_fallocate sched_getaffinity waitid",
    "select": "epoll",
    "signal": "pidfd_send_signal sigtimedwait",
    "socket": "SOCK_CLOEXEC SOCK_NONBLOCK SOCK_SEQPACKET",
    "fcntl": "F_GETPIPE_SZ F_SETPIPE_SZ",
}
LINUX_PATHS = ("/proc", "/sys", "/dev/shm")

flushed = []
"""Paths of the files that are surely on disk, in order. On macOS ``fsync`` does not count."""


def _error(number):
    return OSError(number, os.strerror(number))


def _mac_fcntl(descriptor, command, *more):
    if command != F_FULLFSYNC:
        return fcntl.fcntl(descriptor, command, *more)
    os.fsync(descriptor)
    return flushed.append(os.readlink(f"/proc/self/fd/{descriptor}"))


def _mac_getrlimit(kind):
    soft, hard = resource.getrlimit(kind)
    return soft, resource.RLIM_INFINITY if kind == resource.RLIMIT_NOFILE else hard


def _mac_setrlimit(kind, limits):
    if not 0 <= limits[0] <= MOST_FILES:
        raise ValueError("current limit exceeds maximum limit")
    hard = resource.getrlimit(kind)[1]
    resource.setrlimit(kind, (min(limits[0], hard), hard))


def _mac_access(path, mode):
    return not str(path).startswith(LINUX_PATHS) and os.access(path, mode)


CHANGED = {
    "sys": {"platform": "darwin"},
    "ctypes": {"CDLL": lambda *_arguments, **_options: types.SimpleNamespace()},
    "os": {"access": _mac_access},
    "fcntl": {"F_FULLFSYNC": F_FULLFSYNC, "fcntl": _mac_fcntl},
    "resource": {"getrlimit": _mac_getrlimit, "setrlimit": _mac_setrlimit},
    "select": {"PIPE_BUF": 512},
    "time": {"CLOCK_MONOTONIC_RAW": time.CLOCK_BOOTTIME, "CLOCK_UPTIME_RAW": time.CLOCK_MONOTONIC},
}


class _AsSeenThere:
    """A module of the standard library as macOS has it."""

    def __init__(self, module):
        name = module.__name__
        vars(self).update(CHANGED.get(name, {}), _module=module, _missing=ONLY_LINUX.get(name, "").split())

    def __getattr__(self, name):
        if name in self._missing:
            raise AttributeError(f"module {self._module.__name__!r} has no attribute {name!r} on macOS")
        return getattr(self._module, name)


def _in_package(names):
    return (names.get("__package__") or "").startswith("p2p_labeldp")


def _import(name, globals=None, locals=None, fromlist=(), level=0, *, real=builtins.__import__):
    if not _in_package(globals or {}):
        return real(name, globals, locals, fromlist, level)
    module = real(name, globals, locals, fromlist, level)
    return _AsSeenThere(module) if name in CHANGED | ONLY_LINUX else module


def _called_by_package():
    frame = sys._getframe(2)
    while frame and frame.f_globals.get("__name__", "").partition(".")[0] in sys.stdlib_module_names:
        frame = frame.f_back
    return frame is not None and _in_package(frame.f_globals)


def _refuse(event, arguments):
    if event in ("open", "os.listdir", "os.scandir"):
        if str(arguments[0]).startswith(LINUX_PATHS) and _called_by_package():
            raise _error(errno.ENOENT)
    elif event == "socket.bind" and str(arguments[1][0]).startswith("127.") and arguments[1][0] != "127.0.0.1":
        raise _error(errno.EADDRNOTAVAIL)


builtins.__import__ = _import
sys.addaudithook(_refuse)
