"""A round in its own namespace of a local cluster, with the commands that ``deploy k8s`` prints, and its checks."""

import json
import os
import re
import shutil
import sqlite3
import subprocess
import sys
import tempfile
import threading
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager, suppress
from itertools import groupby
from pathlib import Path
from typing import Any

import yaml

from p2p_labeldp import events
from p2p_labeldp.deployment.kubernetes import LEARNER
from p2p_labeldp.events import Event
from support.commands.printed_output import numbered_commands
from support.soak.containers import check, on_disk, releases, selections, wait_until
from support.soak.local_cluster import NODES, Cluster, Pod, run

WATCH_SECONDS = 0.25  # between two looks at the nodes; a container needs longer than that to start
STEPS = (
    *("start the round", "follow its log", "wait for its end", "mount the result", "wait for that pod"),
    *("fetch the result", "check it", "use it", "clean up"),
)
"""The commands that ``deploy k8s`` prints after those for the images."""


def _job_of(secret_or_claim: dict[str, Any]) -> str:
    return str(secret_or_claim["metadata"]["name"].rpartition("-")[0])


class Round:
    """A round of labels. Its namespace has the name of its ``folder``."""

    def __init__(self, cluster: Cluster, folder: Path) -> None:
        self.cluster, self.folder, self.name = cluster, folder, folder.name
        self.pods: list[Pod] = []
        """All pods that have started, in their order, including deleted ones."""
        self.secrets: dict[str, str] = {}
        """The secret file of each Job."""
        self._printed: dict[str, list[str]] = {}
        self._label = ""  # of this deployment's objects
        self._stored: list[Event] = []
        self._is_cleaned_up = False

    # -- commands ------------------------------------------------------------------------------------------------------

    def kubectl(self, *arguments: str) -> str:
        """Runs kubectl in the namespace."""
        return self.cluster.command("in", "hub", "kubectl", "--namespace", self.name, *arguments, cwd=self.folder)

    def get(self, *what: str) -> Any:
        """Returns objects of the namespace."""
        return json.loads(self.kubectl("get", *what, "--output", "json"))

    def deploy(self, arguments: str) -> None:
        """Writes the files with these arguments of ``deploy k8s``, and creates the namespace."""
        (self.folder / "logs").mkdir(parents=True)
        self.write_files(arguments)
        self.kubectl("create", "namespace", self.name)
        self.kubectl("label", "namespace", self.name, "pod-security.kubernetes.io/enforce=restricted")

    def write_files(self, arguments: str) -> None:
        """Writes a deployment in place of any earlier one, and remembers its commands and secrets."""
        shutil.rmtree(self.folder / "round", ignore_errors=True)
        answer = self._ours("deploy", "k8s", *arguments.split(), "--out", "round")
        self._printed = dict(zip(STEPS, numbered_commands(answer)[-len(STEPS) :], strict=True))
        self._printed["undo a failed start"] = answer.splitlines()[-1].split()
        for file in ("peers.yaml", "learner.yaml"):
            for one in yaml.safe_load_all((self.folder / "round" / file).read_text()):
                if one["kind"] == "Secret":
                    self.secrets[_job_of(one)] = "".join(one["stringData"].values())
                    self._label = f"round={one['metadata']['labels']['round']}"

    def follow(self, *purposes: str) -> None:
        """Runs the commands that ``deploy`` printed for these purposes."""
        for purpose in purposes:
            for is_operator, words in groupby(self._printed[purpose], key=lambda word: word == "&&"):
                if not is_operator:
                    self._run_printed(list(words))

    def _run_printed(self, words: list[str]) -> None:
        if words[0] == "kubectl":
            self.kubectl(*words[1:])
        elif words[0] == "rm":
            run(*words, cwd=self.folder)
        else:
            self._ours(*words[-3 if "predict" in words else -2 :])

    def clean_up(self) -> None:
        """Runs the printed commands that must delete all but the claims, and then deletes those too."""
        if self._is_cleaned_up:
            return
        self._is_cleaned_up = True
        claims = len(self.get("persistentvolumeclaims")["items"])
        self.follow("clean up")
        assert not self.get("jobs,secrets,services,configmaps", "-l", "part-of")["items"], "the clean-up left objects"
        assert len(self.get("persistentvolumeclaims")["items"]) == claims, "the clean-up deleted a claim"
        self.kubectl("delete", "pvc", "-l", "part-of=p2p-round")
        assert not self.get("jobs,persistentvolumeclaims,secrets,services")["items"], "objects are left"

    def _ours(self, *arguments: str) -> str:
        environment = {**os.environ, "XDG_STATE_HOME": str(self.folder / "state")}
        return run(sys.executable, "-m", "p2p_labeldp", *arguments, cwd=self.folder, env=environment)

    # -- what the round does -------------------------------------------------------------------------------------------

    @property
    def shards(self) -> list[str]:
        """The Jobs of the peers."""
        return [job for job in self.secrets if job != LEARNER]

    @property
    def peers(self) -> int:
        """The number of peers."""
        return sum(len(json.loads(self.secrets[job])["peers"]) for job in self.shards)

    @contextmanager
    def watched(self) -> Iterator[None]:
        """Records the pods and keeps their logs during the block, which fails if two pods of a Job ran at once."""
        over = threading.Event()
        with ThreadPoolExecutor(1) as beside:
            watching = beside.submit(self._watch, over)
            try:
                yield
            finally:
                over.set()
                watching.result()

    def _watch(self, over: threading.Event) -> None:
        while not over.wait(WATCH_SECONDS):
            for pod in self.cluster.pods(self.name):
                if pod.job in self.secrets and pod not in self.pods:
                    with suppress(FileNotFoundError):
                        self._log_of(pod).hardlink_to(pod.log)
                        self.pods.append(pod)
            for job in self.secrets:
                pods = [pod for pod in self.pods if pod.job == job]
                if len(pods) > 1:
                    # The newest is looked at first. An older one that still runs after that has run beside it.
                    running = [pod.name for pod in reversed(pods) if self.cluster.process_of(pod)]
                    assert len(running) <= 1, f"{' and '.join(running)} ran with the same keys"

    def _log_of(self, pod: Pod) -> Path:
        return self.folder / "logs" / pod.name

    def log(self, jobs: Iterable[str]) -> list[dict[str, Any]]:
        """Returns the JSON lines of all pods of these Jobs."""
        files = [self._log_of(pod) for job in jobs for pod in self.pods if pod.job == job]
        texts = (line.split(" ", 3)[-1] for file in files for line in file.read_text().split("\n")[:-1])
        return [json.loads(text) for text in texts if text.startswith("{") and text.endswith("}")]

    def logged(self, event: str, jobs: Iterable[str]) -> int:
        """Returns the number of parties in these Jobs that have logged an event."""
        return len({line["peer"] for line in self.log(jobs) if line.get("event") == event})

    def learner_said(self) -> str:
        """Returns the texts in the learner's log."""
        return "\n".join(str(value) for line in self.log([LEARNER]) for value in line.values())

    def announcements(self) -> list[str]:
        """Returns the lines in which the learner has said what its waiting clusters will do."""
        return [line for line in self.learner_said().splitlines() if "go on without the missing members" in line]

    def has_begun(self, shards: Iterable[str]) -> bool:
        """Whether the exchange has begun for a peer of these shards."""
        return self.logged("committed", shards) > 0

    def is_ending(self) -> bool:
        """Whether the exchange is over for any peer."""
        return self.logged("took", self.shards) > 0

    def wait_for_end(self, jobs: Iterable[str], *, expected: str = "Complete") -> None:
        """Waits until these Jobs have ended, and checks how."""
        for job in jobs:
            wait_until(lambda job=job: self._end_of(job), f"the Job {job} ended", pause=5.0)
            assert self._end_of(job) == {expected}, f"the Job {job} is not {expected}"

    def _end_of(self, job: str) -> set[str]:
        return {one["type"] for one in self.get("job", job)["status"].get("conditions", [])} & {"Complete", "Failed"}

    # -- checks --------------------------------------------------------------------------------------------------------

    def check_secrets(self) -> None:
        """Checks that each node has exactly the keys of its own pods, while they all run."""
        job_of = {peer["key"]: job for job in self.shards for peer in json.loads(self.secrets[job])["peers"]}
        job_of[self.secrets[LEARNER].strip()] = LEARNER
        for node in NODES:
            held = {job_of[key] for key in self.cluster.held_by(node, job_of)}
            own = {pod.job for pod in self.pods if pod.node == node}
            assert held == own, f"{node} runs {sorted(own)}, and has the keys of {sorted(held)}"

    def remember_states(self, shards: Iterable[str]) -> None:
        """Reads the state files of paused shards, so that ``check_result`` notices if their peers forget anything."""
        self._stored += self._read_states(on_disk, shards)

    def check_result(self, *, least_share: float) -> str:
        """Fetches and checks the result, in which this share of the peers must have reported. Returns a line."""
        result = self.fetch_result()
        self.wait_for_end(self.shards)
        outcomes = self._outcomes()
        assert len(outcomes) == self.peers, f"{len(outcomes)} of {self.peers} peers have an outcome"
        reported = {peer for peer, said in outcomes.items() if said["outcome"] == "reported"}
        reports = json.loads((result / "result.json").read_text())["outcomes"]["reported"]
        line = f"{reports} of {self.peers} reported, and {len(reported)} have a receipt"
        assert min(reports, len(reported)) >= least_share * self.peers, line
        released = self._read_states(releases, self.shards)
        assert len(released) == len(set(released)), "a label was released twice"
        assert reported <= set(released), "a peer has no record of its release"
        if self._stored:  # only after a fault, and those rounds use resampling
            learnt = [events.decode(line) for line in (result / "facts.jsonl").read_bytes().splitlines()]
            found = [*self._stored, *self._read_states(on_disk, self.shards)]
            found += selections((self.secrets[job].encode() for job in self.shards), found, learnt)
            check(([said] for said in outcomes.values()), found, learnt)
        return line

    def fetch_result(self) -> Path:
        """Waits for the learner's success, and returns the folder to which the printed commands have copied it."""
        self.wait_for_end([LEARNER])  # the printed command would wait for a day
        self.follow("follow its log", "wait for its end", "mount the result", "wait for that pod", "fetch the result")
        self.follow("check it", "use it")
        return self.result

    @property
    def result(self) -> Path:
        """The folder to which the printed command copies the result."""
        return self.folder / self._printed["fetch the result"][-1]

    def _outcomes(self) -> dict[str, dict[str, str]]:
        """Returns the outcome of each peer. A new pod prints it again, and it must then be the same."""
        found: dict[str, dict[str, str]] = {}
        for said in self.log(self.shards):
            if "outcome" in said and "event" not in said:
                assert found.setdefault(said["peer"], said) == said, f"a peer has two outcomes: {said}"
        return found

    def _read_states(self, read: Callable[[Path], list[Any]], shards: Iterable[str]) -> list[Any]:
        claims = self.get("persistentvolumeclaims", "-l", self._label)["items"]
        volume_of = {_job_of(claim): claim["spec"]["volumeName"] for claim in claims}
        with tempfile.TemporaryDirectory() as copy:
            for shard in shards:
                for file in (self.cluster.directory / "volumes" / volume_of[shard]).glob("*.state*"):
                    shutil.copy(file, copy)
            return [found for file in Path(copy).glob("*.state") for found in read(file)]


