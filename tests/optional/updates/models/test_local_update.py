"""A peer's update is the mean gradient of its steps. It is refused if it is not finite, and clipped as one vector."""

import math

import numpy as np
import pytest

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.optional.updates.models.local_update import LocalUpdate
from p2p_labeldp.optional.updates.models.regression import LogisticRegression, MultinomialRegression, build

MODEL = LogisticRegression(features=2)
ROWS, LABELS = np.array([[1.0, -2.0], [0.5, 0.5]]), np.array([1, 0])
START = np.array([0.3, -0.1, 0.2])


def test_one_step_is_the_gradient():
    update = LocalUpdate(model=MODEL, max_radius=100.0).compute(START, ROWS, LABELS)
    assert (update == MODEL.gradient(START, ROWS, LABELS)).all()


def test_several_steps_give_the_mean_gradient_of_the_descent():
    steps, rate = 5, 0.3
    here = START
    for _ in range(steps):
        here = here - rate * MODEL.gradient(here, ROWS, LABELS)
    update = LocalUpdate(model=MODEL, max_radius=100.0, steps=steps, rate=rate).compute(START, ROWS, LABELS)
    assert update == pytest.approx((START - here) / (rate * steps), rel=1e-12)


def test_the_update_is_clipped_as_one_vector():
    free = LocalUpdate(model=MODEL, max_radius=100.0).compute(START, ROWS, LABELS)
    clipped = LocalUpdate(model=MODEL, max_radius=0.01).compute(START, ROWS, LABELS)
    assert np.linalg.norm(clipped) == pytest.approx(0.01)
    assert np.linalg.norm(clipped) <= 0.01
    assert clipped / 0.01 == pytest.approx(free / np.linalg.norm(free))


def test_a_zero_update_stays_zero():
    class Settled(LogisticRegression):
        def gradient(self, parameters, features, labels):
            return np.zeros(3)

    assert LocalUpdate(model=Settled(features=2), max_radius=1.0).compute(START, ROWS, LABELS).tolist() == [0, 0, 0]


@pytest.mark.parametrize("value", [math.nan, math.inf])
def test_a_nan_update_is_refused_before_it_is_clipped(value):
    class Broken(LogisticRegression):
        def gradient(self, parameters, features, labels):
            return np.array([value, 1.0, 1.0])

    with pytest.raises(ConfigurationError, match="NaN or infinite"):
        LocalUpdate(model=Broken(features=2), max_radius=1.0).compute(START, ROWS, LABELS)
    norm = np.linalg.norm([math.nan, 1.0, 1.0])
    assert not norm > 1.0  # clipping by this comparison would let it pass as it is


@pytest.mark.parametrize("steps", [1, 3])
@pytest.mark.parametrize("classes", [2, 9])
def test_peers_computed_together_have_the_digits_of_peers_alone(classes, steps):
    rng = np.random.default_rng(0)
    model = build("logistic_regression", features=37, classes=classes)
    update = LocalUpdate(model=model, max_radius=3.0, steps=steps)
    start, rows, labels = rng.normal(size=model.dimension), rng.normal(size=(50, 1, 37)), rng.integers(2, size=(50, 1))
    alone = [update.compute(start, x, y).tolist() for x, y in zip(rows, labels, strict=True)]
    assert update.compute_many(start, rows, labels).tolist() == alone


def test_among_many_updates_only_the_one_that_overflows_becomes_zeros():
    update = LocalUpdate(model=MultinomialRegression(features=1, classes=2), max_radius=1.0)
    crafted = np.array([1e308, 0.0, 0.0, 0.0])
    finite, overflowed = update.compute_many(crafted, np.array([[[-100.0]], [[100.0]]]), np.zeros((2, 1), dtype=int))
    assert np.linalg.norm(finite) == pytest.approx(1.0)
    assert not overflowed.any()


def test_an_update_that_overflows_is_refused():
    model = MultinomialRegression(features=1, classes=2)
    crafted = np.array([1e308, 0.0, 0.0, 0.0])
    update = LocalUpdate(model=model, max_radius=1.0)
    assert np.isfinite(update.compute(crafted, np.array([[-100.0]]), LABELS[:1])).all()
    with pytest.raises(ConfigurationError, match="NaN or infinite"):  # of features above 0 alone: silence would tell
        update.compute(crafted, np.array([[100.0]]), LABELS[:1])


def test_steps_that_overflow_are_refused_without_a_warning():
    """Tests turn warnings into errors. An error would end only those peers whose data overflow."""
    update = LocalUpdate(model=MODEL, max_radius=1.0, steps=3, rate=1e300)
    assert np.isfinite(update.compute(START, ROWS, LABELS)).all()
    with pytest.raises(ConfigurationError, match="NaN or infinite"):
        update.compute(START, 1e9 * ROWS, LABELS)


@pytest.mark.parametrize(
    "change", [{"max_radius": 0.0}, {"max_radius": math.nan}, {"steps": 0}, {"steps": True}, {"rate": 0.0}]
)
def test_impossible_updates_are_refused(change):
    with pytest.raises(ConfigurationError, match=f"^{next(iter(change))}: "):
        LocalUpdate(**{"model": MODEL, "max_radius": 1.0, **change})
