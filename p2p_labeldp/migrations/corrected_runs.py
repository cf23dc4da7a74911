"""Lets a saved run keep the corrected loss that it has got under the name ``plain``, up to version 0.15.0.

Its result says what the model was fitted to. ``corrected_loss`` does the same for sweeps and measurements.
"""

from typing import Any

_FITTED_TO = "each report with the mechanism's corrected loss"


def method_of_result(method: str, fitted_to: str) -> str:
    """Returns today's name of the method in a stored result."""
    return "corrected" if fitted_to == _FITTED_TO else method


def translate_run(values: dict[str, Any], fitted_to: str) -> None:
    """Changes the method in the saved ``values`` of a run, if its result says that it had the corrected loss."""
    learner = values.get("learner")
    if isinstance(learner, dict) and learner.get("method") == "plain":
        learner["method"] = method_of_result("plain", fitted_to)
