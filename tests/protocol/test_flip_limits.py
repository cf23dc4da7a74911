"""Each cluster gets the fewest flips that all its members accept."""

import dataclasses
import sys
from typing import NamedTuple

import msgspec
import pytest
from support.inputs.earlier_releases import release
from support.rounds.deployed_rounds import DeployedRound
from support.rounds.one_cluster import MIN_POOL_SIZE, PARAMETERS, SIZE, Cluster
from support.rounds.recorded_round import THE_LEARNER, is_write

from p2p_labeldp.accounting import looser_rosters, planning
from p2p_labeldp.accounting.multiclass_rosters import ClassRoster
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.cli.app import main
from p2p_labeldp.events import Flipped, Signed
from p2p_labeldp.mechanisms.randomized_response import local_epsilon
from p2p_labeldp.network import options
from p2p_labeldp.network.peer_setup import PeerSetup
from p2p_labeldp.protocol import flip_limits
from p2p_labeldp.protocol.messages import FlipLimits
from p2p_labeldp.protocol.peer.checks import sent_limits
from p2p_labeldp.protocol.peer.checks.label_ledger import Ledger
from p2p_labeldp.protocol.peer.checks.policy import Policy
from p2p_labeldp.protocol.stored_events import CommittedTo, Introduced

TEN_CLASSES = msgspec.structs.replace(
    PARAMETERS, classes=tuple("0123456789"), target_epsilon=1.0, flip_probability=None
)
ANY = sys.float_info.max  # as a limit on epsilon
NO_LIMITS = FlipLimits(epsilon=ANY)
DEFAULTS = options.policy_of()


def roster_plan(classes=10, rule="malicious"):
    return planning.plan_roster(SIZE, 1.0, 0.25, num_classes=classes, rule=rule)


def min_flip():
    return roster_plan().flip_probability


def ceiling():
    """Returns the largest flip probability that a member's limits can ask for."""
    return looser_rosters.planned_flip(SIZE, MIN_POOL_SIZE, 1.0, 10)


def chosen_flip(*limits, plan=None):
    return flip_limits.choose_flip_probability(plan or roster_plan(), 1.0, {NO_LIMITS, *limits})


class RoundResult(NamedTuple):
    flip: float
    reports: int


def round_result(**options):
    """Returns the flip probability of a round with ten classes, and the number of its reports."""
    cluster = Cluster(terms=TEN_CLASSES, **options).play()
    [roster] = set(cluster.events_of(THE_LEARNER, Signed))
    return RoundResult(roster.flip_probability, len(cluster.reports))


def test_members_without_limits_get_the_fewest_flips():
    assert round_result() == RoundResult(flip=min_flip(), reports=SIZE)
    assert min_flip() < ceiling() - 0.1


def test_a_member_that_sends_no_limits_raises_no_flips(monkeypatch):
    manifest_request = PeerSetup.manifest_request

    def omit_limits_of_peer_3(setup):
        request = manifest_request(setup)
        return msgspec.structs.replace(request, limits=None) if setup.host == "peer-3" else request

    monkeypatch.setattr(PeerSetup, "manifest_request", omit_limits_of_peer_3)
    assert round_result() == RoundResult(flip=min_flip(), reports=SIZE)


STRICT = [
    Policy(local_epsilon=1.5),
    Policy(colluders=1, colluder_epsilon=1.3),
    Policy(epsilon=1.0, local_epsilon=1.5, colluders=2, colluder_epsilon=1.4),
]


@pytest.mark.medium
@pytest.mark.parametrize("policy", STRICT)
def test_a_limit_that_the_ceiling_meets_is_met_with_fewer_flips_than_that(policy):
    flip, reports = round_result(policies={2: policy})
    assert reports == SIZE
    assert min_flip() < flip < ceiling()
    assert local_epsilon(flip, 10) == pytest.approx(policy.colluder_epsilon or policy.local_epsilon, abs=1e-4)


@pytest.mark.medium
@pytest.mark.parametrize("policy", STRICT)
def test_such_a_member_would_refuse_a_learner_that_ignores_limits(policy, monkeypatch):
    monkeypatch.setattr(flip_limits, "choose_flip_probability", lambda plan, *_: plan.flip_probability)
    assert round_result(policies={2: policy}).reports < SIZE


