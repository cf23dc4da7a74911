"""Saves the model of a run on a user's table, and scores new rows with it.

Two files of the run's directory belong together:

- ``columns.json``: how the columns were read, and the classes with their type (``TableReading``)
- ``model.npz``: the parameters of the fitted model, as NumPy arrays

Neither file can contain code. This module calculates scores from the saved arrays, so a model also works with another
version of scikit-learn.
"""

import io
import zipfile
import zlib
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import asdict, dataclass, fields, replace
from pathlib import Path
from typing import Any

import msgspec
import numpy as np
import numpy.typing as npt
from scipy.special import softmax

from p2p_labeldp.config import saved_sweeps
from p2p_labeldp.data.class_types import ClassValue
from p2p_labeldp.data.far_values import Bounds
from p2p_labeldp.data.labels import is_absence
from p2p_labeldp.data.thread_limit import restoring_blas
from p2p_labeldp.data.user_tables import NewRows, TableReading
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.errors import ConfigurationError, LabelDPError
from p2p_labeldp.learning import cluster_means
from p2p_labeldp.learning.calibration import Calibration, score_of_shares
from p2p_labeldp.learning.class_calibration import ClassCalibration, scores_of_shares
from p2p_labeldp.learning.terms import Terms
from p2p_labeldp.results.result import NoisyReports, from_json
from p2p_labeldp.results.run_files import COLUMNS, MAX_MODEL_BYTES, MODEL
from p2p_labeldp.user_io.wording import in_quotes

VERSION = 2
"""Format version of both files.

A change of their meaning needs a new one. Version 1 has no derived features or calibration.
"""
UPDATES_VERSION = 3
"""Format version of a model from private updates. Its reader must clip the rows."""
CLASS_CALIBRATION_VERSION = 4
"""Format version of a model with ``class_slope``. Its reader must apply that slope."""
_BLOCK = 10_000  # rows that are scored at once

Array = npt.NDArray[Any]
Floats = npt.NDArray[np.float64]


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class SavedModel:
    """A fitted model, and how the columns of its table were read.

    ``arrays`` has the ``kind`` of the model; ``mean`` and ``scale`` of each feature; ``present``, the classes that were
    reported; and the fitted parameters. ``low`` and ``high`` bound far values, unless the model has ``term_*``,
    which are constant beyond their knots. A risk model of two classes has ``risk_*``. With
    more it has ``recalibrated``, and also ``class_*`` unless the calibration is part of its linear weights. A model
    from private updates has ``longest``, the norm to which standardised rows are clipped.
    """

    reading: TableReading
    arrays: Mapping[str, Array]

    @property
    def calibration(self) -> Calibration | None:
        """How the scores of two classes become risks, and the threshold; None for any other model."""
        if "risk_slope" not in self.arrays:
            return None
        return Calibration(**{field.name: self.arrays[f"risk_{field.name}"].item() for field in fields(Calibration)})

    @property
    def class_values(self) -> tuple[ClassValue, ...]:
        """The classes in their saved order, with the type that they have in the user's labels."""
        if "text_classes" in self.arrays:  # migration: 0.17.0 has noted only this about their type
            return self.reading.classes
        return self.reading.values

    @property
    def knows_others(self) -> bool:
        """Whether it scores unknown categories, as none of the known ones. Its protected rows were read in this way."""
        return "longest" in self.arrays

    @property
    def rule(self) -> str:
        """Says how the predicted class is chosen, and what the scores are."""
        if "recalibrated" in self.arrays:
            return "the class with the highest score is predicted; scores are probabilities"
        calibration = self.calibration
        if calibration is None:
            return "the class with the highest score is predicted; scores are not probabilities"
        percent = f"{100 * float(f'{calibration.threshold:.2g}'):g} %"
        case = self.reading.classes[calibration.naming_the_event(self.reading.classes).case]
        if is_absence(case):
            return f"{in_quotes(case)} is predicted above a probability of {percent}; scores are probabilities"
        return f"{in_quotes(case)} is predicted above a risk of {percent}; scores are risks"

    def convert(self, rows: Rows, *, decimal: str | None = None) -> NewRows:
        """Converts new rows to the features of this model. ``decimal`` is their decimal sign, if it is known."""
        return self.reading.apply(rows, decimal=decimal, others=self.knows_others)

    def predicted(self, scores: Floats) -> Array:
        """Returns the index of each row's predicted class: by the threshold, otherwise that with the highest score."""
        calibration = self.calibration
        return scores.argmax(axis=1) if calibration is None else calibration.predicted(scores)

    def scores(self, features: Floats) -> Floats:
        """Returns the score of each class, shape (m, K), for rows as ``convert`` gives them. Rows sum to 1.

        With the method ``risk``, a score estimates the probability of the true class. Otherwise it does not, because
        the model was fitted to noisy labels.
        """
        scores = np.zeros((len(features), len(self.reading.classes)))
        arrays = self.arrays
        calibration = self.calibration
        kind = str(arrays["kind"])
        bounds = Bounds(arrays.get("low", np.array(-np.inf)), arrays.get("high", np.array(np.inf)))
        for start in range(0, len(features), _BLOCK):
            block = slice(start, start + _BLOCK)
            rows = (bounds.applied(features[block]) - arrays["mean"]) / arrays["scale"]
            if "longest" in arrays:
                rows *= (arrays["longest"] / np.maximum(np.hypot.reduce(abs(rows), axis=1), arrays["longest"]))[:, None]
            if "term_knots" in arrays:
                rows = Terms(*(arrays[f"term_{field.name}"] for field in fields(Terms)))(rows)
            scores[block, arrays["present"]] = _KINDS[kind](rows, arrays)
            if calibration is not None and kind == "linear" and len(arrays["present"]) == 2:
                scores[block] = calibration.probabilities(rows @ arrays["weights"][1] + arrays["intercept"][1])
            elif calibration is not None:
                scores[block] = calibration.probabilities(score_of_shares(scores[block, 1]))
            elif "class_slope" in arrays:
                of_classes = ClassCalibration(intercepts=arrays["class_intercepts"], slope=arrays["class_slope"].item())
                scores[block] = of_classes.probabilities(scores_of_shares(scores[block]))
        return scores


