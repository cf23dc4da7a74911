"""Judges whether a private model is of any use, compared with always predicting the most frequent class.

Only the held-out rows are counted, whose labels are not protected. The most frequent class is estimated from the noisy
reports, so it costs no privacy.
"""

from __future__ import annotations

import math
from collections.abc import Mapping
from enum import Enum
from typing import Any

import msgspec
import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.labels import LabelSpace

Labels = npt.NDArray[np.integer[Any]]

NORMAL = 1.96  # standard errors of a 95 % confidence interval
SMALL_SKILL = 0.2
"""Skill below which a model is hardly useful. Skill is balanced accuracy, scaled from 0 (guessing) to 1 (perfect)."""
FEW_ROWS = 5  # held-out rows, below which the hits of a rare class are mostly chance


class Usefulness(Enum):
    """Rating of a private model, compared with always predicting the most frequent class."""

    USEFUL = "useful"
    HARDLY = "hardly useful"
    NONE = "of no use"


class ClassHits(msgspec.Struct, frozen=True, kw_only=True):
    """Number of held-out rows of one class, and how many of them the model predicts correctly."""

    label: str
    """Name of the class."""
    rows: int
    """Number of held-out rows of this class."""
    found: int
    """Number of held-out rows of this class that the model predicts correctly."""


class Verdict(msgspec.Struct, frozen=True, kw_only=True):
    """Assessment of how useful a private model is, from its predictions for the held-out rows."""

    usefulness: Usefulness
    """``useful``, ``hardly useful`` or ``of no use``, at the run's epsilon."""
    sentence: str
    """The verdict and its reason, as one sentence."""
    classes: list[ClassHits]
    """Number of correct predictions for each class."""
    commonest: str
    """The most frequent class by the noisy reports: the prediction that the model is compared with."""
    interval: tuple[float, float]
    """95 % confidence interval of the accuracy."""
    advice: list[str]
    """Suggestions for getting a better model; empty if the model is useful."""


def verdict_of(predicted: Labels, labels: Labels, *, label_space: LabelSpace, commonest: int, flip: float) -> Verdict:
    """Judges the predictions for held-out rows.

    A model is of use only if its mean recall over the classes is significantly above that of guessing. Accuracy alone
    does not show this: a model that never predicts a class with 2 % of the rows can still be 98 % accurate.

    Args:
        predicted: Predicted classes, as indices, shape (n,).
        labels: True classes, shape (n,).
        label_space: The classes.
        commonest: Index of the most frequent class.
        flip: Largest flip probability of a cluster.
    """
    names = label_space.classes
    rows = np.bincount(labels, minlength=len(names))
    correct = np.bincount(labels[predicted == labels], minlength=len(names))
    hits, total, baseline = int(correct.sum()), len(labels), int(rows[commonest])
    present = _judged(rows)
    count = int(present.sum())
    # One row of each outcome is added, so that 3 of 3 is not taken for certain.
    shares = (correct[present] + 1) / (rows[present] + 2)
    error = math.sqrt(float((shares * (1 - shares) / (rows[present] + 2)).sum())) / count
    skill = (float((correct[present] / rows[present]).mean()) - 1 / count) / (1 - 1 / count) if count > 1 else 0.0
    margin = NORMAL * error / (1 - 1 / count) if count > 1 else 1.0
    other = f"always predicting {names[commonest]!r}"
    compared = f"{hits} of {total} held-out rows are right; {other} gets {baseline}"
    if missed := [repr(names[i]) for i in np.flatnonzero((rows > 0) & (correct == 0))]:
        compared += f"; the model finds no row of {', '.join(missed)}"
    if skill <= margin:
        usefulness, reason = Usefulness.NONE, f"no better than {other}, as far as {total} held-out rows show"
    elif skill < SMALL_SKILL or hits < baseline:
        usefulness, reason = Usefulness.HARDLY, compared
    else:
        usefulness, reason = Usefulness.USEFUL, compared
    return Verdict(
        usefulness=usefulness,
        sentence=f"{usefulness.value} at this epsilon: {reason}",
        classes=[
            ClassHits(label=name, rows=int(all_), found=int(right))
            for name, all_, right in zip(names, rows, correct, strict=True)
        ],
        commonest=names[commonest],
        interval=_interval(hits, total),
        advice=[] if usefulness is Usefulness.USEFUL else _advice(rows, flip, len(names)),
    )


def _rare(rows: npt.NDArray[np.int64]) -> npt.NDArray[np.bool_]:
    """Marks the rare classes: those with less than a tenth of the average number of rows per class."""
    return rows < 0.1 * int(rows.sum()) / len(rows)


def _judged(rows: npt.NDArray[np.int64]) -> npt.NDArray[np.bool_]:
    """Marks the classes that count for the verdict.

    Rare classes with few rows are left out if two others remain, because their variance would dominate the test.
    """
    enough = (rows >= FEW_ROWS) | ~_rare(rows)
    return enough if enough.sum() > 1 else rows > 0


def _interval(hits: int, rows: int) -> tuple[float, float]:
    """Returns Wilson's 95 % confidence interval for the share ``hits / rows``."""
    share, square = hits / rows, NORMAL**2
    middle = (share + square / (2 * rows)) / (1 + square / rows)
    width = NORMAL * math.sqrt(share * (1 - share) / rows + square / (4 * rows * rows)) / (1 + square / rows)
    return max(0.0, middle - width), min(1.0, middle + width)


def _advice(rows: npt.NDArray[np.int64], flip: float, num_classes: int) -> list[str]:
    advice = []
    if flip > 0.3 * (num_classes - 1) / num_classes:
        advice.append(f"up to {100 * flip:.0f} % of the labels are replaced: larger clusters or a larger epsilon help")
    if _rare(rows).any() and num_classes > 2:
        advice.append("one class is rare, and each class adds noise to all labels: merge it with another class")
    elif _rare(rows).any():
        advice.append("one class is rare: more rows that have it help, or a table with as many rows of each class")
    advice.append("the command compare shows whether another mechanism does better at the same epsilon")
    return advice


def commonest_class(labels: Labels, clusters: Labels, flips: Mapping[int, float], num_classes: int) -> int:
    """Estimates the most frequent true class from noisy labels, without bias.

    A cluster has n reports and flip probability f, and q = f/(K-1). If n_k of its members have class k, the expected
    number of reports with it is n q + (1 - f - q) n_k.

    Args:
        labels: Reported classes, shape (m,).
        clusters: Cluster of each report, shape (m,).
        flips: Flip probability of each cluster; a missing cluster counts as 0.
        num_classes: Number of classes, K.
    """
    members = np.zeros(num_classes)
    ids, place = np.unique(clusters, return_inverse=True)
    counts = np.bincount(place * num_classes + labels, minlength=len(ids) * num_classes).reshape(-1, num_classes)
    for cluster, reported in zip(ids.tolist(), counts, strict=True):
        flip = flips.get(cluster, 0.0)
        other = flip / (num_classes - 1)
        if flip + other < 1:
            members += (reported - reported.sum() * other) / (1 - flip - other)
    return int(members.argmax())
