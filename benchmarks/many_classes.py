"""Accuracy of ``simulate`` with three or more classes, with the flips of a real round.

Claims, for resampling at epsilon 1 and as means of 3 seeds: the accuracy is at least 0.84 on embeddings of CIFAR-10
(0.82 with the method plain), 0.70 on banking (0.68), 0.85 on digits, 0.79 on clinc and 0.55 on medical.

    python benchmarks/many_classes.py [DATA ...] [--ways KEY[:METHOD] ...] [--epsilons 1 ...] [--seeds 3]

DATA is a file NAME.npz with the features ``X`` and the labels ``y``, or one of digits, uneven-digits, iris and wine.
docs/reference/benchmarks.md names the sources of the files. A way is a mechanism, with its default method or the given
one. The exit status is 1 if a claim fails.
"""

from __future__ import annotations

import argparse
import warnings
from itertools import product
from pathlib import Path
from typing import Any

import numpy as np
import numpy.typing as npt
from sklearn import datasets

from p2p_labeldp import simulate
from p2p_labeldp.errors import PrivacyWarning

TARGETS = {
    "resampling": {"cifar-10": 0.84, "banking": 0.70, "digits": 0.85, "clinc": 0.79, "medical": 0.55},
    "resampling:plain": {"cifar-10": 0.82, "banking": 0.68},
}
REAL_ROUND: dict[str, Any] = {"adversary": "malicious", "tolerated_loss": 0.25}
RAREST = 0.15  # share of the nines that uneven-digits keeps; it keeps all zeros

Array = npt.NDArray[Any]


def rows_of(data: str) -> tuple[Array, Array]:
    """Returns the features and the labels."""
    if data.endswith(".npz"):
        with np.load(data) as saved:
            return saved["X"].astype(np.float64), saved["y"]
    features, labels = getattr(datasets, f"load_{data.removeprefix('uneven-')}")(return_X_y=True)
    if not data.startswith("uneven-"):
        return features, labels
    kept = np.random.default_rng(0).random(len(labels)) < RAREST ** (labels / labels.max())
    return features[kept], labels[kept]


def trial(features: Array, labels: Array, way: str, epsilon: float, seed: int) -> tuple[float, float, float]:
    """Returns the accuracy, the mean recall of the classes, and the accuracy without privacy."""
    mechanism, _, method = way.partition(":")
    chosen = {"mechanism": mechanism, "method": method or None, **(REAL_ROUND if mechanism == "resampling" else {})}
    result = simulate(
        X=features, y=labels, classes=np.unique(labels).tolist(), epsilon=epsilon, seed=seed, **chosen
    ).result
    accuracy, verdict = result.accuracy, result.verdict
    assert verdict is not None
    assert accuracy.private is not None
    assert accuracy.non_private is not None
    recalls = [one.found / one.rows for one in verdict.classes if one.rows]
    return accuracy.private, float(np.mean(recalls)), accuracy.non_private


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", nargs="*", default=["digits", "uneven-digits"])
    parser.add_argument("--ways", nargs="+", default=list(TARGETS))
    parser.add_argument("--epsilons", nargs="+", type=float, default=[1.0])
    parser.add_argument("--seeds", type=int, default=3)
    given = parser.parse_args()
    warnings.simplefilter("ignore", PrivacyWarning)  # these labels are public
    print(f"{'data':14} {'way':20} epsilon accuracy balanced no privacy")
    failed = False
    for data in given.data:
        name, rows = Path(data).stem, rows_of(data)
        for way, epsilon in product(given.ways, given.epsilons):
            trials = [trial(*rows, way, epsilon, seed) for seed in range(given.seeds)]
            accuracy, balanced, true = np.mean(trials, axis=0)
            target = TARGETS.get(way, {}).get(name, 0.0) if epsilon == 1 else 0.0
            failed |= accuracy < target
            missed = f"  misses {target:.2f}" if accuracy < target else ""
            print(f"{name:14} {way:20} {epsilon:7g} {accuracy:8.3f} {balanced:8.3f} {true:10.3f}{missed}", flush=True)
    return int(failed)


if __name__ == "__main__":
    raise SystemExit(main())