@pytest.mark.medium
def test_the_learner_remembers_the_limits_after_a_restart():
    introductions = []

    def crash_after_last_introduction(party, effect):
        if party is not THE_LEARNER or not is_write(effect, Introduced):
            return None
        introductions.append(effect.event)
        return "after" if len(introductions) == SIZE else None

    policies = {0: STRICT[0]}
    with_restart = round_result(policies=policies, crash=crash_after_last_introduction, away=0.5)
    assert with_restart == round_result(policies=policies)
    assert len(introductions) == SIZE


def test_a_limit_that_the_ceiling_misses_costs_the_others_nothing():
    too_strict = [FlipLimits(0.89, ANY), FlipLimits(epsilon=0.01), FlipLimits(least_flip=0.7, epsilon=0.01)]
    assert chosen_flip(*too_strict) == min_flip()


def test_a_peer_that_distrusts_a_curious_learner_has_its_limit_on_the_local_epsilon():
    curious = roster_plan(rule="curious")
    assert chosen_flip(FlipLimits(epsilon=1.5, trust_learner=True), plan=curious) == min_flip()
    assert local_epsilon(chosen_flip(FlipLimits(epsilon=1.5), plan=curious), 10) == pytest.approx(1.5, abs=1e-4)


@pytest.mark.medium
def test_a_limit_on_colluders_that_only_the_ceiling_meets_gets_it():
    looser_bound = looser_rosters.roster(SIZE, MIN_POOL_SIZE, 10, Rule.MALICIOUS, 1)
    limit = local_epsilon(ceiling(), 10) - 0.02
    assert looser_bound.fits(ceiling(), limit, 1 / SIZE**2)
    result = round_result(policies={2: Policy(colluders=1, colluder_epsilon=limit)})
    assert result == RoundResult(flip=ceiling(), reports=SIZE)


def test_limits_cost_the_learner_no_calculation_of_a_roster(monkeypatch):
    plan = roster_plan()
    max_flip = ceiling()
    monkeypatch.setattr(ClassRoster, "failing_pool", None)
    many_limits = [FlipLimits(0.0, n / 50, n / 60) for n in range(200)]
    assert chosen_flip(*many_limits, plan=plan) == max_flip


@pytest.mark.parametrize("size", [20, 100])
def test_a_roster_of_twenty_or_more_with_two_classes_ignores_limits(size):
    plan = planning.plan_roster(size, 1.0, 0.25, rule="malicious")
    assert chosen_flip(FlipLimits(), FlipLimits(least_flip=0.1), plan=plan) == plan.flip_probability


def test_no_member_raises_two_classes_above_the_flips_of_the_default_delta():
    plan = roster_plan(classes=2)
    assert chosen_flip(FlipLimits(least_flip=0.5), plan=plan) == plan.flip_probability
    assert chosen_flip(FlipLimits(least_flip=0.5), FlipLimits(), plan=plan) == chosen_flip(FlipLimits(), plan=plan)


@pytest.mark.parametrize("classes", [2, 3])
@pytest.mark.parametrize("target", [0.5, 1.0])
@pytest.mark.parametrize("size", [3, 6, 19])
def test_one_member_with_the_defaults_gives_a_small_cluster_the_fewest_flips_for_its_delta(size, target, classes):
    plan = planning.plan_roster(size, target, 0.25, num_classes=classes, rule="malicious")
    sent = sent_limits.derive_from_policy(DEFAULTS, Ledger(), "label", num_classes=classes)
    flip = flip_limits.choose_flip_probability(plan, target, {NO_LIMITS, sent})

    def delta_at(flip):
        return planning.roster_profile(size, plan.holding_minimum, flip, target, num_classes=classes, rule=plan.rule)

    assert delta_at(flip) <= 1 / 400 < delta_at(0.999 * flip)


TWO_CLASSES = msgspec.structs.replace(PARAMETERS, target_epsilon=1.0, flip_probability=None)


@pytest.mark.medium
@pytest.mark.parametrize("parameters", [TWO_CLASSES, TEN_CLASSES], ids=["two classes", "ten classes"])
def test_a_small_cluster_of_members_with_the_defaults_reports_only_with_those_flips(parameters, monkeypatch):
    policies = dict.fromkeys(range(SIZE), DEFAULTS)
    assert len(Cluster(terms=parameters, policies=policies).play().reports) == SIZE
    monkeypatch.setattr(flip_limits, "choose_flip_probability", lambda plan, *_: plan.flip_probability)
    assert not Cluster(terms=parameters, policies=policies).play().reports