def files(model: Any, noisy: NoisyReports, reading: TableReading) -> dict[str, str | bytes]:
    """Returns the content of ``columns.json`` and ``model.npz`` for the arguments of ``of_fitted``, by file name."""
    return files_of(of_fitted(model, noisy, reading))


def of_fitted(model: Any, noisy: NoisyReports, reading: TableReading) -> SavedModel:
    """Returns a pipeline that ``erm`` or ``risk_model`` fitted to ``noisy`` as the arrays that a run saves."""
    scaler, fitted = (step for _, step in model.steps)
    if cluster_means.is_fitted_to_means(model):  # nearest neighbours are saved as the rows that they were fitted to
        noisy = replace(noisy, features=cluster_means.mean_rows(noisy.features, noisy.clusters))
    arrays = {"version": VERSION, "present": fitted.classes_, **_parameters(fitted, noisy, scaler)}
    if hasattr(scaler, "mean_"):
        arrays |= {"mean": scaler.mean_, "scale": scaler.scale_}
        if hasattr(scaler, "bounds_"):  # migration: a pickled run of 0.17.0 has a scaler without them
            arrays |= scaler.bounds_._asdict()
    else:
        arrays |= {"mean": np.zeros(scaler.n_features_in_), "scale": np.ones(scaler.n_features_in_)}
        arrays |= {f"term_{name}": value for name, value in asdict(scaler.func).items()}
    calibration = getattr(model, "calibration_", None)
    if isinstance(calibration, ClassCalibration):
        arrays |= {"recalibrated": True, **_calibration_arrays(arrays, calibration)}
    elif calibration is not None:
        arrays |= {f"risk_{name}": value for name, value in asdict(calibration).items()}
    return SavedModel(reading=reading, arrays={name: np.asarray(value) for name, value in arrays.items()})


