"""Rounds on a real Kubernetes, for ``make soak-kubernetes``: pods are deleted, drained and killed during the exchange.

    PYTHONPATH=tests python -m support.soak.kubernetes [CASE ...] [--image FILE]

``local-cluster`` starts a Docker engine that builds the image, and then a cluster with one node. Both are removed at
the end. Each case has a namespace with restricted Pod Security, and runs the commands that ``deploy k8s`` prints. It
must end with all reports, one release of each label, and a fetched result that ``verify`` accepts. The exceptions
are the cases in which no peer comes, or in which a pod loses its state.
"""

from __future__ import annotations

import argparse
import base64
import json
import os
import random
import re
import shlex
import shutil
import signal
import sqlite3
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from p2p_labeldp import events
from p2p_labeldp.deployment.kubernetes import LEARNER, PEERS, READER
from p2p_labeldp.events import Event
from support.soak.containers import check, on_disk, selections

LOCAL_CLUSTER = str(Path(__file__).with_name("local-cluster"))
SCRIPTS = Path(__file__).parents[3] / "configs/deploy"
IMAGE, SHARD_IMAGE = "localhost/p2p-labeldp:1", "localhost/p2p-labeldp-shard:1"
PATIENCE_SECONDS = 600  # for any one step
LATE_SECONDS = 40  # longer than the cluster's DNS remembers that the learner's name did not exist
NEW_POD_SECONDS = 30  # from the start of a drain of several pods until all their successors exist
AT_ONCE = 6  # cases; their pods request 1.8 cores

SMALL = "breast-cancer --peers 24 --shards 2 --clusters 1"
# The settings that docs/reference/containers.md gives for pods that may be replaced. Slow gossip saves CPU time.
PATIENT = (
    f"{SMALL} --set exchange.quorum=0 --set exchange.deadlines.join=90 --set exchange.deadlines.exchange=120"
    " --set network.gossip_period=2"
)


@dataclass(frozen=True, slots=True)
class Case:
    """Arguments of ``deploy k8s``, the number of peers, and what happens to ``pods`` of the Job ``victim``.

    ``claim`` says whether the peers keep their state in a volume claim.
    """

    arguments: str
    peers: int = 24
    fault: str | None = None
    victim: str | None = None
    pods: int = 1
    claim: bool = True


CASES = {
    "no-fault": Case(SMALL),
    "table": Case("patients.csv --label diagnosis --epsilon 1 --shards 2", peers=240),
    "masked-counts": Case(f"{SMALL} --set mechanism.kind=masked_counts"),
    "late-learner": Case(SMALL, fault="late"),
    "no-peers": Case(f"{SMALL} --set exchange.deadlines.join=10", fault="alone"),
    **{
        f"{fault}-{name}": Case(PATIENT, fault=fault, victim=job)
        for fault in ("delete", "drain", "kill")
        for name, job in (("shard", PEERS), ("learner", LEARNER))
    },
    "end-waiting": Case(SMALL, fault="end"),
    "delete-shard-without-claim": Case(f"{PATIENT} --set exchange.adversary=curious", fault="leave", claim=False),
    "drain-six-shards": Case(PATIENT.replace("--shards 2", "--shards 8"), fault="drain", victim=PEERS, pods=6),
}


def run(*command: str | Path, **options: Any) -> str:
    """Returns the output of a command that must succeed."""
    done = subprocess.run(command, capture_output=True, text=True, check=False, **options)
    assert not done.returncode, f"{shlex.join(map(str, command))}: {(done.stderr or done.stdout)[-1000:]}"
    return done.stdout


def wait_until(condition: Callable[[], object], what: str) -> None:
    """Returns when the condition holds."""
    end = time.monotonic() + PATIENCE_SECONDS
    while not condition():
        assert time.monotonic() < end, f"waited in vain until {what}"
        time.sleep(2.0)


@contextmanager
def started(verb: str, directory: Path) -> Iterator[None]:
    """Runs a cluster (``up``) or a Docker engine (``docker``) inside the block."""
    try:
        run(LOCAL_CLUSTER, verb, directory)
        yield
    finally:
        run(LOCAL_CLUSTER, "down", directory)


