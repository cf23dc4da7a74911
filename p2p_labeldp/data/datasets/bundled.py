"""Data sets that come with scikit-learn, and synthetic rows. None has a published split."""

from collections.abc import Callable
from dataclasses import dataclass
from functools import cache, partial

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.labels import LabelSpace

_SITES = 15
_DIMENSIONS = 8
_RARE = 0.05

Rows = tuple[npt.NDArray[np.float64], npt.NDArray[np.uint8]]

_read = cache(lambda load: load(return_X_y=True))  # every trial loads its data set; callers get copies


def _scikit_learn(loader: str, random: np.random.RandomState, wanted: int) -> Rows:
    from sklearn import datasets

    features, labels = _read(getattr(datasets, loader))
    return np.array(features, dtype=np.float64, order="C"), labels.astype(np.uint8)


def _digits(random: np.random.RandomState, wanted: int) -> Rows:
    """Loads the handwritten digits with two classes, even and odd."""
    features, digits = _scikit_learn("load_digits", random, wanted)
    return features, digits % 2


def _synthetic(random: np.random.RandomState, wanted: int) -> Rows:
    """Generates ``wanted`` rows for benchmarks: 15 groups in 8 dimensions, each with one Gaussian blob per class.

    In each group, 95 % of the rows have the same class, as in data with well-chosen clusters. The first feature shows
    which class that is. The other features separate the groups. The two blobs of a group overlap.
    """
    centres = random.uniform(-20, 20, size=(_SITES, _DIMENSIONS))
    common = np.arange(_SITES) % 2
    centres[:, 0] = np.where(common == 1, 6.0, -6.0)
    site = random.randint(_SITES, size=wanted)
    labels = np.where(random.uniform(size=wanted) < _RARE, 1 - common[site], common[site]).astype(np.uint8)
    features = centres[site] + random.standard_normal((wanted, _DIMENSIONS))
    features[:, 1] += labels  # the two blobs are one standard deviation apart
    return features, labels


@dataclass(frozen=True, slots=True, kw_only=True)
class Source:
    """The public classes of a data set, and a function that returns its rows.

    The arguments of ``rows`` are a generator and the number of rows, which only synthetic data uses.
    """

    classes: LabelSpace
    rows: Callable[[np.random.RandomState, int], Rows]


def _source(classes: tuple[str, ...], rows: Callable[[np.random.RandomState, int], Rows]) -> Source:
    return Source(classes=LabelSpace(classes=classes), rows=rows)


SOURCES: dict[str, Source] = {
    "breast-cancer": _source(("malignant", "benign"), partial(_scikit_learn, "load_breast_cancer")),  # 569 x 30
    "digits": _source(("even", "odd"), _digits),
    "digits-10": _source(tuple("0123456789"), partial(_scikit_learn, "load_digits")),  # 1,797 x 64 pixels
    "iris": _source(("setosa", "versicolor", "virginica"), partial(_scikit_learn, "load_iris")),  # 150 x 4
    "synthetic": _source(("a", "b"), _synthetic),
    "wine": _source(("class_0", "class_1", "class_2"), partial(_scikit_learn, "load_wine")),  # 178 x 13
}
