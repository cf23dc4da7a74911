"""The budget and the limit on the local epsilon cover all releases of a label, in any order."""

import math

import pytest
from support.rounds.deployed_rounds import SUM, DeployedRound

from p2p_labeldp.protocol.peer.policy import Policy

FLIP = {"target_epsilon": None, "flip_probability": 0.25}
FLIP_EPSILON = math.log(3)
SMALL_SUM = SUM | {"target_epsilon": 0.1}
SUM_LOCAL = 0.606  # of SMALL_SUM among three members, rounded up


@pytest.fixture(params=["malicious", None])
def outcomes(request):
    """Returns a function that plays rounds one after the other, under the agreed pool or the rule of 0.2.0."""

    def play(state, *rounds, **limits):
        return [DeployedRound(adversary=request.param, **parameters).play(state, **limits) for parameters in rounds]

    return play


@pytest.mark.parametrize(("budget", "outcome"), [(1.09, "label_spent"), (1.1, "reported")])
def test_the_budget_limits_a_first_flip(outcomes, tmp_path, budget, outcome):
    assert outcomes(tmp_path / "state", FLIP, label_budget=budget) == [outcome]


def test_the_budget_refuses_a_first_release_without_noise(outcomes, tmp_path):
    assert outcomes(tmp_path / "state", FLIP | {"flip_probability": 0.0}, label_budget=1e6) == ["label_spent"]


@pytest.mark.parametrize(("budget", "outcome"), [(1.09, "label_spent"), (1.1, "reported")])
def test_the_budget_limits_a_flip_in_another_roster_and_counts_it_once(outcomes, tmp_path, budget, outcome):
    assert outcomes(tmp_path / "state", FLIP) == ["reported"]
    assert outcomes(tmp_path / "state", FLIP, label_budget=budget, another_roster=True) == [outcome]


@pytest.mark.slow
@pytest.mark.parametrize("enough", [False, True])
@pytest.mark.parametrize("position", range(3))
@pytest.mark.parametrize("limit", ["budget", "local"])
def test_the_last_of_a_flip_and_two_sums_needs_a_limit_for_all_three(outcomes, tmp_path, limit, position, enough):
    rounds = [SMALL_SUM, SMALL_SUM]
    rounds.insert(position, FLIP)
    margin = 0.01 if enough else -0.01
    limits, refused = {"label_budget": FLIP_EPSILON + 0.2 + margin}, "label_spent"
    if limit == "local":
        policy = Policy(local_epsilon=FLIP_EPSILON + 2 * SUM_LOCAL + margin)
        limits, refused = {"label_budget": 100.0, "policy": policy}, "policy"
    assert outcomes(tmp_path / "state", *rounds, **limits) == ["reported"] * 2 + ["reported" if enough else refused]


@pytest.mark.parametrize(("margin", "outcome"), [(-0.01, "policy"), (0.01, "reported")])
def test_a_flip_in_another_roster_counts_once_with_the_sums_before_it(outcomes, tmp_path, margin, outcome):
    allowed = {"label_budget": 100.0, "another_roster": True}
    assert outcomes(tmp_path / "state", FLIP, SMALL_SUM, **allowed) == ["reported"] * 2
    policy = Policy(local_epsilon=FLIP_EPSILON + SUM_LOCAL + margin)
    assert outcomes(tmp_path / "state", FLIP, policy=policy, **allowed) == [outcome]
