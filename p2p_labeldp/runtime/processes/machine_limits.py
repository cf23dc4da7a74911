"""Reads the resources of this computer or container: memory, processes, open files, cores and the quality of its clock.

psutil knows the free memory of the computer, and Python the cores that this process may use. Neither knows the limits
of a container. These are in its control group (version 1 or 2) or in a parent group, so they are read from the files of
the Linux kernel, and the part that is in use is subtracted. ``root`` replaces ``/`` in tests.
"""

import ctypes
import os
import re
import sys
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.runtime.processes import loopback_addresses as addresses

_ROOT = Path("/")
_TIME_ERROR = 5
_TIMEX_BYTES = 256
_MAXERROR_AT = 24
_MEMORY_FILES = (
    ("memory.max", "memory.current"),
    ("memory.high", "memory.current"),  # above it, the kernel slows processes down until they miss their deadlines
    ("memory.limit_in_bytes", "memory.usage_in_bytes"),
)
_V1_UNLIMITED = 1 << 60  # version 1 says "no limit" with a number near 2^63


@dataclass(frozen=True, slots=True, kw_only=True)
class MachineLimits:
    """Available resources of this computer or container. A field is None if it is unknown.

    Args:
        memory: Free memory in bytes.
        memory_of: Source of this limit: ``machine``, or the file of a control group.
        processes: Number of processes and threads that can still be started.
        processes_of: Source of this limit.
        descriptors: Hard limit on open files of one process.
        addresses: Number of loopback addresses for one run.
        cores: Number of usable cores. A quota can make it a fraction.
        clock_step_seconds: Resolution of the monotonic clock.
        clock_error_seconds: Largest error of the wall clock as the kernel estimates it; None if the clock is not
            synchronised, and on other systems than Linux.
    """

    memory: int | None
    memory_of: str
    processes: int | None
    processes_of: str
    descriptors: int | None
    addresses: int
    cores: float
    clock_step_seconds: float
    clock_error_seconds: float | None


def read(root: Path = _ROOT) -> MachineLimits:
    """Reads the current limits."""
    memory = [(free_memory(), "machine"), *_read_cgroup_memory(root)]
    processes = [(_startable_processes(root), "machine"), *_read_cgroup_processes(root)]
    least, of = min(((n, of) for n, of in memory if n is not None), default=(None, "unknown"))
    fewest, fewest_of = min(((n, of) for n, of in processes if n is not None), default=(None, "unknown"))
    return MachineLimits(
        memory=least,
        memory_of=of,
        processes=fewest,
        processes_of=fewest_of,
        descriptors=_descriptor_limit(),
        addresses=_count_loopback_addresses(),
        cores=_usable_cores(root),
        clock_step_seconds=time.get_clock_info("monotonic").resolution,
        clock_error_seconds=_clock_error(),
    )


def free_memory() -> int | None:
    """Returns the bytes of memory that are free on this computer, if that is known."""
    import psutil  # here, because a peer is installed without it

    try:
        return int(psutil.virtual_memory().available)
    except OSError:  # a sandbox can hide /proc
        return None


def idle_cores() -> int:
    """Returns how many of the usable cores had no work in the last minute. On Windows, all count as idle."""
    load = os.getloadavg()[0] if hasattr(os, "getloadavg") else 0.0  # that of the whole computer, also in a container
    idle = round((os.cpu_count() or 1) - load)
    return max(0, min(idle, int(_usable_cores(_ROOT))))


def _descriptor_limit() -> int | None:
    if sys.platform == "win32":
        return None
    import resource

    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    return None if hard == resource.RLIM_INFINITY else hard  # macOS says so, but has a limit


def _read_text(file: Path) -> str:
    """Returns the content of a file of the kernel; nothing if it has no such file."""
    try:
        return file.read_text(errors="replace")
    except OSError:
        return ""


def _read_number(file: Path, pattern: str = r"^(\d+)") -> int | None:
    """Returns the first number in a line of a file that fits the pattern. None if there is none, or no limit."""
    found = re.search(pattern, _read_text(file), re.M)
    return int(found[1]) if found and int(found[1]) < _V1_UNLIMITED else None


