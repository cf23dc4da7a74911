"""Time and memory of ``sweep``. Run it on two idle cores of Linux.

    python benchmarks/sweeps.py

Targets: a sweep takes at most 1.1 times the CPU time of a plain loop over ``simulate``, and two jobs take at most 0.65
of the time of one. Its memory does not grow from 100 to 1,000 runs. The floor for two jobs is two separate commands
that run half of the seeds each, at the same time. Every measurement starts new processes, and draws no figure.
"""

import argparse
import os
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

LOSSY = "-m p2p_labeldp sweep --peers 60 --vary loss=0,0.1,0.2,0.4 --vary adversary=curious,malicious --quiet"
QUICK = "-m p2p_labeldp sweep --cluster-size 50 --vary epsilon=1,2 --quiet"  # quick rounds show overhead best
LOOP = """from p2p_labeldp import simulate
for seed in range(500):
    for epsilon in (1, 2):
        simulate("breast-cancer", cluster_size=50, epsilon=epsilon, seed=seed)
"""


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


def main() -> None:
    argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter).parse_args()
    _, _, few_memory = measured(f"{QUICK} --trials 50".split())
    (_, cpu, memory), (_, loop, _) = side_by_side(f"{QUICK} --trials 500".split(), ["-c", LOOP])
    print(f"1,000 runs: {cpu:.0f} CPU seconds, {cpu / loop:.2f} of a plain loop")
    print(f"memory: {few_memory:.0f} MiB for 100 runs, {memory:.0f} MiB for 1,000", flush=True)
    one, two = (measured(f"{LOSSY} --trials 8 --jobs {jobs}".split())[0] for jobs in (1, 2))
    floor, _, _ = max(side_by_side(*(f"{LOSSY} --trials 4 --seed {seed}".split() for seed in (0, 4))))
    print(f"64 lossy runs: {one:.0f} s; two jobs take {two / one:.2f} of that, and two commands {floor / one:.2f}")


if __name__ == "__main__":
    main()
