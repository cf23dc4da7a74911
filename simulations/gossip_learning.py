"""Gossip learning on a NetworkX graph, with its accuracy over time. It is an example for docs/optional/nodes.md.

    python simulations/gossip_learning.py [--quick]

Each of 100 nodes has about 14 images of handwritten digits, which is too few to learn ten classes alone. Once a second,
it sends its model to a random neighbour. The recipient averages that model with its own, and trains the average on its
own images. The model is a logistic regression. **The models are sent as they are, so this protects nobody's privacy.**

The accuracy is that of a node's own model on test images, averaged over the nodes that are running. Claims:

1. On a random graph, the nodes come within 0.05 of a model that is trained on all images in one place.
2. They learn more slowly on a ring, and stay far behind without neighbours.
3. If a fifth of the messages is lost and half of the nodes crash for a while, they end within 0.02 of the run without
   faults.
"""

from collections.abc import Iterator

import networkx as nx
import numpy as np
from scipy.special import softmax
from sklearn.datasets import load_digits
from sklearn.linear_model import LogisticRegression
from sklearn.model_selection import train_test_split

from lib.frame import Simulation, legend_below
from p2p_labeldp import Message, Node, run_nodes

NODES, SECONDS, CLASSES = 100, 100, 10
STEPS, STEP_SIZE = 3, 1.0  # of gradient descent, for each model that arrives
RANDOM, FAULTY, RING, ALONE = "random graph, 8 neighbours", "the same, with loss and crashes", "ring", "no neighbours"
CENTRAL = "all images in one place"


class Model(Message, tag=True):
    weights: np.ndarray


class Learner(Node):
    """Its value is a pair of features and labels, and its result the weights of its model."""

    messages = Model

    def on_start(self, now):
        self.features, self.labels = self.value
        self.result = self.load()
        if self.result is None:
            self.train(np.zeros((self.features.shape[1], CLASSES)))
        self.set_alarm("gossip", now + 1 - self.rng.random(), self.gossip)

    def gossip(self, now):
        if self.others:
            self.request(self.rng.choice(self.others), Model(self.result.astype(np.float32)), now)
        else:
            self.train(self.result)
        self.set_alarm("gossip", now + 1, self.gossip)

    def on_message(self, message, sender, now):
        self.train((self.result + message.weights) / 2)

    def train(self, weights):
        for _ in range(STEPS):
            errors = softmax(self.features @ weights, axis=1)
            errors[np.arange(len(errors)), self.labels] -= 1
            weights = weights - STEP_SIZE * self.features.T @ errors / len(errors)
        self.result = weights
        self.save(weights)


def digits():
    """Returns training features, test features, training labels and test labels. The last feature is a constant."""
    pixels, labels = load_digits(return_X_y=True)
    features = np.c_[pixels / 16 - 0.3, np.ones(len(labels))]
    return train_test_split(features, labels, test_size=0.2, random_state=0)


def curve(graph, seconds, faults=()):
    """Returns a row for every other second, with the accuracy and the traffic of the running nodes."""
    features, test_features, labels, test_labels = digits()
    values = [(features[index :: len(graph)], labels[index :: len(graph)]) for index in range(len(graph))]
    rows = []

    def measure(nodes, now):
        right = [(test_features @ node.result).argmax(axis=1) == test_labels for node in nodes.values()]
        sent = np.mean([node.traffic()[1] for node in nodes.values()])
        rows.append({"seconds": now, "accuracy": round(np.mean(right), 4), "bytes_a_node": round(sent)})

    run_nodes(Learner, values, seconds=seconds, seed=1, topology=graph, faults=faults, watch=measure, every=2)
    return rows


def curves(nodes, seconds):
    """Returns the rows of each setting by its name."""
    graph = nx.random_regular_graph(8, nodes, seed=1)
    crash = {"fault": "down", "start": 0.1 * seconds, "seconds": 0.2 * seconds}
    faults = [{"fault": "loss", "probability": 0.2}, *({**crash, "party": index} for index in range(nodes // 2))]
    features, test_features, labels, test_labels = digits()
    central = round(LogisticRegression(max_iter=1000).fit(features, labels).score(test_features, test_labels), 4)
    return {
        CENTRAL: [{"seconds": now, "accuracy": central, "bytes_a_node": 0} for now in (0, seconds)],
        RANDOM: curve(graph, seconds),
        FAULTY: curve(graph, seconds, faults),
        RING: curve(nx.cycle_graph(nodes), seconds),
        ALONE: curve(nx.empty_graph(nodes), seconds),
    }


def failures(final: dict[str, float]) -> Iterator[str]:
    """Yields a line for each claim that the final accuracies contradict."""
    if final[RANDOM] < final[CENTRAL] - 0.05:
        yield f"{final[RANDOM]:.3f} on the random graph, and {final[CENTRAL]:.3f} in one place"
    if not final[ALONE] + 0.2 < final[RING] < final[RANDOM]:
        yield f"{final[RING]:.3f} on the ring, {final[ALONE]:.3f} alone, and {final[RANDOM]:.3f} on the random graph"
    if final[FAULTY] < final[RANDOM] - 0.02:
        yield f"{final[FAULTY]:.3f} with faults, and {final[RANDOM]:.3f} without"


def main() -> int:
    """Writes gossip_learning.csv and gossip_learning.svg, and checks the claims."""
    simulation = Simulation.from_command_line(__file__, __doc__, quick="a fifth of the time; checks no claim")
    seconds = SECONDS // 5 if simulation.quick else SECONDS
    found = curves(NODES, seconds)
    simulation.write_table({"setting": name, **row} for name, rows in found.items() for row in rows)
    with simulation.figure(size=(7, 4.2)) as (figure, axis):
        for name, rows in found.items():
            style = {"color": "black", "linestyle": ":"} if name == CENTRAL else {}
            axis.plot([row["seconds"] for row in rows], [row["accuracy"] for row in rows], label=name, **style)
        axis.axvspan(0.1 * seconds, 0.3 * seconds, color="C1", alpha=0.1, linewidth=0, label="half of them are down")
        axis.set(title=f"Gossip learning of digits among {NODES} nodes", xlim=(0, seconds), ylim=(None, 1))
        axis.set(xlabel="seconds", ylabel="mean accuracy of the nodes' models")
        legend_below(figure, columns=2)
    final = {name: rows[-1]["accuracy"] for name, rows in found.items()}
    print(*(f"{accuracy:.3f}  {name}" for name, accuracy in final.items()), sep="\n")
    return 0 if simulation.quick else simulation.verdict(failures(final), held="all claims hold")


if __name__ == "__main__":
    raise SystemExit(main())
