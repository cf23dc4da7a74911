"""From a table to predictions through Docker Compose, with private updates, a killed learner and a killed shard.

    python benchmarks/deployed_updates.py [--rows 300] [--logs DIR]

It needs Docker with Compose, and the image that ``configs/deploy/build-image`` builds, which is the first of five
commands. The other four run here as the manual has them. It must run as root on the computer of the Docker engine,
because it sends SIGKILL to two of its containers, which Compose then restarts, and records the packets on their bridge.

The table is drawn with a fixed seed, and every number in it occurs once. Afterwards the learner's files, as they were
at its crash and at the end, all logs and the recorded traffic are searched for the values of the protected rows: as
text and as doubles of both byte orders, also standardised. The same search must find the public centres in the traffic
and the held-out rows in the learner's settings, which shows that it works.

The exit status is 1 if a step fails, a peer misses a round, or a protected value is found. Further options, such as
``--set``, are passed to ``deploy``.
"""

import argparse
import json
import os
import re
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import threading
import time
from collections import Counter, defaultdict
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

import numpy as np
import numpy.typing as npt
import yaml
from lost_shard import LEARNER, VICTIM, compose_program, events_of, output_of, wait_for

PROGRAM = (sys.executable, "-P", "-m", "p2p_labeldp")
LEARNER_DIES_IN, SHARD_DIES_IN = 5, 12  # rounds
LIMIT_SECONDS = 600.0
NUMBER = re.compile(rb"-?\d+\.\d{6,}")
ALL_PROTOCOLS, SOL_PACKET, ADD_MEMBERSHIP, PROMISCUOUS, STATISTICS, FORCE_BUFFER = 3, 263, 1, 1, 6, 33  # of Linux


def write_table(file: Path, rows: int) -> None:
    """Writes five measurements and a diagnosis. A last digit of 1 keeps all seven decimal places in any text."""
    rng = np.random.default_rng(0)
    values = rng.normal(50.0, 10.0, (rows, 5))
    labels = np.where(values[:, 0] - values[:, 1] + rng.normal(0.0, 5.0, rows) > 0, "yes", "no")
    lines = (",".join([*(f"{value:.6f}1" for value in row), label]) for row, label in zip(values, labels, strict=True))
    file.write_text("\n".join(["a,b,c,d,e,ill", *lines, ""]), encoding="utf-8")


class Capture(threading.Thread):
    """Records the TCP streams on the bridge of one Docker network, from the moment at which the network exists."""

    def __init__(self, network: str) -> None:
        super().__init__(daemon=True)
        self.network, self.running, self.dropped = network, True, 0
        self.streams: dict[bytes, bytearray] = defaultdict(bytearray)

    def run(self) -> None:
        command = ["docker", "network", "inspect", "--format", "{{.Id}}", self.network]
        while not (found := subprocess.run(command, capture_output=True, text=True, check=False).stdout.strip()):
            time.sleep(0.05)
        bridge = f"br-{found[:12]}"
        with socket.socket(socket.AF_PACKET, socket.SOCK_RAW, 0) as tap:  # it gets nothing until it is bound
            tap.setsockopt(socket.SOL_SOCKET, FORCE_BUFFER, 1 << 27)
            tap.setsockopt(
                SOL_PACKET, ADD_MEMBERSHIP, struct.pack("iHH8x", socket.if_nametoindex(bridge), PROMISCUOUS, 0)
            )
            tap.bind((bridge, ALL_PROTOCOLS))
            tap.settimeout(0.5)
            while self.running:
                with suppress(TimeoutError):
                    self._add(tap.recv(1 << 17))
            self.dropped = struct.unpack("II", tap.getsockopt(SOL_PACKET, STATISTICS, 8))[1]

    def _add(self, frame: bytes) -> None:
        if frame[12:14] != b"\x08\x00" or frame[23] != socket.IPPROTO_TCP:
            self.streams[b"other"] += frame
            return
        tcp = frame[14 + 4 * (frame[14] & 15) :]
        self.streams[frame[26:34] + tcp[:4]] += tcp[4 * (tcp[12] >> 4) :]


