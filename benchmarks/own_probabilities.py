"""Whether examples/true_probabilities.py gives true probabilities from a user's own model.

    python benchmarks/own_probabilities.py [--rows 800000] [--seed 0]

ad_impressions.py invents the table, and epsilon is 1. Every model has its usual loss. Its output q is used as it is,
with the shortcut (q - f) / (1 - 2f) cut off at 0.001, and with the example's curve. Each cell has the observed
conversions of 200,000 new rows divided by the expected ones, and then the log loss. The AUC is that of the curve.
"""

import argparse
import warnings
from typing import Any

import ad_impressions
import numpy as np
from ad_impressions import Impressions
from scipy.optimize import minimize
from scipy.special import expit, logit
from sklearn.ensemble import HistGradientBoostingClassifier
from sklearn.exceptions import ConvergenceWarning
from sklearn.linear_model import LogisticRegression
from sklearn.metrics import log_loss, roc_auc_score
from sklearn.model_selection import GroupKFold

from p2p_labeldp import ReleasedLabels, release_labels
from p2p_labeldp.errors import PrivacyWarning
from p2p_labeldp.learning.terms import Floats

LEAST = 0.001
MOST_CATEGORIES = 250  # of one column, for the trees; the rarer values share a code
MODELS = {
    "logistic, alpha=1000": LogisticRegression(alpha=1000),
    "logistic, alpha=100": LogisticRegression(alpha=100),
    "logistic, alpha=1": LogisticRegression(),
    "boosted trees": HistGradientBoostingClassifier(
        categorical_features=list(range(len(ad_impressions.CATEGORIES))), random_state=0
    ),
}


def features_for(model: Any, table: Impressions) -> Any:
    return table.features if isinstance(model, LogisticRegression) else np.minimum(table.columns, MOST_CATEGORIES)


def calibrated(noisy: Floats, slope: float, shift: float) -> Floats:
    return np.asarray(expit(slope * logit(noisy.clip(1e-6, 1 - 1e-6)) + shift))


def probabilities(model: Any, features: Any, released: ReleasedLabels, new_features: Any) -> list[Floats]:
    """Returns the mean output of the folds' models for the new rows: as it is, by the shortcut, and by the curve."""
    held_out = np.empty(len(released.y))
    outputs = []
    for train, test in GroupKFold(3).split(features, groups=released.cluster):
        model.fit(features[train], released.y[train])
        held_out[test] = model.predict_proba(features[test])[:, 1]
        outputs.append(model.predict_proba(new_features)[:, 1])
    flips = released.flip_probability

    def loss(curve: Floats) -> float:
        chance = flips + (1 - 2 * flips) * calibrated(held_out, *curve)
        return float(-np.log(np.where(released.y == 1, chance, 1 - chance)).sum())

    curve = minimize(loss, [1, 0], method="Nelder-Mead").x
    noisy = np.mean(outputs, axis=0)
    shortcut = (noisy - flips.mean()) / (1 - 2 * flips.mean())
    return [noisy, shortcut.clip(LEAST, 1 - LEAST), calibrated(np.array(outputs), *curve).mean(axis=0)]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rows", type=int, default=800_000)
    parser.add_argument("--seed", type=int, default=0)
    given = parser.parse_args()
    warnings.simplefilter("ignore", PrivacyWarning)  # these labels are invented
    warnings.simplefilter("ignore", ConvergenceWarning)  # a fit stops after scikit-learn's usual 100 iterations
    table = ad_impressions.invent(given.rows, given.seed)
    new = ad_impressions.new_rows()
    groups = ad_impressions.sorted_groups(table)
    print(f"A constant has the log loss {log_loss(new.labels, np.full(len(new.labels), table.labels.mean())):.4f}.")
    print(f"{'mechanism':10} {'model':17} {'as it is':>13} {'shortcut':>13} {'curve':>13}    AUC")
    for mechanism in ("resampling", "uniform_rr"):
        released = release_labels(
            table.features, table.labels, mechanism=mechanism, groups=groups, tolerated_loss=0, seed=given.seed
        )
        for name, model in MODELS.items():
            ways = probabilities(model, features_for(model, table), released, features_for(model, new))
            cells = [f"{new.labels.sum() / risks.sum():6.2f} {log_loss(new.labels, risks):.4f}" for risks in ways]
            print(f"{mechanism:10} {name:17}", *cells, f"{roc_auc_score(new.labels, ways[-1]):6.3f}", flush=True)


if __name__ == "__main__":
    main()
