"""The quality of the model that ``simulate`` trains on a large generated table with ten classes.

    python benchmarks/large_table.py [--rows 100000] [--method means] [--mechanism resampling] [--classes 10]
        [--minimum-size 20]

The table imitates advertisements: six numbers, and four categories with 3 to 15 values.
"""

import argparse
import warnings
from typing import Any

import numpy as np
import pandas as pd

from p2p_labeldp import simulate

CATEGORIES = {"device": 3, "system": 5, "slot": 8, "country": 15}
REAL_ROUND: dict[str, Any] = {"adversary": "malicious", "tolerated_loss": 0.25}
NEW_ROWS = 20_000


def advertisements(rows: int, classes: int, seed: int) -> tuple[pd.DataFrame, Any]:
    """Returns rows and their labels. The labels depend on the rows in the same way for every seed."""
    effects = np.random.default_rng(0)
    draws = np.random.default_rng(seed)
    numbers = draws.normal(size=(rows, 6))
    scores = numbers[:, :4] @ effects.normal(0, 0.5, (4, classes)) - 0.25 * np.arange(classes)
    table = pd.DataFrame(numbers.round(3), columns=["bid", "recency", "visits", "price", "width", "height"])
    for name, count in CATEGORIES.items():
        shares = 1 / np.arange(1, count + 1)
        codes = draws.choice(count, rows, p=shares / shares.sum())
        scores += effects.normal(0, 0.5, (count, classes))[codes]
        table[name] = pd.Categorical.from_codes(codes, [f"{name}_{code}" for code in range(count)])
    return table, (scores + draws.gumbel(size=scores.shape)).argmax(axis=1)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rows", type=int, default=100_000)
    parser.add_argument("--classes", type=int, default=10)
    parser.add_argument("--method")
    parser.add_argument("--mechanism", default="resampling")
    parser.add_argument("--minimum-size", type=int, default=20)
    given = parser.parse_args()
    warnings.simplefilter("ignore")  # these labels are generated
    table, labels = advertisements(given.rows, given.classes, seed=1)
    run = simulate(
        X=table,
        y=labels,
        classes=list(range(given.classes)),
        method=given.method,
        mechanism=given.mechanism,
        minimum_size=given.minimum_size,
        seed=0,
        **(REAL_ROUND if given.mechanism == "resampling" else {}),
    )
    new_table, true = advertisements(NEW_ROWS, given.classes, seed=2)
    scores = run.predict_proba(new_table)
    accuracy = np.mean(scores.argmax(axis=1) == true)
    print(
        f"{given.rows:,} rows:"
        f" accuracy {accuracy:.3f} ({run.result.accuracy.non_private:.3f} without privacy),"
        f" mean top score {scores.max(axis=1).mean():.3f}, delta {run.delta * run.result.peers:.2f} / peers"
    )


if __name__ == "__main__":
    main()