def _startable_processes(root: Path) -> int | None:
    """Returns how many processes can still be started. ``RLIMIT_NPROC`` limits those of each user except root."""
    if sys.platform == "win32":
        return None
    import resource

    kernel = root / "proc/sys/kernel"
    running = _read_number(root / "proc/loadavg", r"/(\d+)") or 0
    left = [
        n - running for n in (_read_number(kernel / "pid_max"), _read_number(kernel / "threads-max")) if n is not None
    ]
    soft = resource.getrlimit(resource.RLIMIT_NPROC)[0]
    if os.geteuid() != 0 and soft != resource.RLIM_INFINITY:
        left.append(soft - _count_user_threads(root, os.getuid()))
    return max(min(left), 0) if left else None


def _count_user_threads(root: Path, uid: int) -> int:
    own = [process for process in root.glob("proc/[0-9]*") if _read_number(process / "status", r"^Uid:\t(\d+)") == uid]
    return sum(_read_number(process / "status", r"^Threads:\t(\d+)") or 0 for process in own)


def _control_groups(root: Path, controller: str) -> Iterator[Path]:
    """Returns the directories of this process' control groups for a controller, from the innermost to the root."""
    for line in _read_text(root / "proc/self/cgroup").splitlines():
        _, controllers, path = line.split(":", 2)
        if controllers == "":  # version 2
            tops = [root / "sys/fs/cgroup", root / "sys/fs/cgroup/unified"]
        elif controller in controllers.split(","):
            tops = [root / "sys/fs/cgroup" / controller, root / "sys/fs/cgroup" / controllers]
        else:
            continue
        for top in tops:
            inner = Path(path.lstrip("/"))
            # In a container, the path is often that of the host, and the container's group is mounted at the root.
            yield from (top / part for part in (inner, *inner.parents) if (top / part).is_dir())


def _read_cgroup_memory(root: Path) -> list[tuple[int, str]]:
    available = []
    for group in dict.fromkeys(_control_groups(root, "memory")):
        for limit, used in _MEMORY_FILES:
            if (most := _read_number(group / limit)) is not None:
                in_use = (_read_number(group / used) or 0) - _reclaimable_bytes(group)
                available.append((max(most - in_use, 0), str(group / limit)))
    return available


def _reclaimable_bytes(group: Path) -> int:
    """Returns the size of cached files. It counts as used memory of the group, but is freed when needed."""
    file = group / "memory.stat"
    return _read_number(file, r"^total_inactive_file (\d+)") or _read_number(file, r"^inactive_file (\d+)") or 0


def _read_cgroup_processes(root: Path) -> list[tuple[int, str]]:
    return [
        (max(most - (_read_number(group / "pids.current") or 0), 0), str(group / "pids.max"))
        for group in dict.fromkeys(_control_groups(root, "pids"))
        if (most := _read_number(group / "pids.max")) is not None
    ]


def _usable_cores(root: Path) -> float:
    cores = float(os.process_cpu_count() or 1)
    for group in _control_groups(root, "cpu"):
        quota = _read_number(group / "cpu.max") or _read_number(group / "cpu.cfs_quota_us")  # "max" and -1 mean none
        period = _read_number(group / "cpu.max", r" (\d+)") or _read_number(group / "cpu.cfs_period_us")
        if quota and period:
            cores = min(cores, quota / period)
    return cores


def _count_loopback_addresses() -> int:
    try:
        block = addresses.claim(1)
    except OSError, ConfigurationError:
        return 0
    with block.claim:
        return addresses.PEERS_PER_BLOCK if block.octet is not None else addresses.PORTS_IN_RANGE


def _clock_error() -> float | None:
    """Reads the estimated error of the clock with ``adjtimex``, which changes nothing here."""
    if sys.platform != "linux":
        return None
    timex = ctypes.create_string_buffer(_TIMEX_BYTES)
    try:
        state = ctypes.CDLL(None).adjtimex(timex)
    except OSError, AttributeError:
        return None
    if state in (-1, _TIME_ERROR):
        return None
    return ctypes.c_long.from_buffer(timex, _MAXERROR_AT).value / 1e6
