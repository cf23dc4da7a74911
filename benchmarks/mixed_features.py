"""How much of a feature's effect a model shows, depending on how well the clusters separate that feature.

    python benchmarks/mixed_features.py rule DIRECTORY
    python benchmarks/mixed_features.py sample DIRECTORY
    python benchmarks/mixed_features.py survey

``rule`` reads the tables in a directory, as ``risk_models.py`` and ``many_classes.py`` do. For each column in turn, it
replaces the labels by ones that depend on this column alone. It prints which part of that effect the model shows, by
the column's separation, and what several limits on the separation would name.

``sample`` gives a learner only some rows of these tables. It prints how many of the columns that are mixed among all
people are found from these rows themselves, and from people who are invented from them.

``survey`` invents a survey in which living alone raises the share of yes by 14 points. It prints the difference that
the model shows, for several mechanisms, questions and numbers of people.

All rounds have epsilon 1, the suggested clusters, and the rule and tolerated loss of a real round.
"""

import argparse
import itertools
import tempfile
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd

from p2p_labeldp import config, experiment
from p2p_labeldp.config.origins import with_value
from p2p_labeldp.data.clustering import Clustered, Clustering, Floats
from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.experiment import PreparedRun, default_count, effects_note, run_round, training
from p2p_labeldp.experiment.real_round import public_round
from p2p_labeldp.results import separation

LABELS = {"flchain": "died", "thyroid": "hypothyroid", "bank": "subscribed", "census": "high_income"}
LABELS |= {"heart": "disease"} | dict.fromkeys(("penguins", "soybean", "vehicle", "chile", "hpc", "diamonds"), "label")
CLASSES = LabelSpace(classes=("no", "yes"))
QUESTIONS = ("lives_alone", "age", "faculty", "hours", "income")


def prepare(file: Path, label: str, kind: str = "resampling") -> PreparedRun:
    """Prepares a round of all rows of a table."""
    read = ["poutcome:category"] if label == "subscribed" else []
    settings: dict[str, Any] = {
        "data": {"csv": str(file), "label": label, "test_share": 0.0, "read": read},
        "mechanism": {"kind": kind, "target_epsilon": 1.0},
    }
    if kind in ("resampling", "masked_counts", "masked_feature_sums"):
        settings["mechanism"]["tolerated_loss"] = 0.25
    if kind == "resampling":
        settings["exchange"] = {"adversary": "malicious"}
    chosen = default_count.with_suggested(config.from_mapping(settings), engine="population", seed=0)
    return experiment.prepare(chosen, engine="population", seed=0)


def learned_risks(prepared: PreparedRun, true_risks: Floats, seed: int) -> Floats:
    """Draws labels with these risks, plays a round, and returns the risks that its model gives the same rows."""
    labels = np.random.default_rng([1, seed]).random(len(true_risks)) < true_risks
    split = replace(prepared.split, train_labels=labels.astype(np.uint8), label_space=CLASSES)
    known = Clustered(clustering=Clustering.from_payload(prepared.parameters.clustering), clusters=prepared.clusters)
    planted = experiment.prepare(prepared.config, engine="population", seed=seed, split=split, clustered=known)
    model = training.fit(planted, run_round.play(planted, experiment.NoProgress()).noisy)
    return training.scores(model, split.train_features)


def shown_part(prepared: PreparedRun, places: slice, seed: int) -> float:
    """Returns the part of the effect of the column at these places that the model shows, given the other columns."""
    features = prepared.split.train_features
    values, others = features[:, places], np.delete(features, places, axis=1)
    score = values @ np.random.default_rng(seed).permutation(np.arange(1.0, values.shape[1] + 1))
    true_risks = np.clip(0.3 + 0.1 * (score - score.mean()) / score.std(), 0.02, 0.9)
    design = np.column_stack([true_risks, np.ones(len(others)), others])
    return float(np.linalg.lstsq(design, learned_risks(prepared, true_risks, seed))[0][0])


def measure_columns(directory: Path, trials: int) -> Iterator[tuple[str, float, float]]:
    """Yields the table, the separation and the shown part of each column. Prints what is mixed in each table."""
    for table, label in LABELS.items():
        prepared = prepare(directory / f"{table}.csv.gz", label)
        features, columns = prepared.split.train_features, public_round.reading_of(prepared).columns
        by_column = separation.of_columns(features, prepared.clusters, columns)
        each_alone = public_round.numbers(features.shape[1], CLASSES).columns
        by_feature = separation.of_columns(features, prepared.clusters, each_alone)
        print(
            f"{table}: {len(separation.mixed(by_column))} of {len(by_column)} columns are mixed, and"
            f" {len(separation.mixed(by_feature))} of {len(by_feature)} features if each category counts alone"
        )
        places = {column.name: places for column, places in separation.with_places(columns)}
        for name, share in by_column.items():
            parts = [shown_part(prepared, places[name], seed) for seed in range(trials)]
            yield table, share, float(np.mean(parts))


