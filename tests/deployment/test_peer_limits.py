"""The guarantee that ``deploy`` prints holds for every roster that its peers accept, and costs no planned report."""

import json
import math
import re

import pytest

from p2p_labeldp import Rule, plan_roster, roster_epsilon
from p2p_labeldp.accounting.planning import holding_minimum
from p2p_labeldp.cli.app import main
from p2p_labeldp.deployment import peer_limits
from p2p_labeldp.deployment.shard import ShardLimits
from p2p_labeldp.experiment.real_round import public_round
from p2p_labeldp.network.options import policy_of

FIXED_FLIP = "--set=mechanism.flip_probability=0.02"


@pytest.fixture
def deployed(tmp_path, capsys):
    """Returns a function that deploys 120 peers, and returns their limits and all that was printed."""

    def deploy(*options, shards=4):
        out = tmp_path / "round"
        sizes = ["--peers", "120", "--shards", str(shards), "--memory", "999999"]
        assert main(["deploy", "compose", "breast-cancer", *sizes, *options, "--out", str(out)]) == 0
        return json.loads((out / "secrets/shard-0.json").read_text())["limits"], "".join(capsys.readouterr())

    return deploy


def first_row(printed):
    epsilon, delta = re.search(r"learner alone, [a-z ]+ (\S+) +(\S+) ", printed).groups()
    return float(epsilon), float(delta)


def accepts(limits, size, pool, flip, adversary="malicious"):
    roster = {"size": size, "holding_minimum": pool, "flip_probability": flip}
    return policy_of(**limits).against_roster(**roster, num_classes=2, adversary=adversary) is None


@pytest.mark.medium
@pytest.mark.parametrize(
    "options",
    [
        ["--clusters", "1"],
        ["--clusters", "1", FIXED_FLIP],
        ["--cluster-size", "60"],
        ["--clusters", "2", "--set=policy.epsilon=2", "--set=policy.local_epsilon=6"],
    ],
)
def test_the_printed_guarantee_holds_for_every_roster_that_the_peers_accept(deployed, options):
    limits, printed = deployed(*options)
    epsilon, delta = first_row(printed)
    rosters = [
        (size, holding_minimum(size, loss), flip)
        for size in (20, 45)
        for loss in (0.0, 0.25, 0.9)
        for flip in (0.02, *(plan_roster(size, target, loss, rule="malicious").flip_probability for target in (1, 2)))
    ]
    accepted = [roster for roster in rosters if accepts(limits, *roster)]
    assert max(roster_epsilon(*roster, delta, rule=Rule.MALICIOUS) for roster in accepted) <= epsilon + 1e-5


@pytest.mark.parametrize("pool", [2, 15, 20])
def test_the_epsilon_at_a_smaller_delta_holds_for_a_roster_that_only_just_meets_the_limits(pool):
    flip = 0.05
    stated = roster_epsilon(20, pool, flip, 1 / 400, rule="malicious")
    local = math.log((1 - flip) / flip)
    limits = ShardLimits(max_epsilon=stated, max_local_epsilon=local, minimum_size=20, mechanism="resampling")
    guarantee = peer_limits.guarantee_of(limits)
    assert guarantee.epsilon_at(1 / 400) == pytest.approx(stated)
    for delta in (1 / 455, 1 / 5000):
        assert stated < roster_epsilon(20, pool, flip, delta, rule="malicious") <= guarantee.epsilon_at(delta) < local


@pytest.mark.medium
@pytest.mark.parametrize("adversary", ["malicious", "curious"])
def test_the_limit_of_a_fixed_flip_probability_refuses_no_roster_of_an_honest_learner(deployed, adversary):
    limits, _ = deployed("--clusters", "1", FIXED_FLIP, f"--set=exchange.adversary={adversary}")
    assert limits["max_epsilon"] < limits["max_local_epsilon"]
    assert all(accepts(limits, size, holding_minimum(size, 0.25), 0.02, adversary) for size in range(20, 121))


@pytest.mark.medium
@pytest.mark.parametrize(
    ("options", "shards", "minimum"),
    [
        ([], 8, 45),  # the tolerated quarter may be missing
        ([], 2, 30),  # and so may one shard
        (["--set=exchange.quorum=60"], 8, 20),
        (["--set=clusters.minimum_size=20"], 8, 20),
    ],
)
def test_peers_insist_on_nearly_the_given_size_and_the_learner_knows_it(deployed, tmp_path, options, shards, minimum):
    limits, printed = deployed("--cluster-size", "60", *options, shards=shards)
    learner_file = public_round.read(str(tmp_path / "round/round.public.json"))
    assert limits["minimum_size"] == learner_file.prepared().deployed_parameters.minimum_size == minimum
    assert first_row(printed)[1] == pytest.approx(1 / minimum**2, rel=0.01)


@pytest.mark.medium
@pytest.mark.parametrize("limit", ["epsilon=0.5", "local_epsilon=2"])
def test_a_limit_that_the_planned_round_exceeds_gets_a_warning(deployed, limit):
    _, printed = deployed("--clusters", "2", f"--set=policy.{limit}")
    assert f"warning: policy.{limit.replace('=', ' is ')}, but rosters of this round can have" in printed


@pytest.mark.parametrize(("colluder_epsilon", "colluders"), [(1.0, 5), (3.0, 0)])
def test_a_sum_is_proved_only_against_colluders_for_which_the_peers_demand_its_epsilon(colluder_epsilon, colluders):
    limits = ShardLimits(max_epsilon=1.0, colluders=5, max_colluder_epsilon=colluder_epsilon, mechanism="masked_counts")
    assert peer_limits.colluders_of(limits) == colluders
