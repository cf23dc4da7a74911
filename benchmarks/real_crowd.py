"""Runs the command ``learner`` with a crowd of peers on loopback, for ``divided_clusters.py``.

The learner has its state file, and trains its model. The peers are calls of ``take_part`` in this process, each with
its own key and connections, and without a port. They arrive one after the other, and stay online.
"""

import argparse
import asyncio
import json
import os
import resource
import socket
import subprocess
import sys
import tempfile
import warnings
from collections.abc import Sequence
from contextlib import chdir
from pathlib import Path
from typing import NamedTuple

import numpy as np

from p2p_labeldp import take_part

COMMAND = [sys.executable, "-m", "p2p_labeldp"]
ARRIVAL_SECONDS, LONGEST_SECONDS = 60.0, 1200.0


class Cost(NamedTuple):
    """The reports of a round, the learner's CPU seconds and largest memory in bytes, and its ``result.json``."""

    reports: int
    seconds: float
    memory: int
    result: dict


async def _reports(rows: np.ndarray, learner: str) -> int:
    async def reports(peer: int) -> bool:
        await asyncio.sleep(peer * ARRIVAL_SECONDS / len(rows))
        label, key = int(rows[peer, 0] > 0), f"keys/{peer}/key"
        end = await take_part(rows[peer], label, classes=[0, 1], key=key, learner=learner)
        return end.outcome == "reported"

    async with asyncio.timeout(LONGEST_SECONDS):
        return sum(await asyncio.gather(*map(reports, range(len(rows)))))


def play_rows(rows: np.ndarray, *, learner_rows: np.ndarray, options: Sequence[str] = ()) -> Cost:
    """Runs a round with a peer for each of the ``rows``, in a temporary directory. ``options`` go to the learner."""
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    with tempfile.TemporaryDirectory() as folder, chdir(folder), warnings.catch_warnings(action="ignore"):
        os.environ["XDG_STATE_HOME"] = folder
        header = ",".join(f"x{feature}" for feature in range(rows.shape[1]))
        np.savetxt("features.csv", learner_rows, fmt="%.3f", delimiter=",", header=header, comments="")
        with socket.create_server(("127.0.0.1", 0)) as free:
            at = f"127.0.0.1:{free.getsockname()[1]}"
        keygen = [*COMMAND, "keygen", "learner.key"]
        name = subprocess.check_output(keygen, text=True, stderr=subprocess.DEVNULL)
        usual = f"features.csv --classes 0,1 --epsilon 1 --key learner.key --out out --listen {at} --quiet".split()
        command = [*COMMAND, "learner", *usual, *options]
        command += [f"--set=exchange.quorum={len(rows)}", "--set=exchange.mail=120"]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL) as learner:
            try:
                reports = asyncio.run(_reports(rows, f"{name.strip()}@{at}"))
                used = os.wait4(learner.pid, 0)[2]
            finally:
                learner.kill()
        result = json.loads(Path("out/result.json").read_bytes())
    return Cost(reports, used.ru_utime + used.ru_stime, used.ru_maxrss * 1024, result)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("peers", type=int, help="of a single round")
    rows = np.random.default_rng(0).normal(size=(parser.parse_args().peers, 6)).round(3)
    cost = play_rows(rows, learner_rows=rows)
    print(f"{cost.reports} reports, {cost.seconds:.0f} s of the learner's CPU time, {cost.memory / 1e6:.0f} MB")
