"""Shows scikit-learn sorted classes if a program passes it a result, and not the result's ``as_classifier()``.

Version 0.8.0 had no such method, and let programs pass the results of ``simulate``, ``open_round`` and ``federate`` to
scorers. These assume that ``classes_`` is sorted and has the values of ``y``, while the program relies on the order of
its argument ``classes``. scikit-learn has no hook through which an object could offer it another view. So if the two
views differ, the answer depends on the module that asks for ``classes_``, ``predict`` or ``predict_proba``.

Other libraries have always got the program's order. Most of them assume sorted classes too, so their user is warned.
"""

import sys
import warnings
from dataclasses import dataclass
from pathlib import PurePath
from types import FrameType
from typing import Any

import numpy as np
import numpy.typing as npt

_FOLDERS_OF_LIBRARIES = frozenset({"site-packages", "dist-packages"})


@dataclass(frozen=True, slots=True)
class SortedClasses:
    """The classes, predictions and scores of a result, by the convention of scikit-learn."""

    result: Any  # a ``ResultWithModel``, whose module imports this one

    @property
    def classes_(self) -> npt.NDArray[Any]:
        values: npt.NDArray[Any] = self.result._values_for_scorers()
        return np.sort(values)

    def predict(self, X: Any) -> npt.NDArray[Any]:  # scikit-learn's name
        return np.asarray(self.result._values_for_scorers()[self.result._predict_indices(X)])

    def predict_proba(self, X: Any) -> npt.NDArray[np.float64]:  # scikit-learn's name
        return np.asarray(self.result.predict_proba(X)[:, np.argsort(self.result._values_for_scorers())])


def attribute(result: Any, name: str) -> Any:
    """Returns an attribute for the module whose access has led to ``ResultWithModel.__getattribute__``."""
    asking = sys._getframe(2)
    library = _package_of(asking)
    if library == "sklearn":
        return getattr(SortedClasses(result), name)
    values = result._values_for_scorers().tolist()
    is_misled = name != "predict" and library != "p2p_labeldp" and _is_installed(asking) and values != sorted(values)
    if is_misled:
        warnings.warn(
            f"{library} gets the classes in the order {values}, but most libraries assume that they are sorted, and"
            " then compute wrong figures; give it result.as_classifier() in place of the result",
            UserWarning,
            stacklevel=3 + _calls_within_libraries(asking),
        )
    return object.__getattribute__(result, name)


def _package_of(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__", "")).partition(".")[0]


def _is_installed(frame: FrameType) -> bool:
    return not _FOLDERS_OF_LIBRARIES.isdisjoint(PurePath(frame.f_code.co_filename).parts)


def _calls_within_libraries(frame: FrameType) -> int:
    """Counts the calls between a frame and the user's program, so that a warning can name the user's line."""
    calls = 0
    while _is_installed(frame) and frame.f_back is not None:
        frame = frame.f_back
        calls += 1
    return calls
