"""A peer's limits on a run, at their boundaries. ``test_contributor.py`` shows that a peer applies each of them."""

import math

import pytest
from support.rounds.hand_driven_updates import manifest_with, verified_manifest

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.optional.updates.protocol.policy import UpdatePolicy


def objection(policy, **changes):
    """Returns why a deployed peer refuses a run in which a report costs 6, or None."""
    run = verified_manifest(manifest_with(study=False, **changes))
    return policy.against(run, study=False)


@pytest.mark.parametrize("limit", ["epsilon", "budget"])
def test_a_report_may_cost_exactly_the_limit(limit):
    assert objection(UpdatePolicy(**{limit: 6.0})) is None
    assert "epsilon 6 of a report above" in objection(UpdatePolicy(**{limit: 5.9999}))


@pytest.mark.parametrize("value", [math.nan, -1.0])
@pytest.mark.parametrize("limit", ["epsilon", "budget"])
def test_an_impossible_limit_is_refused(limit, value):
    with pytest.raises(ConfigurationError, match=f"^{limit}: "):
        UpdatePolicy(**{limit: value})


def test_a_deployed_peer_refuses_many_local_steps():
    assert objection(UpdatePolicy(), local_steps=100) is None
    assert "101 local steps" in objection(UpdatePolicy(), local_steps=101)


def test_a_deployed_peer_refuses_a_local_run():
    assert "this peer belongs to a deployment" in UpdatePolicy().against(verified_manifest(), study=False)


def test_a_run_with_another_enrolment_key_is_refused():
    policy = UpdatePolicy(enrolment_key=b"a" * 32)
    assert objection(policy, enrolment_key=b"a" * 32) is None
    assert "instead of admission by enrolment key" in objection(policy, enrolment_key=b"b" * 32)


def test_pinning_fills_in_only_what_the_user_has_left_open():
    own = {"classes": ("a", "b"), "features": 2, "learner": b"a" * 32}
    defaults = {"classes": ("b", "a"), "features": 3, "learner": b"b" * 32}
    assert UpdatePolicy().pinned(**defaults) == UpdatePolicy(**defaults)
    assert UpdatePolicy(**own).pinned(**defaults) == UpdatePolicy(**own)
