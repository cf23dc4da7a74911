"""Reads CPU time and memory of a process and its descendants from ``/proc``.

Memory is the proportional set size: a page shared by n processes counts as 1/n in each. This matters because forked
peers share most of their memory. If the kernel does not report it, there is no memory value.
"""

import os
import sys
from collections import defaultdict
from contextlib import suppress
from pathlib import Path

PROC = Path("/proc")
_TICKS_A_SECOND = 100
if sys.platform == "linux":
    _TICKS_A_SECOND = os.sysconf("SC_CLK_TCK")


def look(root: int, *, proc: Path = PROC) -> dict[str, float]:
    """Returns ``processes``, ``cpu_seconds`` and ``memory_bytes`` of process ``root`` and its descendants.

    CPU time includes ended children. A process that ends during the call is left out. Without ``/proc``, as on macOS
    and Windows, the result is empty.
    """
    if sys.platform != "linux" or not proc.is_dir():
        return {}
    children: dict[int, list[int]] = defaultdict(list)
    seconds: dict[int, float] = {}
    for entry in proc.iterdir():
        if entry.name.isdigit():
            with suppress(OSError, ValueError, IndexError):
                parent, spent = _stat((entry / "stat").read_text(errors="replace"))
                children[parent].append(int(entry.name))
                seconds[int(entry.name)] = spent
    tree = []
    waiting = [root]
    while waiting:
        tree.append(waiting.pop())
        waiting += children[tree[-1]]
    memory = [of_process for process in tree if (of_process := _memory(proc / str(process))) is not None]
    usage = {"processes": len(tree), "cpu_seconds": sum(seconds.get(process, 0.0) for process in tree)}
    return {**usage, "memory_bytes": sum(memory)} if memory else usage


def _stat(line: str) -> tuple[int, float]:
    """Parses ``/proc/PID/stat``. Returns the parent's process id, and the CPU seconds including ended children."""
    fields = line.rpartition(")")[2].split()  # the process name can contain any characters
    return int(fields[1]), sum(map(int, fields[11:15])) / _TICKS_A_SECOND


def _memory(process: Path) -> int | None:
    with suppress(OSError, ValueError, IndexError):
        for line in (process / "smaps_rollup").read_text().splitlines():
            if line.startswith("Pss:"):
                return 1024 * int(line.split()[1])
    return None
