"""Our rounds beside one round of federated averaging in Flower, with as many clients as we have peers.

    python3.14 -m venv /tmp/flower && /tmp/flower/bin/pip install 'flwr[simulation]'
    python benchmarks/against_flower.py /tmp/flower/bin/python [simulation] [supernodes] [--runs 5]

Each of Flower's clients has one row of the demo's table, on which it makes one gradient step of logistic regression.
There are two comparisons, and without a name both run:

- ``simulation`` has 455 virtual clients, which Ray runs in one worker process for each core. Beside it run the demo and
  the packed demo of ``rounds.py``, and their floors. Flower 1.47 installs Ray only up to Python 3.14.
- ``supernodes`` starts a SuperLink and, as soon as that listens, ten SuperNodes and ``flwr run``. They have their
  default settings, without TLS. Beside them runs a round of ten peers, each in its own process.

The two programs do different work: Flower's clients do not talk to each other, and protect no label. So this compares
what a user waits for, from the first command to the end of the round. Stopping Flower's servers is not counted.

The programs take turns, and each goes first in turn. Flower's CPU time includes all its processes, except for the last
0.2 s of each. Flower and Ray use only the loopback. They report no use, look for no update and install nothing. The
script needs Linux.
"""

import argparse
import ctypes
import os
import signal
import socket
import statistics
import subprocess
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable
from contextlib import ExitStack, suppress
from functools import partial
from pathlib import Path

import numpy as np
import rounds
from sklearn.datasets import load_breast_cancer

type Program = subprocess.Popen[bytes]
type Start = Callable[[list[str]], Program]

