"""Parses IDX files and CIFAR-10 binary records into arrays, without pickle."""

from __future__ import annotations

import math

import numpy as np
import numpy.typing as npt

from p2p_labeldp.errors import ConfigurationError

Bytes = npt.NDArray[np.uint8]

CIFAR_RECORD = 1 + 3 * 32 * 32


def idx(content: bytes, name: str) -> Bytes:
    """Returns the array of unsigned bytes in an IDX file, or raises ``ConfigurationError``.

    The header consists of two zero bytes, an 8 for unsigned bytes, the number of dimensions, and each dimension in four
    bytes, most significant first.
    """
    if len(content) < 4 or content[:3] != b"\0\0\x08" or len(content) < 4 + 4 * content[3]:
        raise _unfit(name, "not an IDX file of unsigned bytes")
    dimensions = content[3]
    shape = tuple(int.from_bytes(content[4 + 4 * i : 8 + 4 * i], "big") for i in range(dimensions))
    start = 4 + 4 * dimensions
    if len(content) - start != math.prod(shape):
        raise _unfit(name, f"{len(content) - start} bytes of data, but the header says {math.prod(shape)}")
    return np.frombuffer(content, dtype=np.uint8, offset=start).reshape(shape)


def idx_pair(images: bytes, labels: bytes, names: tuple[str, str], num_classes: int) -> tuple[Bytes, Bytes]:
    """Parses an IDX image file and its label file. Returns pixels, shape (n, d), and labels, shape (n,)."""
    pixels, indices = idx(images, names[0]), idx(labels, names[1])
    if pixels.ndim != 3 or indices.ndim != 1 or len(pixels) != len(indices) or not len(indices):
        raise _unfit(
            names[0],
            f"image shape {pixels.shape}, label shape {indices.shape}; (n, h, w) and (n,) with n >= 1 are needed",
        )
    return pixels.reshape(len(pixels), -1), _checked(indices, names[1], num_classes)


def cifar_batch(content: bytes, name: str, num_classes: int) -> tuple[Bytes, Bytes]:
    """Parses a CIFAR-10 batch. Returns pixels, shape (n, 3072), as red, green and blue planes, and the n labels."""
    if not content or len(content) % CIFAR_RECORD:
        raise _unfit(name, f"{len(content)} bytes, which is not a multiple of {CIFAR_RECORD}, the size of a record")
    records = np.frombuffer(content, dtype=np.uint8).reshape(-1, CIFAR_RECORD)
    return records[:, 1:], _checked(records[:, 0], name, num_classes)


def _checked(labels: Bytes, name: str, num_classes: int) -> Bytes:
    if labels.max() >= num_classes:
        raise _unfit(name, f"label {labels.max()} found; labels must be from 0 to {num_classes - 1}")
    return labels


def _unfit(name: str, what: str) -> ConfigurationError:
    return ConfigurationError(f"{name} is altered: {what}", field="data.name")
