"""Time and memory of a user's protocol on many nodes, beside the same protocol in SimPy.

    pip install simpy
    python benchmarks/many_nodes.py [--nodes 10000] [--repeats 1]

SimPy is no dependency of the package, so install it first. The protocol is push-pull averaging: once a second, each
node sends its number to a random neighbour, which replies with its own, and both move to the mean. It runs for 20
cycles on a 20-regular graph, and each message takes 1 to 20 ms.

SimPy passes Python objects, while ``run_nodes`` encodes every message and checks its types. SimPy's speed depends on
how a message is modelled, so there are three versions:

    SimPy, inboxes     a process carries each message to a ``Store``, from which the recipient's process takes it
    SimPy              a process carries each message, and calls the recipient's handler
    SimPy, callbacks   no process: the handler is a callback of a timeout, which is the least that SimPy can do

Each case has a process of its own. On a shared computer, the same work can take twice the CPU time a few seconds later.
So the processes take turns, one simulated second each, and the case with a tenth of the nodes runs ten times. CPU time
is the mean of a run, without the imports and the making of the graph. Memory is the peak of the whole process, with
both. The exit status is 1 if a claim fails:

1. On the graph, the nodes need at most 250 MiB, and ten times the nodes cost at most 15 times the CPU time.
2. Without a topology, where ``others`` lists all other nodes, they need at most 1 GiB.
3. ``run_nodes`` delivers at least 0.7 times as many messages per CPU second as "SimPy".
"""

import argparse
import importlib.util
import itertools
import json
import random
import resource
import statistics
import subprocess
import sys
import time
from contextlib import ExitStack
from functools import partial
from typing import NamedTuple

import networkx as nx

from p2p_labeldp import Message, Node, run_nodes

DEGREE, CYCLES = 20, 20
SECONDS = CYCLES + 1  # the last replies arrive after the last cycle
LATENCY = (0.001, 0.02)


class Number(Message, tag=True):
    number: float


class Averaging(Node):
    """Each side moves by half of the difference that it sees, so the sum is kept even if exchanges overlap."""

    messages = Number

    def on_start(self, now):
        self.result, self.cycles = self.value, 0
        self.set_alarm("cycle", now + 1 - self.rng.random(), self.cycle)

    def cycle(self, now):
        self.request(self.rng.choice(self.others), Number(self.result), now, self.pulled)
        self.cycles += 1
        if self.cycles < CYCLES:
            self.set_alarm("cycle", now + 1, self.cycle)

    def on_message(self, message, sender, now):
        moved = (message.number - self.result) / 2
        self.result += moved
        return Number(moved)

    def pulled(self, reply, reason, now):
        self.result -= reply.number


def with_nodes(graph, values, pause):
    """Returns the final numbers, and the number of messages. Calls ``pause`` after each simulated second."""
    sent = []

    def count(nodes, now):
        if now == SECONDS:
            sent.append(sum(node.traffic()[0] for node in nodes.values()))
        if now:
            pause()

    results = run_nodes(
        Averaging, values, seconds=SECONDS, seed=1, topology=graph, latency=LATENCY, watch=count, every=1
    )
    return list(results.values()), sent[-1]


def with_simpy(graph, values, pause, *, stores=False, callbacks=False):
    """Does the same as ``with_nodes``."""
    import simpy

    world, rng, numbers, sent = simpy.Environment(), random.Random(1), list(values), 0  # noqa: S311  a benchmark
    inboxes = [simpy.Store(world) for _ in values] if stores else []

    def carry(to, message):
        yield world.timeout(rng.uniform(*LATENCY))
        if stores:
            inboxes[to].put(message)
        else:
            handle(to, *message)

    def send(to, message):
        nonlocal sent
        sent += 1
        if callbacks:
            world.timeout(rng.uniform(*LATENCY)).callbacks.append(lambda _event: handle(to, *message))
        else:
            world.process(carry(to, message))

    def handle(index, sender, is_reply, number):
        if is_reply:
            numbers[index] -= number
        else:
            moved = (number - numbers[index]) / 2
            numbers[index] += moved
            send(sender, (index, True, moved))

    def listen(index):
        while True:
            handle(index, *(yield inboxes[index].get()))

    def cycle(index):
        others = sorted(graph[index])
        yield world.timeout(1 - rng.random())
        for _ in range(CYCLES):
            send(rng.choice(others), (index, False, numbers[index]))
            yield world.timeout(1)

    for index in range(len(values)):
        world.process(cycle(index))
        if stores:
            world.process(listen(index))
    for second in range(1, SECONDS + 1):
        world.run(until=second)
        pause()
    return numbers, sent


