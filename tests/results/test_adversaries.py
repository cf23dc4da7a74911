"""Readers compare adversaries row by row."""

from p2p_labeldp.results.adversaries import RULES, ordered, rule_of
from p2p_labeldp.results.result import ViewResult


def test_the_released_function_ordered_still_loosens_the_guarantees():
    stated = [("learner", 1.0, 1e-4), ("learner+1", 0.966, 1e-2), ("learner+all", 3.6, 0.0), ("mates", 0.0, 0.0)]
    views = ordered(ViewResult(view=v, epsilon=e, delta=d, method="") for v, e, d in stated)
    assert [(view.epsilon, view.delta) for view in views] == [(1.0, 1e-4), (1.0, 1e-2), (3.6, 0.0), (0.0, 0.0)]


def test_a_round_has_the_claim_of_its_weakest_rule():
    assert rule_of("malicious", "malicious") is RULES["malicious"]
    assert rule_of("malicious", "curious") is RULES["curious"]
    assert rule_of("malicious", None, "curious") is rule_of() is RULES[None]


def test_only_the_rule_for_a_malicious_learner_lets_it_break_the_protocol():
    assert [name for name, rule in RULES.items() if "even if it breaks" in rule.holds] == ["malicious"]
    assert [name for name, rule in RULES.items() if "not proved" in rule.proof] == [None]