HOST = "127.0.0.1"
POLL_SECONDS = 0.2
PR_SET_CHILD_SUBREAPER = 36
OFFLINE = {
    "FLWR_TELEMETRY_ENABLED": "0",
    "FLWR_DISABLE_UPDATE_CHECK": "1",
    "FLWR_DISABLE_RUNTIME_DEPENDENCY_INSTALLATION": "1",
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

TABLE = os.path.expanduser("~/table.npy")
clients, columns = np.load(TABLE).shape
client = ClientApp()
server = ServerApp()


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
"""
SIMULATION = """
from flwr.simulation import run_simulation

one_core_each = {"client_resources": {"num_cpus": 1, "num_gpus": 0.0}, "init_args": {"num_cpus": os.cpu_count()}}
run_simulation(server, client, num_supernodes=clients, backend_config=one_core_each)
"""
PROJECT = """
[project]
name = "averaging"
version = "1.0.0"

[tool.flwr.app]
publisher = "benchmark"
components = { serverapp = "averaging:server", clientapp = "averaging:client" }
"""


def simulation(start: Start, _home: Path, _clients: int) -> list[Program]:
    return [start(["python", "-c", FLOWER_APP + SIMULATION])]


def supernodes(start: Start, home: Path, clients: int) -> list[Program]:
    with ExitStack() as held:  # all at once, so that the ports differ
        port, *ports = [
            held.enter_context(socket.create_server((HOST, 0))).getsockname()[1] for _ in range(clients + 1)
        ]
    files = {
        "app/averaging.py": FLOWER_APP,
        "app/pyproject.toml": PROJECT,
        ".flwr/config.toml": f'[superlink]\ndefault = "here"\nhere = {{ address = "{HOST}:{port}", insecure = true }}',
    }
    for name, text in files.items():
        (home / name).parent.mkdir(exist_ok=True)
        (home / name).write_text(text, encoding="utf-8")
    on_loopback = ["--insecure", f"--host={HOST}"]
    link = start(["flower-superlink", *on_loopback, f"--port={port}"])
    while not is_listening(port):  # a SuperNode that came too early would back off, which would count against Flower
        if link.poll() is not None:
            return [link]
        time.sleep(0.02)
    node = ["flower-supernode", *on_loopback, f"--superlink={HOST}:{port}"]
    nodes = [start([*node, f"--port={own}", f"--node-config=partition-id={row}"]) for row, own in enumerate(ports)]
    return [link, *nodes, start(["flwr", "run", "app", "here", "--stream"])]


def is_listening(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex((HOST, port)) == 0


COMPARISONS = {"simulation": (simulation, 455, ["demo", "packed"]), "supernodes": (supernodes, 10, ["10"])}
"""How Flower is started, the number of its clients, and the rounds of ``rounds.py`` that run beside it."""


def flower(python: Path, comparison: str) -> tuple[float, float]:
    """Prints the figures of one round in Flower, and returns its wall time and CPU time."""
    start_all, clients, _ = COMPARISONS[comparison]
    features, labels = load_breast_cancer(return_X_y=True)
    table = np.column_stack([(features - features.mean(axis=0)) / features.std(axis=0), labels])
    with tempfile.TemporaryDirectory() as home:
        np.save(Path(home, "table.npy"), table[:clients])
        # Without this file, Ray asks the metadata services of three clouds where it runs, even with its statistics off.
        Path(home, "ray_bootstrap_config.yaml").write_text("{}", encoding="utf-8")
        variables = {**os.environ, **OFFLINE, "HOME": home, "RAY_TMPDIR": home, "FLWR_HOME": f"{home}/.flwr"}
        variables["PATH"] = f"{python.parent}:{os.environ['PATH']}"  # Flower starts its other programs by their names
        began, ticks = time.monotonic(), {}
        with Path(home, "log").open("a+", encoding="utf-8") as log:  # a pipe would stay open as long as Ray's processes
            start = partial(subprocess.Popen, cwd=home, env=variables, stdout=log, stderr=log)
            try:
                programs = start_all(start, Path(home), clients)
                while all(program.poll() is None for program in programs):  # a server ends only if it fails
                    with suppress(subprocess.TimeoutExpired):
                        programs[-1].wait(POLL_SECONDS)
                    ticks |= ticks_of_descendants()
                took = time.monotonic() - began
            finally:
                end_descendants()
            log.seek(0)
            said = log.read()
    if f"{clients} replied" not in said:
        raise SystemExit(f"{said}\nFlower did not finish a round of {clients} clients; its messages are above")
    cpu = sum(ticks.values()) / os.sysconf("SC_CLK_TCK")
    print(f"Flower: {clients} replied, {took:.1f} s, {cpu:.1f} s of CPU in {len(ticks)} processes", flush=True)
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
    """Ends the processes that Flower has left, and waits for them, so that they do not count for the next run."""
    while descendants := ticks_of_descendants():  # a server can start another process meanwhile
        for pid in descendants:
            with suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        for pid in descendants:
            with suppress(ChildProcessError):  # its parent has already waited for it
                os.waitpid(pid, 0)


def compare(python: Path, comparison: str, runs: int) -> None:
    _, _, ours = COMPARISONS[comparison]
    programs = {"Flower": partial(flower, python, comparison), **{name: partial(rounds.run, name) for name in ours}}
    programs |= {f"floor of {name}": partial(rounds.floor, name) for name in ours if name in rounds.FLOORS}
    names, times = list(programs), {name: [] for name in programs}
    for turn in range(runs):
        for name in np.roll(names, -turn):
            times[name].append(programs[name]())
    print(f"\nAs a share of the time of Flower's {comparison} in the same turn, median (range) of {runs}:")
    for name in names[1:]:
        wall, cpu = map(spread, np.divide(times[name], times["Flower"]).T)
        print(f"{name}: {wall} of the wall time, {cpu} of the CPU time", flush=True)


def spread(ratios: np.ndarray) -> str:
    return f"{statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("python", type=Path, help="the Python of an environment with Flower")
    parser.add_argument("comparisons", nargs="*", choices=list(COMPARISONS))
    parser.add_argument("--runs", type=int, default=5, help="of each program (default: 5)")
    options = parser.parse_args()
    if not options.python.with_name("flwr").exists():
        parser.error(f"{options.python} has no Flower beside it; install it as --help shows")
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)  # Flower's orphans become children of this process
    for comparison in options.comparisons or COMPARISONS:
        compare(options.python.absolute(), comparison, options.runs)


if __name__ == "__main__":
    main()
