"""The average uses the expected cohort, bounds each report, and hides in its noise whether a report is there."""

import math
from fractions import Fraction

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from scipy import stats

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.mechanisms.noise_grid import NoiseGrid
from p2p_labeldp.optional.updates.mechanisms.noisy_average import NoisyAverage
from p2p_labeldp.optional.updates.mechanisms.norms import clip

AVERAGE = NoisyAverage(dimension=3, projection=5.0, expected_cohort=4.0, sigma=0.5)


def quiet():
    return NoisyAverage(dimension=3, projection=5.0, expected_cohort=4.0, sigma=0.0)


def test_the_sum_is_divided_by_the_expected_cohort_for_any_number_of_reports():
    one = np.array([4.0, 0.0, 0.0])
    for count in (0, 1, 9):
        assert quiet().release([one] * count, np.random.default_rng(0)).tolist() == [float(count), 0.0, 0.0]


def test_one_report_changes_the_sum_by_at_most_the_projection():
    rng = np.random.default_rng(0)
    for scale in (1e-300, 1.0, 7.0, 1e300):
        for _ in range(50):
            shrunk = quiet().total([scale * rng.standard_normal(3)])
            assert np.linalg.norm(shrunk) <= 5.0
    assert np.linalg.norm(1e300 * np.array([1.0, 2.0, 2.0]) / 1e300) <= 5.0
    assert quiet().total([np.array([3e300, 0.0, 4e300])]) == pytest.approx([3.0, 0.0, 4.0])
    report = np.array([3.0, 4.0, 0.0])
    assert (quiet().total([report]) == report).all()  # on the sphere: nothing is changed


@pytest.mark.slow
def test_noise_has_the_stated_standard_deviation_for_any_cohort():
    draws = np.array([AVERAGE.release([], np.random.default_rng(i)) for i in range(4000)])
    assert draws.mean(axis=0) == pytest.approx([0, 0, 0], abs=5 * 0.5 / 4000**0.5)
    assert draws.std(axis=0) == pytest.approx([0.5] * 3, rel=5 / 8000**0.5)
    report = np.array([4.0, 0.0, 0.0])
    with_one = AVERAGE.release([report], np.random.default_rng(7))
    assert with_one == pytest.approx(draws[7] + report / 4.0)


@pytest.mark.parametrize("value", [math.nan, math.inf])
def test_reports_that_are_not_finite_are_refused(value):
    for report in (np.array([value, 0.0, 0.0]), np.array([0.0, 0.0, value])):
        with pytest.raises(ConfigurationError, match="NaN or infinite"):
            AVERAGE.release([report], np.random.default_rng(0))
    norm = math.nan
    assert not norm > 5.0  # what a comparison alone would have let pass


def test_another_shape_is_refused():
    with pytest.raises(ConfigurationError, match="shape"):
        AVERAGE.release([np.zeros(4)], np.random.default_rng(0))


@pytest.mark.parametrize(
    "change",
    [{"projection": 0.0}, {"projection": math.nan}, {"expected_cohort": 0.0}, {"sigma": -1.0}, {"sigma": math.inf}],
)
def test_impossible_averages_are_refused(change):
    with pytest.raises(ConfigurationError, match=f"^{next(iter(change))}: "):
        NoisyAverage(**{"dimension": 3, "projection": 5.0, "expected_cohort": 4.0, "sigma": 0.5, **change})


def test_clipping_keeps_the_direction_and_takes_any_width():
    for kind in (np.float32, np.float64, np.int64):
        clipped = clip(np.array([30, 40], dtype=kind), 5.0, 2)
        assert clipped.dtype == np.float64
        assert clipped == pytest.approx([3.0, 4.0])
    assert np.linalg.norm(clip(np.full(10**5, 1e-3), 0.1, 10**5)) == pytest.approx(0.1, rel=1e-12)


@pytest.mark.medium
@settings(max_examples=50)
@given(st.permutations(range(6)))
def test_the_order_of_reports_changes_no_bit(order):
    reports = np.random.default_rng(0).standard_normal((6, 3)) * 10.0 ** np.arange(-3, 3)[:, None]
    released = AVERAGE.release(reports[order], np.random.default_rng(1))
    assert released.tobytes() == AVERAGE.release(reports, np.random.default_rng(1)).tobytes()


