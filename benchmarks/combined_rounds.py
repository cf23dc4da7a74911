"""How well ``examples/combine_rounds.py`` combines several rounds with different people.

    python benchmarks/combined_rounds.py margins          how often the margin of the combined share holds
    python benchmarks/combined_rounds.py models FOLDER    the AUC on five tables, which are there as NAME.csv.gz

All rounds have the rule and the tolerated loss of a real round, and clusters of about 30 members.

``margins`` plays the rounds on the engine ``population``, and gives their reports to the example's function. A *case*
is a combination of the rounds' sizes, the true share, the classes and epsilon, the share of leavers, and whether the
class is spread at random or fills the first rounds. The true share is that among the pools of the clusters with a
report, as in a round's own result. The *needed* margin is the error that 95 % of the estimates stay within. The script
fails if the margin holds in less than 95 % of the trials of any case.

``models`` deals the people of a table to the rounds, at epsilon 1, and scores a fifth of the rows that is set aside.
*All reports* is one model from the clusters of all rounds, which one simulation gets as ``groups``. *Mean* is the
example's mean of the rounds' predictions, and *unweighted* counts each round alike. *Joined files* is a logistic
regression on the rows of all files ``noisy.csv``. ``risk_models.py --help`` has the sources of the tables.
"""

import argparse
import itertools
import logging
import runpy
import warnings
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import numpy as np
import pandas as pd
from sklearn.linear_model import LogisticRegression
from sklearn.metrics import roc_auc_score
from sklearn.model_selection import train_test_split
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import StandardScaler

from p2p_labeldp import plan_roster, release_labels, simulate
from p2p_labeldp.engines import population, population_pools
from p2p_labeldp.protocol.round_outcome import CollectedRoster

EXAMPLE = Path(__file__).parents[1] / "examples" / "combine_rounds.py"
shares_with_margins = runpy.run_path(str(EXAMPLE))["shares_with_margins"]

TOLERATED_LOSS = 0.25
ROUNDS = {
    "2 of 30": [[30]] * 2,
    "20, 60 and 300": [[20], [30] * 2, [30] * 10],
    "30 of 25": [[25]] * 30,
    "10 of 300": [[30] * 10] * 10,
}
"""The sizes of the clusters of each round."""
SHARES = (0.0, 0.02, 0.1, 0.5)
CLASSES_AND_EPSILON = ((2, 0.5), (2, 1.0), (2, 3.0), (5, 1.0))
LEAVING = (0.0, 0.2)

TABLES = {
    "flchain": ("died", 10),
    "bank": ("subscribed", 10),
    "thyroid": ("hypothyroid", 10),
    "census": ("high_income", 10),
    "heart": ("disease", 3),
}
"""The label of each table, and its number of rounds."""
DEALS = ("equal", "unequal", "by age")


@dataclass(frozen=True, kw_only=True)
class Case:
    """Several rounds, in which ``share`` of the people have the class 0."""

    rounds: list[list[int]]
    share: float
    classes: int
    epsilon: float
    leaving: float
    is_spread: bool


def play(case: Case, trials: int, seed: int = 0) -> pd.DataFrame:
    """Returns a row for each trial with a report: the error of the share, its margin, and the error of a shortcut.

    The shortcut is the mean of the rounds' own shares, weighted by their people.
    """
    rng = np.random.default_rng(seed)
    sizes = np.concatenate(case.rounds)
    round_of = np.repeat(range(len(case.rounds)), [len(one) for one in case.rounds])
    plan_of = partial(plan_roster, target_epsilon=case.epsilon, tolerated_loss=TOLERATED_LOSS, rule="malicious")
    plans = [plan_of(int(size), num_classes=case.classes) for size in sizes]
    flips = np.array([plan.flip_probability for plan in plans])
    labels = rng.integers(1, case.classes, size=sizes.sum())
    labels[: round(case.share * len(labels))] = 0
    if case.is_spread:
        rng.shuffle(labels)

    # Clusters are independent of each other, so one large round holds all trials.
    labels = np.tile(labels, trials)
    clusters = np.repeat(np.arange(trials * len(sizes)), np.tile(sizes, trials))
    rosters = [CollectedRoster.of(0, plan, "malicious") for plan in plans] * trials
    played = population.play(labels, clusters, flips.tolist() * trials, seed=seed, num_classes=case.classes)
    leavers = np.flatnonzero(rng.random(len(labels)) < case.leaving)
    pooled = population_pools.agree(played, rosters, minimum_size=3, leaving=leavers)

    def count(peers: np.ndarray, values: np.ndarray) -> np.ndarray:
        cells = clusters[peers] * case.classes + values[peers]
        return np.bincount(cells, minlength=len(rosters) * case.classes).reshape(trials, len(sizes), case.classes)

    rows = []
    for counts, pools in zip(count(pooled.reporters, played.reports), count(~pooled.left, labels), strict=True):
        counted = counts.any(axis=1)
        if counted.any():
            rows.append(errors_of(counts[counted], pools[counted], flips[counted], round_of[counted]))
    return pd.DataFrame(rows, columns=["error", "margin", "shortcut"])


