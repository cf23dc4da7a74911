"""The committed table of simulations/private_logistic.py supports its claims, and wrong tables are detected."""

from dataclasses import replace

import numpy as np
import pytest

import private_logistic as script
from lib import private_logistic_theory as theory
from lib.frame import RESULTS, read_rows
from private_logistic import DIMENSION, EXACT, MLE, MOMENTS, PEOPLE, PLAIN, PREDICTED, Pass, Row

TABLE = RESULTS / "private_logistic.csv"


@pytest.fixture(scope="module")
def table() -> list[Row]:
    return read_rows(TABLE, Row)


def test_committed_table_supports_every_claim(table):
    assert list(script.failures(table)) == []
    assert {row.mode for row in table} == {MLE, PLAIN, EXACT, MOMENTS}
    assert len({row.trial for row in table if row.mode == EXACT}) == 4


@pytest.mark.parametrize(
    ("where", "change", "complaint"),
    [
        (("d/4", PEOPLE), {"inflation": 2.8}, "d/4: 1/m^2 is 2.800"),
        (("d/16", PEOPLE), {"distance": 9.0}, "d/16: distance 9 against 10"),
        (("d/8", PEOPLE), {"distance": 11.0}, "d/8: distance 11 against 10"),
        (("d/8", PEOPLE), {"excess": 1.0}, "d/8: excess risk 1 against"),
        (("", PEOPLE), {"distance": 4.0}, "MLE: "),
        (("d", 16 * PEOPLE), {"distance": 2.0}, "times the formula's squared distance at 1600000 people"),
    ],
)
def test_table_that_contradicts_a_claim_is_detected(table, where, change, complaint):
    altered = [replace(row, **change) if (row.level, row.people) == where else row for row in table]
    assert any(complaint in line for line in script.failures(altered))


def test_difference_between_moments_and_exact_draws_is_detected(table):
    altered = [replace(row, distance=1.1 * row.distance) if row.mode == MOMENTS else row for row in table]
    assert any("exact draws have" in line for line in script.failures(altered))


@pytest.mark.medium
@pytest.mark.parametrize("level", PREDICTED)
def test_formula_equals_its_closed_form_without_a_signal(level):
    """For theta* = 0, every gradient has norm 1/2, and H = I/(4d)."""
    private = script.mechanism(level)
    moment = private.second_moment(0.5)
    assert theory.sandwich(private, 0.0) == pytest.approx((4 * DIMENSION) ** 2 * moment, rel=1e-6)
    assert theory.sandwich(None, 0.0) == pytest.approx(4 * DIMENSION**2, rel=1e-9)


def test_formula_gives_the_signal_at_the_break_even():
    at = script.break_even(10.0)
    private = theory.Separated.calibrated(
        dimension=DIMENSION, epsilon_direction=at * DIMENSION, epsilon_magnitude=10.0, max_radius=1.0
    )
    assert theory.sandwich(private, 10.0) / PEOPLE == pytest.approx(100, rel=1e-4)
    assert 1 / 16 < at < 1 / 8
    assert script.break_even(2.0) == np.inf


@pytest.mark.slow
def test_excess_risk_equals_that_of_a_sample_and_is_0_at_the_truth():
    """The tolerance for the mean of 40,000 loss differences is five standard errors (6e-7)."""
    rng = np.random.default_rng(3)
    truth = np.zeros(DIMENSION)
    truth[0] = script.SIGNAL
    theta = truth + 0.7 * rng.standard_normal(DIMENSION)
    assert script.excess_risk(truth, truth) == pytest.approx(0, abs=1e-12)
    x = rng.standard_normal((40_000, DIMENSION))
    x /= np.linalg.norm(x, axis=1)[:, None]
    y = rng.random(len(x)) < script.expit(x @ truth)
    losses = [np.logaddexp(0, np.where(y, -1, 1) * (x @ at)) for at in (theta, truth)]
    differences = losses[0] - losses[1]
    error = differences.std() / 200
    assert script.excess_risk(theta, truth) == pytest.approx(differences.mean(), abs=5 * error)
    assert script.excess_risk(theta, truth) > 10 * error


def spread(mode: str, level: str) -> tuple[float, float]:
    """Returns the mean of |report - gradient|^2 of a batch over 200 draws, and by the closed form."""
    rng = np.random.default_rng(5)
    x = rng.standard_normal((20, DIMENSION))
    x /= np.linalg.norm(x, axis=1)[:, None]
    y = rng.random(20) < 0.5
    one = Pass(mode, level, 5 * rng.standard_normal(DIMENSION), np.zeros(DIMENSION))
    gaps = script.expit(x @ one.theta) - y
    drawn = [np.sum((one.gradient(x, y, rng) - gaps @ x / 20) ** 2) for _ in range(200)]
    return float(np.mean(drawn)), sum(script.mechanism(level).variance(abs(gap)) for gap in gaps) / 400


@pytest.mark.slow
@pytest.mark.parametrize("mode", [EXACT, MOMENTS])
@pytest.mark.parametrize("level", ["d/16", "d"])
def test_both_modes_have_the_exact_second_moment(mode, level):
    """The mean has a relative standard error of 0.45 %, and the tolerance is five of them (6e-7)."""
    drawn, exact = spread(mode, level)
    assert drawn == pytest.approx(exact, rel=0.0225)
    assert spread(mode, "d/8")[0] != pytest.approx(exact, rel=0.0225)  # the control: another eps1 has another value


@pytest.mark.medium
def test_gradient_at_the_mle_is_0():
    rng = np.random.default_rng(7)
    x = rng.standard_normal((20_000, DIMENSION)).astype(np.float32)
    x /= np.linalg.norm(x, axis=1)[:, None]
    y = rng.random(len(x)) < script.expit(5 * x[:, 0])
    for iterations, reached in ((12, True), (1, False)):
        theta = script.mle(x, y, iterations=iterations)
        left = np.linalg.norm((script.expit(x @ theta) - y) @ x) / len(y)
        assert (left < 1e-5) == reached
