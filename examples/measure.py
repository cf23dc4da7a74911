"""Measures how epsilon and the accuracy depend on the size of the clusters, and draws both.

    python examples/measure.py

Every peer flips its label with the same probability, so only the size of its cluster decides epsilon. For each size,
`measure` computes the exact epsilon, estimates it by attacking many rounds, and trains models. The figure is saved as
runs/cluster-sizes.png in the working directory, where it replaces an earlier one.

The results are not private, because the accuracy is computed from the true labels. So measure only on data that need no
protection, like this public data set.
"""

import math
from pathlib import Path

from p2p_labeldp import measure

FIGURE = Path("runs", "cluster-sizes.png")


def main() -> None:
    measurement = measure("breast-cancer", sizes=[8, 16, 32, 64, 128], flip=0.1, trials=20_000, seed=0)

    print("cluster size  exact epsilon  measured epsilon  accuracy")
    for row in measurement.rows:
        exact = math.ceil(row.epsilon * 1000) / 1000  # a guarantee is never rounded down
        print(f"{row.cluster_size:12}  {exact:13.3f}  {row.epsilon_measured:16.3f}  {row.accuracy:8.3f}")
    print("Each epsilon is against the learner alone, at delta = 1/size^2.")

    FIGURE.parent.mkdir(exist_ok=True)
    measurement.figure().savefig(FIGURE)
    print(f"The figure is in {FIGURE}.")


if __name__ == "__main__":
    main()
