"""Runs a user's nodes in a deterministic simulation, injects crashes and restarts, and calls a watcher."""

import copy
import math
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from types import MappingProxyType
from typing import Any

from p2p_labeldp.config.conditions import Conditions
from p2p_labeldp.engines.link_faults import faults_of
from p2p_labeldp.optional.nodes.node import DurableNodeState, Node, NodeGroup, NodeMachine
from p2p_labeldp.randomness import Stream, node_generator
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.codec import Message
from p2p_labeldp.runtime.garbage_collection import rare_collections
from p2p_labeldp.runtime.virtual.faults import Down, Duplication, NodeFault, Stop
from p2p_labeldp.runtime.virtual.network import VirtualNetwork

type Watch = Callable[[Mapping[int, Any], float], object]

NETWORK, LEAVING, DRAWN_FAULTS = range(3)  # the generators of a seed in ``Stream.FAULTS``
_YOUNG_OBJECTS_A_NODE = 20


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeRun:
    """The checked arguments of ``run_nodes``."""

    node: type[Node]
    values: Sequence[Any]
    seconds: float
    seed: int
    neighbours: list[list[int]] | None
    conditions: Conditions
    latency: tuple[float, float]
    faults: Sequence[NodeFault]
    watch: Watch | None
    every: float | None

    def draw_leaving(self) -> frozenset[int]:
        """Returns the nodes that never start. They are the same on both engines."""
        rng = node_generator(self.seed, Stream.FAULTS, LEAVING)
        return frozenset(index for index in range(len(self.values)) if rng.random() < self.conditions.leaving)


def play(run: NodeRun) -> dict[int, Any]:
    """Returns the results of the nodes that are not down at the end. Raises the first error of the user's code."""
    with rare_collections(_YOUNG_OBJECTS_A_NODE * len(run.values)):
        return _Nodes(run).results()


class _Nodes:
    """The nodes of one run, and their network."""

    def __init__(self, run: NodeRun) -> None:
        self._run = run
        numbers = range(len(run.values))
        self._addresses = [Address(index.to_bytes(32, "little"), "node", 1) for index in numbers]
        self._group = NodeGroup(run.node, self._addresses, run.neighbours)
        link_faults = [fault for fault in run.faults if not isinstance(fault, Down)]
        self._network = VirtualNetwork(
            rng=node_generator(run.seed, Stream.FAULTS, NETWORK),
            latency=run.latency,
            faults=[*faults_of(run.conditions), *link_faults],
            places={index: address.peer_id for index, address in enumerate(self._addresses)},
            traced=False,
        )
        self._machine_class = (
            _CopyingMachine if any(isinstance(fault, Duplication) for fault in run.faults) else NodeMachine
        )
        leaving = run.draw_leaving()
        # A restarted node goes on with its generator, so that it does not repeat its choices.
        self._kept_across_crashes = {
            index: (node_generator(run.seed, Stream.GOSSIP, index), DurableNodeState())
            for index in numbers
            if index not in leaving
        }
        self._machines: dict[int, NodeMachine] = {}  # of the nodes that are not down
        self._started: dict[int, Node] = {}  # those of them whose on_start has returned
        self._is_sorted = True

    def results(self) -> dict[int, Any]:
        run = self._run
        network = self._network
        self._schedule_starts_and_faults()
        if run.every is not None:
            for step in range(math.floor(run.seconds / run.every * (1 + 1e-12)) + 1):  # 0.3 / 0.1 is below 3
                now = min(step * run.every, run.seconds)
                network.run(until=now)
                self._call_watch(now)
        network.run(until=run.seconds)
        return {index: self._machines[index].node.result for index in sorted(self._machines)}

    def _schedule_starts_and_faults(self) -> None:
        run = self._run
        network = self._network
        starting_late = set()
        for index, start, end in _times_down(run.faults):
            if index in self._kept_across_crashes and start < run.seconds:
                network.at(start, self._crash_node, index)
                if start == 0:
                    starting_late.add(index)
                if end < run.seconds:
                    network.at(end, self._start_node, index)
        for fault in run.faults:
            if isinstance(fault, Stop):
                network.at(fault.start, network.stop, self._addresses[fault.party].peer_id, fault.seconds)
        for index in self._kept_across_crashes:
            if index not in starting_late:
                self._start_node(index)

    def _start_node(self, index: int) -> None:
        if index in self._machines:  # it had closed itself, and so did not crash
            return
        run = self._run
        rng, kept = self._kept_across_crashes[index]
        value = copy.deepcopy(run.values[index])
        machine = self._machine_class(run.node, value, index, self._group, rng, run.seconds, on_error=_raise, kept=kept)
        if run.watch is not None:
            machine.after = self._after_handler
        self._machines[index] = machine
        self._network.begin(machine, self._addresses[index])

    def _crash_node(self, index: int) -> None:
        if index in self._machines and not self._machines[index].over:
            self._network.kill(self._addresses[index].peer_id)
            del self._machines[index]
            self._started.pop(index, None)

    def _after_handler(self, machine: NodeMachine) -> None:
        if machine.index not in self._started:
            self._started[machine.index] = machine.node
            self._is_sorted = False
        if self._run.every is None:
            self._call_watch(self._network.now)
        else:
            machine.after = None

    def _call_watch(self, now: float) -> None:
        assert self._run.watch is not None
        if not self._is_sorted:
            self._started = dict(sorted(self._started.items()))
            self._is_sorted = True
        try:
            self._run.watch(MappingProxyType(self._started), now)
        except Exception as exc:
            exc.add_note(f"It happened in watch, {now:.3f} seconds after the start.")
            raise


class _CopyingMachine(NodeMachine):
    """Gives its node a copy of each request. The network repeats the same object, which the node may have changed."""

    def receive(self, message: Any, sender: bytes, now: float) -> Message:
        return super().receive(self.codec.decode(self.codec.encode(message)), sender, now)


def _times_down(faults: Sequence[NodeFault]) -> Iterator[tuple[int, float, float]]:
    """Yields the node, the start and the end of each crash. Times that overlap or touch are one crash."""
    spans: dict[int, list[list[float]]] = defaultdict(list)
    for down in sorted((fault for fault in faults if isinstance(fault, Down)), key=lambda down: down.start):
        node_spans = spans[down.party]
        end = math.inf if down.seconds is None else down.start + down.seconds
        if node_spans and down.start <= node_spans[-1][1]:
            node_spans[-1][1] = max(node_spans[-1][1], end)
        else:
            node_spans.append([down.start, end])
    return ((index, start, end) for index, node_spans in spans.items() for start, end in node_spans)


def _raise(error: Exception) -> None:
    raise error
