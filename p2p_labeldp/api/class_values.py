"""Relates the names of classes, which are strings, to the values that a program uses for them, such as 1 or True."""

import reprlib
from collections import Counter, defaultdict
from collections.abc import Sequence
from numbers import Real
from typing import Any

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.class_types import INTEGER, as_pandas_reads
from p2p_labeldp.data.user_tables.cells import Cells, cell_text
from p2p_labeldp.data.user_tables.columns.column_readings import MISSING_FOR_PANDAS
from p2p_labeldp.data.user_tables.columns.label_column import UNLABELLED
from p2p_labeldp.data.user_tables.columns.label_questions import CLASS_NAMES
from p2p_labeldp.data.user_tables.columns.spellings import close_rivals, folded, plain_number
from p2p_labeldp.data.user_tables.findings import Finding
from p2p_labeldp.errors import ConfigurationError

_NO_LABEL = -1
_NO_CLASS = -2
_EQUAL_VALUES = {"0": "false", "1": "true", "false": "0", "true": "1"}


def as_given(names: Sequence[str], y: npt.ArrayLike, classes: Sequence[Any] | None) -> npt.NDArray[Any]:
    """Returns the value of each class in the type of ``y``. Without ``classes``, it has its usual spelling in ``y``."""
    labels = np.asarray(y).ravel()  # it can be a column, such as table[['ill']]
    try:
        spellings = [value for value, _ in reversed(Counter(_objects(y)).most_common())]
    except TypeError:  # labels such as lists cannot be counted
        return np.array(names)
    known = [*names, *spellings] if classes is None else _in_type_of(spellings[-1], classes)
    value_by_spelling = {_normalised(value): value for value in known}
    values = [value_by_spelling[_normalised(name)] for name in names]
    if not all(map(np.isscalar, values)):  # NumPy would unpack a tuple
        return np.fromiter(values, dtype=object)
    array = np.array(values)
    kinds = {array.dtype.kind, labels.dtype.kind}
    # Texts keep their own width, because that of y is the length of its longest label.
    if kinds <= set("iuf") and array.astype(labels.dtype).tolist() == array.tolist():
        return array.astype(labels.dtype)
    return array


def _objects(y: npt.ArrayLike) -> list[Any]:
    """Returns the labels, each in its own type. In an ordinary array, one text would make texts of all numbers."""
    labels: list[Any] = np.asarray(y, dtype=None if hasattr(y, "dtype") else object).ravel().tolist()
    return labels


def _in_type_of(label: object, classes: Sequence[Any]) -> Sequence[Any]:
    """Returns the user's classes as texts, numbers or truth values, whichever the usual ``label`` is."""
    if isinstance(label, str):
        return [str(value) for value in classes]
    are_texts = all(isinstance(value, str) for value in classes)
    return as_pandas_reads(classes) if are_texts and isinstance(label, Real) else classes


def about_forms(y: npt.ArrayLike, *, joins_texts: bool) -> list[Finding]:
    """Returns a question if a single label could decide the value of a class that is taken from ``y``.

    That is so if a class has several types, as 1 and 1.0 have. If the caller ``joins_texts`` such as "1" and "01",
    these must not be about equally common either.
    """
    if getattr(getattr(y, "dtype", None), "kind", "O") in "biuf":
        return []
    forms: defaultdict[object, Counter[str]] = defaultdict(Counter)
    types: defaultdict[object, set[str]] = defaultdict(set)
    for (_, value), rows in Counter((type(one), one) for one in _objects(y) if isinstance(one, str | Real)).items():
        number = plain_number(value) if joins_texts and isinstance(value, str) else None
        key = value if number is None else number
        forms[key][str(value)] += rows
        types[key].add("text" if isinstance(value, str) else np.asarray(value).dtype.kind)
    if not any(len(types[key]) > 1 or close_rivals(forms[key]) for key in forms):
        return []
    text = "a class is written in several ways, such as 1 and 1.0, so a single label could decide its public value;"
    text += " write its labels alike, or give classes=[...]"
    return [Finding(text=text, logged=text, field="y", kind=CLASS_NAMES, reads_labels=True, stops_release=True)]


