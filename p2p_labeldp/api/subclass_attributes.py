"""Keeps a subclass of ``LabelDPClassifier`` from changing the protection by accident.

scikit-learn stores each parameter as an attribute. A subclass can use the same name for something else, such as
``flip`` for the probability of mirroring an image. Nobody can tell what such a value means, and a wrong guess changes
the protection. So these attributes must have the values that the constructor of the base class has received.
"""

import inspect
from collections.abc import Mapping
from typing import Any

import numpy as np

from p2p_labeldp.errors import ConfigurationError

GUARDED = ("adversary", "cluster_size", "flip", "flip_probability")
"""The parameters that override the usual protection as soon as they are not None."""


def refuse_own(model: object, received: Mapping[str, Any]) -> None:
    """Raises ``ConfigurationError`` if a guarded attribute of a subclass has another value than the received one."""
    if type(model).__module__ == "p2p_labeldp.api.estimator":
        return
    for name in GUARDED:
        value = inspect.getattr_static(model, name)
        if value is not None and not np.array_equal(value, np.asarray(received.get(name))):
            raise ConfigurationError(
                f"{type(model).__name__} has its own attribute of this name, which would change the protection; pass"
                " the value to the constructor of LabelDPClassifier, or rename the attribute",
                field=name,
            )
