"""Every classifier gets moderate numbers, whatever the size of the features."""

import numpy as np
import pytest

from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.learning import erm, scaling
from p2p_labeldp.learning.terms import Terms

LABELS = np.arange(12) % 2
STEPS = np.arange(12.0)[:, None]
COLUMNS = {
    "subnormal": 1e-310 * STEPS,
    "tiny": 1e-170 * STEPS,
    "small": 1e-100 * STEPS,
    "huge and nearly constant": 1e149 * (1 + 2e-16 * (STEPS % 3)),
    "constant": 0 * STEPS,
}


@pytest.mark.parametrize("column", COLUMNS)
def test_scaled_rows_are_0_or_moderate(column):
    rows = scaling.training_rows(scaling.fitted_scaler(COLUMNS[column]), COLUMNS[column])
    assert ((rows == 0) | ((abs(rows) >= 1e-30) & (abs(rows) < 10))).all()


def test_ordinary_features_are_scaled_as_by_scikit_learn():
    features = np.column_stack([1.7e9 + STEPS, 1e-27 * STEPS, 0 * STEPS + 5])
    expected = scaling.new_scaler().fit_transform(features)
    assert np.array_equal(scaling.training_rows(scaling.fitted_scaler(features), features), expected)


@pytest.mark.medium
@pytest.mark.parametrize("column", COLUMNS)
@pytest.mark.parametrize("name", erm.MODELS)
def test_each_model_is_fitted_and_predicts_ordinary_rows(name, column):
    model = erm.fit(name, COLUMNS[column], LABELS, label_space=LabelSpace(classes=("a", "b")), seed=0)
    assert set(erm.predictions(model, STEPS)) <= {0, 1}


@pytest.mark.parametrize("column", COLUMNS)
def test_derived_features_are_finite(column):
    features = np.vstack([COLUMNS[column], [[1.0]]])
    assert np.isfinite(Terms.of(features)(np.vstack([features, features / 2]))).all()
