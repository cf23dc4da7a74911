"""``Accountant``, ``plan`` and ``account`` use the agreed pool if members can be missing."""

import json
from types import SimpleNamespace

import numpy as np
import pytest

import p2p_labeldp
from p2p_labeldp import Accountant, config
from p2p_labeldp.accounting import planning
from p2p_labeldp.accounting.ledger.label_rounds import LabelRounds, Members
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.api.simulation import account_of
from p2p_labeldp.errors import BudgetExhausted, ConfigurationError, UnsupportedComposition
from p2p_labeldp.mechanisms import kinds
from p2p_labeldp.protocol.round_outcome import CollectedRoster
from p2p_labeldp.results.adversaries import rule_of

ROUND = {"cluster_size": 25, "flip_probability": 0.057887, "tolerated_loss": 0.25}
STORED = "the same round under the rule 0.2.0, as a saved account has it"


def account(*rounds):
    accountant = Accountant()
    for arguments in rounds:
        if arguments is STORED:
            accountant.record(LabelRounds(clusters=(Members(size=25, flip_probability=0.057887, holding_minimum=19),)))
        else:
            accountant.labels(**arguments)
    return accountant


@pytest.mark.medium
def test_an_adversary_selects_the_agreed_pool_and_its_default_tolerated_loss():
    planned = account({"cluster_size": 25, "epsilon": 1.0, "adversary": "malicious"})
    [members] = planned.parts[0].clusters
    assert (members.flip_probability, members.holding_minimum, planned.epsilon()) == (0.057887, 19, 1.0)
    given = account(ROUND | {"adversary": "curious"})
    assert given.epsilon() == pytest.approx(1, abs=1e-3)
    assert given.delta(1.0, view="learner+2") == planning.roster_profile(25, 19, 0.057887, 1.0, 2, rule=Rule.CURIOUS)
    assert account(STORED).epsilon() == planning.roster_epsilon(25, 19, 0.057887, 1 / 25**2, rule="0.2.0") > 1.1


@pytest.mark.medium
def test_the_functions_for_notebooks_take_the_same_argument():
    assert p2p_labeldp.plan(cluster_size=25, epsilon=1.0, adversary="malicious").flip_probability == 0.057887
    known = p2p_labeldp.account(cluster_size=25, flip_probability=0.057887, adversary="malicious")
    assert known.epsilon == known.accountant.epsilon() == pytest.approx(1, abs=1e-3)
    assert str(rule_of("malicious")) in repr(known)
    with pytest.raises(ConfigurationError, match="adversary: evil given; it must be curious or malicious"):
        p2p_labeldp.plan(cluster_size=25, epsilon=1.0, adversary="evil")


def test_a_saved_account_keeps_the_rule_of_each_round():
    accountant = account(STORED, ROUND | {"adversary": "malicious"})
    text = accountant.to_json()
    released, agreed = (release["clusters"][0] for release in json.loads(text)["releases"])
    assert list(released) == ["size", "flip_probability", "holding_minimum"]  # as earlier versions wrote it
    assert agreed["adversary"] == "malicious"
    assert Accountant.from_json(text).parts == accountant.parts
    with pytest.raises(ConfigurationError, match="not the JSON of an Accountant"):
        Accountant.from_json(text.replace("malicious", "evil"))


@pytest.mark.slow
def test_rounds_with_new_flips_add_up_and_flips_cannot_be_reused():
    agreed = ROUND | {"adversary": "malicious"}
    once, twice = account(agreed), account(agreed, agreed)
    assert once.epsilon() < twice.epsilon() < 2 * once.epsilon()
    assert once.delta(1.0) <= once.to_pld().get_delta_for_epsilon(1.0) < 1.2 * once.delta(1.0)
    with pytest.raises(UnsupportedComposition):
        once.labels(**agreed, fresh=False)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("other", "weakest"),
    [
        (ROUND | {"adversary": "malicious"}, "malicious"),
        (ROUND | {"adversary": "curious"}, "curious"),
        (ROUND | {"tolerated_loss": None}, "curious"),
        (STORED, None),
    ],
)
def test_the_printed_account_claims_only_its_weakest_rule(other, weakest):
    assert str(rule_of(weakest)) in repr(account(ROUND | {"adversary": "malicious"}, other))


def test_the_account_of_a_run_has_the_rule_of_each_roster():
    plan = planning.plan_roster(25, 1.0, 0.25)
    rosters = [CollectedRoster.of(0, plan, "malicious"), CollectedRoster.of(1, plan, "curious")]
    run = SimpleNamespace(
        noisy=SimpleNamespace(features=np.zeros((1, 1))),
        mechanism=None,
        basis=SimpleNamespace(rosters=rosters, num_classes=2),
        config=config.load("breast-cancer"),
    )
    accountant = account_of(run, kinds.named("resampling"), seeded=False)
    assert {members.adversary for members in accountant.parts[0].clusters} == {"malicious", "curious"}
    assert accountant.epsilon() == 1.0


def test_a_saved_account_opens_even_if_its_total_is_now_slightly_above_its_budget():
    spent = Accountant()
    for _ in range(2):
        spent.labels(cluster_size=25, epsilon=0.5, adversary="malicious")
    total = spent.epsilon(1e-5)
    opened = Accountant.from_json(spent.to_json().replace('"budget":null', f'"budget":[{total / 1.005},1e-5]'))
    assert opened.epsilon(1e-5) == total
    with pytest.raises(BudgetExhausted):
        opened.labels(cluster_size=25, epsilon=0.5, adversary="malicious")
