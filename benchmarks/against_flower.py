"""The demo beside one round of federated averaging in Flower's simulation, with as many clients as the demo has peers.

    python -m venv /tmp/flower && /tmp/flower/bin/pip install 'flwr[simulation]'
    python benchmarks/against_flower.py /tmp/flower/bin/python [--runs 3]

Flower gets 455 virtual clients, each with one row of the demo's table, on which it makes one gradient step of logistic
regression. Ray runs them in one worker process for each core. The two programs do different work: Flower's clients
neither sign their messages nor talk to each other. So this compares what a user waits for, from the command to its end.

Flower, the demo and the packed demo of ``rounds.py`` take turns, and each goes first in turn. Flower's CPU time
includes all of Ray's processes, except for the last 0.2 s of each. Ray uses only the loopback, and neither it nor
Flower reports its use. The script needs Linux.
"""

import argparse
import ctypes
import os
import signal
import statistics
import subprocess
import tempfile
import time
from collections import defaultdict
from contextlib import suppress
from functools import partial
from pathlib import Path

import numpy as np
import rounds
from sklearn.datasets import load_breast_cancer

CLIENTS = 455
POLL_SECONDS = 0.2
PR_SET_CHILD_SUBREAPER = 36
OFFLINE = {
    "FLWR_TELEMETRY_ENABLED": "0",
    "FLWR_DISABLE_UPDATE_CHECK": "1",
    "RAY_USAGE_STATS_ENABLED": "0",
    "RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER": "0",  # on Linux too, this makes Ray use the loopback
}
FLOWER_APP = """
import os

import numpy as np
from flwr.app import ArrayRecord, Message, MetricRecord, RecordDict
from flwr.clientapp import ClientApp
from flwr.serverapp import ServerApp
from flwr.serverapp.strategy import FedAvg
from flwr.simulation import run_simulation

TABLE = os.path.abspath("table.npy")
clients, columns = np.load(TABLE).shape
client, server = ClientApp(), ServerApp()


@client.train()
def train(message, context):
    row = np.load(TABLE, mmap_mode="r")[int(context.node_config["partition-id"])]
    (weights,) = message.content["arrays"].to_numpy_ndarrays()
    weights = weights + row[:-1] * (row[-1] - 1 / (1 + np.exp(-row[:-1] @ weights)))
    reply = {"arrays": ArrayRecord([weights]), "metrics": MetricRecord({"num-examples": 1})}
    return Message(RecordDict(reply), reply_to=message)


def count_replies(replies, _weight):
    print(f"{len(replies)} replied", flush=True)
    return MetricRecord()


@server.main()
def average(grid, _context):
    strategy = FedAvg(
        fraction_evaluate=0.0, min_train_nodes=clients, min_available_nodes=clients, train_metrics_aggr_fn=count_replies
    )
    strategy.start(grid, ArrayRecord([np.zeros(columns - 1)]), num_rounds=1)


one_core_each = {"client_resources": {"num_cpus": 1, "num_gpus": 0.0}, "init_args": {"num_cpus": os.cpu_count()}}
run_simulation(server, client, num_supernodes=clients, backend_config=one_core_each)
"""


def flower(python: str) -> tuple[float, float]:
    """Prints the figures of one round in Flower, and returns its wall time and CPU time."""
    features, labels = load_breast_cancer(return_X_y=True)
    table = np.column_stack([(features - features.mean(axis=0)) / features.std(axis=0), labels])
    with tempfile.TemporaryDirectory() as home:
        np.save(Path(home, "table.npy"), table[:CLIENTS])
        # Without this file, Ray asks the metadata services of three clouds where it runs, even with its statistics off.
        Path(home, "ray_bootstrap_config.yaml").write_text("{}", encoding="utf-8")
        variables = {**os.environ, **OFFLINE, "HOME": home, "RAY_TMPDIR": home}
        began, ticks = time.monotonic(), {}
        with Path(home, "log").open("w+", encoding="utf-8") as log:  # a pipe would stay open as long as Ray's processes
            try:
                program = subprocess.Popen([python, "-c", FLOWER_APP], cwd=home, env=variables, stdout=log, stderr=log)
                while program.returncode is None:
                    with suppress(subprocess.TimeoutExpired):
                        program.wait(POLL_SECONDS)
                    ticks |= ticks_of_descendants()
                took = time.monotonic() - began
            finally:
                end_descendants()
            log.seek(0)
            said = log.read()
    if f"{CLIENTS} replied" not in said:
        raise SystemExit(f"{said}\nFlower did not finish a round of {CLIENTS} clients; its messages are above")
    cpu = sum(ticks.values()) / os.sysconf("SC_CLK_TCK")
    print(f"Flower: {CLIENTS} replied, {took:.1f} s, {cpu:.1f} s of CPU in {len(ticks)} processes", flush=True)
    return took, cpu


def ticks_of_descendants() -> dict[int, int]:
    """Returns the CPU time of each descendant. ``getrusage`` lacks those for which no parent waits, as in Ray."""
    children = defaultdict(dict)
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with suppress(OSError):  # it has just ended
            fields = Path(f"/proc/{pid}/stat").read_bytes().rpartition(b")")[2].split()
            children[int(fields[1])][int(pid)] = int(fields[11]) + int(fields[12])  # in user mode, and in the kernel
    found, ticks = [os.getpid()], {}
    for parent in found:
        found += children[parent]
        ticks |= children[parent]
    return ticks


def end_descendants() -> None:
    """Ends the processes that Ray has left behind, and waits for them, so that they do not count for the next run."""
    for pid in ticks_of_descendants():
        with suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)
    with suppress(ChildProcessError):
        while True:
            os.wait()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("python", help="the Python of an environment with Flower")
    parser.add_argument("--runs", type=int, default=3, help="of each program (default: 3)")
    options = parser.parse_args()
    python = str(Path(options.python).absolute())
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)  # Ray's orphans become children of this process

    programs = {"Flower": partial(flower, python), **{name: partial(rounds.run, name) for name in ("demo", "packed")}}
    names, times = list(programs), {name: [] for name in programs}
    for turn in range(options.runs):
        for name in np.roll(names, -turn):
            times[name].append(programs[name]())
    print(f"\nAs a share of Flower's time in the same turn, median (range) of {options.runs}:")
    for name in names[1:]:
        wall, cpu = map(spread, np.divide(times[name], times["Flower"]).T)
        print(f"{name}: {wall} of the wall time, {cpu} of the CPU time")


def spread(ratios: np.ndarray) -> str:
    return f"{statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})"


if __name__ == "__main__":
    main()
