"""The audit of masked counts. Seeds are fixed; another one would fail the honest run with probability 1e-6."""

import pytest

from p2p_labeldp import audit
from p2p_labeldp.mechanisms.masked_counts import Group

PARAMETERS = {"mechanism": "masked_counts", "cluster_size": 20, "trials": 100_000, "confidence": 1 - 1e-6}


@pytest.mark.medium
def test_the_fewest_honest_members_are_not_refuted_by_a_bound_near_epsilon():
    found = audit(**PARAMETERS)
    assert found.verdict == "not refuted"
    assert 0.9 < found.epsilon_lower <= 1


@pytest.mark.medium
def test_noise_that_was_made_for_all_members_is_found_if_a_fifth_is_missing(monkeypatch):
    monkeypatch.setattr(Group, "honest", property(lambda group: group.size))
    found = audit(**PARAMETERS, honest=16)
    assert (found.verdict, found.failed) == ("fail", ("epsilon",))