def build_image(scratch: Path) -> Path:
    """Builds the images on a new base, and returns their archive."""
    engine, archive = scratch / "docker", scratch / "image.tar"
    environment = {**os.environ, "DOCKER_HOST": f"unix://{engine}/docker.sock", "PYTHON": sys.executable}
    with started("docker", engine):
        run(SCRIPTS / "make-base", "base", env=environment)
        run(SCRIPTS / "build-image", "base", env=environment)
        run("docker", "tag", "p2p-labeldp", IMAGE, env=environment)
        run("docker", "tag", "p2p-labeldp-shard", SHARD_IMAGE, env=environment)
        run("docker", "save", "--output", archive, IMAGE, SHARD_IMAGE, env=environment)
    return archive


def write_table(file: Path) -> None:
    """Writes a table of 300 patients whose diagnosis follows from their features, with a few exceptions."""
    rng = random.Random(0)
    lines = ["age,pressure,ward,diagnosis"]
    for _ in range(300):
        ill = rng.random() < 0.5
        age, pressure = rng.gauss(45 + 20 * ill, 8), rng.gauss(120 + 25 * ill, 10)
        lines.append(f"{age:.0f},{pressure:.1f},{rng.choice(['east', 'west'])},{'ill' if ill else 'well'}")
    file.write_text("\n".join(lines) + "\n")


def releases(state: Path) -> list[str]:
    """Returns the peer's id once for each release of its label, as a flipped label or in a masked sum."""
    with closing(sqlite3.connect(state)) as database:
        return [state.stem for _ in database.execute("SELECT 1 FROM releases UNION ALL SELECT 1 FROM sums")]


