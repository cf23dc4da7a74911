"""One value names the rule of a round."""

import pytest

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
