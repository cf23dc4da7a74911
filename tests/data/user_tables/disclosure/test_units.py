"""The gate asks the same questions about a table in other units, as after a scaler. All seeds are fixed."""

import numpy as np
import pandas as pd
import pytest
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import MinMaxScaler, StandardScaler
from support.inputs.dangerous_tables import ROWS, dangers_of, drawn

from p2p_labeldp import LabelDPClassifier
from p2p_labeldp.data.user_tables.disclosure import grid
from p2p_labeldp.errors import ConfigurationError

pytestmark = pytest.mark.medium

RANDOM = np.random.default_rng(0)
ILL = RANDOM.random(ROWS) < 0.4
PLAIN = pd.DataFrame({"age": RANDOM.integers(20, 80, ROWS), "weight": RANDOM.normal(75, 12, ROWS).round(1)})
HAS_GAP = RANDOM.random(ROWS) < 0.25
BMI = RANDOM.normal(26 + 2 * ILL, 4).round(1)


@pytest.mark.parametrize("seed", range(30))
def test_scaling_and_shifting_columns_changes_no_question(seed):
    frame, labels = drawn(seed)
    random = np.random.default_rng(seed)
    scaled = (frame + random.normal(0, 100, frame.shape[1])) * 10 ** random.uniform(-9, 9, frame.shape[1])
    assert dangers_of(scaled, labels) == dangers_of(frame, labels)


@pytest.mark.parametrize("scaler", [StandardScaler, MinMaxScaler])
@pytest.mark.parametrize("kind", [np.float64, np.float32])
@pytest.mark.parametrize(
    ("values", "reason"),
    [
        (np.where(HAS_GAP, np.where(ILL, BMI[ILL].mean(), BMI[~ILL].mean()), BMI), "alone reveals labels of one class"),
        (RANDOM.permutation(ROWS), "like an identifier"),
        (RANDOM.choice(10**5, ROWS, replace=False), "like an identifier"),
        (np.where(RANDOM.random(ROWS) < 0.05, 999, RANDOM.integers(1, 6, ROWS)), "a code for missing"),
        (np.where(RANDOM.random(ROWS) < 0.05, -99, RANDOM.integers(0, 4, ROWS)), "a code for missing"),
    ],
    ids=["means of the classes", "serial", "random code", "999", "-99"],
)
def test_a_scaler_before_the_classifier_hides_nothing(values, reason, kind, scaler):
    with pytest.raises(ConfigurationError, match=f"'x2'.* {reason}"):
        make_pipeline(scaler(), LabelDPClassifier()).fit(PLAIN.assign(x=values).to_numpy(kind), ILL)


@pytest.mark.parametrize(
    "values",
    [
        np.where(HAS_GAP, BMI.mean(), BMI),
        RANDOM.normal(5 + 1.5 * ILL).round(1),
        RANDOM.lognormal(9, 1, ROWS).round(2),
        RANDOM.random(ROWS),
        RANDOM.choice([0, 1, 10, 100, 1000], ROWS),
        RANDOM.choice([0.3, 0.1 + 0.2, 0.7, 0.1 * 7], ROWS),
        RANDOM.choice([0.3, 0.1 + 0.2, 0.7], ROWS),
    ],
    ids=["one mean for all", "a rounded test", "an income", "uniform", "doses", "rounding errors", "one of them"],
)
def test_ordinary_columns_get_no_question_in_any_unit(values):
    frame = PLAIN.assign(x=values)
    assert dangers_of(frame, ILL * 1) == dangers_of(StandardScaler().fit_transform(frame), ILL * 1) == ()


@pytest.mark.parametrize(("span", "count"), [(10, 11), (1000, 30), (10**5, 12), (10**7, 400), (10**6, 50_000)])
def test_the_grid_of_whole_numbers_is_found_again(span, count):
    random = np.random.default_rng(span)
    whole = np.unique(np.append([0, 1], random.choice(span + 1, count, replace=False))).astype(float)
    assert np.array_equal(grid.steps((whole - 0.3 * span) / 7.7), whole)


def test_a_grid_is_found_although_no_two_numbers_are_neighbours():
    whole = np.array([0.0, 6, 21, 31, 66, 80, 101, 123, 156, 182])
    assert np.array_equal(grid.steps(whole * 0.37 - 5), whole)


def test_random_numbers_have_no_grid():
    """With other seeds, this fails less than once in 1,000 times."""
    random = np.random.default_rng(0)
    assert all(grid.steps(np.sort(random.random(count))) is None for count in [10, 30, 1000] * 100)


@pytest.mark.parametrize("seed", range(20))
def test_extreme_numbers_cause_no_error_or_warning(seed):
    frame, labels = drawn(seed)
    random = np.random.default_rng(seed)
    cells = frame.to_numpy(float, copy=True)
    for column in cells.T:
        rows = random.choice(ROWS, random.choice([0, 1, 3, ROWS // 2, ROWS - 1, ROWS]), replace=False)
        column[rows] = random.choice(random.choice([1e308, -1e308, 1e-320, 0, np.nan, 1e149], 2), len(rows))
    assert all(danger.text for danger in dangers_of(cells, labels))
