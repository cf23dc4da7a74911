"""With more than two classes, each cluster gets the fewest flips that all its members accept."""

import dataclasses

import msgspec
import pytest
from support.inputs.earlier_releases import release
from support.rounds.one_cluster import MIN_POOL_SIZE, PARAMETERS, SIZE, Cluster

from p2p_labeldp.accounting import planning
from p2p_labeldp.accounting.multiclass_rosters import ClassRoster
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.cli.app import main
from p2p_labeldp.events import Signed
from p2p_labeldp.legacy import earlier_rosters
from p2p_labeldp.mechanisms.randomized_response import local_epsilon
from p2p_labeldp.network import options
from p2p_labeldp.network.peer_setup import PeerSetup
from p2p_labeldp.protocol import flip_limits, wire
from p2p_labeldp.protocol.messages import FlipLimits, GetManifest
from p2p_labeldp.protocol.peer.label_ledger import Ledger
from p2p_labeldp.protocol.peer.policy import Policy
from p2p_labeldp.protocol.stored_events import Introduced

TEN = msgspec.structs.replace(PARAMETERS, classes=tuple("0123456789"), target_epsilon=1.0, flip_probability=None)
NO_LIMITS = FlipLimits()


def planned(classes=10, rule="malicious"):
    return planning.plan_roster(SIZE, 1.0, 0.25, num_classes=classes, rule=rule)


def fewest():
    return planned().flip_probability


def earlier():
    return earlier_rosters.planned_flip(SIZE, MIN_POOL_SIZE, 1.0, 10)


def chosen(*limits, plan=None):
    return flip_limits.choose_flip_probability(plan or planned(), 1.0, {NO_LIMITS, *limits})


def played(**options):
    """Returns the flip probability of a round with ten classes, and the number of its reports."""
    cluster = Cluster(terms=TEN, **options)
    cluster.play()
    [roster] = set(cluster.events_of(None, Signed))
    return roster.flip_probability, len(cluster.reports)


def test_members_without_limits_get_the_fewest_flips():
    assert played() == (fewest(), SIZE)
    assert fewest() < earlier() - 0.1


def test_a_member_that_sends_no_limits_gets_the_flips_of_version_0_5(monkeypatch):
    usual = PeerSetup.manifest_request

    def request(setup):
        return msgspec.structs.replace(usual(setup), limits=None) if setup.host == "peer-3" else usual(setup)

    monkeypatch.setattr(PeerSetup, "manifest_request", request)
    assert played() == (earlier(), SIZE)


STRICT = [
    Policy(local_epsilon=1.5),
    Policy(colluders=1, colluder_epsilon=1.3),
    Policy(epsilon=1.0, local_epsilon=1.5, colluders=2, colluder_epsilon=1.4),
]


@pytest.mark.parametrize("policy", STRICT)
def test_a_limit_that_the_earlier_flips_met_is_met_with_fewer_flips_than_those(policy):
    flip, reports = played(policies={2: policy})
    assert reports == SIZE
    assert fewest() < flip < earlier()
    assert local_epsilon(flip, 10) == pytest.approx(policy.colluder_epsilon or policy.local_epsilon, abs=1e-4)


@pytest.mark.parametrize("policy", STRICT)
def test_such_a_member_would_refuse_a_learner_that_ignores_limits(policy, monkeypatch):
    monkeypatch.setattr(flip_limits, "choose_flip_probability", lambda plan, *_: plan.flip_probability)
    assert played(policies={2: policy})[1] < SIZE


def test_the_learner_remembers_the_limits_after_a_restart():
    stored = []

    def crash(party, effect):
        if party is None and isinstance(getattr(effect, "fact", None), Introduced):
            stored.append(effect)
            return "after" if len(stored) == SIZE else None
        return None

    assert played(policies={0: STRICT[0]}, crash=crash, away=0.5) == played(policies={0: STRICT[0]})
    assert len(stored) == SIZE


def test_a_limit_that_the_earlier_flips_missed_costs_the_others_nothing():
    assert chosen(FlipLimits(least_flip=0.89), FlipLimits(epsilon=0.01), FlipLimits(0.7, epsilon=0.01)) == fewest()


