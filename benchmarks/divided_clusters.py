"""What it costs to divide the people of a survey into small clusters, and what each of them costs a real round.

    python benchmarks/divided_clusters.py sizes [--people 4800]
    python benchmarks/divided_clusters.py rounds [--peers 200 600] [--size 50]

All people are invented, and answer one public question with four possible answers.

``sizes`` simulates the rule and the tolerated loss of a real round. For each size it prints the calls, the margin of
the share, the widest margin of one answer's share, and the local epsilon. The last size leaves the answers undivided.

``rounds`` runs two real rounds of peers without a port (``real_crowd.py``), whose learner has only one row for each
answer. Their difference gives the cost of one further peer, without the learner's start. The bytes are all that
loopback has carried, with the headers of HTTP, TCP and IP. So this needs Linux, and nothing else may use loopback
meanwhile. The exit status is 1 unless all peers report.
"""

import argparse
import sys
import warnings
from pathlib import Path

import numpy as np
import real_crowd

from p2p_labeldp import simulate
from p2p_labeldp.engines.phase_lengths import calls_among

BANDS = ("18-29", "30-44", "45-64", "65+")
SHARES_OF_BANDS = (0.2, 0.3, 0.35, 0.15)
SIZES = (25, 50, 100, 200, 400)
REAL_ROUND = {"exchange.adversary": "malicious", "mechanism.tolerated_loss": 0.25, "data.test_share": 0}


def survey(people: int) -> tuple[np.ndarray, np.ndarray]:
    """Returns the index of each person's age band, and their labels."""
    rng = np.random.default_rng(0)
    bands = rng.choice(len(BANDS), size=people, p=SHARES_OF_BANDS)
    return bands, (rng.random(people) < 0.1 + 0.1 * bands).astype(int)


def margin_points(shares: list) -> float:
    lower, upper = shares[1].interval
    return 100 * (upper - lower) / 2


def compare_sizes(people: int) -> None:
    bands, labels = survey(people)
    rows = bands[:, None].astype(float)
    print("epsilon   size      calls  margin  of an answer  local epsilon")
    for epsilon in (1.0, 0.5):
        for size in (*SIZES, None):
            result = simulate(X=rows, y=labels, cluster_size=size, epsilon=epsilon, seed=0, settings=REAL_ROUND).result
            calls = calls_among([cluster.size for cluster in result.clusters])
            widest = max(margin_points(part.shares) for part in result.shares_by_value)
            local_epsilon = max(cluster.local_epsilon for cluster in result.clusters)
            figures = f"{calls:10,} {margin_points(result.shares):7.2f} {widest:13.2f} {local_epsilon:14.2f}"
            print(f"{epsilon:7} {size or 'whole':>6} {figures}", flush=True)


def loopback_bytes() -> int:
    [line] = [line for line in Path("/proc/net/dev").read_text().splitlines() if line.strip().startswith("lo:")]
    return int(line.partition(":")[2].split()[0])


def measure_round(peers: int, size: int) -> tuple[np.ndarray, bool]:
    """Returns the costs of a real round, and whether all peers have reported."""
    answers = np.eye(len(BANDS))
    bands, _ = survey(peers)
    bytes_before = loopback_bytes()
    options = [f"--cluster-size={size}"]
    cost = real_crowd.play_rows(answers[bands], learner_rows=answers, options=options)
    carried = loopback_bytes() - bytes_before
    sizes = sorted(cluster["size"] for cluster in cost.result["clusters"])
    print(f"{cost.reports} of {peers} peers reported, in rosters of {sizes}, after {calls_among(sizes):,} calls")
    costs = [cost.seconds * 1e3, cost.memory / 1e3, cost.result["bytes"] / 1e3, carried / 1e3, calls_among(sizes)]
    return np.array(costs), cost.reports == peers


def compare_rounds(peer_counts: list[int], size: int) -> bool:
    (fewer, fewer_are_done), (more, more_are_done) = (measure_round(peers, size) for peers in peer_counts)
    milliseconds, memory, sent, carried, calls = (more - fewer) / (peer_counts[1] - peer_counts[0])
    print(f"each further peer makes {calls:.0f} calls, and adds {carried:.0f} kB to the traffic of all parties")
    print(f"it costs the learner {milliseconds:.0f} ms of CPU time, {memory:.0f} kB of memory and {sent:.0f} kB sent")
    return fewer_are_done and more_are_done


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parts = parser.add_subparsers(dest="part", required=True)
    parts.add_parser("sizes").add_argument("--people", type=int, default=4800)
    rounds = parts.add_parser("rounds")
    rounds.add_argument("--peers", type=int, nargs=2, default=[200, 600])
    rounds.add_argument("--size", type=int, default=50)
    given = parser.parse_args()
    warnings.simplefilter("ignore")  # of the known seed
    if given.part == "rounds":
        return int(not compare_rounds(given.peers, given.size))
    compare_sizes(given.people)
    return 0


if __name__ == "__main__":
    sys.exit(main())
