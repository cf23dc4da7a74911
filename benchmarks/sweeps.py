"""Memory and parallel jobs of a long ``sweep``. Run it on two idle cores of Linux.

    python benchmarks/sweeps.py memory
    python benchmarks/sweeps.py jobs

- ``memory``: the memory of a sweep must not grow from 100 to 1,000 runs.
- ``jobs``: two jobs should take at most 0.65 of the time of one. The floor is two separate commands that run half of
  the seeds each, at the same time.

Every measurement starts new processes, and draws no figure.
"""

import argparse
import os
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

LOSSY = "-m p2p_labeldp sweep --peers 60 --vary loss=0,0.1,0.2,0.4 --vary adversary=curious,malicious --quiet"
QUICK = "-m p2p_labeldp sweep --cluster-size 50 --vary epsilon=1,2 --quiet"


def measured(command: list[str]) -> tuple[float, float, float]:
    """Runs Python with these arguments, and returns its seconds, its CPU seconds and its peak memory in MiB."""
    began = time.monotonic()
    one_thread = os.environ | {"OPENBLAS_NUM_THREADS": "1", "OMP_NUM_THREADS": "1"}
    process = subprocess.Popen([sys.executable, *command], stdout=subprocess.DEVNULL, env=one_thread)
    _, status, usage = os.wait4(process.pid, 0)
    assert status == 0
    return time.monotonic() - began, usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024


def side_by_side(*commands: list[str]) -> list[tuple[float, float, float]]:
    """Measures commands at the same time, so that a change in the computer's speed affects them alike."""
    with ThreadPoolExecutor() as threads:
        return list(threads.map(measured, commands))


def memory() -> None:
    """Prints the peak memory of a short and a long sweep."""
    few, many = (measured(f"{QUICK} --trials {trials}".split())[2] for trials in (50, 500))
    print(f"memory: {few:.0f} MiB for 100 runs, {many:.0f} MiB for 1,000")


def jobs() -> None:
    """Prints what a second job saves."""
    one, two = (measured(f"{LOSSY} --trials 8 --jobs {count}".split())[0] for count in (1, 2))
    floor, _, _ = max(side_by_side(*(f"{LOSSY} --trials 4 --seed {seed}".split() for seed in (0, 4))))
    print(f"64 lossy runs: {one:.0f} s; two jobs take {two / one:.2f} of that, and two commands {floor / one:.2f}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parts = {"memory": memory, "jobs": jobs}
    parser.add_argument("part", choices=parts)
    parts[parser.parse_args().part]()


if __name__ == "__main__":
    main()