WAYS = {
    "run_nodes": with_nodes,
    "run_nodes, no topology": with_nodes,
    "SimPy, inboxes": partial(with_simpy, stores=True),
    "SimPy": with_simpy,
    "SimPy, callbacks": partial(with_simpy, callbacks=True),
}


class Cost(NamedTuple):
    seconds: float
    mebibytes: float
    messages: int


def cost_here(way: str, nodes: int, runs: int, pause) -> Cost:
    """Runs the protocol in this process, and checks that it has found the mean."""
    graph = None if way.endswith("no topology") else nx.random_regular_graph(DEGREE, nodes, seed=1)
    values = [float(index) for index in range(nodes)]
    WAYS[way](nx.cycle_graph(3), values[:3], lambda: None)  # for the imports
    pause()
    began = time.process_time()
    for _ in range(runs):
        numbers, messages = WAYS[way](graph, values, pause)
    seconds = (time.process_time() - began) / runs
    assert messages == 2 * CYCLES * nodes
    assert abs(statistics.fmean(numbers) / statistics.fmean(values) - 1) < 1e-9
    assert statistics.pstdev(numbers) < 1e-3 * statistics.pstdev(values)
    peak = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / (1 << 20 if sys.platform == "darwin" else 1 << 10)
    return Cost(seconds, peak, messages)


def taking_turns(runs: int):
    """Returns a pause that hands back the turn at its first call, and then after every ``runs`` simulated seconds."""
    calls = itertools.count()

    def pause():
        if next(calls) % runs == 0:
            print(flush=True)
            sys.stdin.readline()

    return pause


def costs(cases: list[tuple[str, int, int]]) -> list[Cost]:
    """Runs each case of way, nodes and runs in a process, of which only one works at a time."""
    with ExitStack() as stack:
        children = []
        for way, nodes, runs in cases:
            command = [sys.executable, __file__, "--only", way, "--nodes", str(nodes), "--turns", str(runs)]
            child = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
            children.append(stack.enter_context(child))
            stack.callback(child.kill)
            child.stdout.readline()
        for turn in range(SECONDS + 1):
            print(f"\r{turn} of {SECONDS} simulated seconds", end="\n" * (turn == SECONDS), file=sys.stderr)
            lines = []
            for child in children:
                print(file=child.stdin, flush=True)
                lines.append(child.stdout.readline())
        return [Cost(*json.loads(line)) for line in lines]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--nodes", type=int, default=10_000, help="at least 300")
    parser.add_argument("--repeats", type=int, default=1)
    parser.add_argument("--only", choices=WAYS, help="prints CPU seconds, MiB and messages of one run")
    parser.add_argument("--turns", type=int, default=0, help=argparse.SUPPRESS)
    given = parser.parse_args()
    if given.nodes < (30 if given.only else 300) or given.repeats < 1:
        parser.error("at least 300 nodes and one repeat are needed")
    if importlib.util.find_spec("simpy") is None and (given.only or "SimPy").startswith("SimPy"):
        parser.error("SimPy is not installed; run `pip install simpy`")
    if given.only:
        pause = taking_turns(given.turns) if given.turns else lambda: None
        print(json.dumps(cost_here(given.only, given.nodes, given.turns or 1, pause)))
        return 0
    cases = [("run_nodes", given.nodes // 10, 10), *((way, given.nodes, 1) for way in WAYS)]
    repeats = zip(*(costs(cases) for _ in range(given.repeats)), strict=True)
    means = [Cost(*map(statistics.mean, zip(*found, strict=True))) for found in repeats]
    few, many, complete, inboxes, simpy, floor = means
    for (way, nodes, _), (seconds, mebibytes, messages) in zip(cases, means, strict=True):
        print(f"{way:23} {nodes:7,} nodes {seconds:6.2f} s {mebibytes:5.0f} MiB {messages / seconds:8,.0f} messages/s")
    growth, speed = many.seconds / few.seconds, simpy.seconds / many.seconds
    print(f"ten times the nodes cost {growth:.1f} times the CPU time")
    others = f"{inboxes.seconds / many.seconds:.2f} with inboxes, {floor.seconds / many.seconds:.2f} with callbacks"
    print(f"messages per CPU second, as a multiple of SimPy's: {speed:.2f} ({others})")
    held = many.mebibytes <= 250 and growth <= 15 and complete.mebibytes <= 1024 and speed >= 0.7
    print("all claims hold" if held else "a claim fails")
    return int(not held)


if __name__ == "__main__":
    sys.exit(main())
