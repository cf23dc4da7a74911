"""How often the intervals of the odds ratios cover, and how wide they are beside those of randomized response.

    python benchmarks/effects.py invented
    python benchmarks/effects.py far
    python benchmarks/effects.py real DIRECTORY

``invented`` draws new labels with known effects for every round. ``real`` reads the tables with two classes in a
directory, as ``risk_models.py`` does. There the truth is what an ordinary logistic regression finds in the true labels
of the same rows. That is generous, because an interval also allows for the chance in these labels, but real labels do
not follow the model.

``far`` multiplies one cell of each invented table by one of ``FACTORS``, at epsilon 1. The labels follow the right
value, and the intervals of the *other* columns are counted apart. A table with a number from 1e150 on is refused, so
such a cell is put only into the reports, where it tests the fit.

Each table is played at three epsilons, in every way of ``WAYS``. *Stated* is the share of the effects that have a
number. Of these, *covered* have the truth in their interval, and *reversed* exclude 1 on the wrong side. A *width* is
half an interval in log odds, as the median over the effects that both resampling and randomized response have stated.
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
from scipy.special import expit

from p2p_labeldp import config, experiment
from p2p_labeldp.data.clustering import Floats
from p2p_labeldp.data.user_tables.columns.number_formats import MAX_NUMBER
from p2p_labeldp.experiment import PreparedRun, default_count, run_round, shares
from p2p_labeldp.experiment.guarantees import guarantees_of
from p2p_labeldp.results import feature_odds
from p2p_labeldp.results.effects import Effects

EPSILONS = (0.5, 1.0, 2.0)
OF_30 = {"clusters": {"size": 30}}
LEAVING = {"conditions": {"leaving": 0.2}, "mechanism": {"tolerated_loss": 0.35}}
WAYS: dict[str, dict[str, Any]] = {
    "default": {},
    "size 30": OF_30,
    "default, leaving": LEAVING,
    "size 30, leaving": OF_30 | LEAVING,
    "masked counts": {"mechanism": {"kind": "masked_counts"}},
    "flipping alone": {"mechanism": {"kind": "uniform_rr"}},
}
FACTORS = (3, 10, -10, 100, 1e4, -1e8, 1e100, -1e300, 1e300)
REAL = {
    "flchain": ("died", ""),
    "thyroid": ("hypothyroid", ""),
    "bank": ("subscribed", ""),
    "bank, 5 columns": ("subscribed", "age balance housing loan duration"),
    "census": ("high_income", ""),
    "census, 4 columns": ("high_income", "age sex hours education_years"),
    "heart": ("disease", ""),
    "heart, 4 columns": ("disease", "age sex thalach exang"),
    "titanic": ("survived", ""),
    "stops": ("searched", ""),
    "loans": ("repayment", ""),
}
# The rows, the intercept, and the coefficient of each feature. The other features have none.
INVENTED: dict[str, tuple[int, float, dict[str, float]]] = {
    "related columns": (3000, 1.0, {"age": -0.06, "menopause": 1.0, "bmi": 0.05}),
    "rare label": (10_000, -6.6, {"age": 0.04, "smoker": 0.7, "bmi": 0.02}),
    "rare categories, skew": (10_000, -1.3, {"ward=b": 0.5, "ward=d": -1.0, "ward=e": 1.0, "marker": 0.2}),
    "few people": (600, -2.5, {"age": 0.04, "smoker": 1.0}),
}


def invent(name: str, rows: int) -> pd.DataFrame:
    """Returns the columns of an invented table. Its label is a placeholder."""
    rng = np.random.default_rng(0)
    age = rng.normal(55, 13, rows).round()
    table = pd.DataFrame({"age": age, "smoker": (rng.random(rows) < 0.3).astype(int)})
    if name != "few people":
        table["bmi"] = rng.normal(27, 4, rows).round(1)
    if name == "related columns":
        table["menopause"] = (age + rng.normal(0, 5, rows) > 51).astype(int)
    if name == "rare categories, skew":
        table["ward"] = rng.choice([*"abcde"], rows, p=[0.6, 0.3, 0.07, 0.02, 0.01])
        table["marker"] = rng.lognormal(0, 1, rows).round(2)
    return table.assign(label=rng.choice(["no", "yes"], rows))


def prepare(table: pd.DataFrame, label: str, epsilon: float, way: str) -> PreparedRun:
    """Prepares a round of all rows of a table."""
    with tempfile.TemporaryDirectory() as temporary:
        file = Path(temporary, "table.csv")
        table.to_csv(file, index=False)
        read = ["poutcome:category"] if "poutcome" in table else []
        settings = WAYS[way] | {
            "data": {"csv": str(file), "label": label, "test_share": 0.0, "read": read},
            "mechanism": WAYS[way].get("mechanism", {}) | {"target_epsilon": epsilon},
        }
        chosen = default_count.with_suggested(config.from_mapping(settings), engine="population", seed=0)
        return experiment.prepare(chosen, engine="population", seed=0)


def effects_of(prepared: PreparedRun, labels: np.ndarray, seed: int, features: Floats | None = None) -> Effects:
    """Plays a round with these labels in the prepared clusters. It trains no model, which would take longer.

    The reports get the ``features``, if any are given.
    """
    assert prepared.reading is not None
    again = replace(prepared, study=replace(prepared.local_round, labels=labels.astype(np.uint8), seed=seed))
    played = run_round.play(again, experiment.NoProgress())
    guarantees = guarantees_of(again, played.rosters, played.counted, needs_all_views=False)
    counts = shares.counts_of(again.config, played, guarantees, num_classes=2, prepared=again)
    noisy = played.noisy if features is None else replace(played.noisy, features=features[list(played.noisy.peers)])
    return feature_odds.of_two_classes(noisy, counts, prepared.reading.classes, prepared.reading.columns)


def ordinary_fit(features: Floats, labels: np.ndarray) -> Floats:
    """Returns the coefficients of the true labels. The penalty only chooses among equivalent ones of categories."""
    scale = np.where(features.std(axis=0) > 0, features.std(axis=0), 1.0)
    design = np.column_stack([np.ones(len(labels)), (features - features.mean(axis=0)) / scale])
    penalty = 1e-4 * np.eye(design.shape[1])
    coefficients = np.zeros(design.shape[1])
    for _ in range(40):
        risks = expit(design @ coefficients)
        curvature = design.T * (risks * (1 - risks)) @ design + penalty
        step = np.linalg.solve(curvature, (labels - risks) @ design - penalty @ coefficients)
        coefficients += step / max(np.abs(step).max(), 1.0)
    return np.asarray(coefficients[1:] / scale)


def rounds(name: str, table: pd.DataFrame, label: str, trials: int) -> Iterator[dict[str, Any]]:
    """Yields each effect of each round of a table, with its truth, in log odds."""
    seeds = itertools.count(len(table))
    for epsilon, way in itertools.product(EPSILONS, WAYS):
        prepared = prepare(table, label, epsilon, way)
        split = prepared.split
        names, labels = split.feature_names or (), split.train_labels
        if name in INVENTED:
            _, intercept, known = INVENTED[name]
            coefficients = np.array([known.get(feature, 0.0) for feature in names])
        else:
            coefficients = ordinary_fit(split.train_features, labels)
        truth = dict(zip(names, coefficients, strict=True))
        for seed in itertools.islice(seeds, trials):
            if name in INVENTED:
                risks = expit(intercept + split.train_features @ coefficients)
                labels = np.random.default_rng([1, seed]).random(len(risks)) < risks
            setting = {"table": name, "epsilon": epsilon, "way": way}
            yield from (setting | one for one in with_truth(effects_of(prepared, labels, seed), truth, prepared))


def rounds_with_far_cell(name: str, trials: int) -> Iterator[dict[str, Any]]:
    """Like ``rounds``, for an invented table in which a random column of numbers has a far cell."""
    people, intercept, known = INVENTED[name]
    table = invent(name, people)
    rng = np.random.default_rng(0)
    seeds = itertools.count(people)
    for way, factor in itertools.product(WAYS, FACTORS):
        column = str(rng.choice([one for one in table if one not in ("ward", "label")]))
        row = table.index[table[column] >= table[column].mean()][0]
        right = float(table.loc[row, column])
        far = right * factor
        cell = far if abs(far) < MAX_NUMBER else right
        prepared = prepare(
            table.assign(**{column: np.where(table.index == row, cell, table[column])}), "label", 1.0, way
        )
        names = prepared.split.feature_names or ()
        true_features, reported = prepared.split.train_features.copy(), prepared.split.train_features.copy()
        place = np.abs(reported[:, names.index(column)] - cell).argmin(), names.index(column)
        true_features[place], reported[place] = right, far
        truth = {feature: known.get(feature, 0.0) for feature in names}
        risks = expit(intercept + true_features @ list(truth.values()))
        for seed in itertools.islice(seeds, trials):
            effects = effects_of(prepared, np.random.default_rng([1, seed]).random(people) < risks, seed, reported)
            for one in with_truth(effects, truth, prepared):
                which = "the far cell's" if one["feature"] == column else "other"
                yield one | {"table": name, "way": way, "factor": f"{factor:g}", "column": which}


def with_truth(effects: Effects, truth: dict[str, float], prepared: PreparedRun) -> Iterator[dict[str, Any]]:
    """Yields the interval and the truth of each effect, in log odds."""
    sign = 1 if effects.label == prepared.split.label_space.classes[1] else -1
    for one in effects.features:
        true = sign * (truth[one.feature] - truth.get(one.compared_with or "", 0.0)) * (one.unit or 1)
        low, high = np.log(one.interval or (np.nan, np.nan))
        yield {"feature": one.feature, "true": true, "low": low, "high": high}


def judged(found: pd.DataFrame) -> pd.DataFrame:
    """Adds whether each effect is stated, covered and reversed, and its width."""
    is_stated = found.low.notna()
    return found.assign(
        stated=is_stated,
        covered=((found.low <= found.true) & (found.true <= found.high)).where(is_stated).astype(float),
        reversed=((found.low > 0) & (found.true < 0) | (found.high < 0) & (found.true > 0))
        .where(is_stated)
        .astype(float),
        width=(found.high - found.low) / 2,
    )


def percentages(found: pd.DataFrame, keys: list[str]) -> pd.DataFrame:
    """Returns the shares of the ``judged`` effects, and the number of intervals."""
    groups = found.groupby(keys, sort=False)
    return (100 * groups[["stated", "covered", "reversed"]].mean()).assign(intervals=groups.stated.sum())


def summarise_far(found: pd.DataFrame) -> None:
    """Prints the coverage in both kinds of column, and that of the other columns by factor, way and table."""
    found = judged(found)
    print(percentages(found, ["column"]).round(1).to_string(), end="\n\n")
    for key in ("factor", "way", "table"):
        print(percentages(found[found.column == "other"], [key]).round(1).to_string(), end="\n\n")


def summarise(found: pd.DataFrame) -> None:
    """Prints the coverage by setting, by table and for the worst features, and the widths at epsilon 1."""
    found = judged(found)
    for keys in (["way", "epsilon"], ["table"], ["table", "way", "epsilon"], ["table", "feature"]):
        figures = percentages(found, keys)
        if keys[0] == "table" and keys[1:]:
            figures = figures[figures.intervals >= 50]
            print(f"The lowest of {len(figures)} with at least 50 intervals:")
            figures = figures.nsmallest(8, "covered")
        print(figures.round(1).to_string(), end="\n\n")

    print("At epsilon 1: the share stated, and the width divided by that of flipping alone")
    at_1 = found[found.epsilon == 1]
    by_feature = at_1.pivot_table("width", ["table", "feature"], "way", aggfunc="median", sort=False)
    ratios = by_feature.div(by_feature["flipping alone"], axis=0).groupby("table", sort=False).median()
    stated = at_1.pivot_table("stated", "table", "way", sort=False)
    cells = stated.map("{:.0%}".format) + ratios.reindex_like(stated).map(", {:.2f}".format)
    print(cells.replace(", nan", "", regex=True).to_string())


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", choices=["invented", "far", "real"])
    parser.add_argument("directory", nargs="?", type=Path, default=Path())
    parser.add_argument(
        "--trials", type=int, help="rounds for each table and setting; by default 30 if invented, or 10"
    )
    arguments = parser.parse_args()
    rows: list[dict[str, Any]] = []
    if arguments.data == "invented":
        for name, (people, _, _) in INVENTED.items():
            rows += rounds(name, invent(name, people), "label", arguments.trials or 30)
    elif arguments.data == "far":
        for name in INVENTED:
            rows += rounds_with_far_cell(name, arguments.trials or 10)
    else:
        for name, (label, columns) in REAL.items():
            whole = pd.read_csv(arguments.directory / f"{name.partition(',')[0]}.csv.gz", dtype=str)
            rows += rounds(name, whole[[*columns.split(), label]] if columns else whole, label, arguments.trials or 10)
    (summarise_far if arguments.data == "far" else summarise)(pd.DataFrame(rows))