def errors_of(counts: np.ndarray, pools: np.ndarray, flips: np.ndarray, round_of: np.ndarray) -> tuple[float, ...]:
    """Returns a row of ``play``. ``counts`` has the reported labels of each cluster, and ``pools`` the true ones."""
    members = pools.sum(axis=1)
    truth = pools[:, 0].sum() / members.sum()
    shares, margins = shares_with_margins(counts, members, flips)
    gains = flips / (counts.shape[1] - 1)
    holders = members * (counts[:, 0] / counts.sum(axis=1) - gains) / (1 - flips - gains)
    own_holders = np.clip(np.bincount(round_of, holders), 0, np.bincount(round_of, members))
    return shares[0] - truth, margins[0], own_holders.sum() / members.sum() - truth


def margins(trials: int) -> None:
    print("Of 16 cases in each row, the least and the mean coverage. The other columns are in percentage points,")
    print("for two classes at epsilon 1, spread at random and with leavers. Bias is the mean error.")
    print("rounds           share   least    mean  margin  needed   bias  bias of the shortcut")
    seeds = itertools.count()
    least = 1.0
    for (name, rounds), share in itertools.product(ROUNDS.items(), SHARES):
        found = {}
        for (classes, epsilon), leaving, is_spread in itertools.product(CLASSES_AND_EPSILON, LEAVING, (True, False)):
            case = Case(
                rounds=rounds, share=share, classes=classes, epsilon=epsilon, leaving=leaving, is_spread=is_spread
            )
            found[classes, epsilon, leaving, is_spread] = play(case, trials, next(seeds))
        covered = [(one["error"].abs() <= one["margin"]).mean() for one in found.values()]
        least = min(least, *covered)
        shown = 100 * found[2, 1.0, 0.2, True]
        print(
            f"{name:15} {share:6.2f} {min(covered):7.3f} {np.mean(covered):7.3f}",
            f"{shown['margin'].mean():7.1f} {shown['error'].abs().quantile(0.95):7.1f}",
            f"{shown['error'].mean():+6.1f} {shown['shortcut'].mean():+6.1f}",
            flush=True,
        )
    if least < 0.95:
        raise SystemExit(f"In one case, the margin held in only {least:.1%} of the trials.")


def dealt(ages: np.ndarray, rounds: int, deal: str) -> list[np.ndarray]:
    """Returns the people of each round. Unequal rounds have one with half of all people."""
    people = np.argsort(ages, kind="stable") if deal == "by age" else np.arange(len(ages))
    if deal == "unequal":
        half = len(people) // 2
        return [people[:half], *np.array_split(people[half:], rounds - 1)]
    return np.array_split(people, rounds)


def scores(table: pd.DataFrame, labels: np.ndarray, rounds: int, deal: str, seed: int) -> dict[str, float]:
    """Returns the AUC of each way to combine the rounds."""
    table, new, labels, true = train_test_split(table, labels, test_size=0.2, random_state=seed, stratify=labels)
    features, new = table.to_numpy(float), new.to_numpy(float)
    parts = dealt(table["age"].to_numpy(), rounds, deal)
    real = {"epsilon": 1.0, "adversary": "malicious", "tolerated_loss": TOLERATED_LOSS, "classes": [0, 1]}
    run = partial(simulate, test_size=0, method="risk", **real)
    runs, groups = [], np.zeros(len(labels), dtype=int)
    for number, part in enumerate(parts):
        runs.append(run(features[part], labels[part], cluster_size=30, seed=seed * rounds + number))
        released = release_labels(features[part], labels[part], cluster_size=30, seed=seed, **real)
        groups[part] = released.cluster + number * len(labels)  # a simulation does not keep the order of its rows
    own = [one.as_classifier().predict_proba(new)[:, 1] for one in runs]
    joined = make_pipeline(StandardScaler(), LogisticRegression(max_iter=1000))
    joined.fit(np.vstack([one.noisy.features for one in runs]), np.concatenate([one.noisy.labels for one in runs]))
    risks = {
        "all reports": run(features, labels, groups=groups, seed=seed).as_classifier().predict_proba(new)[:, 1],
        "mean": np.average(own, axis=0, weights=[len(one.noisy.labels) for one in runs]),
        "unweighted": np.mean(own, axis=0),
        "joined files": joined.predict_proba(new)[:, 1],
    }
    return {way: roc_auc_score(true, risk) for way, risk in risks.items()}


def models(folder: Path, seeds: int) -> None:
    print("The AUC of one model from all reports, and the differences from it with their standard errors.")
    print("table    deal     all reports            mean      unweighted    joined files")
    for name, (label, rounds) in TABLES.items():
        table = pd.read_csv(folder / f"{name}.csv.gz")
        labels = (table.pop(label) == "yes").to_numpy(int)
        table = pd.get_dummies(table.fillna(table.median(numeric_only=True)))
        for deal in DEALS:
            found = pd.DataFrame(scores(table, labels, rounds, deal, seed) for seed in range(seeds))
            reference = found.pop("all reports")
            gaps = found.sub(reference, axis=0)
            cells = (f"{gaps[way].mean():+.3f} ± {gaps[way].sem():.3f}" for way in gaps)
            print(f"{name:8} {deal:8} {reference.mean():11.3f}", *cells, sep="  ", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("part", choices=["margins", "models"])
    parser.add_argument("folder", type=Path, nargs="?", default=Path())
    parser.add_argument("--trials", type=int, default=4000, help="of each case of margins")
    parser.add_argument("--seeds", type=int, default=12, help="of each row of models")
    given = parser.parse_args()
    warnings.simplefilter("ignore")
    logging.disable(logging.WARNING)
    if given.part == "margins":
        margins(given.trials)
    else:
        models(given.folder, given.seeds)


if __name__ == "__main__":
    main()
