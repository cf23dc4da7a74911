"""One value names the rule of a round."""

import numpy as np
import pytest

import p2p_labeldp
from p2p_labeldp.accounting import planning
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


def test_an_unknown_rule_is_refused_with_the_names_of_the_current_rules():
    with pytest.raises(ConfigurationError, match=r"rule: 'pool' given; it must be malicious, curious or all_answer"):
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
    "account with a loss": lambda **more: p2p_labeldp.account(**CLUSTER, tolerated_loss=0.2, **more).guarantees,
    "Accountant.labels": recorded,
    "Accountant.labels with a loss": lambda **more: recorded(tolerated_loss=0.2, **more),
    "release_labels": released,
    "LabelDPClassifier": lambda **more: p2p_labeldp.LabelDPClassifier(tolerated_loss=0.2, **more).fit(X, Y).rule_,
    "plan_roster": lambda **more: planning.plan_roster(10, 1.0, 0.2, **more),
    "roster_epsilon": lambda **more: planning.roster_epsilon(*ROSTER, 0.01, colluders=1, **more),
}
WITH_A_LOSS = {"plan with a loss", "account with a loss", "Accountant.labels with a loss"}
WITH_A_LOSS |= {"release_labels", "LabelDPClassifier", "plan_roster", "roster_epsilon"}


@pytest.mark.slow
@pytest.mark.parametrize("name", CALLS)
def test_a_call_without_a_rule_is_curious_if_members_can_be_missing(name):
    assert CALLS[name]() == CALLS[name](rule="curious" if name in WITH_A_LOSS else "all_answer")


@pytest.mark.parametrize("rule", ["0.2.0", "0.1.0", Rule.VERSION_0_2])
@pytest.mark.parametrize("name", [name for name in CALLS if name != "roster_epsilon"])
def test_nothing_is_planned_or_released_under_the_rule_of_a_stored_round(name, rule):
    with pytest.raises(ConfigurationError, match=rf"^rule: {rule} given, but .*; use malicious or curious$"):
        CALLS[name](rule=rule)


def test_a_plan_without_a_rule_or_a_loss_says_that_all_members_answer():
    planned = p2p_labeldp.plan(cluster_size=100, epsilon=1.0)
    assert planned.flip_probability == 0.023421
    assert planned.rule == "all_answer"
    real = planning.roster_epsilon(100, 75, planned.flip_probability, planned.delta, rule="malicious")
    assert real == pytest.approx(1.066, abs=1e-3)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("rule", "line"),
    [
        ("malicious", "Rule: agreed pool, for a malicious learner"),
        ("curious", "Rule: agreed pool, for a curious learner"),
        ("all_answer", "Rule: all members answer"),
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


@pytest.mark.parametrize("rule", ["malicious", "curious"])
def test_the_plan_of_a_roster_names_its_rule(rule):
    planned = planning.plan_roster(10, 1.0, 0.2, rule=rule)
    assert planned.rule == rule
    assert repr(planned).endswith(f"rule='{rule}')")


def test_labels_that_are_released_in_one_process_have_the_rule_of_a_simulation():
    assert p2p_labeldp.release_labels(X, Y).rule == "curious"
    assert p2p_labeldp.release_labels(X, Y, tolerated_loss=0).rule == "all_answer"
    assert p2p_labeldp.release_labels(X, Y, mechanism="uniform_rr").rule is None


@pytest.mark.parametrize(
    ("name", "arguments", "message"),
    [
        ("plan", {"rule": "curious", "adversary": "malicious"}, "rule: curious given, but adversary is malicious"),
        ("plan with a loss", {"rule": "all_answer"}, "tolerated_loss: 0.2 given, but no member is missing"),
        ("plan_roster", {"rule": "all_answer"}, "rule: all_answer given, but members of a roster can be missing"),
        ("roster_epsilon", {"rule": "all_answer"}, "rule: all_answer given, but members of a roster can be missing"),
        ("release_labels", {"rule": "curious", "mechanism": "uniform_rr"}, "rule: curious given, but only resampling"),
    ],
)
def test_a_rule_that_contradicts_the_other_arguments_is_refused(name, arguments, message):
    with pytest.raises(ConfigurationError, match=message):
        CALLS[name](**arguments)
