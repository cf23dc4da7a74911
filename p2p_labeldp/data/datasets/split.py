"""Splits a data set into one training row per peer and held-out rows for measuring the model."""

import math
from dataclasses import dataclass
from pathlib import Path

import numpy as np
import numpy.typing as npt

from p2p_labeldp import randomness
from p2p_labeldp.data.datasets.bundled import SOURCES
from p2p_labeldp.data.datasets.catalogue import IMAGE_SETS
from p2p_labeldp.data.datasets.images import Images, read_images
from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.randomness import Stream
from p2p_labeldp.user_io.added_fields import fills_added_fields

SYNTHETIC_PEERS = 1000
"""Number of training rows of ``synthetic`` if no number of peers is given."""


@fills_added_fields
@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class Split:
    """A data set, split into one row per peer and held-out rows.

    Args:
        train_features: One row per peer, shape (n, d), float64; peer i holds row i. Public.
        train_labels: The private labels, shape (n,), uint8, indices into ``label_space``.
        test_features: Held-out rows, shape (m, d), float64.
        test_labels: Their labels, shape (m,), uint8. Private; they test the model.
        label_space: The public classes.
        name: Name of the data set.
        verified: False if the files differ from the published ones. Then results must say ``unverified``.
        feature_names: Names of the features, if they have any.
        train_groups: The public group of each peer, shape (n,), if the user has chosen the clusters.
        group_names: The user's value for each group, by its index.
    """

    train_features: npt.NDArray[np.float64]
    train_labels: npt.NDArray[np.uint8]
    test_features: npt.NDArray[np.float64]
    test_labels: npt.NDArray[np.uint8]
    label_space: LabelSpace
    name: str
    verified: bool = True
    feature_names: tuple[str, ...] | None = None
    train_groups: npt.NDArray[np.int64] | None = None
    group_names: tuple[object, ...] = ()


def load(
    name: str,
    *,
    seed: int,
    test_share: float,
    peers: int | None = None,
    directory: str | Path | None = None,
    verify: bool = True,
) -> Split:
    """Loads a data set and splits it by a random shuffle that depends only on the seed.

    Image data sets keep their published split: all test rows are held out, in their order, and only the training rows
    are shuffled. Pixels are divided by 255.

    Args:
        name: Name of the data set; ``known`` lists them.
        seed: Seed of the run. The seed of the shuffle is derived from it (``Stream.DATA``, index 0).
        test_share: Share of all rows that is held out, at least 0 and below 1, rounded up to whole rows. Image data
            sets ignore it.
        peers: Number of training rows, taken from the start of the shuffle. Default: all. The held-out rows do not
            depend on it, so results for different numbers can be compared. Only ``synthetic`` is created in the size
            that is asked for.
        directory: Directory with the files of image data sets; see ``local_files``.
        verify: Whether image files without the published content are refused.

    Raises:
        ConfigurationError: The name is unknown, a number is out of range, or files are missing, truncated or altered.
    """
    label_space = label_space_of(name)
    check_test_share(test_share)
    if peers is not None and peers < 2:
        raise ConfigurationError(f"{peers!r} given; at least 2 are needed", field="data.peers")
    if name in IMAGE_SETS:
        return _of_images(read_images(name, directory=directory, verify=verify), name, seed, peers)
    random = _generator(seed)
    features, labels = SOURCES[name].rows(random, _rows_for(peers or SYNTHETIC_PEERS, test_share))
    order = random.permutation(len(labels))
    held_out = math.ceil(len(labels) * test_share)
    available = len(labels) - held_out
    _check_peers(peers, available, name)
    if available < 2:
        raise ConfigurationError(
            f"{test_share!r} leaves {available} training rows; at least 2 are needed", field="data.test_share"
        )
    test = order[:held_out]
    train = order[held_out:][:peers]
    return Split(
        train_features=features[train],
        train_labels=labels[train],
        test_features=features[test],
        test_labels=labels[test],
        label_space=label_space,
        name=name,
    )


def _generator(seed: int) -> np.random.RandomState:
    # RandomState, not Generator: NumPy never changes its streams, so a seed always gives the same split.
    return np.random.RandomState(randomness.generator_seed(seed, Stream.DATA, 0))


def image_order(count: int, seed: int) -> npt.NDArray[np.int64]:
    """Returns which of an image set's ``count`` training rows each peer gets in a run with this seed."""
    return _generator(seed).permutation(count).astype(np.int64, copy=False)


def _of_images(images: Images, name: str, seed: int, peers: int | None) -> Split:
    available = len(images.train_labels)
    _check_peers(peers, available, name)
    train = image_order(available, seed)[:peers]
    return Split(
        train_features=images.train_pixels[train] / 255.0,
        train_labels=images.train_labels[train],
        test_features=images.test_pixels / 255.0,
        test_labels=images.test_labels,
        label_space=images.label_space,
        name=name,
        verified=images.verified,
    )


def check_test_share(share: float) -> None:
    """Raises ``ConfigurationError`` unless ``share`` is a possible share of held-out rows."""
    if not 0 <= share < 1:
        raise ConfigurationError(
            f"{share!r} given; it must be a number at least 0 and below 1", field="data.test_share"
        )


def require_held_out(split: Split, *, by: str) -> None:
    """Raises ``ConfigurationError`` if the split has no held-out rows. ``by`` names the job that needs them."""
    if not len(split.test_labels):
        raise ConfigurationError(
            f"0 given, but {by} needs held-out rows; choose a share above 0, such as 0.2", field="data.test_share"
        )


def _check_peers(peers: int | None, available: int, name: str) -> None:
    if peers is not None and peers > available:
        raise ConfigurationError(
            f"{peers} given; it must be from 2 to {available}, the number of training rows of {name}",
            field="data.peers",
        )


def _rows_for(training_rows: int, test_share: float) -> int:
    rows = math.ceil(training_rows / (1 - test_share))
    while rows - math.ceil(rows * test_share) < training_rows:  # the division can be rounded down
        rows += 1
    return rows


def known() -> list[str]:
    """Returns the names of the data sets."""
    return sorted([*SOURCES, *IMAGE_SETS])


def label_space_of(name: str) -> LabelSpace:
    """Returns the classes of a data set without reading its rows. An unknown name raises ``ConfigurationError``."""
    known_sets = SOURCES | IMAGE_SETS
    if name not in known_sets:
        table = "; for a table in a file, set data.csv and data.label instead" if "." in name else ""
        raise ConfigurationError(f"{name!r} given; the known names are {', '.join(known())}{table}", field="data.name")
    return known_sets[name].classes


def constant_accuracy(test_labels: npt.NDArray[np.integer]) -> float:
    """Returns the accuracy of the best constant, which always predicts the most frequent class of the held-out rows.

    This is the baseline of every model. It is exact, so a private run must not publish it.
    """
    return float(np.bincount(test_labels).max() / len(test_labels))