def test_a_report_whose_norm_was_rounded_down_stays_within_the_norm_on_the_grid():
    """10,000 equal entries just above a grid point: their norm in doubles is less than their exact norm."""
    step = NoiseGrid(1.0).step
    for multiple in range(1001, 1021):
        report = np.full(10_000, multiple * step * (1 + 2.0**-50))
        norm = math.sqrt(np.dot(report, report))
        average = NoisyAverage(dimension=10_000, projection=norm, expected_cohort=1.0, sigma=1.0)
        limit = (Fraction(norm) / Fraction(step)) ** 2
        unchecked = NoiseGrid(1.0).to_grid(clip(report, norm, 10_000))
        assert np.dot(unchecked, unchecked) > limit
        steps = average.total([report])
        assert np.dot(steps, steps) <= limit
        assert steps.min() >= multiple - 1


def test_each_of_several_reports_is_clipped_by_itself():
    reports = np.array([[30.0, 40.0, 0.0], [0.0, 0.0, 0.0], [3e300, 0.0, 4e300], [1e-200, 0.0, 0.0], [1.0, 2.0, 2.0]])
    assert quiet().total(reports) == pytest.approx([7.0, 6.0, 6.0])
    assert AVERAGE.total(reports).tolist() == sum(AVERAGE.total([report]) for report in reports).tolist()


def test_noise_too_small_for_exact_sums_is_refused():
    tiny = NoisyAverage(dimension=3, projection=5.0, expected_cohort=4.0, sigma=1e-10)
    report = np.array([5.0, 0.0, 0.0])
    assert tiny.release([report], np.random.default_rng(0)) == pytest.approx(report / 4, abs=1e-9)
    with pytest.raises(ConfigurationError, match=r"sigma: 1e-10 given; for 1000 reports sigma must be above .* or 0"):
        tiny.check_reports(1000)
    with pytest.raises(ConfigurationError, match="sigma: "):
        tiny.release([report] * 1000, np.random.default_rng(0))


DIMENSION = 1 << 20
REPORT = np.full(DIMENSION, 1 / math.sqrt(DIMENSION))
SIGNIFICANT = 1e-6
"""Failure probability of each statistical test, for the fixed seed."""


def noise_in_doubles(average, reports, rng):
    """Adds noise in doubles, as before there was a grid. It is the control that must fail the test of digits."""
    total = sum(reports, np.zeros(average.dimension))
    return total / average.expected_cohort + average.sigma * rng.standard_normal(average.dimension)


def impossible_digits(release, reports, average):
    """Counts coordinates near 0 whose last digits are impossible if the report is in the sum.

    Such a coordinate is no double that results from adding a double to the report's coordinate.

    Returns:
        Number of coordinates near 0 with impossible digits, and number of the others.
    """
    released = release(average, reports, np.random.default_rng(len(reports)))
    contribution = REPORT / average.expected_cohort
    near = np.abs(released) < contribution
    impossible = (contribution + (released - contribution) != released)[near]
    return int(impossible.sum()), int((~impossible).sum())


@pytest.mark.medium
@pytest.mark.parametrize("noise_multiplier", [1.0, 2.5])
def test_last_digits_do_not_show_whether_a_report_is_in_the_average(noise_multiplier):
    average = NoisyAverage(dimension=DIMENSION, projection=1.0, expected_cohort=7.0, sigma=noise_multiplier / 7)
    with_report, without = (impossible_digits(NoisyAverage.release, reports, average) for reports in ([REPORT], []))
    assert stats.fisher_exact([with_report, without]).pvalue > SIGNIFICANT
    with_report, without = (impossible_digits(noise_in_doubles, reports, average) for reports in ([REPORT], []))
    assert with_report[0] == 0
    assert without[0] / sum(without) > 0.25  # each of these coordinates proves that the report is missing
    assert stats.fisher_exact([with_report, without]).pvalue < SIGNIFICANT
