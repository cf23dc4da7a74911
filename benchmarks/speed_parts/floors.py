"""What a user would write with the usual libraries, in place of each command and function.

Each floor imports its own libraries, because the floor of a command is a new process that must load no others.
"""

from __future__ import annotations

import heapq
import random
import runpy
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any

from speed_parts.inputs import LABEL

if TYPE_CHECKING:
    import numpy as np
    import pandas as pd

    type Array = np.typing.NDArray[Any]

FLIP = 0.1
_LABELS_AT_ONCE = 2**15  # they fit into the processor's cache
_SEARCH_ROUNDS = 6  # for each trial of an audit


def read(table: str) -> pd.DataFrame:
    import pandas as pd

    return pd.read_csv(table)


def encoded(table: pd.DataFrame) -> tuple[Array, Array]:
    """Returns standardised numbers and dummies, and the labels as 0 to K - 1."""
    import pandas as pd

    columns = pd.get_dummies(table.drop(columns=LABEL), dtype=float)
    features = columns.fillna(columns.median()).to_numpy(float)
    return (features - features.mean(0)) / features.std(0).clip(1e-9), pd.factorize(table[LABEL])[0]


def look(table: pd.DataFrame) -> None:
    table.describe(include="all")


def predict(table: pd.DataFrame) -> None:
    scored = table.assign(risk=risks(table))
    scored.to_csv("floor.csv")


def risks(table: pd.DataFrame) -> Array:
    import numpy as np

    features, _ = encoded(table)
    return np.asarray(1 / (1 + np.exp(-features @ np.full(features.shape[1], 0.1))))


def examples(table: pd.DataFrame) -> None:
    Path("floor.json").write_text(table.head(3).to_json(), encoding="utf-8")


def flipped(labels: Array) -> Array:
    import numpy as np

    rng, classes = np.random.default_rng(0), labels.max() + 1
    return np.where(rng.random(len(labels)) < FLIP, (labels + rng.integers(1, classes, len(labels))) % classes, labels)


def clustered(features: Array, size: int | None = None) -> Array:
    """Returns the cluster of each row. Without a size, there are about as many as in a simulation."""
    from sklearn.cluster import KMeans

    count = len(features) // size if size else round(0.65 * len(features) ** 0.5)
    return KMeans(max(1, count), n_init=1, random_state=0).fit_predict(features)


def resampled(labels: Array, clusters: Array) -> Array:
    import numpy as np

    sizes = np.bincount(clusters)
    places = (np.cumsum(sizes) - sizes)[clusters] + np.random.default_rng(0).integers(sizes[clusters])
    return flipped(labels)[np.argsort(clusters)[places]]


def fitted(features: Array, labels: Array) -> Any:
    from sklearn.linear_model import LogisticRegression

    return LogisticRegression(max_iter=200).fit(features, labels)


def release(features: Array, labels: Array) -> Array:
    return resampled(labels, clustered(features))


