"""Reads the parameters of a ``LabelDPClassifier`` that version 0.15.0 or an earlier one has pickled.

Its defaults were numbers, which would now count as given, and so conflict with a ``flip`` or a small ``cluster_size``.
From 0.11.0 on, ``_given_names`` says which parameters the user has really given.
"""

from typing import Any

_DEFAULTS = {"epsilon": 1.0, "minimum_size": 20}


def upgraded(state: dict[str, Any]) -> dict[str, Any]:
    """Returns the attributes with None for those defaults, and with the values that the constructor has received."""
    attributes = dict(state)
    given = attributes.pop("_given_names", ())
    for name, default in _DEFAULTS.items():
        if name not in given and attributes.get(name) == default:
            attributes[name] = None
    attributes["_received"] = {name: attributes.get(name) for name in given}
    return attributes
