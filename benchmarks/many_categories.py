"""What ``--keep`` gains on a column of many categories, and what such columns cost.

    python benchmarks/many_categories.py gain TABLE LABEL COLUMN [--seeds 10]
    python benchmarks/many_categories.py cost [--rows 100000] [--values 50000]

``gain`` gives the private AUC at epsilon 1 without the column and with it, as the mean over the seeds. The table
``loans`` is ``lending_club`` of the R package ``modeldata``, and ``stops`` is ``MplsStops`` of ``carData``.

``cost`` runs the commands ``look`` and ``run`` on generated tables of ten columns, each in a process of its own. Claim:
with 50,000 values in each column, a run takes at most twice the CPU time and the memory that it takes with 20. The
values are equally frequent, which gives the most different ones, or fall off as the names of towns do.
"""

import argparse
import csv
import os
import subprocess
import sys
import tempfile
import warnings
from pathlib import Path

import numpy as np

from p2p_labeldp import simulate

COLUMNS = 10
COMMANDS = {"look": [], "run": ["--engine", "population", "--epsilon", "1", "--seed", "1"]}


def mean_auc(table: str, label: str, keep: list[str], seeds: int) -> str:
    scores = []
    for seed in range(seeds):
        done = simulate(table, label=label, epsilon=1.0, engine="population", seed=seed, settings={"data.keep": keep})
        assert done.result.verdict is not None
        assert done.result.verdict.risk is not None
        scores.append(done.result.verdict.risk.auc.value)
    return f"{np.mean(scores):.3f} ± {np.std(scores, ddof=1) / np.sqrt(seeds):.3f}"


def write_table(path: Path, rows: int, values: int, *, falls_off: bool) -> None:
    draws = np.random.default_rng(0)
    shares = 1 / np.arange(1, values + 1) if falls_off else np.ones(values)
    codes = draws.choice(values, (rows, COLUMNS), p=shares / shares.sum())
    labels = draws.random(rows) < 0.3 + 0.4 * (codes[:, 0] % 2)
    with path.open("w", newline="") as file:
        writer = csv.writer(file)
        writer.writerow([*(f"c{place}" for place in range(COLUMNS)), "y"])
        writer.writerows([*(f"value {code}" for code in row), int(y)] for row, y in zip(codes, labels, strict=True))


def cost_of(command: str, table: Path) -> tuple[float, float]:
    """Returns the seconds of CPU time and the megabytes of a command."""
    words = [sys.executable, "-m", "p2p_labeldp", command, str(table), "--label", "y", "--keep", "c*"]
    process = subprocess.Popen([*words, *COMMANDS[command]], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    _, status, usage = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    assert process.returncode == 0
    return usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024


def print_costs(rows: int, values: int) -> None:
    with tempfile.TemporaryDirectory() as folder:
        table = Path(folder, "table.csv")
        for count, falls_off in ((20, False), (values, False), (values, True)):
            write_table(table, rows, count, falls_off=falls_off)
            for command in COMMANDS:
                seconds, megabytes = cost_of(command, table)
                shape = "falling off" if falls_off else "equally frequent"
                print(f"{command}, {count:,} values, {shape}: {seconds:.1f} s, {megabytes:.0f} MB", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parts = parser.add_subparsers(dest="part", required=True)
    gain = parts.add_parser("gain")
    for name in ("table", "label", "column"):
        gain.add_argument(name)
    gain.add_argument("--seeds", type=int, default=10)
    cost = parts.add_parser("cost")
    cost.add_argument("--rows", type=int, default=100_000)
    cost.add_argument("--values", type=int, default=50_000)
    given = parser.parse_args()
    if given.part == "cost":
        print_costs(given.rows, given.values)
        return
    warnings.simplefilter("ignore")  # these labels are public
    for keep in ([], [given.column]):
        print(
            f"{'with' if keep else 'without'} {given.column}: {mean_auc(given.table, given.label, keep, given.seeds)}"
        )


if __name__ == "__main__":
    main()
