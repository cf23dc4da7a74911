"""An election with a planted bug, which ``search_faults`` finds. It is an example for docs/optional/nodes.md.

    python simulations/election.py [--quick]

Five nodes elect a leader as in Raft. Time is divided into numbered terms. A node that hears no leader for a while
starts the next term and asks the others for their votes. Each node votes once in a term, so no two nodes can win a
majority of the same term. For that, a node must remember its vote across a crash. ``Forgetful`` saves only the term.

Claims:

1. The search finds two leaders of one term among forgetful nodes within its 100 seeds, and needs at most six faults.
2. It finds none among nodes that save their vote.

The figure shows both kinds of node under the faults that were found.
"""

import ast
import re
from functools import partial
from itertools import pairwise

from lib.frame import Simulation, legend_below
from p2p_labeldp import Message, Node, run_nodes, search_faults

NODES, SECONDS = 5, 3.0
TIMEOUT, HEARTBEAT = (0.15, 0.3), 0.05  # seconds
COLOURS = {"follower": "#c9ced6", "candidate": "#e69f00", "leader": "#0072b2", "down": "#000000"}


class Candidacy(Message, tag=True):
    term: int


class Vote(Message, tag=True):
    term: int
    granted: bool


class Heartbeat(Message, tag=True):
    term: int


class Elector(Node):
    messages = Candidacy | Vote | Heartbeat

    def on_start(self, now):
        self.term, self.voted_for = self.load() or (0, None)
        self.follow(now)

    def remember(self):
        self.save((self.term, self.voted_for))

    def follow(self, now):
        self.role = "follower"
        self.set_alarm("role", now + self.rng.uniform(*TIMEOUT), self.stand)

    def stand(self, now):
        self.role, self.term, self.voted_for, self.votes = "candidate", self.term + 1, self.index, 1
        self.remember()
        for other in self.others:
            self.request(other, Candidacy(self.term), now, self.count)
        self.set_alarm("role", now + self.rng.uniform(*TIMEOUT), self.stand)

    def count(self, reply, reason, now):
        if reply is None:
            return
        self.catch_up(reply.term, now)
        if self.role == "candidate" and reply.term == self.term and reply.granted:
            self.votes += 1
            if 2 * self.votes > len(self.others) + 1:
                self.lead(now)

    def lead(self, now):
        self.role = "leader"
        for other in self.others:
            self.request(other, Heartbeat(self.term), now)
        self.set_alarm("role", now + HEARTBEAT, self.lead)

    def catch_up(self, term, now):
        if term > self.term:
            self.term, self.voted_for = term, None
            self.remember()
            self.follow(now)

    def on_message(self, message, sender, now):
        self.catch_up(message.term, now)
        if isinstance(message, Heartbeat):
            if message.term == self.term:
                self.follow(now)
            return None
        granted = message.term == self.term and self.voted_for in (None, sender)
        if granted:
            self.voted_for = sender
            self.remember()
            self.follow(now)
        return Vote(self.term, granted)


class Forgetful(Elector):
    def remember(self):
        self.save((self.term, None))  # the planted bug


def trial(kind, seed, faults):
    """Runs one election, and raises ``AssertionError`` as soon as a term has had two leaders."""
    leaders = {}

    def one_leader_a_term(nodes, now):
        for index, node in nodes.items():
            if node.role == "leader":
                first = leaders.setdefault(node.term, index)
                assert first == index, f"nodes {first} and {index} both lead term {node.term}"

    run_nodes(kind, [None] * NODES, seconds=SECONDS, seed=seed, faults=faults, watch=one_leader_a_term)


def counterexample(kind, seeds=range(100)):
    """Returns the error that the search raises, and for the figure the seed and the faults in its note; or None."""
    try:
        search_faults(partial(trial, kind), nodes=NODES, seconds=SECONDS, seeds=seeds)
    except AssertionError as error:
        seed, faults = re.search(r"seed=(\d+), faults=(.*)", error.__notes__[-1]).groups()
        return error, int(seed), ast.literal_eval(faults)
    return None


def history(kind, seed, faults):
    """Returns a row for each change of a node's role or term."""
    rows, last = [], {}

    def note(nodes, now):
        for index in range(NODES):
            state = (nodes[index].role, nodes[index].term) if index in nodes else ("down", "")
            if last.get(index) != state:
                last[index] = state
                rows.append({"class": kind.__name__, "node": index, "time": now, "role": state[0], "term": state[1]})

    run_nodes(kind, [None] * NODES, seconds=SECONDS, seed=seed, faults=faults, watch=note, every=0.0005)
    return [{**row, "time": round(row["time"], 4)} for row in rows]


def draw(axis, rows, faults, end):
    """Draws a bar for each node, which shows its roles until the time ``end``."""
    for index in range(NODES):
        own = [row for row in rows if row["node"] == index and row["time"] < end]
        for row, following in pairwise([*own, {"time": end}]):
            start, role = row["time"], row["role"]
            axis.barh(index, following["time"] - start, 0.6, start, color=COLOURS[role], label=role)
            if role == "leader":
                axis.text(start, index, f" term {row['term']}", color="white", va="center", fontsize=9, clip_on=True)
    for fault in faults:
        if fault["fault"] == "down":
            axis.plot(fault["start"], fault["party"] - 0.42, "v", color="black", markersize=5, label="crash")
        elif fault["fault"] == "partition":
            label = f"partition between {fault['sources']} and {fault['targets']}"
            shade = partial(axis.axvspan, color="#d55e00", alpha=0.12, linewidth=0, zorder=0)
            shade(fault["start"], fault["start"] + fault["seconds"], label=label)
    axis.set(xlim=(0, end), ylim=(NODES - 0.4, -0.7), yticks=range(NODES), ylabel="node")


def main() -> int:
    """Writes election.csv and election.svg, and checks the claims."""
    simulation = Simulation.from_command_line(__file__, __doc__, quick="only 10 seeds for the nodes without the bug")
    if (found := counterexample(Forgetful)) is None:
        return simulation.verdict(["the search did not find the planted bug"], held="")
    error, seed, faults = found
    print(error, *error.__notes__, sep="\n")
    forgetful, correct = history(Forgetful, seed, faults), history(Elector, seed, faults)
    simulation.write_table(forgetful + correct, header=[f"seed={seed}, faults={faults}"])
    elected = [row for row in forgetful if row["role"] == "leader"]
    second = next(row for place, row in enumerate(elected) if row["term"] in [one["term"] for one in elected[:place]])
    with simulation.figure(2, 1, size=(8, 5), sharex=True) as (figure, axes):
        for axis, rows in zip(axes, (forgetful, correct), strict=True):
            draw(axis, rows, faults, min(SECONDS, 1.4 * second["time"]))
        axes[0].set_title(f"The vote is not saved: {error}")
        axes[1].set(title="The vote is saved: the same seed and faults", xlabel="seconds")
        legend_below(figure, columns=3)
    failures = [f"the bug needed {len(faults)} faults"] if len(faults) > 6 else []
    if (found := counterexample(Elector, range(10 if simulation.quick else 100))) is not None:
        failures.append(f"although the vote is saved, {found[0]} with seed {found[1]}")
    return simulation.verdict(failures, held="all claims hold")


if __name__ == "__main__":
    raise SystemExit(main())
