"""``load_model``: the model of a saved run, as a scikit-learn classifier.

``new_rows`` converts the rows, and ``results.saved_model`` scores them, here as for the command ``predict``. This
module only sorts the classes, and gives them the type of the caller's labels.
"""

import reprlib
from functools import cached_property
from pathlib import Path
from typing import Any

import numpy as np
import numpy.typing as npt
from sklearn.base import BaseEstimator, ClassifierMixin

from p2p_labeldp.api import class_values, new_rows
from p2p_labeldp.api.arguments import own_errors
from p2p_labeldp.api.fitted_classifier import FittedClassifier
from p2p_labeldp.api.frames import as_frame
from p2p_labeldp.data.user_tables.columns.column_readings import Floats
from p2p_labeldp.errors import ConfigurationError, renaming_field
from p2p_labeldp.results import saved_model
from p2p_labeldp.results.saved_model import SavedModel


class SavedClassifier(FittedClassifier, ClassifierMixin, BaseEstimator):  # type: ignore[misc]  # scikit-learn has no types
    """Result of ``load_model`` and ``as_classifier``: a fitted scikit-learn classifier, which can be pickled.

    Its methods take a data frame with the columns of the training table, in any order, and ignore further columns.
    Strings and missing values are read as the command ``predict`` reads them. A missing number gets the median, with a
    warning if its column had no gaps in the training or has become empty. An array needs the columns of
    ``feature_names_in_``, or all columns of the training table without the label, in their order. A frame can also have
    the encoded features, as the run's ``noisy.csv`` does.

    The library MAPIE accepts only the columns that the model uses, so give it ``table[model.feature_names_in_]``.

    Example:
        >>> from sklearn.datasets import load_breast_cancer
        >>> from p2p_labeldp import federate, load_model
        >>> X, y = load_breast_cancer(return_X_y=True)
        >>> federate(X[100:], y[100:], public=(X[:100], y[:100]), settings={"updates.rounds": 5}).save("saved-run")
        >>> load_model("saved-run").predict_proba(X[:3]).shape
        (3, 2)
    """

    values: npt.NDArray[Any] | None = None  # for a classifier that an earlier version has pickled

    def __init__(self, saved: SavedModel, values: npt.NDArray[Any] | None = None) -> None:
        self.saved = saved
        self.values = values  # of the classes, in their saved order

    @property
    def classes_(self) -> npt.NDArray[Any]:
        """The classes, sorted. They have the type of ``y`` or ``classes``, or that which pandas reads from the file."""
        return np.sort(self._label_values())

    @cached_property
    def feature_names_in_(self) -> npt.NDArray[Any]:
        """Names of the columns that the model uses, as pandas reads them from the training file.

        Explainers such as SHAP overwrite this attribute. That does not change how rows are read.
        """
        reading = self.saved.reading
        names = reading.frame_names
        return np.array([names.get(column.name, column.name) for column in reading.columns], dtype=object)

    @property
    def n_features_in_(self) -> int:
        """Number of columns that the model uses. For a library that checks it, pass ``X[model.feature_names_in_]``."""
        return len(self.saved.reading.columns)

    def predict(self, X: Any) -> npt.NDArray[Any]:
        """Returns the predicted class of each row.

        If there are two classes and one is rare, the rare class is predicted whenever its score exceeds a threshold.
        Choosing the more probable class instead would miss most of its cases. Printing the model shows its rule.

        Raises:
            ConfigurationError: A column is missing, or a row has a value for which the command gives no prediction,
                such as a new category. The message names the column and the rows.
        """
        scores = self._scores_of_probe(X) if self._is_probe(X) else self._scores(X)
        return np.asarray(self._label_values()[self.saved.predicted(scores)])

    def predict_proba(self, X: Any) -> Floats:
        """Returns a score for each class, shape (m, K), ordered as ``classes_``. The scores of a row add up to 1.

        Printing the model shows whether they estimate the probabilities of the true classes.
        """
        return self._scores(X)[:, np.argsort(self._label_values())]

    def score(self, X: Any, y: npt.ArrayLike, sample_weight: npt.ArrayLike | None = None) -> float:
        """Returns the accuracy on true labels. It reads them, so the result is not private.

        Rows without a label are left out.

        Raises:
            ConfigurationError: A label is none of the classes, or no row has a label.
        """
        predicted = self.saved.predicted(self._scores(X))
        return class_values.accuracy(self.saved.reading.classes, predicted, y, sample_weight)

    def _label_values(self) -> npt.NDArray[Any]:
        return np.array(self.saved.class_values) if self.values is None else self.values

    @own_errors
    def _scores(self, X: Any) -> Floats:
        """Returns the scores in the saved order of the classes."""
        reading = self.saved.reading
        X = as_frame(X)
        array = new_rows.maybe_encoded(X, reading)
        if array is not None and array.shape[1] != self.n_features_in_ and new_rows.is_encoded(array, reading):
            return self.saved.scores(array)
        converted = new_rows.converted(X, reading, others=self.saved.knows_others)
        new_rows.warn_of(converted, (*new_rows.MISSING_VALUES, *new_rows.UNUSUAL_VALUES))
        return self.saved.scores(converted.features)

    def _is_probe(self, X: Any) -> bool:
        """Returns whether ``X`` is one row of zeros. With such a row, MAPIE tests whether a model is fitted."""
        is_one_row = isinstance(X, np.ndarray) and X.dtype == np.float64 and X.shape == (1, self.n_features_in_)
        return is_one_row and not X.any()

    def _scores_of_probe(self, X: Floats) -> Floats:
        """Scores the row without a refusal or warning, although 0 is usually no category and outside the ranges."""
        return self.saved.scores(new_rows.converted(as_frame(X), self.saved.reading, others=True).features)

    def __repr__(self) -> str:
        classes = reprlib.repr(self.classes_.tolist())
        return f"<SavedClassifier of {self.saved.reading.label!r} with the classes {classes}: {self.saved.rule}>"

    def _repr_mimebundle_(self, **options: Any) -> dict[str, str]:
        """Gives a notebook the printed line, because scikit-learn's diagram would list the saved arrays."""
        return {"text/plain": repr(self)}

    _repr_html_ = None


@own_errors
def load_model(directory: str | Path) -> SavedClassifier:
    """Reads the model of a saved run, and returns it as a fitted scikit-learn classifier.

    It gives the same classes and scores as the command ``predict``, for a run of any version. The files hold only
    numbers and strings, so loading them runs no code. To check that they are unchanged, use the command ``verify``.

    Args:
        directory: The directory of a run on your own table, of a real round or study, or of private updates.

    Raises:
        ConfigurationError: The directory has no model, or its files are damaged or of a later version.

    Example:
        >>> from sklearn.datasets import load_breast_cancer
        >>> from p2p_labeldp import federate, load_model
        >>> X, y = load_breast_cancer(return_X_y=True)
        >>> federate(X[100:], y[100:], public=(X[:100], y[:100]), settings={"updates.rounds": 5}).save("my-run")
        >>> load_model("my-run").classes_
        array([0, 1])
    """
    if not isinstance(directory, str | Path):
        raise ConfigurationError(
            f"an object of type {type(directory).__name__} given; the path of a saved run is needed", field="directory"
        )
    with renaming_field({"DIR": "directory"}):
        return SavedClassifier(saved_model.load(directory))