class Round:
    """One case, in its own namespace and folder."""

    def __init__(self, name: str, *, cluster: Path, folder: Path) -> None:
        self.name, self.case, self.cluster, self.folder = name, CASES[name], cluster, folder
        self.printed: dict[str, list[str]] = {}
        self.found: list[Event] = []
        self.delay = 0.0

    def inside(self, *command: str) -> str:
        """Runs a command on the node."""
        return run(LOCAL_CLUSTER, "in", self.cluster, *command, cwd=self.folder)

    def kubectl(self, *arguments: str) -> str:
        """Runs kubectl in the namespace."""
        return self.inside("kubectl", "--namespace", self.name, *arguments)

    def get(self, *what: str) -> Any:
        """Returns objects of the namespace."""
        return json.loads(self.kubectl("get", *what, "--output", "json"))

    def ours(self, *arguments: str) -> str:
        """Runs a command of the package."""
        environment = {**os.environ, "XDG_STATE_HOME": str(self.folder / "state")}
        return run(sys.executable, "-m", "p2p_labeldp", *arguments, cwd=self.folder, env=environment)

    def follow(self, *purposes: str) -> None:
        """Runs the commands that ``deploy`` printed for these purposes."""
        for purpose in purposes:
            words = self.printed[purpose]
            if words[0] == "kubectl":
                self.kubectl(*words[1:])
            else:
                self.ours(*words[-3 if purpose == "predict" else -2 :])

    def deploy(self) -> None:
        """Writes the files and creates the namespace."""
        self.folder.mkdir()
        write_table(self.folder / "patients.csv")
        options = f"{self.case.arguments} --image {IMAGE} --shard-image {SHARD_IMAGE} --out round"
        options += " --storage-class local" * self.case.claim
        for line in self.ours("deploy", "k8s", *options.split()).splitlines()[1:]:
            purpose, _, command = line.removeprefix("to ").partition(":")
            self.printed[purpose] = shlex.split(command)
        self.kubectl("create", "namespace", self.name)
        self.kubectl("label", "namespace", self.name, "pod-security.kubernetes.io/enforce=restricted")

    def log(self, job: str) -> list[dict[str, Any]]:
        """Returns the JSON lines of the Job's pods that still exist."""
        files = (self.cluster / "private/var/log/pods").glob(f"{self.name}_{job}-*/*/*.log")
        texts = (line.split(" ", 3)[-1] for file in files for line in file.read_text().split("\n")[:-1])
        return [json.loads(text) for text in texts if text.startswith("{") and text.endswith("}")]

    def logged(self, event: str) -> int:
        """Returns the number of peers that have logged an event."""
        return len({line["peer"] for line in self.log(PEERS) if line.get("event") == event})

    def read_states(self, read: Callable[[Path], list[Any]], shards: str = "shard-*") -> list[Any]:
        """Reads a copy of each peer's state file."""
        volume = self.cluster / "volumes" / self.get("persistentvolumeclaim", PEERS)["spec"]["volumeName"]
        with tempfile.TemporaryDirectory() as copy:
            for file in volume.glob(f"{shards}/*.state*"):
                shutil.copy(file, copy)
            return [found for file in Path(copy).glob("*.state") for found in read(file)]

    def inflict(self) -> None:
        """Ends the victim's first pods when peers have begun to accept their rosters, and waits for the new ones."""
        wait_until(lambda: self.logged("committed"), "a peer had its roster")
        selector = f"app={self.case.victim}"
        before = self.get("pods", "--selector", selector)["items"]
        pods, began = [one["metadata"]["name"] for one in before[: self.case.pods]], time.monotonic()
        if self.case.fault == "delete":
            self.kubectl("delete", "pod", *pods)
        elif self.case.fault == "drain":  # of these pods alone: the other cases share the node
            self.kubectl("label", "pod", *pods, f"drain={self.name}")
            self.kubectl("drain", "node", "--delete-emptydir-data", f"--pod-selector=drain={self.name}")
            self.kubectl("uncordon", "node")
        else:
            container = before[0]["status"]["containerStatuses"][0]["containerID"].removeprefix("containerd://")
            self.inside("ctr", "--namespace", "k8s.io", "task", "kill", "--signal", "9", container)
        if self.case.victim == PEERS:
            self.found += self.read_states(on_disk, f"shard-[0-{self.case.pods - 1}]")
        known = {one["metadata"]["name"] for one in before}

        def new_pods() -> set[str]:
            return {one["metadata"]["name"] for one in self.get("pods", "--selector", selector)["items"]} - known

        wait_until(lambda: len(new_pods()) >= self.case.pods, "the new pods were there")
        self.delay = time.monotonic() - began
        assert self.case.pods == 1 or self.delay < NEW_POD_SECONDS, f"the new pods came after {self.delay:.0f} s"
        wait_until(lambda: self.logged("took") or self.ended(LEARNER), "a peer had its pool")
        self.found += self.read_states(on_disk)  # after the round, the peers erase their logs

    def end_by_hand(self) -> str:
        """Ends a round whose peers never come, with the command that the learner prints."""
        pattern = "to end it early, run `kubectl (.*?)`"
        wait_until(lambda: re.search(pattern, self.said(LEARNER)), "the learner named the command")
        with suppress(AssertionError):  # the container can end before the command does
            self.kubectl(*shlex.split(re.findall(pattern, self.said(LEARNER))[0]))
        wait_until(lambda: "the round is over; reports" in self.said(LEARNER), "the round was over")
        wait_until(lambda: self.ended(LEARNER), "the learner's Job ended")
        return "the printed command ended the round"

    def delete_for_good(self) -> str:
        """Deletes a pod whose state ends with it. Its peers must leave, and no pod may come without their ledgers."""
        wait_until(lambda: self.logged("committed") == self.case.peers, "all peers had their roster")
        pods = {one["metadata"]["name"] for one in self.get("pods", "--selector", f"app={PEERS}")["items"]}
        self.kubectl("delete", "pod", min(pods))
        wait_until(lambda: self.ended(PEERS) and self.ended(LEARNER), "both Jobs ended")
        assert self.ended(PEERS) == {"Complete"}, "the peers' Job"
        assert not self.get("job", PEERS)["status"].get("failed"), "the deleted pod was replaced"
        return "its peers left, and it was not replaced"

    def said(self, job: str) -> str:
        """Returns the texts in the log of a Job's pods."""
        return "\n".join(str(value) for line in self.log(job) for value in line.values())

    def ended(self, job: str) -> set[str]:
        """Returns ``Complete`` or ``Failed``, once the Job has ended."""
        return {one["type"] for one in self.get("job", job)["status"].get("conditions", [])} & {"Complete", "Failed"}

    def play(self) -> str:
        """Runs and checks the case, and returns a line about it."""
        self.deploy()
        began = time.monotonic()
        if self.case.fault == "late":
            self.kubectl("create", "-f", "round/peers.yaml")
            wait_until(lambda: self.logged("listening") == self.case.peers, "all peers listened")
            time.sleep(LATE_SECONDS)
        if self.case.fault in ("late", "alone", "end"):
            self.kubectl("create", "-f", "round/learner.yaml")
        else:
            self.follow("start the round")
        if self.case.fault in ("end", "leave"):
            said = self.end_by_hand() if self.case.fault == "end" else self.delete_for_good()
            self.follow("clean up")
            return said
        if self.case.victim is not None:
            self.inflict()
        wait_until(lambda: self.ended(LEARNER), "the learner's Job ended")
        seconds = time.monotonic() - began
        assert self.ended(LEARNER) == {"Failed" if self.case.fault == "alone" else "Complete"}, "the learner's Job"
        said = "no reports, and the Job failed" if self.case.fault == "alone" else self.check()
        self.follow("clean up")
        assert not self.get("jobs,persistentvolumeclaims,secrets,services")["items"], "the clean-up left objects"
        return f"{said}, after {seconds:.0f} s" + f"; new pods after {self.delay:.0f} s" * bool(self.delay)

    def check(self) -> str:
        """Fetches and checks the result of a round that must have all reports."""
        self.follow("wait for its end", "mount the result", "wait for that pod", "fetch the result", "check it")
        self.follow("predict" if "predict" in self.printed else "write a page")
        wait_until(lambda: self.ended(PEERS), "the peers' Job ended")
        assert self.ended(PEERS) == {"Complete"}, "the peers' Job"
        result, peers = self.folder / "round-result", self.case.peers
        assert json.loads((result / "result.json").read_text())["outcomes"] == {"reported": peers}
        outcomes: dict[str, list[dict[str, str]]] = {}
        for line in self.log(PEERS):
            if "event" not in line and "outcome" in line:
                outcomes.setdefault(line["peer"], []).append(line)
        assert [[line["outcome"] for line in said] for said in outcomes.values()] == [["reported"]] * peers, "outcomes"
        assert sorted(self.read_states(releases)) == sorted(outcomes), "each label must be released once"
        if self.found:  # only a case with a victim has them, and that is always one of resampling
            learnt = [events.decode(line) for line in (result / "facts.jsonl").read_bytes().splitlines()]
            found = [*self.found, *self.read_states(on_disk)]
            files = (file for secret in self.get("secrets")["items"] for file in secret["data"].items())
            shards = [base64.b64decode(text) for name, text in files if name.startswith("shard-")]
            check(outcomes.values(), [*found, *selections(shards, found, learnt)], learnt)
        return f"{peers} reported, each label released once"


