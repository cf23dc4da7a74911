"""The standard scaling before our models. Importing this module does not import scikit-learn."""

from typing import Any


def new_scaler() -> Any:
    """Returns a ``StandardScaler`` that gives arrays, even if ``sklearn.set_config`` asks for data frames."""
    from sklearn.preprocessing import StandardScaler

    return StandardScaler().set_output(transform="default")
