"""NumPy arrays as bytes, for the messages and the saved state of nodes.

    1 byte      the type of the elements, as an index into ``TYPES``
    1 byte      the number of dimensions
    4 bytes     for each dimension: its length, little-endian
    the rest    the elements in row-major order, little-endian

The bytes come from other parties. So the shape is compared with their length before anything is allocated, and there
is no type whose elements are Python objects.
"""

import math
import struct
from typing import Any

import numpy as np
import numpy.typing as npt

TYPES = tuple(
    np.dtype(f"<{name}")
    for name in ("?", "i1", "i2", "i4", "i8", "u1", "u2", "u4", "u8", "f2", "f4", "f8", "c8", "c16")
)
"""The order is part of the format."""
MAX_DIMENSIONS = 32  # the limit of NumPy 1
# An empty array takes no bytes whatever its shape, but the sum along its empty axis has the size of the other axes.
MAX_EMPTY_EXTENT = 1 << 20

_CODES = {(kind.kind, kind.itemsize): code for code, kind in enumerate(TYPES)}


def to_bytes(array: npt.NDArray[Any]) -> bytes:
    """Returns the bytes of an array. Raises ``TypeError`` if they could not hold all of it."""
    if type(array) is not np.ndarray:  # a masked array would lose its mask, for example
        raise TypeError(f"a {type(array).__name__} is not a plain array; convert it with np.asarray")
    if (code := _CODES.get((array.dtype.kind, array.dtype.itemsize))) is None:
        raise TypeError(f"an array must hold numbers of at most 64 bits, and this one has the type {array.dtype}")
    if not _is_allowed(array.shape):
        raise TypeError(f"the shape {array.shape} is too large")
    head = struct.pack(f"<BB{array.ndim}I", code, array.ndim, *array.shape)
    return head + array.astype(TYPES[code], copy=False).tobytes()


def from_bytes(data: bytes | memoryview) -> npt.NDArray[Any]:
    """Returns a new, writable array that is no larger than ``data``. Raises ``ValueError`` if there is none."""
    if len(data) < 2 or data[0] >= len(TYPES) or len(data) < 2 + 4 * data[1]:
        raise ValueError("an array has no valid type and shape")
    dtype = TYPES[data[0]]
    dimensions = data[1]
    shape = struct.unpack_from(f"<{dimensions}I", data, 2)
    start = 2 + 4 * dimensions
    if not _is_allowed(shape):
        raise ValueError("the shape of an array is too large")
    if math.prod(shape) * dtype.itemsize != len(data) - start:
        raise ValueError(f"an array of the shape {shape} and the type {dtype} cannot have {len(data) - start} bytes")
    elements: npt.NDArray[Any]
    if dtype.kind == "b":  # NumPy would keep a byte such as 2, which is neither True nor False in some operations
        elements = np.frombuffer(data, np.uint8, offset=start) != 0
    else:
        elements = np.frombuffer(data, dtype, offset=start).astype(dtype.newbyteorder("="))
    return elements.reshape(shape)


def _is_allowed(shape: tuple[int, ...]) -> bool:
    if len(shape) > MAX_DIMENSIONS or max(shape, default=0) >= 1 << 32:
        return False
    return 0 not in shape or math.prod(length for length in shape if length) <= MAX_EMPTY_EXTENT
