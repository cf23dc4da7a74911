"""A dataclass gives its defaults to the fields that an old pickle lacks. ``compatibility/`` has real pickles."""

import pickle
from dataclasses import dataclass, field

import pytest

from p2p_labeldp.user_io.added_fields import fills_added_fields


@fills_added_fields
@dataclass(frozen=True, slots=True)
class Grown:
    first: int
    second: int = 2
    third: list[int] = field(default_factory=list)


def restored(values):
    grown = Grown.__new__(Grown)
    grown.__setstate__(values)
    return grown


def test_missing_fields_get_their_defaults():
    assert restored([1]) == Grown(1, 2, [])
    assert restored([1, 5]) == Grown(1, 5, [])


def test_a_pickle_of_today_keeps_all_values():
    assert pickle.loads(pickle.dumps(Grown(7, 8, [9]))) == Grown(7, 8, [9])


def test_a_missing_field_without_a_default_is_an_error():
    with pytest.raises(TypeError, match="no value for the field 'first'"):
        restored([])
