"""The model of an experiment, and how well it does on the held-out rows."""

from __future__ import annotations

import warnings
from collections.abc import Mapping
from typing import Any

import msgspec
import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.datasets.split import majority
from p2p_labeldp.experiment.central_release import play
from p2p_labeldp.experiment.preparation import Prepared
from p2p_labeldp.learning import erm
from p2p_labeldp.mechanisms.uniform_rr import UniformRR
from p2p_labeldp.results.result import Accuracy, Noisy
from p2p_labeldp.results.verdict import Usefulness, Verdict, commonest_class, verdict_of

TRIED_ROWS = 20_000  # held-out rows that another mechanism is tried on


def fit(prepared: Prepared, noisy: Noisy) -> Any:
    """Returns a model fitted to the reports; None if there are none."""
    return _fitted(prepared, noisy.features, noisy.labels, noisy.targets) if len(noisy.labels) else None


def _fitted(
    prepared: Prepared,
    features: npt.NDArray[np.float64],
    labels: npt.NDArray[np.integer[Any]],
    targets: npt.NDArray[np.float64] | None = None,
) -> Any:
    name, label_space = prepared.config.learner.model, prepared.split.label_space
    if targets is not None and name == erm.CORRECTED:
        return erm.fit_targets(features, targets)
    return erm.fit(name, features, labels, label_space=label_space, seed=prepared.public_seed)


def measured(prepared: Prepared, model: Any) -> float:
    return erm.accuracy(model, prepared.split.test_features, prepared.split.test_labels)


def accuracy_of(prepared: Prepared, model: Any) -> Accuracy:
    held_out = len(prepared.split.test_labels)
    private = measured(prepared, model) if held_out and model is not None else None
    # A result without a seed can be shared, so it must not use peers' true labels.
    non_private, majority = yardsticks(prepared) if held_out and prepared.study.seed is not None else (None, None)
    return Accuracy(private=private, non_private=non_private, majority=majority, held_out=held_out)


def yardsticks(prepared: Prepared) -> tuple[float, float]:
    """Returns two non-private baselines: the accuracy of training on true labels, and of the majority class."""
    split = prepared.split
    model = _fitted(prepared, split.train_features, split.train_labels)
    return measured(prepared, model), majority(split.train_labels, split.test_labels, label_space=split.label_space)


def judged(prepared: Prepared, model: Any, noisy: Noisy, flips: Mapping[int, float]) -> Verdict | None:
    """Judges whether the model is useful; None without a model. Reads true labels of held-out rows only."""
    split = prepared.split
    if model is None or not len(split.test_labels):
        return None
    verdict = verdict_of(
        _predicted(model, split.test_features),
        split.test_labels,
        label_space=split.label_space,
        commonest=commonest_class(noisy.labels, noisy.clusters, flips, len(split.label_space)),
        flip=max(flips.values(), default=0.0),
    )
    if verdict.usefulness is Usefulness.USEFUL or prepared.mechanism is not None:
        return verdict
    return msgspec.structs.replace(verdict, advice=[*_uniform_rr_advice(prepared), *verdict.advice])


def _uniform_rr_advice(prepared: Prepared) -> list[str]:
    """Returns a note that recommends UniformRR if a trial on the held-out rows gives a useful model, otherwise [].

    Members of a cluster report each other's labels. If clusters mix the classes, a model learns little from that, even
    without flips. UniformRR leaves each label with its own row, and flips more of them. The labels of the held-out rows
    are not protected, so trying it on them costs no privacy. A real run has more rows, so its model is usually better.
    """
    split, epsilon = prepared.split, prepared.config.mechanism.target_epsilon
    order = np.random.default_rng(prepared.public_seed).permutation(len(split.test_labels))[:TRIED_ROWS]
    if epsilon is None or len(order) < 2:
        return []
    mechanism = UniformRR.calibrated(num_classes=len(split.label_space), epsilon=epsilon)
    predicted = np.empty(len(split.test_labels), dtype=np.int64)
    for train, test in ((order[::2], order[1::2]), (order[1::2], order[::2])):
        released = play(mechanism, split.test_labels[train], np.zeros(len(train), dtype=np.int64), seed=0)
        model = _fitted(prepared, split.test_features[train], released.labels, released.targets)
        predicted[test] = _predicted(model, split.test_features[test])
    labels = split.test_labels[order]
    commonest = int(np.bincount(labels).argmax())
    tried = verdict_of(predicted[order], labels, label_space=split.label_space, commonest=commonest, flip=0.0)
    if tried.usefulness is not Usefulness.USEFUL:
        return []
    hits = ", ".join(f"{one.found} of {one.rows} {one.label!r}" for one in tried.classes)
    return [
        "clusters mix the classes, and members report each other's labels; add --set mechanism.kind=uniform_rr --engine"
        f" population: trained on held-out rows alone, at the same epsilon, it finds {hits}"
    ]


def _predicted(model: Any, features: npt.NDArray[np.float64]) -> npt.NDArray[np.integer[Any]]:
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")
        found: npt.NDArray[np.integer[Any]] = model.predict(features)
    return found
