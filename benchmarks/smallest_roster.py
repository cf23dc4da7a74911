"""How often the smallest roster is smaller, and so delta larger, than was estimated before the round.

    python benchmarks/smallest_roster.py learner [--seeds 200]
    python benchmarks/smallest_roster.py simulation [--seeds 40]

``learner`` plans a real round from a table of invented people, and draws its peers anew for each seed. They choose
their clusters, and the learner groups them into rosters, with the package's functions but without messages.

``simulation`` runs whole rounds on the virtual engine, and reads the sizes from their results.

Each line has medians over the seeds, and the share of the rounds whose smallest roster was below the estimate. For
comparison, it has the same share for the smallest of the mean sizes.
"""

import argparse
import logging
import warnings
from types import SimpleNamespace

import numpy as np

from p2p_labeldp import simulate
from p2p_labeldp.config import from_mapping
from p2p_labeldp.data import copies
from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.experiment import preparation, smallest_roster
from p2p_labeldp.experiment.real_round import public_round
from p2p_labeldp.protocol.learner.rosters import merging

BASE = {"data": {"name": "iris"}, "mechanism": {"target_epsilon": 1.0}}
LOW_MINIMUM = "clusters.minimum_size=8"
WILLING = SimpleNamespace(allows_copies=True, is_mergeable=False)  # the record of a peer with a port


def even_answers(rng, people):
    return np.eye(4)[rng.integers(4, size=people)]


def uneven_answers(rng, people):
    return np.eye(4)[rng.choice(4, size=people, p=[0.55, 0.25, 0.15, 0.05])]


def measurements(rng, people):
    return rng.normal(size=(people, 3))


LEARNERS = [  # a name, the people, the rows of the table (None for one of each answer), the peers, and the settings
    ("4 invented rows, size 20", even_answers, None, 2000, ["clusters.size=20", LOW_MINIMUM]),
    ("4 invented rows, relaying", even_answers, None, 4800, ["exchange.mail=60"]),
    ("4 invented rows, wrong shares", uneven_answers, None, 2000, ["clusters.size=50", LOW_MINIMUM]),
    ("a row for each peer, relaying", even_answers, 4800, 4800, ["exchange.mail=60"]),
    ("a row for each peer, size 50", uneven_answers, 2000, 2000, ["clusters.size=50", LOW_MINIMUM]),
    ("300 answers, size 100", uneven_answers, 300, 3000, ["clusters.size=100", LOW_MINIMUM]),
    ("300 measured, size 100", measurements, 300, 2000, ["clusters.size=100", LOW_MINIMUM]),
    ("300 measured, 10 clusters", measurements, 300, 1000, ["clusters.count=10", LOW_MINIMUM]),
]
AWAY = {"conditions.outage_seconds": 3000, "exchange.mail": 60, "conditions.without_port": 1}
SIMULATIONS = [
    ("a quorum of 45", {"exchange.quorum": 45}),
    ("offline for 20 % of the time", AWAY | {"conditions.outage_share": 0.2}),
]


def rosters_of(people, clustering, minimum_size, rng):
    """Returns the sizes of the rosters that a learner would sign for independent peers with these features."""
    original = copies.originals(clustering)
    copies_of = {one: np.flatnonzero(original == one).tolist() for one in set(original.tolist())}
    listed = {}
    for nearest in clustering.assign(people).tolist():
        peer_id = rng.bytes(32)
        record = SimpleNamespace(signer=peer_id, content=WILLING)
        listed.setdefault(copies.for_peer(copies_of[nearest], peer_id), []).append(record)
    return merging.group(listed, clustering, minimum_size).usable_sizes


def learner_round(draw, rows, peers, settings, seed):
    """Returns the smallest mean size, the estimate, and the smallest roster."""
    rng = np.random.default_rng(seed)
    table = np.eye(4) if rows is None else draw(rng, rows)
    config = from_mapping(BASE, [f"exchange.quorum={peers}", *settings], deployed=True)
    reading = public_round.numbers(table.shape[1], LabelSpace(classes=("no", "yes")))
    is_chosen = any(setting.startswith(("clusters.size", "clusters.count")) for setting in settings)
    prepared = public_round.of_features(config, table, reading, suggest=not is_chosen).prepared()
    clustering = Clustering.from_payload(prepared.parameters.clustering)
    people = table if rows == peers else draw(rng, peers)
    sizes = rosters_of(people, clustering, prepared.parameters.minimum_size, rng)
    return prepared.sizes.min(), preparation.smallest_roster_of(prepared).members, min(sizes)


def simulated_round(settings, seed):
    """Like ``learner_round``, for 60 simulated peers in three clusters."""
    rng = np.random.default_rng(seed)
    settings = settings | {"data.test_share": 0, "clusters.minimum_size": 5}
    options = {"cluster_size": 20, "epsilon": 1.0, "seed": seed, "engine": "virtual", "settings": settings}
    done = simulate(X=measurements(rng, 60), y=rng.integers(2, size=60), **options)
    config = from_mapping(BASE, [f"{key}={value}" for key, value in settings.items()])
    estimate = smallest_roster.of_rows(config, [20, 20, 20])
    mean_size = settings.get("exchange.quorum", 60) // 3
    return mean_size, estimate.members, min(cluster.size for cluster in done.result.clusters if cluster.size >= 5)


def show(name, rounds):
    mean, estimate, real = np.array(rounds).T
    medians = f"{np.median(mean):5.0f} {np.median(estimate):9.0f} {np.median(real):9.0f}"
    print(f"{name:30} {medians} {np.mean(real < estimate):10.1%} {np.mean(real < mean):10.1%}", flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("kind", choices=["learner", "simulation"])
    parser.add_argument("--seeds", type=int)
    arguments = parser.parse_args()
    warnings.simplefilter("ignore")
    logging.disable(logging.WARNING)
    print(f"{'':30}  mean  estimate  smallest < estimate     < mean")
    if arguments.kind == "learner":
        for name, *case in LEARNERS:
            show(name, [learner_round(*case, seed) for seed in range(arguments.seeds or 200)])
    else:
        for name, settings in SIMULATIONS:
            show(name, [simulated_round(settings, seed) for seed in range(arguments.seeds or 40)])


if __name__ == "__main__":
    main()
