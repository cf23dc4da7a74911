"""Writes files so that they survive a crash or a power failure, and locks them, on Linux, macOS and Windows."""

import errno
import logging
import os
import stat
import struct
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

if sys.platform == "win32":
    import msvcrt
else:
    import fcntl

BINARY: int = getattr(os, "O_BINARY", 0)
"""Flag of ``os.open`` without which Windows changes line ends."""

_LOCKED_BYTE = 1 << 30  # beyond the content, because Windows lets nobody else read a locked byte
_SQLITE_BYTES = (1 << 30, 512)  # start and length of the part of a database that SQLite locks
_F_OFD_SETLK = 37  # of Linux; a Python that was built against old headers lacks the name
_PAUSE_SECONDS = 0.05  # between two attempts on Windows
_RENAME_ATTEMPTS = 40
_UNSUPPORTED = (errno.EINVAL, errno.ENOTSUP, errno.EOPNOTSUPP, errno.ENOTTY, errno.ENOSYS)
_NO_LOCKS = (*_UNSUPPORTED, errno.ENOLCK, errno.EPERM, 524)  # 524 is Linux's own ENOTSUPP, which some drivers pass on

_log = logging.getLogger(__name__)
_warned_devices: set[int] = set()


class NoLocks(OSError):
    """A file system has no locks, like the shared disks of some computing clusters."""


def flush(descriptor: int) -> None:
    """Returns when an open file is on disk."""
    if sys.platform != "win32" and hasattr(fcntl, "F_FULLFSYNC"):  # on macOS, fsync leaves data in the drive's cache
        try:
            fcntl.fcntl(descriptor, fcntl.F_FULLFSYNC)
            return
        except OSError as exc:
            if exc.errno not in _UNSUPPORTED:  # as some network drives answer
                raise
    os.fsync(descriptor)


def sync(path: Path) -> None:
    """Returns when the content of a file, or the names in a directory, are on disk.

    Windows cannot do this for a directory. There, a new name reaches the disk when its file is synced. Some file
    systems cannot do it either, such as the shared folders of virtual machines. They get one warning.
    """
    if sys.platform == "win32" and path.is_dir():
        return
    descriptor = os.open(path, os.O_RDWR | BINARY if sys.platform == "win32" else os.O_RDONLY)
    try:
        flush(descriptor)
    except OSError as exc:
        status = os.fstat(descriptor)
        if exc.errno not in _UNSUPPORTED or not stat.S_ISDIR(status.st_mode):
            raise
        _warn_once(path, status.st_dev)
    finally:
        os.close(descriptor)


def _warn_once(directory: Path, device: int) -> None:
    if device not in _warned_devices:
        _warned_devices.add(device)
        _log.warning(
            "warning: the file system of %r cannot sync directories, so a power failure can lose new files there; keep"
            " keys and state files on a local disk, because a peer that loses them can release its label again",
            os.path.abspath(directory),
        )


def sync_name(file: Path) -> None:
    """Returns when the name of a file that was created or renamed is on disk."""
    sync(file if sys.platform == "win32" else file.parent)


def replace(path: Path, content: bytes) -> None:
    """Replaces the content of a file atomically. Only its owner can read the file, except on Windows."""
    new = path.with_name(f"{path.name}.new")
    try:
        _write(os.open(new, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), content)
        _rename(new, path)
        sync_name(path)
    except OSError as exc:
        raise OSError(f"{str(path)!r} can't be written: {exc.strerror}") from exc


@contextmanager
def replacing(path: Path) -> Iterator[Path]:
    """Yields a new name beside ``path``. The file written there replaces ``path``, unless the block fails.

    It is for results that can be made again. Unlike ``replace``, it does not sync, and leaves the permissions to the
    block.
    """
    partial = path.with_name(f".{path.name}.{os.urandom(4).hex()}.partial")
    try:
        yield partial
        partial.replace(path)
    finally:
        with suppress(OSError):
            partial.unlink()


def create(path: Path, content: bytes) -> None:
    """Creates a file atomically, unless it exists. So of several processes that try at once, all read one content."""
    descriptor, new = tempfile.mkstemp(dir=path.parent)
    try:
        _write(descriptor, content)
        with suppress(FileExistsError):
            os.link(new, path)  # unlike a rename, it never replaces a file
    finally:
        os.unlink(new)
    sync_name(path)


