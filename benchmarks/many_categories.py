"""What ``--keep`` gains on a column of many categories.

    python benchmarks/many_categories.py TABLE LABEL COLUMN [--seeds 10]

It prints the private AUC at epsilon 1 without the column and with it, as the mean over the seeds. The table
``loans`` is ``lending_club`` of the R package ``modeldata``, and ``stops`` is ``MplsStops`` of ``carData``.
"""

import argparse
import warnings

import numpy as np

from p2p_labeldp import simulate


def mean_auc(table: str, label: str, keep: list[str], seeds: int) -> str:
    scores = []
    for seed in range(seeds):
        done = simulate(table, label=label, epsilon=1.0, engine="population", seed=seed, settings={"data.keep": keep})
        assert done.result.verdict is not None
        assert done.result.verdict.risk is not None
        scores.append(done.result.verdict.risk.auc.value)
    return f"{np.mean(scores):.3f} ± {np.std(scores, ddof=1) / np.sqrt(seeds):.3f}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    for name in ("table", "label", "column"):
        parser.add_argument(name)
    parser.add_argument("--seeds", type=int, default=10)
    given = parser.parse_args()
    warnings.simplefilter("ignore")  # these labels are public
    for keep in ([], [given.column]):
        print(
            f"{'with' if keep else 'without'} {given.column}: {mean_auc(given.table, given.label, keep, given.seeds)}"
        )


if __name__ == "__main__":
    main()