def found_in(data: bytes, values: npt.NDArray[np.float64]) -> int:
    """Returns how many of the values occur in the data, as decimal text or as doubles at any offset."""
    wanted = np.unique(values)
    seen = np.isin(wanted, [float(text) for text in NUMBER.findall(data)])
    for offset in range(8):
        words = np.frombuffer(data, np.uint64, count=max(len(data) - offset, 0) // 8, offset=min(offset, len(data)))
        for bits in (wanted.view(np.uint64), wanted.view(np.uint64).byteswap()):
            seen |= np.isin(bits, words[np.isin(words, bits)])
    return int(seen.sum())


def content_of(files: Iterable[Path]) -> bytes:
    """Returns the bytes of all files, one after the other."""
    return b"\n".join(file.read_bytes() for file in files if file.is_file())


def crash(container: str, *, watched: str, in_round: int, copy_state: Path | None = None) -> None:
    """Kills a container when a shard has begun to answer a round."""
    command = ["docker", "logs", "--follow", watched]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as log:
        assert log.stderr is not None
        next(event for line in log.stderr for event in events_of(line) if event.get("round", -1) >= in_round)
        log.terminate()
    if copy_state is not None:
        output_of("docker", "cp", f"{container}:/state", str(copy_state))
    pid = int(output_of("docker", "inspect", "--format", "{{.State.Pid}}", container))
    if pid <= 0:
        sys.exit(f"{container} is not running")
    os.kill(pid, signal.SIGKILL)  # after `docker kill`, Docker would not restart it


def run(folder: Path, passed: list[str]) -> tuple[dict[str, str], Capture, dict[str, int]]:
    """Runs the four commands. Returns the log of each service, the traffic, and how often each was restarted."""
    table, file = str(folder / "patients.csv"), folder / "run" / "compose.yaml"
    settings = "--label", "ill", "--set", "updates.central_epsilon=2", "--set", "data.test_share=0.2", *passed
    print(output_of(*PROGRAM, "deploy", "compose", table, *settings, "--out", str(file.parent)))
    document, compose = yaml.safe_load(file.read_text(encoding="utf-8")), [*compose_program(), "--file", str(file)]
    names = {service: f"{document['name']}-{service}-1" for service in document["services"]}
    capture, began = Capture(f"{document['name']}_round"), time.monotonic()
    capture.start()
    try:
        with (folder / "up.log").open("wb") as log, subprocess.Popen([*compose, "up"], stdout=log, stderr=log) as up:
            try:
                while up.poll() is None and b"the learner is" not in (folder / "up.log").read_bytes():
                    time.sleep(0.2)
                crash(names[LEARNER], watched=names[VICTIM], in_round=LEARNER_DIES_IN, copy_state=folder / "at-crash")
                crash(names[VICTIM], watched=names[VICTIM], in_round=SHARD_DIES_IN)
                up.wait(LIMIT_SECONDS)
            finally:
                up.kill()
        print(f"`up` ended with status {up.returncode} after {time.monotonic() - began:.0f} s")
        wait_for(list(names.values()), 20.0)
        capture.running = False
        capture.join()
        output_of(*compose, "cp", f"{LEARNER}:/state/result", str(folder / "result"))
        print(output_of(*PROGRAM, "predict", str(folder / "result"), table, "--out", str(folder / "predictions.csv")))
        print(output_of(*PROGRAM, "verify", str(folder / "result")))
        output_of("docker", "cp", f"{names[LEARNER]}:/state", str(folder / "at-end"))
        restarts = {s: int(output_of("docker", "inspect", "-f", "{{.RestartCount}}", n)) for s, n in names.items()}
        return {service: output_of("docker", "logs", name) for service, name in names.items()}, capture, restarts
    finally:
        output_of(*compose, "down", "--volumes", "--timeout", "0")


def check(folder: Path, logs: dict[str, str], capture: Capture, restarts: dict[str, int]) -> bool:
    """Prints what happened and what the search found, and returns whether all is as it should be."""
    settings = (folder / "run" / "secrets" / "run.updates.json").read_bytes()
    public, result = json.loads(settings)["public"], json.loads((folder / "result" / "result.json").read_bytes())
    shards = [json.loads(file.read_bytes()) for file in folder.glob("run/secrets/shard-*.json")]
    rows = np.array([peer["example"]["features"] for shard in shards for peer in shard["peers"]])
    secret = np.concatenate([rows, (rows - public["shift"]) / public["scale"]]).ravel()
    traffic = b"\n".join(capture.streams.values())
    places = {
        "the learner's files": content_of([*folder.glob("at-*/**/*"), *folder.glob("run/*")]) + settings,
        "the logs": "".join(logs.values()).encode(),
        "the traffic": traffic,
    }
    events = [event for service, log in logs.items() if service != LEARNER for event in events_of(log)]
    outcomes = Counter(event["outcome"] for event in events if event["event"] == "ended")
    sent, due = traffic.count(b"\xaccontribution"), len(rows) * result["rounds"]
    restarted = {service: count for service, count in restarts.items() if count}
    print(logs[LEARNER])
    print(f"{len(rows)} peers, {result['rounds']} rounds; outcomes: {dict(outcomes)}; restarts: {restarted}")
    print(f"recorded {sent:,} contributions, {due:,} without repetitions; {capture.dropped} packets were dropped")
    leaks = {place: found_in(data, secret) for place, data in places.items()}
    for place, data in places.items():
        print(f"{leaks[place]} of {rows.size:,} protected values in {place} ({len(data) / 1e6:.1f} MB)")
    controls = [(traffic, np.array(public["shift"])), (settings, np.array(public["features"]))]
    counts = [(found_in(data, values), values.size) for data, values in controls]
    print("controls: {} of {} public centres in the traffic,".format(*counts[0]), end=" ")
    print("{} of {} held-out values in the settings".format(*counts[1]))
    works = all(found == size for found, size in counts)
    ran = result["complete"] and outcomes == {"reported": len(rows)} and restarted == {LEARNER: 1, VICTIM: 1}
    return ran and works and sent >= due and not capture.dropped and not any(leaks.values())


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rows", type=int, default=300, help="rows of the table")
    parser.add_argument("--logs", type=Path, help="directory that gets the logs of all containers")
    given, for_deploy = parser.parse_known_args()
    with tempfile.TemporaryDirectory(prefix="p2p-updates-") as scratch:
        folder = Path(scratch)
        write_table(folder / "patients.csv", given.rows)
        logs, capture, restarts = run(folder, for_deploy)
        if given.logs is not None:
            given.logs.mkdir(parents=True, exist_ok=True)
            for service, log in logs.items():
                (given.logs / f"{service}.log").write_text(log, encoding="utf-8")
        return 0 if check(folder, logs, capture, restarts) else 1


if __name__ == "__main__":
    sys.exit(main())
