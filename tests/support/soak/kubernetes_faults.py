"""What happens to the pods and nodes of a round in Kubernetes, and to which of them.

The exchange of a small round takes seconds, and Kubernetes needs longer than that to drain a node or to give up on a
probe. So the victims are paused with SIGSTOP as soon as the exchange has begun, which makes the round wait for them.
They continue at the moment at which the fault reaches them, so they meet it as running processes.
"""

import os
import re
import signal
import time
from collections import Counter
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from pathlib import Path

from p2p_labeldp.deployment.kubernetes import LEARNER
from support.soak.containers import wait_until
from support.soak.kubernetes_round import Round
from support.soak.local_cluster import Pod

DRAINED_SECONDS = 60  # twice as long as a cluster waits for members that it can do without
CUT_SECONDS = 360
DEFAULT_TOLERATION_SECONDS = 300  # after which Kubernetes evicts an ordinary pod from an unreachable node
UNREACHABLE = "node.kubernetes.io/unreachable"
OUT_OF_SERVICE = "node.kubernetes.io/out-of-service=nodeshutdown:NoExecute"

Choice = Callable[[list[Pod]], list[Pod]]
"""Picks the victims among all pods of a round."""


def the_learner(pods: list[Pod]) -> list[Pod]:
    """Picks the learner's pod."""
    return [pod for pod in pods if pod.job == LEARNER]


def one_shard(pods: list[Pod]) -> list[Pod]:
    """Picks a single shard. If that is one of eight, the round could go on without it."""
    return [pod for pod in pods if pod.job != LEARNER][:1]


def the_learners_node(pods: list[Pod]) -> list[Pod]:
    """Picks the learner, and the shards beside it."""
    (learner,) = the_learner(pods)
    return [pod for pod in pods if pod.node == learner.node]


def another_node(pods: list[Pod]) -> list[Pod]:
    """Picks the shards of the fullest node that the learner is not on."""
    (learner,) = the_learner(pods)
    ((node, _),) = Counter(pod.node for pod in pods if pod.node != learner.node).most_common(1)
    return [pod for pod in pods if pod.node == node]


