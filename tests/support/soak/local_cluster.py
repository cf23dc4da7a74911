"""Starts and controls the hosts of the script ``local-cluster``, and looks into them from outside.

What a kubelet does is read from its files and control groups, not from the control plane. That is still possible while
a node is cut off, and it shows what really runs there.
"""

import shlex
import subprocess
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

SCRIPT = Path(__file__).with_name("local-cluster")
NODES = ("node1", "node2", "node3")


def run(*command: str | Path, **options: Any) -> str:
    """Returns the output of a command that must succeed."""
    done = subprocess.run(command, capture_output=True, text=True, check=False, **options)
    assert not done.returncode, f"{shlex.join(map(str, command))}: {(done.stderr or done.stdout)[-1000:]}"
    return done.stdout


@contextmanager
def started(verb: str, directory: Path) -> Iterator[None]:
    """Runs a cluster (``up``) or a Docker engine (``docker``) inside the block."""
    try:
        run(SCRIPT, verb, directory)
        yield
    finally:
        run(SCRIPT, "down", directory)


@dataclass(frozen=True, slots=True, kw_only=True)
class Pod:
    """A pod that a kubelet has started. ``log`` is the output of its only container."""

    name: str
    uid: str
    node: str
    log: Path

    @property
    def job(self) -> str:
        """The name of its Job."""
        return self.name.rpartition("-")[0]


@dataclass(frozen=True, slots=True)
class Cluster:
    """A running cluster, with its data in ``directory``."""

    directory: Path

    def command(self, verb: str, *arguments: str | Path, cwd: Path | None = None) -> str:
        """Runs a command of the script."""
        return run(SCRIPT, verb, self.directory, *arguments, cwd=cwd)

    def pods(self, namespace: str) -> list[Pod]:
        """Returns the pods that the nodes have, including ended ones that were not deleted."""
        found = []
        with suppress(FileNotFoundError):  # a kubelet removes the folder of a deleted pod at any time
            for log in self.directory.glob(f"node*/var/log/pods/{namespace}_*/*/0.log"):
                _, name, uid = log.parents[1].name.split("_")
                found.append(Pod(name=name, uid=uid, node=log.relative_to(self.directory).parts[0], log=log))
        return found

    def process_of(self, pod: Pod) -> int | None:
        """Returns the id of the pod's learner or shard on this computer, or None if that does not run."""
        groups = (self.directory / "hub/groups").read_text().split()
        hub = next(Path(group) for group in groups if group.startswith("/sys/fs/cgroup/pids/"))
        with suppress(OSError):  # the process or its control group has just ended
            for members in hub.glob(f"{pod.node}-*/kubepods/burstable/pod{pod.uid}/*/cgroup.procs"):
                for process in members.read_text().split():
                    if b"/p2p-labeldp\0" in Path(f"/proc/{process}/cmdline").read_bytes():
                        return int(process)
        return None

    def held_by(self, node: str, texts: Iterable[str]) -> set[str]:
        """Returns those texts that occur in any file of the node's pods, such as their mounted Secrets."""
        patterns = [f"--regexp={text}" for text in texts]
        search = ["grep", "--recursive", "--text", "--fixed-strings", "--only-matching", "--no-filename", *patterns]
        command = [SCRIPT, "in", self.directory, node, *search, "/var/lib/kubelet/pods"]
        # The status says little, because files of other rounds disappear during the search.
        return set(subprocess.run(command, capture_output=True, text=True, check=False).stdout.split())
