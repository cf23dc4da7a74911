"""A roster's delta allows for the bias of choices that are made from 64-bit random numbers."""

import math

import pytest

from p2p_labeldp.accounting import added_delta, multiclass_rosters, two_class_rosters
from p2p_labeldp.accounting.roster_cases import Case
from p2p_labeldp.accounting.rule import Rule

SIZE = 6
MINIMUM = 5
FLIP = 0.2
EPSILON = 0.5
EXAGGERATED_BIAS = 1e-5  # the real one is too small to show in so small a roster


def new_roster(classes):
    """Returns a calculator that shares no cached bound with another one."""
    setting = {"colluders": 0, "case": Case.POOL, "rule": Rule.MALICIOUS}
    if classes == 2:
        return two_class_rosters.TwoClassRoster(SIZE, MINIMUM, **setting)
    return multiclass_rosters.ClassRoster(SIZE, MINIMUM, num_classes=classes, **setting)


def test_the_added_term_covers_the_total_variation_of_all_selections_and_flips():
    of_selections = 100 * 100 / 2**64
    of_flips = 100 * 2 / 2**64
    added = added_delta.added_delta(100, 75, flip_probability=0.1, epsilon=1.0, num_classes=3, case=Case.POOL)
    assert added == pytest.approx((1 + math.e) * (of_selections + of_flips), rel=1e-9, abs=0)


def test_the_factor_covers_the_relative_errors_of_all_selections_and_flips():
    of_selections = 100 * 100 / 2**64
    of_flips = 100 * 2 / 0.1 / 2**64
    exponent = added_delta.bias_exponent(100, flip_probability=0.1, num_classes=3)
    assert exponent == pytest.approx(of_selections + of_flips, rel=1e-9, abs=0)


@pytest.mark.parametrize("classes", [2, 3])
def test_the_term_is_part_of_the_printed_delta_and_of_a_peers_check(classes, monkeypatch):
    without_bias = new_roster(classes).deltas(FLIP, [EPSILON])[0]
    monkeypatch.setattr(added_delta, "INDEX_BIAS", EXAGGERATED_BIAS)
    added = added_delta.added_delta(SIZE, MINIMUM, FLIP, EPSILON, classes, case=Case.POOL)
    assert new_roster(classes).deltas(FLIP, [EPSILON])[0] == pytest.approx(without_bias + added)
    assert not new_roster(classes).fits(FLIP, EPSILON, without_bias + added / 2)


def use_the_factor(module, exponent, monkeypatch):
    monkeypatch.setattr(module, "needs_bias_factor", lambda *_: True)
    monkeypatch.setattr(module, "bias_exponent", lambda *_: exponent)


def test_with_two_classes_the_factor_lowers_epsilon_and_multiplies_delta(monkeypatch):
    exponent = 0.01
    expected = math.exp(exponent) * new_roster(2).bound(FLIP, EPSILON - 2 * exponent, rare=1e-9)
    use_the_factor(two_class_rosters, exponent, monkeypatch)
    assert new_roster(2).bound(FLIP, EPSILON, rare=1e-9) == pytest.approx(expected)


def test_with_more_classes_the_factor_lowers_epsilon_and_multiplies_delta(monkeypatch):
    exponent = 0.01
    expected = math.exp(exponent) * new_roster(3).deltas(FLIP, [EPSILON - 2 * exponent])[0]
    use_the_factor(multiclass_rosters, exponent, monkeypatch)
    assert new_roster(3).fits(FLIP, EPSILON, 1.0001 * expected)
    assert not new_roster(3).fits(FLIP, EPSILON, 0.9999 * expected)
