"""Runs the command ``learner`` with a crowd of peers without a port on loopback, for ``no_open_port.py crowd``.

The learner has its state file, and trains its model. The peers are calls of ``take_part`` in this process, each with
its own key and connections. They arrive one after the other, and stay online.
"""

import argparse
import asyncio
import os
import resource
import socket
import subprocess
import sys
import tempfile
import warnings
from contextlib import chdir
from typing import NamedTuple

import numpy as np

from p2p_labeldp import take_part

COMMAND = [sys.executable, "-m", "p2p_labeldp"]
ARRIVAL_SECONDS, LONGEST_SECONDS = 60.0, 1200.0


class Cost(NamedTuple):
    """The reports of a round, and the learner's CPU seconds and largest memory in bytes."""

    reports: int
    seconds: float
    memory: int


async def _reports(rows: np.ndarray, learner: str) -> int:
    async def reports(peer: int) -> bool:
        await asyncio.sleep(peer * ARRIVAL_SECONDS / len(rows))
        label, key = int(rows[peer, 0] > 0), f"keys/{peer}/key"
        end = await take_part(rows[peer], label, classes=[0, 1], key=key, learner=learner, max_epsilon=1)
        return end.outcome == "reported"

    async with asyncio.timeout(LONGEST_SECONDS):
        return sum(await asyncio.gather(*map(reports, range(len(rows)))))


def play(peers: int) -> Cost:
    """Runs one round in a temporary directory."""
    rows = np.random.default_rng(0).normal(size=(peers, 6)).round(3)
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    with tempfile.TemporaryDirectory() as folder, chdir(folder), warnings.catch_warnings(action="ignore"):
        os.environ["XDG_STATE_HOME"] = folder
        np.savetxt("features.csv", rows, fmt="%.3f", delimiter=",", header="a,b,c,d,e,f", comments="")
        with socket.create_server(("127.0.0.1", 0)) as free:
            at = f"127.0.0.1:{free.getsockname()[1]}"
        keygen = [*COMMAND, "keygen", "learner.key"]
        name = subprocess.check_output(keygen, text=True, stderr=subprocess.DEVNULL)
        options = f"features.csv --classes 0,1 --epsilon 1 --key learner.key --out out --listen {at} --quiet".split()
        options += [f"--set=exchange.quorum={peers}", "--set=exchange.mail=120"]
        command = [*COMMAND, "learner", *options]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL) as learner:
            try:
                reports = asyncio.run(_reports(rows, f"{name.strip()}@{at}"))
                used = os.wait4(learner.pid, 0)[2]
            finally:
                learner.kill()
    return Cost(reports, used.ru_utime + used.ru_stime, used.ru_maxrss * 1024)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("peers", type=int, help="of a single round")
    print(play(parser.parse_args().peers))
