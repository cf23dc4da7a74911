"""The heap of a node's alarms behaves like a dictionary in which the earliest alarm is searched each time."""

import math

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from p2p_labeldp.optional.nodes.node_alarms import Alarms


@pytest.mark.medium
@settings(max_examples=60)
@given(st.lists(st.none() | st.tuples(st.sampled_from("abcd"), st.integers(0, 3)), min_size=20, max_size=40))
def test_alarms_fire_by_time_and_name_and_only_in_their_last_setting(steps):
    alarms, expected = Alarms(), {}
    for number, step in enumerate(steps):
        if step is not None:
            alarms.set(*step, handler=number)
            expected[step[0]] = step[1], step[0], number
        elif expected:
            at, name, handler = expected.pop(min(expected.values())[1])
            assert alarms.pop() == (name, at, handler)
        assert alarms.next == min(expected.values(), default=[math.inf])[0]
