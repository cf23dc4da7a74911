"""Share of reports in a default deployment whose parties are frozen, restarted, starved or lost after the rosters.

    python benchmarks/slow_parties.py CASE [--seconds 150] [--peers 160] [--busy 8]

The script runs the services that ``deploy compose`` writes for eight shards, as processes on loopback addresses. It
needs Linux, but no Docker. The fault begins when the first shard has accepted a roster, so its labels are spent.

    none       nothing happens
    learner    the learner freezes for SECONDS
    shards     three shards freeze for SECONDS
    restart    the same three are killed, and start again after SECONDS with their state files
    starved    for SECONDS, all shards run for only 0.1 s in every 2 s
    lost       one shard is killed, and never returns
    apart      there is no fault, but three shards start SECONDS after the others

``--busy`` runs so many busy loops beside the round. The exit status is 1 if fewer than 97 % of the peers report. With a
lost shard, 70 % must have reported when the learner ends, and that must be within three minutes.
"""

import argparse
import json
import os
import random
import re
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterable
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import yaml

CASES = "none", "learner", "shards", "restart", "starved", "lost", "apart"
PROGRAM = sys.executable, "-m", "p2p_labeldp"
LEARNER, SHARDS = "learner", [f"peers-{number}" for number in range(8)]
LONGEST_SECONDS = 900  # for the rosters, and for the end after the fault


class Services:
    """The services of a Compose file as local processes. Each has its own folder in place of a file system."""

    def __init__(self, folder: Path, stack: ExitStack) -> None:
        self._folder, self._stack = folder, stack
        self._compose = yaml.safe_load((folder / "compose.yaml").read_text())
        network = f"127.{random.randrange(20, 250)}.{random.randrange(250)}"  # noqa: S311  only avoids other runs
        self._addresses = {name: f"{network}.{10 + i}" for i, name in enumerate(self._compose["services"])}
        self._names = re.compile(rf'(?:(?<=[@"])|^)({"|".join(self._addresses)})(?=:\d|"[,}}])')
        self._commands = {name: self._prepared(name, service) for name, service in self._compose["services"].items()}
        self.running: dict[str, subprocess.Popen[bytes]] = {}

    def root(self, name: str) -> Path:
        return self._folder / "roots" / name

    def _with_addresses(self, text: str) -> str:
        return self._names.sub(lambda found: self._addresses[found[1]], text)

    def _prepared(self, name: str, service: dict[str, Any]) -> list[str]:
        """Copies the files that a service mounts into its folder, and returns its command for that folder."""
        root = self.root(name)
        (root / "state").mkdir(parents=True)
        mounts = {f"run/secrets/{secret}": self._compose["secrets"][secret]["file"] for secret in service["secrets"]}
        mounts |= {one.split(":")[1][1:]: one.split(":")[0] for one in service["volumes"] if one.startswith(".")}
        for inside, outside in mounts.items():
            content, target = (self._folder / outside).read_text(), root / inside
            target.parent.mkdir(parents=True, exist_ok=True)
            target.touch(0o600)
            target.write_text(content if name == LEARNER else self._with_addresses(content))
        words = [self._with_addresses(re.sub("^/", f"{root}/", word)) for word in service["command"]]
        words[words.index("--bind") + 1] = self._addresses[name]
        words[words.index("--operator") + 1] = f"{self._addresses[name]}:7900"
        return words

    def start(self, names: Iterable[str]) -> None:
        for name in names:
            with (self.root(name) / "log").open("a") as log:
                self.running[name] = started(self._stack, [*PROGRAM, *self._commands[name]], stdout=log, stderr=log)

    def send(self, number: signal.Signals, names: Iterable[str]) -> None:
        for name in names:
            self.running[name].send_signal(number)

    def wait_for_rosters(self) -> None:
        end = time.monotonic() + LONGEST_SECONDS
        while '"committed"' not in (self.root(SHARDS[0]) / "log").read_text() and time.monotonic() < end:
            time.sleep(0.02)


def started(stack: ExitStack, command: list[str], **streams: Any) -> subprocess.Popen[bytes]:
    """Starts a process, which is killed at the end of ``stack``."""
    process = stack.enter_context(subprocess.Popen(command, **streams))
    stack.callback(process.kill)
    return process


def disturb(services: Services, case: str, seconds: float) -> None:
    """Starts the round, and returns when its fault is over."""
    three = SHARDS[:3]
    services.start([LEARNER, *SHARDS[3:]])
    time.sleep(seconds if case == "apart" else 0)
    services.start(three)
    if case != "apart":
        services.wait_for_rosters()
    if case == "lost":
        services.send(signal.SIGKILL, three[:1])
    elif case == "restart":
        services.send(signal.SIGKILL, three)
        time.sleep(seconds)
        services.start(three)
    elif case in ("learner", "shards"):
        frozen = [LEARNER] if case == "learner" else three
        services.send(signal.SIGSTOP, frozen)
        time.sleep(seconds)
        services.send(signal.SIGCONT, frozen)
    for _ in range(round(seconds / 2) if case == "starved" else 0):
        if services.running[LEARNER].poll() is not None:
            break
        services.send(signal.SIGSTOP, SHARDS)
        time.sleep(1.9)
        services.send(signal.SIGCONT, SHARDS)
        time.sleep(0.1)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("case", choices=CASES)
    parser.add_argument("--seconds", type=float, default=150.0)
    parser.add_argument("--peers", type=int, default=160)
    parser.add_argument("--busy", type=int, default=0)
    given = parser.parse_args()
    with ExitStack() as stack:
        place = stack.enter_context(tempfile.TemporaryDirectory())
        os.environ.update(XDG_STATE_HOME=place, OPENBLAS_NUM_THREADS="1")
        folder = Path(place, "round")
        sizes = "--peers", str(given.peers), "--shards", str(len(SHARDS))
        deploy = [*PROGRAM, "deploy", "compose", "breast-cancer", *sizes, "--out", str(folder)]
        subprocess.run(deploy, check=True, capture_output=True)
        for _ in range(given.busy):
            started(stack, [sys.executable, "-c", "while True: pass"])
        services = Services(folder, stack)
        disturb(services, given.case, given.seconds)
        over = time.monotonic()
        services.running[LEARNER].wait(LONGEST_SECONDS)
        took = time.monotonic() - over
        result = json.loads((services.root(LEARNER) / "state/result/result.json").read_text())
    reports = result["outcomes"].get("reported", 0)
    print(
        f"{given.case}: {reports} of {given.peers} peers reported, and the learner ended {took:.0f} s after the fault"
    )
    met = reports >= 0.7 * given.peers and took <= 180 if given.case == "lost" else reports >= 0.97 * given.peers
    return int(not met)


if __name__ == "__main__":
    sys.exit(main())