class Victims:
    """Pods of a round, with the faults that can happen to them. Each fault fails if it has missed the exchange."""

    def __init__(self, round_: Round, pods: list[Pod]) -> None:
        self._round, self._pods = round_, pods
        self._shards = [pod.job for pod in pods if pod.job != LEARNER]

    def __str__(self) -> str:
        shards = [f"{len(self._shards)} of {len(self._round.shards)} shards"] if self._shards else []
        return " and ".join(["the learner"] * len(the_learner(self._pods)) + shards)

    def pause_in_the_exchange(self) -> None:
        """Waits until the exchange has begun for them, or for any peer if the learner is the only victim."""
        shards = self._shards or self._round.shards
        wait_until(lambda: self._round.has_begun(shards), "the exchange began", pause=0.05)
        self._signal(signal.SIGSTOP, self._pods)
        self._round.remember_states(self._shards)

    def kill(self) -> None:
        """Ends their processes without a warning."""
        self._signal(signal.SIGKILL, self._pods)
        self._check_moment()
        self._wait_for_successors()

    def delete(self) -> None:
        """Deletes the pods."""
        self._round.kubectl("delete", "pod", "--wait=false", *(pod.name for pod in self._pods))
        self._resume_when_terminated()
        self._wait_for_successors()

    def fail_probe(self) -> None:
        """Leaves them paused until the kubelet ends them, because their liveness probes have failed."""
        self._resume_when_terminated()
        for pod in self._pods:
            told = self._round.get("events", "--field-selector", f"involvedObject.name={pod.name}")["items"]
            assert any(one["message"].startswith("Liveness probe") for one in told), f"no probe of {pod.name} failed"
        self._wait_for_successors()

    def drain(self) -> None:
        """Drains their node for a minute. Their volumes are on that node, so their successors have to wait for it."""
        (node,) = {pod.node for pod in self._pods}
        try:
            with ThreadPoolExecutor(1) as beside:
                draining = beside.submit(self._round.kubectl, "drain", node, "--delete-emptydir-data", "--timeout=5m")
                self._resume_when_terminated()
                draining.result()
            time.sleep(DRAINED_SECONDS)
        finally:
            self._round.kubectl("uncordon", node)
        self._wait_for_successors()

    def cut(self) -> None:
        """Cuts their node off for six minutes, and in any case for so long that it would lose ordinary pods."""
        (node,) = {pod.node for pod in self._pods}
        self._round.cluster.command("cut", node)
        end = time.monotonic() + CUT_SECONDS
        try:
            self._signal(signal.SIGCONT, self._pods)
            wait_until(lambda: (UNREACHABLE, "NoExecute") in self._taints(node), "the node counted as unreachable")
            time.sleep(max(end - time.monotonic(), DEFAULT_TOLERATION_SECONDS + 10))
            self._check_moment()
            evicted = [pod for pod in self._round.get("pods")["items"] if "deletionTimestamp" in pod["metadata"]]
            assert not evicted, f"{len(evicted)} pods were evicted"
        finally:
            self._round.cluster.command("mend", node)
        wait_until(lambda: not self._taints(node), "the node was back")

    @contextmanager
    def lost(self) -> Iterator[None]:
        """Switches their node off for the block, and taints it as the manual says. Their volumes are lost with it."""
        (node,) = {pod.node for pod in self._pods}
        self._round.cluster.command("cut", node)
        try:
            self._signal(signal.SIGKILL, self._pods)
            self._check_moment()
            wait_until(lambda: (UNREACHABLE, "NoExecute") in self._taints(node), "the node counted as unreachable")
            self._round.kubectl("taint", "node", node, OUT_OF_SERVICE)
            yield
        finally:
            with suppress(AssertionError):  # it may have failed before the taint
                self._round.kubectl("taint", "node", node, f"{OUT_OF_SERVICE}-")
            self._round.cluster.command("mend", node)
            wait_until(lambda: not self._taints(node), "the node was back")

    def _signal(self, number: signal.Signals, pods: list[Pod]) -> None:
        for pod in pods:
            process = self._round.cluster.process_of(pod)
            assert process is not None, f"{pod.name} has ended before its fault"
            os.kill(process, number)

    def _resume_when_terminated(self) -> None:
        """Lets each pod continue as soon as the kubelet has sent it SIGTERM."""
        paused = list(self._pods)

        def all_resumed() -> bool:
            for pod in list(filter(self._is_terminated, paused)):
                if len(paused) == len(self._pods):
                    self._check_moment()
                self._signal(signal.SIGCONT, [pod])
                paused.remove(pod)
            return not paused

        wait_until(all_resumed, "the kubelet ended the pods", pause=0.25)

    def _is_terminated(self, pod: Pod) -> bool:
        """Whether SIGTERM waits for the paused process."""
        with suppress(FileNotFoundError):
            status = Path(f"/proc/{self._round.cluster.process_of(pod)}/status").read_text()
            (pending,) = re.findall(r"ShdPnd:\s*(\w+)", status)
            return bool(int(pending, 16) & (1 << (signal.SIGTERM - 1)))
        raise AssertionError(f"{pod.name} has ended without SIGTERM")

    def _check_moment(self) -> None:
        assert not self._round.is_ending(), "the fault came after the exchange"

    def _wait_for_successors(self) -> None:
        jobs = {pod.job for pod in self._pods}
        wait_until(lambda: jobs <= {pod.job for pod in self._round.pods if pod not in self._pods}, "new pods ran")

    def _taints(self, node: str) -> set[tuple[str, str]]:
        return {(taint["key"], taint["effect"]) for taint in self._round.get("node", node)["spec"].get("taints", [])}
