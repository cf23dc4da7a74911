"""``load_model``: the model of a saved run, as a scikit-learn classifier.

``results.saved_model`` converts the rows and scores them, here as for the command ``predict``. This module only turns a
frame or an array into the cells that a file would have, and sorts the classes.
"""

from __future__ import annotations

import reprlib
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

import numpy as np
import numpy.typing as npt
from sklearn.base import BaseEstimator, ClassifierMixin

from p2p_labeldp.api import class_values
from p2p_labeldp.api.arguments import own_errors
from p2p_labeldp.api.fitted_classifier import FittedClassifier
from p2p_labeldp.api.frames import feature_matrix, features_of_all
from p2p_labeldp.data.user_tables import TableReading, vector_advice
from p2p_labeldp.data.user_tables.cells import Cells
from p2p_labeldp.data.user_tables.column_readings import CategoryColumn, Floats, NumberColumn
from p2p_labeldp.data.user_tables.number_formats import MAX_NUMBER
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.data.user_tables.table import cell_text, columns_of
from p2p_labeldp.data.user_tables.table_layout import unique
from p2p_labeldp.errors import ConfigurationError, renaming_field, warn_caller
from p2p_labeldp.results import saved_model
from p2p_labeldp.results.saved_model import SavedModel


class SavedClassifier(FittedClassifier, ClassifierMixin, BaseEstimator):  # type: ignore[misc]  # scikit-learn has no types
    """Result of ``load_model``: a fitted scikit-learn classifier, which can be pickled.

    Its methods take a data frame with the columns of the training table, in any order, and ignore further columns.
    Strings and missing values are read as the command ``predict`` reads them. An array needs the columns in the order
    of ``feature_names_in_``. A frame can also have the encoded features, as the run's ``noisy.csv`` does.

    Example:
        >>> from sklearn.datasets import load_breast_cancer
        >>> from p2p_labeldp import federate, load_model
        >>> X, y = load_breast_cancer(return_X_y=True)
        >>> federate(X=X, y=y, settings={"updates.rounds": 5}).save("saved-run")
        >>> load_model("saved-run").predict_proba(X[:3]).shape
        (3, 2)
    """

    def __init__(self, saved: SavedModel) -> None:
        self.saved = saved

    @property
    def classes_(self) -> npt.NDArray[Any]:
        """The classes, sorted. They are booleans or numbers if pandas would read the label column as such."""
        return np.sort(self._label_values())

    @property
    def feature_names_in_(self) -> npt.NDArray[Any]:
        """Names of the columns that the model uses."""
        return np.array([column.name for column in self.saved.reading.columns], dtype=object)

    @property
    def n_features_in_(self) -> int:
        """Number of columns that the model uses."""
        return len(self.saved.reading.columns)

    def predict(self, X: Any) -> npt.NDArray[Any]:
        """Returns the predicted class of each row.

        If there are two classes and one is rare, the rare class is predicted whenever its score exceeds a threshold.
        Choosing the more probable class instead would miss most of its cases. Printing the model shows its rule.

        Raises:
            ConfigurationError: A column is missing, or a row has a value for which the command gives no prediction,
                such as a new category. The message names the column and the rows.
        """
        return np.asarray(self._label_values()[self.saved.predicted(self._scores(X))])

    def predict_proba(self, X: Any) -> Floats:
        """Returns a score for each class, shape (m, K), ordered as ``classes_``. The scores of a row add up to 1.

        Printing the model shows whether they estimate the probabilities of the true classes.
        """
        return self._scores(X)[:, np.argsort(self._label_values())]

    def score(self, X: Any, y: npt.ArrayLike, sample_weight: npt.ArrayLike | None = None) -> float:
        """Returns the accuracy on true labels. It reads them, so the result is not private."""
        predicted = self.saved.predicted(self._scores(X))
        return class_values.accuracy(self.saved.reading.classes, predicted, y, sample_weight)

    def _label_values(self) -> npt.NDArray[Any]:
        return class_values.as_pandas_reads(self.saved.reading.classes)

    @own_errors
    def _scores(self, X: Any) -> Floats:
        """Returns the scores in the saved order of the classes."""
        reading = self.saved.reading
        if _is_encoded(X, reading):
            return self.saved.scores(feature_matrix(X[list(reading.features)], None))
        if _is_read_by_name(X, reading):
            rows = _rows_of([str(name) for name in X.columns], columns_of(X))
        else:
            array = _array_of(X, reading)
            if _needs_no_conversion(array, reading):
                return self.saved.scores(array.astype(np.float64))
            rows = _rows_of(self.feature_names_in_.tolist(), array.T.tolist())
        warn_caller(_about_lost_categories(rows, reading), UserWarning)
        return self.saved.scores(features_of_all(self.saved.convert(rows)))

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
        >>> federate(X=X, y=y, settings={"updates.rounds": 5}).save("my-run")
        >>> load_model("my-run").classes_
        array([0, 1])
    """
    if not isinstance(directory, str | Path):
        raise ConfigurationError(
            f"an object of type {type(directory).__name__} given; the path of a saved run is needed", field="directory"
        )
    with renaming_field({"DIR": "directory"}):
        return SavedClassifier(saved_model.load(directory))


def _is_encoded(X: Any, reading: TableReading) -> bool:
    """Returns whether ``X`` is a frame with all features, among them some that only the encoding makes."""
    features = set(reading.features)
    derived = features - {column.name for column in reading.columns}
    return bool(derived) and features <= set(getattr(X, "columns", ()))


def _is_read_by_name(X: Any, reading: TableReading) -> bool:
    """Returns whether ``X`` is a frame whose names count. A model of an array calls its columns x0, x1 and so on."""
    if not hasattr(X, "columns"):
        return False
    names = [column.name for column in reading.columns]
    is_of_array = names == [f"x{place}" for place in range(len(names))]
    return not is_of_array or not set(names).isdisjoint(map(str, X.columns))


def _array_of(X: Any, reading: TableReading) -> npt.NDArray[Any]:
    if hasattr(X, "toarray"):
        raise ConfigurationError(vector_advice.about_sparse(X), field="X")
    array = np.asarray(X, dtype=None if hasattr(X, "shape") else object)  # the cells of a list keep their types
    names = [column.name for column in reading.columns]
    if array.ndim != 2 or array.shape[1] != len(names):
        raise ConfigurationError(
            f"shape {array.shape} given; give a data frame with the columns {reprlib.repr(names)}, or an array of shape"
            f" (rows, {len(names)})",
            field="X",
        )
    return array


def _needs_no_conversion(array: npt.NDArray[Any], reading: TableReading) -> bool:
    """Returns whether an array already holds the features. This spares wide embeddings the slow way through texts."""
    are_plain = all(isinstance(one, NumberColumn) and not (one.marked or one.texts) for one in reading.columns)
    return are_plain and array.dtype.kind in "biuf" and bool((np.abs(array.astype(np.float64)) < MAX_NUMBER).all())


def _rows_of(names: list[str], columns: Iterable[list[Any]]) -> Rows:
    return Rows(names=unique(names)[0], columns=list(map(_cells_of, columns)), separator=",", notes=[])


def _cells_of(values: list[Any]) -> Cells:
    """Marks the numbers as a workbook does, so that the decimal sign is detected only in strings such as "1,5"."""
    cells = Cells.of(map(cell_text, values))
    strings = {cell_text(value) for value in values if isinstance(value, str)}
    return Cells(cells.texts, cells.codes, np.array([text not in strings for text in cells.texts], dtype=np.bool_))


def _about_lost_categories(rows: Rows, reading: TableReading) -> Iterator[str]:
    """Yields a warning for each column in which pandas seems to have read the category "None" as a missing value."""
    for column in reading.columns:
        name = rows.find(column.name)
        if name is not None and isinstance(column, CategoryColumn) and "None" in column.categories:
            texts = rows.column(name).texts
            if "" in texts and "None" not in texts:
                yield (
                    f"{name!r} has missing values, but not its category 'None', which pandas reads as missing; read the"
                    " file with keep_default_na=False"
                )
