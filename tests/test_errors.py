"""Configuration errors name the field as the user knows it, the given value and the allowed range."""

import math

import pytest

from p2p_labeldp.errors import ConfigurationError, check_integer, check_number, renaming_field


def renamed(field, words):
    with pytest.raises(ConfigurationError) as caught, renaming_field(words):
        raise ConfigurationError("0 given; more is needed: 1", field=field)
    return caught.value


def test_known_field_is_renamed_and_the_message_stays():
    error = renamed("mechanism.target_epsilon", {"mechanism.target_epsilon": "--epsilon"})
    assert (str(error), error.field) == ("--epsilon: 0 given; more is needed: 1", "--epsilon")
    assert isinstance(error.__cause__, ConfigurationError)


@pytest.mark.parametrize("field", ["mechanism.floor", None])
def test_other_errors_stay_unchanged(field):
    words = {"mechanism.target_epsilon": "--epsilon"}
    assert str(renamed(field, words)) == str(renamed(field, {}))


@pytest.mark.parametrize("value", [0.0, -1.0, 1.5, math.nan, math.inf, True])
def test_a_number_outside_its_limits_is_refused_with_the_limits(value):
    with pytest.raises(ConfigurationError, match=rf"^share: {value} given; it must be above 0 and at most 1"):
        check_number(value, "share", above=0, most=1)


def test_limits_are_included_or_excluded_as_stated():
    assert check_number(1, "share", above=0, most=1) == 1.0
    assert check_number(0, "share", least=0, below=1) == 0.0
    with pytest.raises(ConfigurationError, match="at least 0 and below 1"):
        check_number(1, "share", least=0, below=1)


@pytest.mark.parametrize("value", [0, 4, 2.0, True])
def test_an_integer_outside_its_limits_is_refused_with_the_limits(value):
    assert check_integer(3, "steps", least=1, most=3) == 3
    with pytest.raises(ConfigurationError, match=rf"^steps: {value} given; it must be an integer from 1 to 3"):
        check_integer(value, "steps", least=1, most=3)


def test_a_number_without_limits_must_still_be_finite():
    with pytest.raises(ConfigurationError, match="a finite number"):
        check_number(math.nan, "shift")