def main() -> int:
    """Runs the cases, and returns 1 if one failed. The cluster's logs then stay."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("cases", nargs="*", metavar="CASE", help=f"default: {', '.join(CASES)}")
    parser.add_argument("--image", type=Path, metavar="FILE", help=f"from `docker save {IMAGE} {SHARD_IMAGE}`")
    given = parser.parse_args()
    if unknown := set(given.cases) - set(CASES):
        parser.error(f"{', '.join(unknown)} given; the cases are {', '.join(CASES)}")
    if status := subprocess.run([LOCAL_CLUSTER, "check"], check=False).returncode:
        return status
    if given.image is None and shutil.which("debootstrap") is None:
        parser.exit(77, "missing: debootstrap, from Debian, to make a base image\n")
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    scratch = Path(tempfile.mkdtemp(prefix="p2p-cluster-"))
    cluster = scratch / "cluster"

    def passes(name: str) -> bool:
        try:
            print(f"{name}: {Round(name, cluster=cluster, folder=scratch / name).play()}", flush=True)
        except AssertionError as exc:
            print(f"{name}: FAILED: {str(exc)[:1200]}", flush=True)
            # Its pod would keep a share of the cores, and new pods of other cases would have to wait.
            run(LOCAL_CLUSTER, "in", cluster, "kubectl", "-n", name, "delete", "--ignore-not-found", "pod", READER)
            return False
        return True

    archive = given.image or build_image(scratch)
    names = given.cases or list(CASES)
    with ThreadPoolExecutor(AT_ONCE) as pool, started("up", cluster):
        run(LOCAL_CLUSTER, "in", cluster, "ctr", "--namespace", "k8s.io", "images", "import", archive)
        passed = list(pool.map(passes, [name for name in names if CASES[name].victim is None]))
        passed += pool.map(passes, [name for name in names if CASES[name].victim is not None and CASES[name].pods == 1])
        passed += map(passes, [name for name in names if CASES[name].pods > 1])  # its pods request half of the cores
    if not all(passed):
        print(f"the files and logs are in {scratch}")
        return 1
    shutil.rmtree(scratch)
    return 0


if __name__ == "__main__":
    sys.exit(main())
