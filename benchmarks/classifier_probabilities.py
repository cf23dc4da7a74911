"""Whether ``LabelDPClassifier.predict_proba`` gives the probability of the true class.

    python benchmarks/classifier_probabilities.py FOLDER/flchain.csv.gz ... [--seeds 10] [--mechanism resampling]

The tables are those of risk_models.py and many_classes.py, and a quarter of their rows are new to the model. Epsilon is
1, and the forest is not tuned. Each pair of figures is for ``estimator_``, and then for the classifier. The share is
the mean probability of the rarest class divided by its true share. The log loss counts a probability below 0.001 as
0.001.
"""

import argparse
import logging
import warnings
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
import pandas as pd
from sklearn.ensemble import RandomForestClassifier
from sklearn.metrics import roc_auc_score
from sklearn.model_selection import train_test_split

from p2p_labeldp import LabelDPClassifier
from p2p_labeldp.errors import PrivacyWarning
from p2p_labeldp.learning.terms import Floats

LEAST = 0.001
LABELS = {"flchain": "died", "thyroid": "hypothyroid", "bank": "subscribed"}
MODELS = {"logistic": None, "forest": RandomForestClassifier(random_state=0)}


class Trial(NamedTuple):
    features: Any
    new_features: Any
    labels: Any
    new_labels: Any


def of_table(path: Path, seed: int) -> Trial:
    table = pd.read_csv(path)
    labels = np.unique(table.pop(LABELS.get(path.name.partition(".")[0], "label")), return_inverse=True)[1]
    numbers = pd.get_dummies(table).astype(float)
    features = numbers.fillna(numbers.median()).to_numpy()
    return Trial(*train_test_split(features, labels, random_state=seed, stratify=labels))


def figures(model: Any, trial: Trial) -> Floats:
    """Returns the share on new rows and on the training rows, the log loss, the mean AUC and the accuracy."""
    new, labels = model.predict_proba(trial.new_features), trial.new_labels.astype(int)
    rare = np.bincount(labels).argmin()
    return np.array(
        [
            new[:, rare].mean() / np.mean(labels == rare),
            model.predict_proba(trial.features)[:, rare].mean() / np.mean(trial.labels == rare),
            -np.log(new[np.arange(len(labels)), labels].clip(LEAST)).mean(),
            np.mean([roc_auc_score(labels == label, column) for label, column in enumerate(new.T)]),
            np.mean(new.argmax(axis=1) == labels),
        ]
    )


def measure(estimator: Any, mechanism: str, trial: Trial, seed: int) -> Floats:
    """Returns a row for each figure, shape (5, 2)."""
    model = LabelDPClassifier(estimator, mechanism=mechanism, tolerated_loss=0, random_state=seed)
    model.fit(trial.features, trial.labels)
    return np.column_stack([figures(model.estimator_, trial), figures(model, trial)])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", nargs="+", type=Path)
    parser.add_argument("--mechanism", default="resampling")
    parser.add_argument("--seeds", type=int, default=10)
    given = parser.parse_args()
    warnings.simplefilter("ignore", PrivacyWarning)  # these labels are public, so the fits have seeds
    logging.disable(logging.WARNING)
    titles = ("share", "in training", "log loss", "AUC", "accuracy")
    print(f"{'data':11} {'model':8}", *(f"{title:>13}" for title in titles))
    for data in given.data:
        for name, estimator in MODELS.items():
            results = [measure(estimator, given.mechanism, of_table(data, seed), seed) for seed in range(given.seeds)]
            cells = [f"{before:6.3f} {after:6.3f}" for before, after in np.mean(results, axis=0)]
            print(f"{data.name.partition('.')[0]:11} {name:8}", *cells, flush=True)


if __name__ == "__main__":
    main()
