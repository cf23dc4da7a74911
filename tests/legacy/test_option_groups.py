"""A command takes a group of options as one object, and its callers give the options one by one."""

import inspect
from dataclasses import dataclass

import pytest
from p2p_labeldp.cli.options.groups import grouped  # the released path


@dataclass(frozen=True)
class Group:
    one: int = 1
    two: int = 2
    three: int = 3


def command(first, second=None, three="own", *, group):
    return first, second, three, group


def test_options_stand_after_their_parameter_and_reach_the_command_as_one_object():
    spread = grouped("group", Group, after={"first": "two", "second": "one"})(command)
    assert list(inspect.signature(spread).parameters) == ["first", "two", "second", "one", "three"]
    assert spread("a", 20, "b", one=10) == ("a", "b", "own", Group(one=10, two=20))
    assert spread("a", three="given") == ("a", None, "given", Group())
    with pytest.raises(TypeError):
        spread("a", group=Group())


def test_a_single_parameter_is_followed_by_all_options():
    spread = grouped("group", Group, after="first")(lambda first, last=None, *, group: group)
    assert list(inspect.signature(spread).parameters) == ["first", "one", "two", "three", "last"]