def _calibration_arrays(arrays: Mapping[str, Any], calibration: ClassCalibration) -> dict[str, Any]:
    """Returns the arrays that apply a calibration. A linear model takes it into its weights."""
    has_all_classes = len(arrays["present"]) == len(calibration.intercepts)
    if str(arrays["kind"]) == "linear" and has_all_classes:
        return {"weights": calibration.slope * arrays["weights"], "intercept": calibration.logits(arrays["intercept"])}
    return {
        "version": CLASS_CALIBRATION_VERSION,
        "class_slope": calibration.slope,
        "class_intercepts": calibration.intercepts,
    }


def files_of(model: SavedModel) -> dict[str, str | bytes]:
    """Returns the content of ``columns.json`` and ``model.npz`` for a model that is given as arrays, by file name."""
    packed = io.BytesIO()
    reading = model.reading.with_values(model.class_values)
    np.savez_compressed(packed, **model.arrays)  # type: ignore[arg-type]  # no array is named like a keyword
    return {COLUMNS: msgspec.json.format(msgspec.json.encode(reading)).decode() + "\n", MODEL: packed.getvalue()}


def load(directory: str | Path) -> SavedModel:
    """Reads the model of a run. It needs only its two files, and ``directory`` can also be one of them.

    Raises:
        ConfigurationError: The run has no saved model, or its files are damaged or of a later version.
    """
    directory = directory_of(directory)
    folder = Path(directory)
    if not (folder / MODEL).is_file():
        saved_sweeps.refuse(directory, field="DIR")
        raise ConfigurationError(f"{str(directory)!r} {_why_no_model(folder)}", field="DIR")
    if not (folder / COLUMNS).exists():
        problem = f"has no {COLUMNS}, which says how the model reads a table; copy it from the same run as {MODEL}"
        raise ConfigurationError(f"{str(directory)!r} {problem}", field="DIR")
    try:
        reading = msgspec.json.decode((folder / COLUMNS).read_bytes(), type=TableReading)
        with zipfile.ZipFile(folder / MODEL) as packed:
            if sum(entry.file_size for entry in packed.infolist()) > MAX_MODEL_BYTES:
                raise ValueError(f"{MODEL} is larger than {MAX_MODEL_BYTES >> 30} GiB")
        with np.load(folder / MODEL, allow_pickle=False) as archive:
            arrays = {name: archive[name] for name in archive.files}
        values = reading.class_values
        if values is not msgspec.UNSET and not len(values) == len(set(values)) == len(reading.classes):
            raise ValueError(f"{COLUMNS} needs one of its class_values for each class")
        later = max(int(arrays["version"]), reading.version) > _latest_version(arrays)
        fits = len(arrays["mean"]) == len(reading.features) and str(arrays["kind"]) in _KINDS
        model = SavedModel(reading=reading, arrays=arrays)
        if fits and not later:  # one row shows whether the arrays fit each other
            model.predicted(model.scores(np.zeros((1, len(reading.features)))))
    except (OSError, ValueError, LookupError, EOFError, TypeError, zipfile.BadZipFile, zlib.error) as exc:
        reason = exc.strerror if isinstance(exc, OSError) else exc
        raise ConfigurationError(f"the model in {str(directory)!r} cannot be read: {reason}", field="DIR") from exc
    if later:
        raise ConfigurationError(
            f"the model in {str(directory)!r} was saved by a later version; update p2p-labeldp", field="DIR"
        )
    if not fits:
        raise ConfigurationError(f"{COLUMNS} and {MODEL} in {str(directory)!r} belong to different runs", field="DIR")
    return model


def directory_of(path: str | Path) -> str:
    """Returns the directory that a user means, who has named either it or one of the model's two files in it."""
    file = Path(path)
    return str(file.parent if file.name in (MODEL, COLUMNS) and not file.is_dir() else path)


def _why_no_model(folder: Path) -> str:
    if folder.is_file():
        return f"is a file; give the directory that has {MODEL} and {COLUMNS}, under these names"
    with suppress(OSError, ValueError, LabelDPError):  # the folder need not hold a run at all
        if not from_json((folder / "result.json").read_bytes()).outcomes.get("reported"):
            return "has no model, because its round had no reports; `report` shows what happened"
    return f"has no {MODEL}; give the directory that `run TABLE --label COLUMN --out DIR` wrote"