def rule(directory: Path, trials: int) -> None:
    """Prints the shown part by separation, and how well each limit finds the columns that lose half their effect."""
    found = pd.DataFrame(measure_columns(directory, trials), columns=["table", "separation", "shown"])
    bands = pd.cut(found.separation, [0, 0.1, 0.2, 0.3, 0.4, 0.5, 0.75, 1.01], right=False)
    print(found.groupby(bands, observed=True).shown.describe().round(2))
    loses_half = found.shown < 0.5
    print(f"{loses_half.sum()} of {len(found)} columns lose more than half of their effect")
    for limit in (0.1, 0.2, 0.25, 0.3, 0.4, 0.5, 0.6):
        named = found.separation < limit
        print(
            f"limit {limit}: names {named.sum()}, of which {(named & loses_half).sum()} lose half; median shown"
            f" {found.shown[named].median():.2f} (at most {found.shown[named].max():.2f}), and"
            f" {found.shown[~named].median():.2f} for the others"
        )


def sample(directory: Path) -> None:
    """Prints the found, missed and wrongly named columns, by the rows that the learner has for each usual cluster."""
    counts = []
    for table, label in LABELS.items():
        prepared = prepare(directory / f"{table}.csv.gz", label)
        people, reading = prepared.split.train_features[:1500], public_round.reading_of(prepared)
        settings = with_value(prepared.config, "exchange.quorum", len(people))
        for per_cluster in (0.2, 0.5, 1, 2, 3, 5, 10):
            rows = people[: max(round(per_cluster * len(people) / 50), 3)]
            fitted = Clustering.from_payload(public_round.of_features(settings, rows, reading, suggest=True).clustering)
            invented = effects_note.invent_people(rows, reading.columns)
            truth, *estimates = (
                separation.of_columns(one, fitted.assign(one), reading.columns) for one in (people, rows, invented)
            )
            for source, estimate in zip(("rows", "invented"), estimates, strict=True):
                named = set(separation.mixed(estimate))
                due = set(separation.mixed(truth)) & set(estimate)  # a learner leaves constant columns out
                counts.append((per_cluster, source, len(named & due), len(due - named), len(named - due)))
    found = pd.DataFrame(counts, columns=["rows per cluster", "from", "found", "missed", "wrongly named"])
    print(found.groupby(["rows per cluster", "from"]).sum())


def invent_people(people: int) -> pd.DataFrame:
    """Returns independent answers to all questions. The label is a placeholder."""
    rng = np.random.default_rng(0)
    return pd.DataFrame(
        {
            "lives_alone": rng.choice(["no", "yes"], people, p=[0.7, 0.3]),
            "age": rng.integers(18, 70, people),
            "faculty": rng.choice(["arts", "law", "medicine", "physics"], people),
            "hours": rng.normal(35, 8, people).round(),
            "income": rng.normal(2500, 500, people).round(-1),
            "label": rng.choice(CLASSES.classes, people),
        }
    )


def survey(directory: Path, trials: int) -> None:
    """Prints the mean and the standard deviation of the difference that living alone makes to the model's risks."""
    for people, questions in itertools.product((300, 1500, 15_000), (5, 2)):
        file = directory / f"{people}-{questions}.csv"
        invent_people(people)[[*QUESTIONS[:questions], "label"]].to_csv(file, index=False)
        for kind in ("resampling", "masked_counts", "uniform_rr", "masked_feature_sums", "cluster_rr", "none"):
            prepared = prepare(file, "label", kind)
            features, columns = prepared.split.train_features, public_round.reading_of(prepared).columns
            share = separation.of_columns(features, prepared.clusters, columns)["lives_alone"]
            alone = features[:, 0] == 1
            true_risks = 0.15 + 0.14 * alone + 0.003 * (features[:, 1] - 44)
            rounds = (learned_risks(prepared, true_risks, seed) for seed in range(trials))
            points = [100 * (risks[alone].mean() - risks[~alone].mean()) for risks in rounds]
            print(
                f"{people:6,} people, {questions} questions, {kind:20} separation {share:.2f}, shows"
                f" {np.mean(points):4.1f} +- {np.std(points):.1f} points"
            )


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("measurement", choices=["rule", "sample", "survey"])
    parser.add_argument("directory", nargs="?", type=Path, default=Path())
    parser.add_argument("--trials", type=int, help="rounds for each figure; by default 5 for rule and 40 for survey")
    arguments = parser.parse_args()
    if arguments.measurement == "rule":
        rule(arguments.directory, arguments.trials or 5)
    elif arguments.measurement == "sample":
        sample(arguments.directory)
    else:
        with tempfile.TemporaryDirectory() as temporary:
            survey(Path(temporary), arguments.trials or 40)