class AdvisedRound(Round):
    """A round with the tolerated loss that ``deploy`` names for three nodes."""

    def deploy(self, arguments: str) -> None:
        with tempfile.TemporaryDirectory() as trial:
            command = [sys.executable, "-m", "p2p_labeldp", "deploy", "k8s", *arguments.split(), "--out", trial]
            notes = subprocess.run(command, capture_output=True, text=True, check=True).stderr
        (advice,) = re.findall(r"3 nodes are enough with (--set \S+)", notes)
        super().deploy(f"{arguments} {advice}")


def _contributions(state: Path) -> list[tuple[str, int, float]]:
    """Returns the peer's id, the round and the time of each entry in its ledger of private updates."""
    with closing(sqlite3.connect(state)) as database:
        return [(state.stem, *row) for row in database.execute("SELECT round, at FROM contributions")]


class UpdatesRun(Round):
    """A run of private updates. Its exchange is the time from its second round to its last."""

    def __init__(self, cluster: Cluster, folder: Path) -> None:
        super().__init__(cluster, folder)
        self._spent: set[tuple[str, int, float]] = set()

    def has_begun(self, shards: Iterable[str]) -> bool:
        return any(line.get("event") == "contributed" and line["round"] > 1 for line in self.log(shards))

    def is_ending(self) -> bool:
        return self.logged("ended", self.shards) > 0

    def remember_states(self, shards: Iterable[str]) -> None:
        self._spent.update(self._read_states(_contributions, shards))

    def check_result(self, *, least_share: float) -> str:
        result = json.loads((self.fetch_result() / "result.json").read_text())
        assert result["complete"], f"the run ended after {result['rounds']} rounds"
        last = [line for line in self.log([LEARNER]) if line.get("event") == "averaged"][-1]
        line = f"all {result['rounds']} rounds finished, the last with {last['answers']} of {self.peers} answers"
        assert last["answers"] >= least_share * self.peers, line
        self.wait_for_end(self.shards)
        assert self._spent, "no peer had spent anything before the fault"
        assert self._spent <= set(self._read_states(_contributions, self.shards)), "a ledger has lost an entry"
        return line