def _latest_version(arrays: Mapping[str, Array]) -> int:
    """Returns the latest format that this program knows for a model with these arrays."""
    if "class_slope" in arrays:
        return CLASS_CALIBRATION_VERSION
    return UPDATES_VERSION if "longest" in arrays else VERSION


def _parameters(fitted: Any, noisy: NoisyReports, scaler: Any) -> dict[str, Any]:
    """Returns the kind and the parameters of a fitted classifier, as named arrays."""
    if hasattr(fitted, "estimators_"):
        trees = [estimator.tree_ for estimator in fitted.estimators_]
        return {
            "kind": np.array("forest"),
            "nodes": np.array([tree.node_count for tree in trees]),
            "feature": np.concatenate([tree.feature for tree in trees]).astype(np.int32),
            "threshold": np.concatenate([tree.threshold for tree in trees]),
            "left": np.concatenate([tree.children_left for tree in trees]).astype(np.int32),
            "right": np.concatenate([tree.children_right for tree in trees]).astype(np.int32),
            "shares": np.concatenate([tree.value[:, 0] for tree in trees]),
        }
    if hasattr(fitted, "theta_"):
        return {
            "kind": np.array("gaussian"),
            "means": fitted.theta_,
            "variances": fitted.var_,
            "priors": fitted.class_prior_,
        }
    if hasattr(fitted, "n_neighbors"):
        return {
            "kind": np.array("neighbours"),
            "rows": scaler.transform(noisy.features),
            "labels": noisy.labels,
            "count": np.array(fitted.n_neighbors),
        }
    if hasattr(fitted, "coef_"):
        weights = fitted.coef_
        intercept = fitted.intercept_
        if len(weights) == 1:  # scikit-learn has one vector for two classes
            weights = np.vstack([0 * weights, weights])
            intercept = np.append(0.0, intercept)
        return {"kind": np.array("linear"), "weights": weights, "intercept": intercept}
    assert len(fitted.classes_) == 1  # all reports had the same label
    return {"kind": np.array("linear"), "weights": np.zeros((1, len(scaler.mean_))), "intercept": np.zeros(1)}


def _linear(rows: Floats, arrays: Mapping[str, Array]) -> Floats:
    return np.asarray(softmax(rows @ arrays["weights"].T + arrays["intercept"], axis=1))


def _gaussian(rows: Floats, arrays: Mapping[str, Array]) -> Floats:
    logs = [
        np.log(prior) - (np.log(2 * np.pi * variance) + (rows - mean) ** 2 / variance).sum(axis=1) / 2
        for prior, mean, variance in zip(arrays["priors"], arrays["means"], arrays["variances"], strict=True)
    ]
    return np.asarray(softmax(np.stack(logs, axis=1), axis=1))


def _neighbours(rows: Floats, arrays: Mapping[str, Array]) -> Floats:
    from sklearn.neighbors import KNeighborsClassifier

    model = KNeighborsClassifier(n_neighbors=int(arrays["count"])).fit(arrays["rows"], arrays["labels"])
    with restoring_blas():
        return np.asarray(model.predict_proba(rows))


def _forest(rows: Floats, arrays: Mapping[str, Array]) -> Floats:
    """Returns a random forest's scores: the class shares in the leaf that a row reaches, averaged over the trees."""
    rounded = rows.astype(np.float32)  # as scikit-learn compares them
    total = np.zeros((len(rows), arrays["shares"].shape[1]))
    every = np.arange(len(rows))
    first = 0
    for count in arrays["nodes"].tolist():
        feature, threshold, left, right, shares = (
            arrays[name][first : first + count] for name in ("feature", "threshold", "left", "right", "shares")
        )
        first += count
        node = np.zeros(len(rows), dtype=np.int64)
        for _ in range(count):  # no path is longer
            inner = left[node] >= 0
            if not inner.any():
                break
            below = rounded[every, feature[node]] <= threshold[node]
            node = np.where(inner, np.where(below, left[node], right[node]), node)
        total += shares[node]
    return total / len(arrays["nodes"])


_KINDS = {"linear": _linear, "gaussian": _gaussian, "neighbours": _neighbours, "forest": _forest}