def runs(
    table: pd.DataFrame,
    *,
    trials: int = 1,
    sizes: Sequence[int | None] = (None,),
    models: int = 1,
    seeded: bool = True,
    groups: Array | None = None,
) -> None:
    """Each trial splits the rows, and clusters them for each size. Each clustering has ``models`` private models."""
    import numpy as np

    features, labels = encoded(table)
    for trial in range(trials):
        train, test = np.split(np.random.default_rng(trial).permutation(len(labels)), [len(labels) * 4 // 5])
        taught = [labels[train]] if seeded else []
        for size in sizes:
            if size is None or size <= len(train):
                clusters = clustered(features[train], size) if groups is None else groups[train]
                taught += [resampled(labels[train], clusters) for _ in range(models)]
        for reports in taught:
            fitted(features[train], reports).score(features[test], labels[test])


def deploy(table: pd.DataFrame) -> None:
    import json

    from nacl.signing import SigningKey

    features, labels = encoded(table)
    peers = len(labels) * 4 // 5
    clustered(features[:peers])
    with Path("floor.jsonl").open("w", encoding="utf-8") as file:
        for row, label in zip(features[:peers].tolist(), labels.tolist(), strict=False):
            print(json.dumps([bytes(SigningKey.generate().verify_key).hex(), row, label]), file=file)


def federate(table: pd.DataFrame, rounds: int) -> None:
    """Trains softmax regression. In each round, every row adds noise to its clipped gradient."""
    import numpy as np

    features, labels = encoded(table)
    rng, wanted = np.random.default_rng(0), np.eye(labels.max() + 1)[labels]
    weights = np.zeros((features.shape[1], wanted.shape[1]))
    for _ in range(rounds):
        odds = np.exp(features @ weights)
        gradients = features[:, :, None] * (odds / odds.sum(1, keepdims=True) - wanted)[:, None, :]
        gradients /= np.linalg.norm(gradients, axis=(1, 2), keepdims=True).clip(1)
        weights -= (gradients + rng.normal(size=gradients.shape)).mean(0)


def audit(size: int, rounds: int, classes: int = 2) -> None:
    """Plays rounds of one cluster in which one member has the label 1, and counts the reports with that label."""
    import numpy as np

    rng, labels = np.random.default_rng(0), (np.arange(size) == 0).astype(np.uint8)
    shape = (max(1, _LABELS_AT_ONCE // size), size)
    for _ in range(0, rounds, shape[0]):
        flips = rng.random(shape) < FLIP
        if classes == 2:
            noisy = labels ^ flips
        else:
            noisy = (labels + flips * rng.integers(1, classes, shape, dtype=np.uint8)) % classes
        np.count_nonzero(np.take_along_axis(noisy, rng.integers(size, size=shape), axis=1) == 1, axis=1)


def audit_of_class(name: str, size: int, trials: int) -> None:
    """Lets a user's class play rounds with random labels, and learns the first member's label from some of them."""
    import numpy as np

    file, _, class_name = name.rpartition(":")
    own, rng = runpy.run_path(file)[class_name], np.random.default_rng(0)
    for _ in range(_SEARCH_ROUNDS + 1):
        labels = rng.integers(2, size=(trials, size))
        if hasattr(own, "sample"):
            reports = own(FLIP).sample(labels, rng)
        else:
            mechanism, source = own(num_classes=2, epsilon=1.0), random.Random(0)  # noqa: S311  no secret
            clusters = np.zeros(size, dtype=int)
            reports = np.array([mechanism.release(row, clusters, count=1, rng=source) for row in labels])
    fitted(reports, labels[:, 0]).decision_function(reports)


def measure(table: pd.DataFrame, sizes: Sequence[int], trials: Sequence[int], steps: int) -> None:
    for size, rounds in zip(sizes, trials, strict=True):
        audit(size, rounds + steps)
    runs(table, trials=5, sizes=sizes)


def epsilon(size: int, releases: int = 1) -> None:
    """Asks dp-accounting about one pool with two classes, in which no member or one member has the label 1."""
    import numpy as np
    from dp_accounting.pld.privacy_loss_distribution import from_two_probability_mass_functions
    from scipy.stats import binom

    def reported_ones(ones: int, flip: float = 0.05) -> dict[int, float]:
        flips = np.convolve(binom.pmf(range(ones + 1), ones, 1 - flip), binom.pmf(range(size), size - ones, flip))
        likely = np.flatnonzero(flips > 1e-30)
        counts = np.arange(min(size, int(likely[-1] + 12 * likely[-1] ** 0.5 + 30)) + 1)
        masses = flips[likely] @ binom.pmf(counts, size, likely[:, None] / size)
        return {int(count): float(np.log(mass)) for count, mass in zip(counts, masses, strict=True) if mass > 0}

    losses = from_two_probability_mass_functions(reported_ones(0), reported_ones(1), symmetric=False)
    (losses.self_compose(releases) if releases > 1 else losses).get_epsilon_for_delta(1e-5)


def dp_sgd(noise: float, sampling: float, steps: int) -> None:
    from dp_accounting import GaussianDpEvent, PoissonSampledDpEvent
    from dp_accounting.pld import PLDAccountant

    PLDAccountant().compose(PoissonSampledDpEvent(sampling, GaussianDpEvent(noise)), steps).get_epsilon(1e-5)


def messages(count: int) -> None:
    """Delivers requests and their replies in the order of their random delays."""
    rng = random.Random(0)  # noqa: S311  no secret
    queue = [(rng.random(), True) for _ in range(count)]
    heapq.heapify(queue)
    while queue:
        now, is_request = heapq.heappop(queue)
        if is_request:
            heapq.heappush(queue, (now + rng.random(), False))


def noisy_updates(dimension: int, count: int) -> None:
    import numpy as np

    rng, update = np.random.default_rng(0), np.full(dimension, 0.1)
    for _ in range(count):
        rng.normal(update / max(1.0, float(np.linalg.norm(update))))
