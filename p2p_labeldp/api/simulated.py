"""``Simulated``: the result of ``simulate``, and of a round of labels in ``open_round``."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

import msgspec
import numpy as np
import numpy.typing as npt

from p2p_labeldp.api import class_values
from p2p_labeldp.api.accountant import Accountant
from p2p_labeldp.api.fitted_classifier import ResultWithModel, is_sorted
from p2p_labeldp.api.frames import feature_matrix
from p2p_labeldp.data import column_roles
from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.data.user_tables import TableReading
from p2p_labeldp.data.user_tables.columns.column_readings import NumberColumn
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.reports import shares
from p2p_labeldp.reports.html.text_sections import html_of
from p2p_labeldp.reports.terminal import layout, result_table
from p2p_labeldp.results import saved_model
from p2p_labeldp.results.result import NoisyReports, Result, ViewResult
from p2p_labeldp.user_io.added_fields import fills_added_fields
from p2p_labeldp.user_io.remedies import for_python
from p2p_labeldp.user_io.tabular import Tabular

if TYPE_CHECKING:
    from p2p_labeldp.api.saved_classifier import SavedClassifier


@fills_added_fields
@dataclass(frozen=True, slots=True, kw_only=True, eq=False, repr=False)
class Simulated(Tabular, ResultWithModel):
    """Result of ``simulate``: the guarantees, the noisy reports, and the model that was trained on them.

    Its classes are in the order of ``np.unique(y)``, or in that of your ``classes``. If they are not sorted, only
    ``as_classifier()`` has ``predict_proba``. ``frame()`` has a row for each cluster.

    Args:
        result: The summary: outcomes, clusters, guarantees, accuracy and notes.
        noisy: The reports that the learner received. Other models can be trained on them at no privacy cost.
        model: A scikit-learn model trained on the reports; None if there were none. It takes encoded rows like
            ``noisy.features``, so give a frame to ``predict`` instead.
        label_space: The classes.
        values: What ``predict`` returns for each class, shape (K,). Default: the names of the classes.
        reading: How the columns were read if ``X`` was a frame. Later rows are read in the same way.
        accountant: Privacy cost of the round; None if the true labels were released.
        _values_of_y: The classes with the type of ``y``. Default: ``values``.
        _asks_for_texts: Whether the caller has chosen texts in place of that type.
        _remark: Why the clusters are much larger than the caller asked for, if they are.

    Example:
        >>> from sklearn.datasets import load_breast_cancer
        >>> from p2p_labeldp import simulate
        >>> X, y = load_breast_cancer(return_X_y=True)
        >>> done = simulate(X, y)
        >>> done.predict(X[:3]).shape, done.predict_proba(X[:3]).shape
        ((3,), (3, 2))
        >>> done.epsilon < done.local_epsilon
        True
    """

    result: Result
    noisy: NoisyReports
    model: Any
    label_space: LabelSpace
    values: npt.NDArray[Any] | None = None
    reading: TableReading | None = None
    accountant: Accountant | None = None
    _warns_of_texts: bool = False  # migration: unused, but a pickle has the values by their position
    _values_of_y: npt.NDArray[Any] | None = None
    _asks_for_texts: bool = False
    _remark: str = ""

    @property
    def epsilon(self) -> float:
        """Epsilon against the learner alone, in the worst cluster."""
        return self._guarantee_against("learner").epsilon

    @property
    def delta(self) -> float:
        """Delta of the guarantee against the learner alone. For resampling, 1/s^2 for the smallest cluster size s."""
        return self._guarantee_against("learner").delta

    @property
    def local_epsilon(self) -> float:
        """Epsilon against the learner with all other members, in the worst cluster."""
        return self._guarantee_against("learner+all").epsilon

    @property
    def accuracy(self) -> float | None:
        """Accuracy of the model on the held-out rows; None without such rows or without reports.

        Without a seed it is an estimate from noisy counts, and None if the rows are too few for that noise.
        ``result.accuracy`` also has its interval, or the accuracies to compare it with.
        """
        return self.result.accuracy.private

    @property
    def classes_(self) -> npt.NDArray[Any]:
        """The classes in their order, as ``predict`` returns them."""
        return np.array(self.label_space.classes) if self.values is None else self.values

    @property
    def sums(self) -> npt.NDArray[np.int64] | None:
        """Noisy label counts of ``masked_counts``, shape (clusters, classes); None for other mechanisms."""
        return self.noisy.counts

    def predict(self, X: Any) -> npt.NDArray[Any]:
        """Returns the predicted class of each row.

        If there are two classes and one is rare, the rare class is predicted whenever its score exceeds a threshold.
        Choosing the more probable class instead would miss most of its cases.

        Args:
            X: Rows like those of the training. The columns of a frame are found by their names, and those of an array
                by their order. An array can also have encoded features, like ``noisy.features``. If its values do not
                show which of the two it has, it is refused.

        Raises:
            ConfigurationError: A column is missing or not understood, or no peer reported and there is no model.
        """
        return np.asarray(self.classes_[self._predict_indices(X)])

    def predict_proba(self, X: Any) -> npt.NDArray[np.float64]:
        """Returns a score for each class, shape (m, K), ordered as ``classes_``. ``X`` is read as by ``predict``.

        The scores of a row add up to 1. With the method ``risk``, they are estimated risks, the same that the predict
        command writes. Otherwise, do not read them as probabilities of the true class. ``result.learner.method``
        says which method was used.

        Raises:
            ConfigurationError: As for ``predict``, or the chosen model gives no probabilities. It is also raised if the
                classes are not sorted; use ``as_classifier()`` then.
        """
        self._refuse_unsorted_scores(self.classes_)
        model = self._require_model()
        if not hasattr(model, "predict_proba"):
            raise ConfigurationError(
                "it gives no probabilities; use another, such as logistic_regression", field="model"
            )
        model_scores = model.predict_proba(feature_matrix(X, self.reading))
        scores = np.zeros((len(model_scores), len(self.label_space)))
        # A model knows only the classes that were reported, but a risk model always scores both.
        if model_scores.shape == scores.shape:
            scores[:] = model_scores
        else:
            scores[:, model.classes_.astype(np.int64)] = model_scores
        return scores

    def score(self, X: Any, y: npt.ArrayLike, sample_weight: npt.ArrayLike | None = None) -> float:
        """Fraction of rows that are predicted correctly.

        Numbers are compared by value: 1, 1.0 and "1" are one class. Rows without a label are left out.

        Raises:
            ConfigurationError: A label is none of the classes, or no row has a label.
        """
        return class_values.accuracy(self.label_space.classes, self._predict_indices(X), y, sample_weight)

    def as_classifier(self) -> SavedClassifier:
        """Returns the model as a plain scikit-learn classifier, as ``load_model`` would for this run.

        Give this to scorers, explainers and other libraries, because they assume sorted classes. Its ``classes_`` are
        sorted and have the type of the labels, and it reads an array by the columns of the training table.

        Raises:
            ConfigurationError: No peer reported, so there is no model.
        """
        from p2p_labeldp.api.saved_classifier import SavedClassifier

        saved = saved_model.of_fitted(self._require_model(), self.noisy, self.reading or self._reading_of_array())
        return SavedClassifier(saved, self.values if self._values_of_y is None else self._values_of_y)

    def _reading_of_array(self) -> TableReading:
        medians = np.median(self.noisy.features, axis=0).tolist()
        columns = tuple(NumberColumn(name=f"x{place}", median=median) for place, median in enumerate(medians))
        return TableReading(label="y", classes=self.label_space.classes, columns=columns)

    def _has_sorted_classes(self) -> bool:
        if self._values_of_y is None:
            return is_sorted(self.classes_)
        return is_sorted(self._values_of_y) and (not self._asks_for_texts or is_sorted(self.classes_))

    def _has_type_of_y(self) -> bool:
        return self._values_of_y is None or self._asks_for_texts or self.classes_.tolist() == self._values_of_y.tolist()

    def _require_model(self) -> Any:
        if self.model is None:
            raise ConfigurationError("no peer reported, so there is no model", field="model")
        return self.model

    def _predict_indices(self, X: Any) -> npt.NDArray[np.int64]:
        model = self._require_model()
        features = feature_matrix(X, self.reading)
        return np.asarray(model.predict(features), dtype=np.int64)

    def _rows(self) -> list[dict[str, Any]]:
        return [msgspec.structs.asdict(cluster) for cluster in self.result.clusters]

    def _sections(self) -> list[layout.TextSection]:
        """Returns the answer of the command ``run``. It has no computer time, so that a seed always gives one text."""
        seconds = {step: time for step, time in self.result.seconds.items() if step != "total"}
        untimed = msgspec.structs.replace(self.result, seconds=seconds)
        sections = result_table.sections(untimed, reader=for_python, remark=self._remark)
        if self.result.columns is None:
            return sections
        line = column_roles.line(self.result.columns, "result.columns has all")
        return [layout.TextSection("Table", [f"{line[0].upper()}{line[1:]}."]), *sections]

    def __repr__(self) -> str:
        return layout.as_text(self._sections(), width=80)

    def _repr_html_(self) -> str:
        all_shares = layout.TextSection("Shares", shares.in_full(self.result))
        return html_of([*self._sections(), all_shares]) + self._html_table()

    def _guarantee_against(self, name: str) -> ViewResult:
        for view in self.result.views:
            if view.view == name:
                return view
        raise ConfigurationError(
            "no cluster had enough members to take part; use fewer clusters or a smaller minimum", field="minimum_size"
        )
