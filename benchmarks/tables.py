"""How long a user's table takes, beside the same model fitted to its true labels by scikit-learn alone.

    python benchmarks/tables.py [census|large|wide]

Writes a table with random rows, reads it, and runs a round on the population engine. CPU seconds of one process. The
floor is reading the file plus fitting, so compare the ratio: seconds depend on the machine and its load.

- ``census``: 32,561 rows and 15 columns, numbers and categories like those of a census
- ``large``: 500,000 rows and 20 columns
- ``wide``: 2,000 rows and 2,000 columns
"""

import argparse
import csv
import tempfile
import time
from pathlib import Path

import numpy as np

from p2p_labeldp import config, experiment
from p2p_labeldp.experiment import suggested_clusters
from p2p_labeldp.learning import erm

SHAPES = {"census": (32_561, 6, 8), "large": (500_000, 15, 4), "wide": (2_000, 1_999, 0)}
"""Rows, columns of numbers, and columns of categories; the label comes on top."""
CATEGORIES = (9, 16, 7, 15, 6, 5, 2, 42)


def write(path: Path, name: str) -> None:
    """Writes a table whose label depends on the first number and the first category."""
    rows, numbers, categories = SHAPES[name]
    rng = np.random.default_rng(0)
    values = rng.normal(size=(rows, numbers)).round(3)
    codes = [np.minimum(rng.exponential(count / 4, rows).astype(int), count - 1) for count in CATEGORIES[:categories]]
    score = values[:, 0] + rng.normal(size=rows) + (codes[0] == 0 if codes else 0)
    label = np.where(score > np.quantile(score, 0.76), "high", "low")
    with path.open("w", newline="") as file:
        writer = csv.writer(file)
        writer.writerow(
            [*(f"number{i}" for i in range(numbers)), *(f"category{i}" for i in range(categories)), "label"]
        )
        words = [[f"c{i}_{code}" for code in column.tolist()] for i, column in enumerate(codes)]
        writer.writerows([*row, *rest] for row, *rest in zip(values.tolist(), *words, label.tolist(), strict=True))


def main(name: str) -> None:
    """Prints the CPU seconds of each part."""
    with tempfile.TemporaryDirectory() as directory:
        path = Path(directory) / "table.csv"
        write(path, name)
        data, mechanism = {"csv": str(path), "label": "label"}, {"target_epsilon": 1.0}
        chosen = config.from_mapping({"data": data, "mechanism": mechanism})
        import sklearn.linear_model  # noqa: F401  # the import would be most of the floor

        start = time.process_time()
        table = experiment.own_table(chosen)
        read = time.process_time() - start
        assert table is not None
        split = experiment.split_of(chosen, seed=0)
        erm.fit("logistic_regression", split.train_features, split.train_labels, label_space=split.label_space, seed=0)
        floor = time.process_time() - start
        print(f"{name}: read {read:.1f} s, read and fitted {floor:.1f} s")
        count = suggested_clusters.count_for(len(split.train_labels), 20)
        chosen = config.from_mapping({"data": data, "mechanism": mechanism, "clusters": {"count": count}})
        start = time.process_time()
        done = experiment.run(chosen, engine="population", seed=None)
        spent = time.process_time() - start
        phases = ", ".join(f"{phase} {seconds:.1f}" for phase, seconds in done.result.seconds.items())
        # The table is read once in a process, so reading is added.
        print(f"private run: {spent + read:.1f} s, {(spent + read) / floor:.1f} times the floor; wall time: {phases}")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("table", nargs="?", choices=("census", "large", "wide"), default="census")
    main(parser.parse_args().table)
