"""Reads CPU time and memory of a process and its descendants.

Memory is the proportional set size: a page shared by n processes counts as 1/n in each. This matters because forked
peers share most of their memory. If the kernel does not report it, there is no memory value.
"""

import sys
from contextlib import suppress

import psutil


def look(root: int) -> dict[str, float]:
    """Returns ``processes``, ``cpu_seconds`` and ``memory_bytes`` of process ``root`` and its descendants.

    CPU time includes ended children. A process that ends during the call is left out. Only Linux reports the time of
    ended children and the proportional size, so elsewhere the result is empty.
    """
    if sys.platform != "linux":
        return {}
    parent = psutil.Process(root)
    seconds: list[float] = []
    memory = 0
    for process in (parent, *parent.children(recursive=True)):
        with suppress(psutil.Error, OSError):
            times = process.cpu_times()
            seconds.append(times.user + times.system + times.children_user + times.children_system)
            memory += process.memory_full_info().pss
    usage = {"processes": len(seconds), "cpu_seconds": sum(seconds)}
    return {**usage, "memory_bytes": memory} if memory else usage