def create_directory(path: Path, *, mode: int = 0o777) -> None:
    """Creates a directory and its parents, unless they exist, and returns when the new names are on disk.

    Otherwise a power failure could lose the directory, and with it a file that was synced in it.
    """
    missing = [directory for directory in (path, *path.parents) if not os.path.exists(directory)]
    path.mkdir(mode=mode, parents=True, exist_ok=True)
    for directory in missing:
        with suppress(PermissionError):  # a user may be allowed to write to the parent, but not to open it
            sync(directory.parent)


def _write(descriptor: int, content: bytes) -> None:
    with os.fdopen(descriptor, "wb") as file:
        file.write(content)
        file.flush()
        flush(descriptor)


def _rename(new: Path, path: Path) -> None:
    """Renames a file. Windows refuses while another program, such as a virus scanner, has either file open."""
    for _ in range(_RENAME_ATTEMPTS if sys.platform == "win32" else 0):
        with suppress(PermissionError):
            return os.replace(new, path)
        time.sleep(_PAUSE_SECONDS)
    return os.replace(new, path)


def lock(descriptor: int, *, wait: bool = False, against_sqlite: bool = False) -> None:
    """Locks an open file until it is closed or its process ends. Others can still read the file.

    The file must be open for writing, because NFS refuses the lock otherwise. With ``against_sqlite``, the lock
    conflicts with those that SQLite takes, and the call never waits.

    Raises:
        BlockingIOError: The file is locked already, and ``wait`` is false.
        NoLocks: Its ``strerror`` has the cause and the remedy, to follow the name of the file.
    """
    try:
        if sys.platform == "linux" and against_sqlite:  # elsewhere, the usual lock conflicts with SQLite's
            fcntl.fcntl(descriptor, _F_OFD_SETLK, struct.pack("hhqqi0q", fcntl.F_WRLCK, os.SEEK_SET, *_SQLITE_BYTES, 0))
        else:
            _lock(descriptor, wait=wait)
    except OSError as exc:
        if exc.errno not in _NO_LOCKS:
            raise
        cause = f"its file system has no locks ({exc.strerror}), which keep a second process out; use a local disk"
        raise NoLocks(exc.errno, cause) from exc


def lock_if_possible(descriptor: int, directory: Path) -> None:
    """Like ``lock``, but only warns on a file system without locks. Not for a lock that protects a label or a round."""
    try:
        lock(descriptor)
    except NoLocks:
        _log.warning(
            "warning: the file system of %r has no locks, so make sure that no other command writes there at the same"
            " time",
            str(directory),
        )


def why_no_locks(directory: Path) -> str | None:
    """Returns the text of ``NoLocks`` if a new file in the directory cannot be locked, and otherwise None."""
    with suppress(OSError), tempfile.TemporaryFile(dir=directory) as file:
        try:
            lock(file.fileno())
        except NoLocks as exc:
            return exc.strerror
    return None


def _lock(descriptor: int, *, wait: bool) -> None:
    if sys.platform == "win32":
        position = os.lseek(descriptor, 0, os.SEEK_CUR)
        os.lseek(descriptor, _LOCKED_BYTE, os.SEEK_SET)
        try:
            while True:
                with suppress(PermissionError):
                    return msvcrt.locking(descriptor, msvcrt.LK_NBLCK, 1)
                if not wait:
                    raise BlockingIOError(errno.EAGAIN, "the file is locked")
                time.sleep(_PAUSE_SECONDS)
        finally:
            os.lseek(descriptor, position, os.SEEK_SET)
    else:
        return fcntl.flock(descriptor, fcntl.LOCK_EX | (0 if wait else fcntl.LOCK_NB))


def open_to_lock(directory: Path) -> int:
    """Returns a descriptor with which ``lock`` locks a directory. It belongs to a file in that directory.

    Windows cannot open a directory, and NFS locks a file for all computers only if it is open for writing.
    """
    return os.open(directory / ".lock", os.O_RDWR | os.O_CREAT, 0o600)
