"""Makes Linux look like macOS or Windows to the package, in every process that has this directory on its path:

    STAND_IN=win32 PYTHONPATH=tests/systems/stand_in p2p-labeldp doctor

``STAND_IN`` is ``darwin`` or ``win32``. The package then misses the modules, functions and files that the system lacks,
and is refused what the system refuses. Other libraries still see Linux, so this is no proof for a real computer.
"""

import asyncio
import builtins
import errno
import fcntl
import os
import resource
import signal
import sys
import types

SYSTEM = os.environ["STAND_IN"]
O_BINARY, F_FULLFSYNC, MOST_FILES = 1 << 30, 51, 10_240

ONLY_LINUX = {
    "os": "eventfd memfd_create O_TMPFILE pidfd_open pipe2 posix_fallocate sched_getaffinity waitid",
    "select": "epoll",
    "signal": "pidfd_send_signal sigtimedwait",
    "socket": "SOCK_CLOEXEC SOCK_NONBLOCK SOCK_SEQPACKET",
    "fcntl": "F_GETPIPE_SZ F_SETPIPE_SZ",
}
NOT_ON_WINDOWS = {
    "os": "chown fchmod fork getegid geteuid getloadavg getuid killpg nice O_CLOEXEC O_DIRECTORY O_NOFOLLOW O_NONBLOCK"
    " pread pwrite sysconf WNOHANG",
    "select": "PIPE_BUF poll",
    "signal": "setitimer SIGALRM SIGCHLD SIGCONT SIGHUP SIGKILL SIGPIPE SIGSTOP SIGUSR1",
    "socket": "AF_UNIX recv_fds send_fds",
}
LINUX_PATHS = ("/proc", "/sys", "/dev/shm")
UNIX_MODULES = ("fcntl", "grp", "pty", "pwd", "resource", "termios", "uvloop")

flushed = []
"""Paths of the files that are surely on disk, in order. On macOS ``fsync`` does not count."""
_in_text_mode = set()


def _error(number):
    return OSError(number, os.strerror(number))


def _flush(descriptor):
    os.fsync(descriptor)
    flushed.append(os.readlink(f"/proc/self/fd/{descriptor}"))


def _windows_open(path, flags, mode=0o777):
    if os.path.isdir(path):
        raise _error(errno.EACCES)
    descriptor = os.open(path, flags & ~O_BINARY, mode)
    (_in_text_mode.discard if flags & O_BINARY else _in_text_mode.add)(descriptor)
    return descriptor


def _windows_write(descriptor, data):
    os.write(descriptor, data.replace(b"\n", b"\r\n") if descriptor in _in_text_mode else data)
    return len(data)


def _windows_fsync(descriptor):
    if fcntl.fcntl(descriptor, fcntl.F_GETFL) & os.O_ACCMODE == os.O_RDONLY:
        raise _error(errno.EBADF)
    _flush(descriptor)


def _windows_locking(descriptor, _mode, _length):
    assert os.lseek(descriptor, 0, os.SEEK_CUR) > os.fstat(descriptor).st_size, "others could not read the content"
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        raise _error(errno.EACCES) from None


def _no_signal_handlers(*_arguments):
    raise NotImplementedError


def _mac_fcntl(descriptor, command, *more):
    return _flush(descriptor) if command == F_FULLFSYNC else fcntl.fcntl(descriptor, command, *more)


def _mac_getrlimit(kind):
    soft, hard = resource.getrlimit(kind)
    return soft, resource.RLIM_INFINITY if kind == resource.RLIMIT_NOFILE else hard


def _mac_setrlimit(kind, limits):
    if not 0 <= limits[0] <= MOST_FILES:
        raise ValueError("current limit exceeds maximum limit")
    hard = resource.getrlimit(kind)[1]
    resource.setrlimit(kind, (min(limits[0], hard), hard))


def _no_library(*_arguments, **_options):
    if SYSTEM == "win32":
        raise TypeError("a library needs a name")
    return types.SimpleNamespace()


def _mac_access(path, mode):
    return not str(path).startswith(LINUX_PATHS) and os.access(path, mode)


CHANGED = {"sys": {"platform": SYSTEM}, "ctypes": {"CDLL": _no_library}}
if SYSTEM == "win32":
    CHANGED |= {
        "os": {
            "name": "nt",
            "O_BINARY": O_BINARY,
            "open": _windows_open,
            "write": _windows_write,
            "fsync": _windows_fsync,
        },
        "signal": {"SIGBREAK": signal.SIGQUIT},
    }
    asyncio.SelectorEventLoop.add_signal_handler = _no_signal_handlers
else:
    CHANGED |= {
        "os": {"access": _mac_access},
        "fcntl": {"F_FULLFSYNC": F_FULLFSYNC, "fcntl": _mac_fcntl},
        "resource": {"getrlimit": _mac_getrlimit, "setrlimit": _mac_setrlimit},
        "select": {"PIPE_BUF": 512},
    }


class _AsSeenThere:
    """A module of the standard library as the other system has it."""

    def __init__(self, module):
        name = module.__name__
        missing = f"{ONLY_LINUX.get(name, '')} {NOT_ON_WINDOWS.get(name, '') if SYSTEM == 'win32' else ''}"
        vars(self).update(CHANGED.get(name, {}), _module=module, _missing=missing.split())

    def __getattr__(self, name):
        if name in self._missing:
            raise AttributeError(f"module {self._module.__name__!r} has no attribute {name!r} on {SYSTEM}")
        return getattr(self._module, name)


def _in_package(names):
    return (names.get("__package__") or "").startswith("p2p_labeldp")


def _import(name, globals=None, locals=None, fromlist=(), level=0, *, real=builtins.__import__):
    if not _in_package(globals or {}):
        return real(name, globals, locals, fromlist, level)
    if SYSTEM == "win32" and name in UNIX_MODULES:
        raise ModuleNotFoundError(f"No module named {name!r}", name=name)
    if SYSTEM == "win32" and name == "msvcrt":
        return types.SimpleNamespace(LK_NBLCK=2, locking=_windows_locking)
    module = real(name, globals, locals, fromlist, level)
    return _AsSeenThere(module) if name in CHANGED | ONLY_LINUX else module


def _called_by_package():
    frame = sys._getframe(2)
    while frame and frame.f_globals.get("__name__", "").partition(".")[0] in sys.stdlib_module_names:
        frame = frame.f_back
    return frame is not None and _in_package(frame.f_globals)


def _is_open(path):
    return os.path.realpath(path) in (os.path.realpath(f"/proc/self/fd/{n}") for n in os.listdir("/proc/self/fd"))


def _refuse(event, arguments):
    if event in ("open", "os.listdir", "os.scandir"):
        if str(arguments[0]).startswith(LINUX_PATHS) and _called_by_package():
            raise _error(errno.ENOENT)
    elif event == "socket.bind" and SYSTEM == "darwin":
        if str(arguments[1][0]).startswith("127.") and arguments[1][0] != "127.0.0.1":
            raise _error(errno.EADDRNOTAVAIL)
    elif event in ("os.remove", "os.rename") and SYSTEM == "win32" and _called_by_package():
        paths = arguments[: 1 if event == "os.remove" else 2]
        if any(map(_is_open, paths)):
            raise _error(errno.EACCES)


builtins.__import__ = _import
sys.addaudithook(_refuse)
