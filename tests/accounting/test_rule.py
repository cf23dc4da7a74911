"""One value names the rule of a round."""

import re

import numpy as np
import pytest

import p2p_labeldp
from p2p_labeldp.accounting import planning, targets, views
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.errors import ConfigurationError


@pytest.mark.parametrize("adversary", ["curious", "malicious", None])
def test_the_rule_of_a_roster_names_the_rosters_adversary(adversary):
    assert Rule.of(adversary).adversary == adversary
    assert Rule.of(adversary).pool is (adversary is not None)


@pytest.mark.parametrize("adversary", ["0.1.0", "all_answer", "honest", True])
def test_no_roster_names_another_adversary(adversary):
    with pytest.raises(ConfigurationError, match=r"adversary: .* must be curious or malicious"):
        Rule.of(adversary)


def test_an_unknown_rule_is_refused_with_the_names_of_all_rules():
    with pytest.raises(ConfigurationError, match=r"rule: 'pool' given; it must be one of malicious, curious, all_"):
        Rule.named("pool")


CLUSTER = {"cluster_size": 10, "flip_probability": 0.1}
ROSTER = (10, 8, 0.1)
X = np.arange(40.0).reshape(20, 2) % 7 + np.arange(20)[:, None] / 100
Y = [0, 1, 1, 0] * 5


def recorded(**more):
    accountant = p2p_labeldp.Accountant()
    accountant.labels(**CLUSTER, **more)
    return accountant.epsilon()


def released(**more):
    return p2p_labeldp.release_labels(X, Y, tolerated_loss=0.2, **more).flip_probability[0]


CALLS = {
    "plan": lambda **more: p2p_labeldp.plan(cluster_size=10, epsilon=1.0, **more),
    "plan with a loss": lambda **more: p2p_labeldp.plan(cluster_size=10, epsilon=1.0, tolerated_loss=0.2, **more),
    "account": lambda **more: p2p_labeldp.account(**CLUSTER, **more).guarantees,
    "Accountant.labels": recorded,
    "release_labels": released,
    "targets.plan": lambda **more: targets.plan(cluster_size=10, target_epsilon=1.0, **more),
    "views": lambda **more: views.views(**CLUSTER, **more),
    "plan_roster": lambda **more: planning.plan_roster(10, 1.0, 0.2, **more),
    "plan_rosters": lambda **more: planning.plan_rosters([10], 1.0, 0.2, **more),
    "roster_epsilon": lambda **more: planning.roster_epsilon(*ROSTER, 0.01, **more),
    "roster_fits": lambda **more: planning.roster_fits(*ROSTER, 0.5, 0.01, **more),
    "roster_profile": lambda **more: planning.roster_profile(*ROSTER, 1.0, **more),
    "least_roster_flip": lambda **more: planning.least_roster_flip(10, 8, 1.0, 0.01, **more),
}


@pytest.mark.slow
@pytest.mark.parametrize("call", CALLS.values(), ids=CALLS)
def test_a_call_without_a_rule_gets_one_warning_whose_advice_works(call):
    with pytest.warns(FutureWarning, match="was given no rule") as caught:
        without_rule = call()
    [warning] = caught
    assert warning.filename == __file__
    *real, (keyword, kept) = re.findall(r"(rule|adversary)='([^']+)'", str(warning.message))
    assert call(**{keyword: kept}) == without_rule
    assert [name for _, name in real] == ["malicious", "curious"]
    assert all(call(**{keyword: name}) == call(rule=Rule(name)) for keyword, name in real)


def test_the_default_plan_keeps_its_number_and_says_that_it_is_not_for_a_real_round():
    with pytest.warns(FutureWarning, match="assumes that all members answer.*adversary='malicious'"):
        planned = p2p_labeldp.plan(cluster_size=100, epsilon=1.0)
    assert planned.flip_probability == 0.023421
    assert planned.rule == "all_answer"
    real = planning.roster_epsilon(100, 75, planned.flip_probability, planned.delta, rule="malicious")
    assert real == pytest.approx(1.066, abs=1e-3)


@pytest.mark.medium
@pytest.mark.parametrize(
    ("flags", "rule"),
    [
        ({"pool": True, "calls_all": True}, "malicious"),
        ({"pool": True}, "curious"),
        ({"pool": True, "late_members": False}, "curious"),
        ({"pool": False}, "0.2.0"),
        ({"late_members": False}, "0.1.0"),
    ],
)
def test_the_flags_of_earlier_versions_name_a_rule(flags, rule):
    by_rule = {
        candidate: planning.roster_profile(40, 38, 0.1, 0.5, 1, rule=candidate)
        for candidate in Rule
        if candidate != "all_answer"
    }
    by_flags = planning.roster_profile(40, 38, 0.1, 0.5, 1, **flags)
    assert [candidate for candidate, delta in by_rule.items() if delta == by_flags] == [rule]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("rule", "line"),
    [
        ("malicious", "Rule: agreed pool, for a malicious learner"),
        ("curious", "Rule: agreed pool, for a curious learner"),
        ("all_answer", "Rule: all members answer"),
        ("0.2.0", "Rule: that of version 0.2.0"),
    ],
)
def test_every_result_names_its_rule(rule, line):
    planned = p2p_labeldp.plan(cluster_size=10, epsilon=1.0, rule=rule)
    known = p2p_labeldp.account(**CLUSTER, rule=rule)
    labels = p2p_labeldp.release_labels(X, Y, rule=rule)
    model = p2p_labeldp.LabelDPClassifier(rule=rule).fit(X, Y)
    assert planned.rule == known.rule == labels.rule == model.rule_ == rule
    assert planned.frame()["rule"][0] == known.frame()["rule"][0] == rule
    assert f"rule='{rule}'" in repr(planned)
    assert line in repr(known)
    assert line in repr(known.accountant)
    assert (line if rule == "all_answer" else f"flips of the rule {rule}") in repr(labels)


@pytest.mark.parametrize("rule", ["malicious", "curious", "0.2.0", "0.1.0"])
def test_the_plan_of_a_roster_names_its_rule(rule):
    planned = planning.plan_roster(10, 1.0, 0.2, rule=rule)
    assert planned.rule == rule
    assert repr(planned).endswith(f"rule='{rule}')")


def test_labels_that_are_released_in_one_process_need_no_rule():
    assert p2p_labeldp.release_labels(X, Y).rule == "all_answer"
    assert p2p_labeldp.release_labels(X, Y, mechanism="uniform_rr").rule is None


@pytest.mark.parametrize(
    ("name", "arguments", "message"),
    [
        ("plan", {"rule": "curious", "adversary": "malicious"}, "rule: curious given, but adversary is malicious"),
        ("plan with a loss", {"rule": "all_answer"}, "tolerated_loss: 0.2 given, but no member is missing"),
        ("account", {"rule": "0.1.0"}, "rule: 0.1.0 given, but only plan_roster"),
        ("plan_roster", {"rule": "all_answer"}, "rule: all_answer given, but members of a roster can be missing"),
        ("plan_roster", {"rule": "curious", "pool": False}, "rule: given together with pool"),
        ("release_labels", {"rule": "curious", "mechanism": "uniform_rr"}, "rule: curious given, but only resampling"),
    ],
)
def test_a_rule_that_contradicts_the_other_arguments_is_refused(name, arguments, message):
    with pytest.raises(ConfigurationError, match=message):
        CALLS[name](**arguments)
