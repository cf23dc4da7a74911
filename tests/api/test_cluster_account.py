"""``account`` and its inverse, ``plan``, give the guarantees of one cluster."""

import sys

import pytest

import p2p_labeldp
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.mechanisms.randomized_response import local_epsilon


@pytest.mark.slow
def test_accounting_and_planning_return_the_values_of_the_library():
    said = p2p_labeldp.account(cluster_size=100, flip_probability=0.1, rule="all_answer")
    assert said.epsilon == pytest.approx(0.7299, abs=1e-4)
    assert [guarantee.view for guarantee in said.guarantees] == ["learner", "learner+1", "learner+all", "mates"]
    planned = p2p_labeldp.plan(cluster_size=100, epsilon=1.0, rule="all_answer")
    assert planned.flip_probability == pytest.approx(0.0235, abs=1e-4)
    assert planned.local_epsilon == local_epsilon(planned.flip_probability)
    assert (
        p2p_labeldp.plan(cluster_size=100, epsilon=1.0, num_classes=10, rule="all_answer").flip_probability == 0.33357
    )


def test_without_pandas_a_frame_says_what_to_install(monkeypatch):
    monkeypatch.setitem(sys.modules, "pandas", None)
    with pytest.raises(ConfigurationError, match=r"pip install 'p2p-labeldp\[pandas\]'"):
        p2p_labeldp.account(cluster_size=20, flip_probability=0.1, rule="all_answer").frame()
