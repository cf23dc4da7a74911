"""Trains a classifier of your own on released labels, and turns its output into probabilities of the true label.

    python examples/true_probabilities.py

`LabelDPClassifier` makes this correction itself, but releases the labels in each fit. This program is for labels that
are noisy already, because you have released them once for several models, or your own application has flipped them.

The table has invented ad impressions, of which about 2 % convert. The flips make that look like twice as many, so the
program fits a curve that corrects the model's output. It needs pandas. The model and the curve read only released
labels, so they cost no further privacy. The test rows are judged by their true labels, which are not protected.

To tune the model, choose the settings with which `held_out` has the highest AUC on `released.y`. Flips pull that AUC
towards 0.5, so with randomized response even a good model has only about 0.51. You therefore cannot use this AUC to
compare two mechanisms. Choose the mechanism beforehand, because a second release adds its epsilon.

Two cases need a change to the program:

- For randomized response, add `mechanism="uniform_rr"` to `release_labels`. Its many flips need a stronger penalty,
  such as `alpha=1000` for a million rows. The other lines stay the same, and the groups then only form the folds.
- With K classes, fit a curve for each class c. Use that class's column of `predict_proba`, and `released.y == c` as the
  labels. A label of another class is flipped to c with the probability g = f / (K - 1), so write `g + (1 - f - g)` in
  place of `f + (1 - 2 * f)`. Then divide each row's K probabilities by their sum.
"""

import numpy as np
import pandas as pd
from scipy.optimize import minimize
from scipy.special import expit, logit
from sklearn.compose import make_column_transformer
from sklearn.linear_model import LogisticRegression
from sklearn.model_selection import GroupKFold, train_test_split
from sklearn.pipeline import Pipeline, make_pipeline
from sklearn.preprocessing import OneHotEncoder

from p2p_labeldp import ReleasedLabels, release_labels


def invent_impressions() -> tuple[pd.DataFrame, np.ndarray]:
    """Returns the public features of each impression, and its private label: 1 if it has converted."""
    rng = np.random.default_rng(0)
    table = pd.DataFrame({"campaign": rng.integers(30, size=80_000), "clicks": rng.normal(size=80_000)})
    converted = rng.random(80_000) < expit(rng.normal(-4.5, 1, 30)[table["campaign"]] + table["clicks"] / 2)
    return table, np.asarray(converted.astype(int))


def equal_groups(rows: pd.DataFrame) -> np.ndarray:
    """Sorts the rows by the columns that are expected to matter most, and cuts them into groups of 100.

    With groups, `release_labels` accepts texts, missing values and sparse matrices, because only your model has to read
    the features. So the program also suits columns with thousands of categories. For a table of numbers, you can give
    `cluster_size=100` instead, and use `released.cluster` as the groups.

    Unequal groups have different flip probabilities, and a model mistakes the many flips of a small group for a high
    risk. The curve then corrects the total, but not each group. So if you have groups already, join the small ones and
    divide the large ones.
    """
    places = rows.reset_index().sort_values(["campaign", "clicks"]).index.argsort()
    return np.asarray(places * (len(rows) // 100) // len(rows))


def new_model() -> Pipeline:
    """Any classifier with `predict_proba` will do. Noisy labels need a strong penalty, which a small C gives here."""
    encoder = make_column_transformer((OneHotEncoder(handle_unknown="ignore"), ["campaign"]), remainder="passthrough")
    return make_pipeline(encoder, LogisticRegression(alpha=100))


def train_in_folds(
    rows: pd.DataFrame, released: ReleasedLabels, groups: np.ndarray
) -> tuple[list[Pipeline], np.ndarray]:
    """Returns a model for each fold, and for each row the output of the model that was not trained on it.

    The folds keep each group together, because its rows share their flipped labels.
    """
    models, held_out = [], np.empty(len(rows))
    for train, test in GroupKFold(3).split(rows, groups=groups):
        models.append(new_model().fit(rows.iloc[train], released.y[train]))
        held_out[test] = models[-1].predict_proba(rows.iloc[test])[:, 1]
    return models, held_out


def calibrated(noisy: np.ndarray, slope: float, shift: float) -> np.ndarray:
    """The curve, which turns a model's output into the probability of the true label."""
    return np.asarray(expit(slope * logit(noisy.clip(1e-6, 1 - 1e-6)) + shift))


def fit_curve(held_out: np.ndarray, released: ReleasedLabels) -> np.ndarray:
    """Returns the slope and the shift with which the released labels are most likely."""
    f = released.flip_probability

    def loss(curve: np.ndarray) -> float:
        chance = f + (1 - 2 * f) * calibrated(held_out, *curve)
        return float(-np.log(np.where(released.y == 1, chance, 1 - chance)).sum())

    return np.asarray(minimize(loss, [1, 0], method="Nelder-Mead").x)


def predict(rows: pd.DataFrame, labels: np.ndarray, new_rows: pd.DataFrame) -> tuple[np.ndarray, np.ndarray]:
    """Releases the labels, and returns the probabilities of the new rows, without and with the curve."""
    groups = equal_groups(rows)
    released = release_labels(rows, labels, epsilon=1.0, groups=groups)
    models, held_out = train_in_folds(rows, released, groups)
    curve = fit_curve(held_out, released)
    outputs = np.array([model.predict_proba(new_rows)[:, 1] for model in models])
    return outputs.mean(axis=0), calibrated(outputs, *curve).mean(axis=0)


def main() -> None:
    rows, new_rows, labels, new_labels = train_test_split(*invent_impressions())  # this also shuffles, as it must
    uncorrected, probabilities = predict(rows, labels, new_rows)
    print(f"Of {len(new_labels)} new impressions, {new_labels.sum()} have converted.")
    print(f"The model expects {uncorrected.sum():.0f}, and with the curve {probabilities.sum():.0f}.")


if __name__ == "__main__":
    main()