def ascending(values: npt.ArrayLike) -> list[int]:
    """Returns the indices of the classes in the order of ``np.unique``, or in their own if they cannot be compared."""
    array = np.asarray(values)
    try:
        return [int(index) for index in np.argsort(array, kind="stable")]
    except TypeError:
        return list(range(len(array)))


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
        different = np.unique(array)  # its own inverse would sort all rows, although few values differ
        return different, np.searchsorted(different, array)
    except TypeError as exc:
        raise ConfigurationError("numbers and texts are mixed; make all values numbers or texts", field=name) from exc


def accuracy(
    names: Sequence[str], predicted: npt.NDArray[np.int64], y: npt.ArrayLike, sample_weight: npt.ArrayLike | None
) -> float:
    """Returns the fraction of rows with a label in which ``y`` has the ``predicted`` class, an index into ``names``.

    Raises:
        ConfigurationError: The lengths differ, a label is none of the classes, or no row has a label.
    """
    labels = Cells.of(map(cell_text, np.asarray(y, dtype=object).ravel().tolist()))
    weights = np.ones(len(predicted)) if sample_weight is None else np.asarray(sample_weight, dtype=np.float64).ravel()
    for field, what, count in (("y", "labels", len(labels)), ("sample_weight", "weights", len(weights))):
        if count != len(predicted):
            raise ConfigurationError(f"{count} {what} given for {len(predicted)} rows", field=field)
    true = _class_indices(labels.texts, names)[labels.codes]
    _check_labels(labels, true, names)
    has_label = true != _NO_LABEL
    if not np.isfinite(weights[has_label]).all() or not weights[has_label].sum():
        raise ConfigurationError("rows with a label need finite weights whose sum is not 0", field="sample_weight")
    return float(np.average((true == predicted)[has_label], weights=weights[has_label]))


def _class_indices(texts: Sequence[str], names: Sequence[str]) -> npt.NDArray[np.int64]:
    """Returns the index of each label's class, or ``_NO_LABEL`` or ``_NO_CLASS``. As in Python, True equals 1."""
    index_of_class = {_normalised(name): index for index, name in enumerate(names)}
    equal = {_EQUAL_VALUES[name]: index for name, index in index_of_class.items() if name in _EQUAL_VALUES}
    known = {**equal, **index_of_class}
    indices = [known.get(_normalised(text), _NO_LABEL if text.lower() in UNLABELLED else _NO_CLASS) for text in texts]
    return np.array(indices, dtype=np.int64)


def _check_labels(labels: Cells, true: npt.NDArray[np.int64], names: Sequence[str]) -> None:
    """Refuses labels that are no class, and missing ones that are probably a class, because the score would be off."""
    classes = reprlib.repr(list(names))
    is_missing = true == _NO_LABEL
    lost = sorted(MISSING_FOR_PANDAS.intersection(names).difference(labels.texts))
    if lost and is_missing.any():
        raise ConfigurationError(
            f"some rows have no label, but pandas reads the class {lost[0]!r} as missing; give it"
            " keep_default_na=False, or leave these rows out",
            field="y",
        )
    if is_missing.all():
        raise ConfigurationError(f"no row has a label; give labels among {classes}", field="y")
    if (true == _NO_CLASS).any():
        raise ConfigurationError(
            f"not all labels are among the classes {classes}; correct them, or count them as errors with"
            " sklearn.metrics.accuracy_score",
            field="y",
        )


def _normalised(value: object) -> str:
    """Normalises a label for comparison, so that 1 equals 1.0 and Yes equals yes."""
    text = folded(str(value))
    if INTEGER.fullmatch(text):  # a float would take two long codes for one
        return str(int(text))
    try:
        number = float(text)
    except ValueError:
        return text
    return str(int(number)) if number.is_integer() else f"{number:.15g}"
