"""What the noise that protects the held-out labels does to the score, the verdict and their intervals.

    python benchmarks/held_out_noise.py FOLDER [--tables NAME ...] [--epsilon 1] [--draws 400]

FOLDER has the tables as NAME.csv.gz; benchmarks/README.md says how to get them. Those that it lacks are left out.

A model is trained once for each table, with the default settings and the seed 0. Then only the noise is drawn again.
The score is the AUC with two classes, and otherwise the accuracy. The columns are:

- exact: the score without noise, as a run with a seed has it
- bias, error: the mean and the root mean square of the noisy score minus the exact one, both rounded as in a result
- agree: how often the noisy verdict is the exact one
- covers: how often the 95 % interval of the score, and that of the accuracy, has the true value. For this, the held-out
  rows stand for the population, and each draw tests the model on a new sample of them, of the same size.

The exit status is 1 if an interval covers less often than chance explains, at a significance of 0.001.
"""

import argparse
import math
import random
from pathlib import Path
from typing import Any

import numpy as np
from scipy.stats import binom

from p2p_labeldp import config, experiment
from p2p_labeldp.data import user_tables
from p2p_labeldp.experiment import suggested_clusters, training
from p2p_labeldp.results import held_out_counts
from p2p_labeldp.results.verdict import Verdict

LABELS = {"heart": "disease", "titanic": "survived", "thyroid": "hypothyroid", "bank": "subscribed", "flchain": "died"}
LABELS |= {"loans": "repayment", "census": "high_income", "stops": "searched"}
LABELS |= dict.fromkeys(("penguins", "soybean", "vehicle", "chile", "hpc", "diamonds"), "label")
CLUSTER_SIZE = 20


class HeldOutRows:
    """A trained model with its held-out rows, on which it can be judged again and again."""

    def __init__(self, file: Path, name: str, epsilon: float) -> None:
        choices = user_tables.Choices(read=("poutcome:category",) if name == "bank" else ())
        table = user_tables.load(str(file), label=LABELS[name], choices=choices)
        clusters = suggested_clusters.count_for(len(table) * 4 // 5, CLUSTER_SIZE, kind="resampling")
        settings = config.from_mapping(
            {
                "data": {"name": user_tables.NAME},
                "mechanism": {"target_epsilon": epsilon},
                "clusters": {"count": clusters, "minimum_size": CLUSTER_SIZE},
            }
        )
        self.prepared = experiment.prepare(settings, engine="population", seed=0, table=table)
        self.model = experiment.run(settings, engine="population", seed=0, table=table, warn=False).model
        self.exact = training.count_held_out(self.prepared, self.model, math.inf)
        self.rng = random.Random(0)  # noqa: S311  so that the figures can be repeated

    def verdict(self, epsilon: float, rows: Any = slice(None)) -> Verdict:
        """Judges the model on these of the held-out rows, with new noise."""
        counts = held_out_counts.count(
            self.exact.predicted[rows],
            self.prepared.split.test_labels[rows],
            classes=self.exact.classes,
            epsilon=epsilon,
            scores=None if self.exact.scores is None else self.exact.scores[rows],
            case=self.exact.case,
            rng=self.rng,
        )
        return training.verdict_from(self.prepared, self.model, counts, flip=0.0, alternatives=[])


def measure(name: str, held_out: HeldOutRows, epsilon: float, draws: int) -> bool:
    """Prints the line of one table, and returns whether its intervals cover often enough."""
    rows = len(held_out.exact)
    exact = held_out.verdict(math.inf)
    noisy = [held_out.verdict(epsilon) for _ in range(draws)]
    samples = np.random.default_rng(0)
    sampled = [held_out.verdict(epsilon, samples.integers(rows, size=rows)) for _ in range(draws)]
    accuracy_covers = [one.interval[0] <= exact.accuracy <= one.interval[1] for one in sampled]
    if exact.risk is None:
        score, covers = exact.accuracy, accuracy_covers
        errors = np.array([one.accuracy for one in noisy]) - score
    else:
        score = exact.risk.auc.value
        errors = np.array([one.risk.auc.value for one in noisy if one.risk]) - score
        covers = [one.risk.auc.low <= score <= one.risk.auc.high for one in sampled if one.risk]
    agree = np.mean([one.usefulness is exact.usefulness for one in noisy])
    print(
        f"{name:9} {held_out.exact.classes:7} {rows:8,} {score:6.2f} {errors.mean():+7.3f}"
        f" {math.sqrt(np.mean(errors**2)):6.3f}  {exact.usefulness.value:13} {agree:6.0%} {np.mean(covers):7.0%}"
        f" {np.mean(accuracy_covers):9.0%}",
        flush=True,
    )
    return all(binom.cdf(sum(hits), len(hits), 0.95) > 0.001 for hits in (covers, accuracy_covers))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folder", type=Path)
    parser.add_argument("--tables", nargs="+", choices=list(LABELS), default=list(LABELS))
    parser.add_argument("--epsilon", type=float, default=1.0)
    parser.add_argument("--draws", type=int, default=400)
    given = parser.parse_args()
    print("table     classes held out  exact    bias  error  exact verdict  agree  covers  accuracy")
    holds = True
    for name in given.tables:
        if (file := given.folder / f"{name}.csv.gz").exists():
            holds &= measure(name, HeldOutRows(file, name, given.epsilon), given.epsilon, given.draws)
    return int(not holds)


if __name__ == "__main__":
    raise SystemExit(main())
