"""Measures the CPU time and the peak memory of a new process, or of a function in a fork."""

import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from dataclasses import dataclass
from statistics import fmean
from typing import NamedTuple

_ENOUGH_SECONDS = 1.0  # of an input and its floor together; quicker work is repeated
_MOST_TURNS = 5


class Failed(Exception):
    """The measured work has ended with an error, whose last line is the message."""


class Used(NamedTuple):
    """CPU time and peak memory."""

    seconds: float
    mebibytes: float


class Timed(NamedTuple):
    """What one input has used, and the CPU seconds of its floor."""

    seconds: float
    mebibytes: float
    floor: float | None


@dataclass(frozen=True, slots=True)
class Case:
    """A row of the table. ``product`` and ``floor`` each get one of the ``sizes``, and measure their work once."""

    name: str
    sizes: tuple[int, ...]
    unit: str
    product: Callable[[int], Used]
    floor: Callable[[int], Used] | None


def in_turns(case: Case, size: int) -> Timed:
    """Lets the product and its floor take turns, so that a change in the computer's speed affects both alike."""
    products: list[Used] = []
    floors: list[Used] = []
    while len(products) < _MOST_TURNS and sum(used.seconds for used in products + floors) < _ENOUGH_SECONDS:
        products.append(case.product(size))
        if case.floor is not None:
            floors.append(case.floor(size))
    floor = fmean(used.seconds for used in floors) if floors else None
    return Timed(fmean(used.seconds for used in products), max(used.mebibytes for used in products), floor)


def of_python(*arguments: str, until: Callable[[], object] | None = None) -> Used:
    """Measures a new Python with its children. With ``until``, it is killed as soon as that function returns."""
    with tempfile.TemporaryFile("w+") as output:
        child = subprocess.Popen([sys.executable, *arguments], stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        is_stopped = False
        if until is not None:
            try:
                until()
                is_stopped = True
            except TimeoutError:
                pass  # its output says why
            os.kill(child.pid, 9)
        _, child.returncode, usage = os.wait4(child.pid, 0)
        if child.returncode and not is_stopped:
            output.seek(0)
            raise Failed(output.read().strip().rpartition("\n")[2])
    return Used(usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024)


def in_fork(work: Callable[[], object], *, least_seconds: float = 0) -> Used:
    """Measures a function in a fork. It is called again until ``least_seconds`` have passed, and the mean counts."""
    ours, theirs = os.pipe()
    if not (child := os.fork()):
        status = 1
        try:
            start = time.process_time()
            calls = 0
            while not calls or time.process_time() - start < least_seconds:
                work()
                calls += 1
            os.write(theirs, repr((time.process_time() - start) / calls).encode())
            status = 0
        except Exception as error:
            os.write(theirs, (str(error) or repr(error)).encode())
        finally:
            os._exit(status)
    os.close(theirs)
    with open(ours, encoding="utf-8") as pipe:
        answer = pipe.read()
    _, status, usage = os.wait4(child, 0)
    if status:
        raise Failed(answer.strip().rpartition("\n")[2] or "it was killed")
    return Used(float(answer), usage.ru_maxrss / 1024)