def test_a_peer_that_distrusts_a_curious_learner_has_its_limit_on_the_local_epsilon():
    curious = planned(rule="curious")
    assert chosen(FlipLimits(epsilon=1.5, trust_learner=True), plan=curious) == fewest()
    assert local_epsilon(chosen(FlipLimits(epsilon=1.5), plan=curious), 10) == pytest.approx(1.5, abs=1e-4)


def test_a_limit_on_colluders_that_only_the_earlier_flips_meet_gets_them():
    earlier_bound = earlier_rosters.roster(SIZE, MIN_POOL_SIZE, 10, Rule.MALICIOUS, 1)
    limit = local_epsilon(earlier(), 10) - 0.02
    assert earlier_bound.fits(earlier(), limit, 1 / SIZE**2)
    assert played(policies={2: Policy(colluders=1, colluder_epsilon=limit)}) == (earlier(), SIZE)


def test_limits_cost_the_learner_no_calculation_of_a_roster(monkeypatch):
    plan, most = planned(), earlier()
    monkeypatch.setattr(ClassRoster, "failing_pool", None)
    assert chosen(*(FlipLimits(0.0, n / 50, n / 60) for n in range(200)), plan=plan) == most


def test_rosters_that_all_versions_calculate_alike_ignore_limits():
    for plan in (planned(classes=2), planned(rule="0.2.0")):
        assert chosen(None, FlipLimits(least_flip=0.5), plan=plan) == plan.flip_probability


def test_a_label_that_is_released_again_keeps_its_flip_probability():
    ledger = Ledger([release(flip_probability=earlier())], another_roster=True)
    assert chosen(flip_limits.derive_from_policy(Policy(), ledger, "1", num_classes=10)) == earlier()


def test_a_budget_is_a_limit_on_the_local_epsilon():
    limits = flip_limits.derive_from_policy(Policy(local_epsilon=3.0), Ledger(budget=1.5), "1", num_classes=10)
    assert 1.4999 < local_epsilon(limits.least_flip, 10) <= 1.5


def test_the_request_does_not_depend_on_the_label_and_is_unchanged_for_two_classes():
    setup = Cluster(terms=TEN, policies={0: STRICT[0]}).setup(0)
    other = dataclasses.replace(setup, example=dataclasses.replace(setup.example, label=7))
    assert setup.manifest_request() == other.manifest_request()
    assert len(msgspec.msgpack.decode(wire.encode(setup.manifest_request()))) == len(GetManifest.__struct_fields__) + 1
    assert len(msgspec.msgpack.decode(wire.encode(Cluster().setup(0).manifest_request()))) == 5


@pytest.mark.slow
def test_manifest_check_expects_the_flips_that_the_peer_will_get(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert main(["keygen", "k"]) == 0
    ten_classes = ["by-hand", "--set=data.name=digits-10"]
    assert main(["manifest", "create", *ten_classes, "--key", "k", "--out", "round"]) == 0
    most = earlier_rosters.planned_flip(3, 3, 1.0, 10)
    check = ["manifest", "check", "round", "--learner", options.keys_of("k")[1], "--classes", ",".join(TEN.classes)]
    for margin, status in ((0.01, 0), (-0.01, 1)):
        assert main([*check, f"--max-local-epsilon={local_epsilon(most, 10) + margin}"]) == status


@pytest.mark.parametrize("limit", [0.5, 0.1])
def test_a_limit_on_colluders_that_no_allowed_flip_meets_raises_no_flips(limit):
    policy = Policy(colluders=1, colluder_epsilon=limit)
    roster = {"size": SIZE, "holding_minimum": MIN_POOL_SIZE, "num_classes": 10, "adversary": "malicious"}
    assert policy.against_roster(flip_probability=earlier(), **roster) is not None
    assert chosen(flip_limits.derive_from_policy(policy, Ledger(), "label", num_classes=10)) == fewest()


def test_a_limit_with_no_colluders_is_a_limit_against_the_learner():
    policy = Policy(epsilon=2.0, colluders=0, colluder_epsilon=1.0)
    limits = flip_limits.derive_from_policy(policy, Ledger(), "label", num_classes=10)
    assert (limits.epsilon, limits.colluder_epsilon) == (1.0, None)
    assert chosen(limits) == fewest()
