"""Finds the values of the classes for ``FederatedModel.load``, if 0.17.0 or earlier has saved only their names."""

from collections.abc import Sequence

from p2p_labeldp.data.class_types import ClassValue
from p2p_labeldp.optional.updates.given_rows import text_of
from p2p_labeldp.results.saved_model import SavedModel


def values_of(model: SavedModel) -> Sequence[ClassValue]:
    """Returns the values that those versions have loaded. Unlike pandas, they left a name such as "01" a text."""
    values, names = model.class_values, model.reading.classes
    is_spelled_alike = all(name in (str(value), text_of(value)) for name, value in zip(names, values, strict=True))
    return values if is_spelled_alike else names
