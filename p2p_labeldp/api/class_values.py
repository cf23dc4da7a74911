"""Relates the names of classes, which are strings, to the values that a program uses for them, such as 1 or True."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Sequence
from typing import Any

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.user_tables.spellings import folded
from p2p_labeldp.errors import ConfigurationError

_INTEGER = re.compile(r"[+-]?[0-9]{1,19}")
_NUMBER = re.compile(r"[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([eE][+-]?[0-9]+)?")


def as_pandas_reads(names: Sequence[str]) -> npt.NDArray[Any]:
    """Returns the values that pandas gives a column of these strings: booleans, integers, floats or strings."""
    values: Sequence[Any] = names
    if all(name.lower() in ("true", "false") for name in names):
        values = [name.lower() == "true" for name in names]
    elif all(map(_INTEGER.fullmatch, names)):
        values = [int(name) for name in names]
    elif all(map(_NUMBER.fullmatch, names)):
        values = [float(name) for name in names]
    stay_distinct = len(set(values)) == len(names)  # a real round can have both "1" and "01"
    return np.array(values if stay_distinct else names)


def as_given(names: Sequence[str], y: npt.ArrayLike, classes: Sequence[Any] | None) -> npt.NDArray[Any]:
    """Returns the value of each class as ``y`` most often spells it, or as in ``classes`` if ``y`` lacks that class."""
    labels = np.asarray(y).ravel()  # it can be a column, such as table[['ill']]
    try:
        spellings = [value for value, _ in reversed(Counter(labels.tolist()).most_common())]
    except TypeError:  # labels such as lists cannot be counted
        return np.array(names)
    declared = names if classes is None else classes
    value_by_spelling = {_normalised(value): value for value in [*declared, *spellings]}
    values = [value_by_spelling[_normalised(name)] for name in names]
    if not all(map(np.isscalar, values)):  # NumPy would unpack a tuple
        return np.fromiter(values, dtype=object)
    array = np.array(values)
    if array.dtype.kind == labels.dtype.kind and array.astype(labels.dtype).tolist() == array.tolist():
        return array.astype(labels.dtype)
    return array


def distinct(values: Any, name: str) -> tuple[npt.NDArray[Any], npt.NDArray[np.int64]]:
    """Returns the different values in ascending order, and the index of each given value among them."""
    array = np.asarray(values)
    if array.ndim != 1 or not array.size:
        raise ConfigurationError(f"shape {array.shape} given; a list of values, (n,), is needed", field=name)
    # The NA of pandas cannot be compared.
    has_missing_object = array.dtype == object and any(value is None or str(value) == "<NA>" for value in array)
    if has_missing_object or (array != array).any():
        raise ConfigurationError("a value is missing; leave out the rows without one", field=name)
    try:
        return np.unique(array, return_inverse=True)
    except TypeError as exc:
        raise ConfigurationError("numbers and texts are mixed; make all values numbers or texts", field=name) from exc


def accuracy(
    names: Sequence[str], predicted: npt.NDArray[np.int64], y: npt.ArrayLike, sample_weight: npt.ArrayLike | None
) -> float:
    """Returns the fraction of rows in which ``y`` has the ``predicted`` class, which is an index into ``names``."""
    index_of_class = {_normalised(name): index for index, name in enumerate(names)}
    labels = np.asarray(y, dtype=object).ravel().tolist()
    if len(labels) != len(predicted):
        raise ConfigurationError(f"{len(labels)} labels given for {len(predicted)} rows", field="y")
    true = np.array([index_of_class.get(_normalised(label), -1) for label in labels])
    weights = None if sample_weight is None else np.asarray(sample_weight, dtype=np.float64)
    return float(np.average(true == predicted, weights=weights))


def _normalised(value: object) -> str:
    """Normalises a label for comparison, so that 1 equals 1.0 and Yes equals yes."""
    text = folded(str(value))
    try:
        return f"{float(text):.15g}"
    except ValueError:
        return text
