"""Computes the odds ratios of a saved run again, with only NumPy and pandas.

    python examples/odds_ratios.py FOLDER

The folder is the `--out` of a run with two classes. The program fits a logistic model to `noisy.csv`, and allows for
the noise of its labels. Copy it to fit a model of your own. It reads only the saved run, so it costs no privacy.

The package has further guards, and decides by them which effects it states. This program prints the same ones. Its
intervals can be wider if there are only a few clusters, and narrower after randomized response.
"""

import json
import sys
from pathlib import Path

import numpy as np
import pandas as pd

RIDGE = 0.001  # keeps the fit finite if a category has no case, and is too small to move any other coefficient


def fit(features: np.ndarray, cases: np.ndarray, clusters: np.ndarray, flips: np.ndarray) -> tuple[np.ndarray, ...]:
    """Returns the coefficient of each feature, and its standard error. Each argument has a row for each report."""
    spread = np.where(features.std(axis=0) > 0, features.std(axis=0), 1)
    design = np.column_stack([np.ones(len(features)), (features - features.mean(axis=0)) / spread])
    clusters = np.unique(clusters, return_inverse=True)[1]
    sizes = np.bincount(clusters)
    ridge = RIDGE * np.eye(design.shape[1])
    weights = np.zeros(design.shape[1])
    for _ in range(200):  # Fisher scoring, on the number of cases that each cluster has reported
        risk = 0.5 + np.tanh(design @ weights / 2) / 2  # the logistic function
        chance = flips + (1 - 2 * flips) * risk  # that a member's flipped label is a case
        expected = np.bincount(clusters, chance)
        of_labels = np.bincount(clusters, chance * (1 - chance))
        of_selection = expected * (1 - expected / sizes) * (1 - 1 / sizes)
        deviation = np.sqrt(of_labels + of_selection)

        residuals = (np.bincount(clusters, cases) - expected) / deviation
        change = (1 - 2 * flips) * risk * (1 - risk)
        slopes = np.column_stack([np.bincount(clusters, change * column) / deviation for column in design.T])
        inverse = np.linalg.inv(slopes.T @ slopes + ridge)
        step = inverse @ (slopes.T @ residuals - ridge @ weights)
        weights += step / max(2, 2 * np.abs(step).max())  # a full step can overshoot

    # Real labels do not quite follow the model, so the interval grows if the clusters scatter more than it expects.
    influences = slopes @ inverse
    leverages = (influences * slopes).sum(axis=1)
    dispersion = max(residuals @ residuals / max(len(sizes) - leverages.sum(), 1), 1)
    sandwich = (residuals / np.maximum(1 - leverages, 0.01)) ** 2 @ influences**2
    variances = np.maximum(dispersion * (influences**2).sum(axis=0), sandwich)
    return weights[1:] / spread, np.sqrt(variances[1:]) / spread


def has_class(labels: pd.Series, name: str, classes: list[str]) -> pd.Series:
    """Returns which labels of `noisy.csv` are this class. They are the classes if one is a number, else indices."""
    numbers = pd.to_numeric(pd.Series(classes, index=classes), errors="coerce")
    is_number = np.isfinite(numbers)
    if sorted(map(str.lower, classes)) == ["false", "true"]:
        return labels == str(int(name.lower() == "true"))
    if not is_number.any():
        return labels == str(classes.index(name))
    written = pd.to_numeric(labels, errors="coerce")
    if not written[np.isfinite(written)].isin(numbers).all():
        raise SystemExit("noisy.csv has labels that are none of the classes; repeat the run with this version.")
    if numbers.nunique() == 1 and is_number.all():  # such as 1 and 01
        return labels == name
    return written == numbers[name] if is_number[name] else ~np.isfinite(written)


def odds_ratios(folder: Path) -> pd.DataFrame:
    """Returns a row for each effect that the run states, with its odds ratio and the ends of its 95 % interval."""
    result = json.loads((folder / "result.json").read_text(encoding="utf-8"))
    reports = pd.read_csv(folder / "noisy.csv", converters={"label": str})
    if result.get("mechanism") not in ("resampling", "uniform_rr") or not result.get("effects", {}).get("features"):
        raise SystemExit(f"{folder} has no effects from flipped labels; give a run of resampling with two classes.")
    if sum(result["pools"]) > len(reports):
        raise SystemExit(f"{folder} has labels of people without a row, which needs a correction; see its result.json.")

    # Only the names and units come from the run. It leaves out one category of each column, to compare the others with.
    effects = pd.DataFrame(result["effects"]["features"]).set_index("feature")
    if renamed := sorted(set(effects.index) - set(reports.columns[:-2])):
        raise SystemExit(f"noisy.csv has another name for {renamed[0]!r}; see the effects in result.json.")
    cases = has_class(reports["label"], result["effects"]["label"], [share["label"] for share in result["shares"]])
    flips = reports["cluster"].map({cluster["id"]: cluster["flip_probability"] for cluster in result["clusters"]})
    clusters = reports["cluster"] if result["mechanism"] == "resampling" else reports.index  # or a row alone
    coefficients, errors = fit(*map(np.asarray, (reports[effects.index], cases, clusters, flips)))

    units = effects["unit"].astype(float).fillna(1)
    table = pd.DataFrame({"unit": units})
    with np.errstate(over="ignore"):  # in an effect that is not stated
        for name, distance in {"odds_ratio": 0, "low": -1.96, "high": 1.96}.items():
            table[name] = np.exp(units * (coefficients + distance * errors))
    return table[effects["odds_ratio"].notna()]


if __name__ == "__main__":
    if len(sys.argv) != 2:
        raise SystemExit(__doc__)
    try:
        found = odds_ratios(Path(sys.argv[1]))
    except OSError as error:
        raise SystemExit(str(error)) from error
    print("The run states no effect." if found.empty else found.to_string(float_format="{:.3g}".format))