def test_a_label_with_those_flips_gets_them_again_in_another_roster():
    plan = roster_plan(classes=2)
    flip = chosen_flip(FlipLimits(), plan=plan)
    policy = options.policy_of(max_epsilon=3.0)

    def sent(**allowed):
        return sent_limits.derive_from_policy(
            policy, Ledger([release(flip_probability=flip)], **allowed), "1", num_classes=2
        )

    assert chosen_flip(sent(another_roster=True), plan=plan) == flip > plan.flip_probability
    assert sent() is None


def test_a_label_that_is_released_again_keeps_its_flip_probability():
    ledger = Ledger([release(flip_probability=ceiling())], another_roster=True)
    assert chosen_flip(sent_limits.derive_from_policy(Policy(), ledger, "1", num_classes=10)) == ceiling()


def test_a_budget_is_a_limit_on_the_local_epsilon():
    limits = sent_limits.derive_from_policy(Policy(local_epsilon=3.0), Ledger(budget=1.5), "1", num_classes=10)
    assert 1.4999 < local_epsilon(limits.least_flip, 10) <= 1.5


def test_the_request_does_not_depend_on_the_label_and_can_lack_limits_for_two_classes():
    setup = Cluster(terms=TEN_CLASSES, policies={0: STRICT[0]}).setup(0)
    other = dataclasses.replace(setup, example=dataclasses.replace(setup.example, label=7))
    assert setup.manifest_request() == other.manifest_request()
    assert setup.manifest_request().limits is not None
    assert Cluster().setup(0).manifest_request().limits is None


@pytest.mark.slow
def test_manifest_check_expects_the_flips_that_the_peer_will_get(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert main(["keygen", "k"]) == 0
    ten_classes = ["by-hand", "--set=data.name=digits-10"]
    assert main(["manifest", "create", *ten_classes, "--key", "k", "--out", "round"]) == 0
    max_flip = max(
        looser_rosters.planned_flip(3, 3, 1.0, 10),
        planning.least_roster_flip(3, 3, 1.0, 1 / 400, num_classes=10, rule=Rule.MALICIOUS),
    )
    _, learner_id = options.keys_of("k")
    check = ["manifest", "check", "round", "--learner", learner_id, "--classes", ",".join(TEN_CLASSES.classes)]
    for margin, status in ((0.01, 0), (-0.01, 1)):
        assert (
            main([*check, "--max-epsilon=1", f"--max-local-epsilon={local_epsilon(max_flip, 10) + margin}"]) == status
        )


@pytest.mark.parametrize("limit", [0.5, 0.1])
def test_a_limit_on_colluders_that_no_allowed_flip_meets_raises_no_flips(limit):
    policy = Policy(colluders=1, colluder_epsilon=limit)
    roster = {"size": SIZE, "holding_minimum": MIN_POOL_SIZE, "num_classes": 10, "adversary": "malicious"}
    assert policy.against_roster(flip_probability=ceiling(), **roster) is not None
    assert chosen_flip(sent_limits.derive_from_policy(policy, Ledger(), "label", num_classes=10)) == min_flip()


def test_a_limit_with_no_colluders_is_a_limit_against_the_learner():
    policy = Policy(epsilon=2.0, colluders=0, colluder_epsilon=1.0)
    limits = sent_limits.derive_from_policy(policy, Ledger(), "label", num_classes=10)
    assert limits.epsilon == 1.0
    assert limits.colluder_epsilon is None
    assert chosen_flip(limits) == min_flip()


def test_the_request_of_a_restarted_peer_does_not_show_whether_it_was_called(tmp_path):
    """A peer stores its flip at the first call. Against a curious learner, only members that selected it call it."""
    played = DeployedRound(adversary="curious")
    requests = {}

    def ask_again(store, event):
        setup = played.setup(0, store=store, policy=DEFAULTS)
        requests[type(event)] = setup.manifest_request()

    played.play(tmp_path / "state", stored=ask_again)
    assert requests[CommittedTo] == requests[Flipped]
    assert requests[Flipped].limits == FlipLimits()
