"""Loads an image data set with its published split."""

from dataclasses import dataclass
from pathlib import Path

import numpy as np

from p2p_labeldp.data.datasets import catalogue, formats
from p2p_labeldp.data.datasets.catalogue import DataFile, ImageSet
from p2p_labeldp.data.datasets.formats import Bytes
from p2p_labeldp.data.datasets.local_files import FileState, Found, data_directory, look
from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.errors import ConfigurationError


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class Images:
    """An image data set with its published split: flattened images, shape (n, d), and their labels, shape (n,).

    ``label_space`` includes classes without a row. ``verified`` says whether all files have the published content. If
    not, results must say ``unverified``.
    """

    train_pixels: Bytes
    train_labels: Bytes
    test_pixels: Bytes
    test_labels: Bytes
    label_space: LabelSpace
    verified: bool


def read_images(name: str, *, directory: str | Path | None = None, verify: bool = True) -> Images:
    """Reads ``mnist``, ``fashion-mnist`` or ``cifar-10`` from the data directory; see ``local_files``.

    Raises:
        ConfigurationError: The name is unknown, or a file is missing, truncated or of another format. With ``verify``,
            also if a file does not have the published content.
    """
    wanted, place = catalogue.find(name), data_directory(directory)
    parts, verified = [], True
    for files in (wanted.train, wanted.test):
        found = [_accepted(look(wanted, file, place), verify=verify) for file in files]
        verified = verified and all(one.state is FileState.VERIFIED for one in found)
        parts.append(_parsed(wanted, files, [one.content for one in found]))
    (train_pixels, train_labels), (test_pixels, test_labels) = parts
    if train_pixels.shape[1] != test_pixels.shape[1]:
        raise ConfigurationError(
            f"{name} is altered: training images have {train_pixels.shape[1]} pixels, but test images"
            f" have {test_pixels.shape[1]}",
            field="data.name",
        )
    return Images(
        train_pixels=train_pixels,
        train_labels=train_labels,
        test_pixels=test_pixels,
        test_labels=test_labels,
        label_space=wanted.classes,
        verified=verified,
    )


def _accepted(found: Found, *, verify: bool) -> Found:
    if found.state is FileState.VERIFIED or (found.state is FileState.UNVERIFIED and not verify):
        return found
    raise ConfigurationError(found.detail, field="data.name")


def _parsed(wanted: ImageSet, files: tuple[DataFile, ...], contents: list[bytes]) -> tuple[Bytes, Bytes]:
    count, names = len(wanted.classes), [f"{wanted.name}/{file.name}" for file in files]
    if wanted.archive is None:
        return formats.idx_pair(contents[0], contents[1], (names[0], names[1]), count)
    batches = [formats.cifar_batch(content, name, count) for content, name in zip(contents, names, strict=True)]
    return np.concatenate([pixels for pixels, _ in batches]), np.concatenate([labels for _, labels in batches])
