"""Time and memory of ``sweep``. Run it on two idle cores of Linux.

    python benchmarks/sweeps.py shared --table flchain.csv.gz --label died
    python benchmarks/sweeps.py memory
    python benchmarks/sweeps.py jobs

- ``shared``: four values of epsilon, two cluster sizes and four trials on a table; ``risk_models.py`` says where to get
  one. On flchain, the sweep must take at most 0.6 of the CPU time of a plain loop over ``simulate``. The floor loads
  the libraries, fits each clustering and each baseline once, and plays and trains each round. It states no guarantee
  and tests no model.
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
GRID = "--vary epsilon=0.5,1,2,4 --vary cluster-size=50,200 --trials 4 --quiet"
LOOP = """import itertools, sys
from p2p_labeldp import simulate
for seed, size, epsilon in itertools.product(range(4), (50, 200), (0.5, 1, 2, 4)):
    simulate(sys.argv[1], label=sys.argv[2], cluster_size=size, epsilon=epsilon, seed=seed, engine="population")
"""
FLOOR = """import sys
from p2p_labeldp import config, experiment
from p2p_labeldp.experiment import fitted_clusters, run_round, training
for seed in range(4):
    for size in (50, 200):
        clustered = None
        for epsilon in (0.5, 1, 2, 4):
            data, mechanism = {"csv": sys.argv[1], "label": sys.argv[2]}, {"target_epsilon": epsilon}
            chosen = config.from_mapping({"data": data, "clusters": {"size": size}, "mechanism": mechanism})
            split = experiment.split_of(chosen, seed=seed)
            clustered = clustered or fitted_clusters.of_size(split.train_features, size, split.label_space.classes)
            prepared = experiment.prepare(chosen, engine="population", seed=seed, split=split, clustered=clustered)
            training.fit(prepared, run_round.play(prepared, run_round.NoProgress()).noisy)
    training.non_private_model(prepared)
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


def shared(table: str, label: str) -> None:
    """Prints the CPU time of a sweep, of a loop that shares no work, and of the floor."""
    _, cpu, _ = measured(["-m", "p2p_labeldp", "sweep", table, "--label", label, *GRID.split()])
    loop, floor = (measured(["-W", "ignore", "-c", program, table, label])[1] for program in (LOOP, FLOOR))
    print(f"32 runs: {cpu:.1f} CPU seconds, {cpu / loop:.2f} of a plain loop, and {cpu / floor:.2f} times the floor")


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
    parser.add_argument("part", choices=("shared", "memory", "jobs"))
    parser.add_argument("--table", help="a table's file, for shared")
    parser.add_argument("--label", help="its column of labels")
    given = parser.parse_args()
    if given.part == "memory":
        memory()
    elif given.part == "jobs":
        jobs()
    elif given.table and given.label:
        shared(given.table, given.label)
    else:
        parser.error("shared needs --table and --label")


if __name__ == "__main__":
    main()
