"""``release_labels`` describes the release that it has made, and names the groups that are in its way."""

import numpy as np
import pytest

from p2p_labeldp import Accountant, LabelDPClassifier, release_labels
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.api import group_sizes
from p2p_labeldp.errors import ClusterTooSmall, ConfigurationError

pytestmark = pytest.mark.filterwarnings("ignore::p2p_labeldp.errors.PrivacyWarning")

RANDOM = np.random.default_rng(0)
X = RANDOM.normal(size=(50, 2))
Y = RANDOM.integers(2, size=50)
GROUPS = np.arange(50) % 2


@pytest.mark.parametrize("adversary", ["malicious", "curious"])
def test_flips_for_a_real_round_show_one_rule_and_the_planned_epsilon(adversary):
    released = release_labels(X, Y, groups=GROUPS, adversary=adversary, tolerated_loss=0.25)
    first, second = repr(released).splitlines()
    assert first.endswith(f"with the flips of the rule {adversary}")
    assert second == "Epsilon 1.000 at delta 1.60e-3 against the learner; local epsilon 2.790"


def test_the_accountant_keeps_the_cost_of_the_release_and_says_why_it_is_lower():
    model = LabelDPClassifier(clusters=1, adversary="malicious", tolerated_loss=0.25).fit(X, Y)
    same_flips = release_labels(X, Y, clusters=1, flip=model.flip_probability_[0]).accountant
    assert model.accountant_.epsilon() == same_flips.epsilon() < 1
    assert model.accountant_.parts[0].describe() == same_flips.parts[0].describe()
    assert "all members answer" in repr(same_flips)
    for accountant in (model.accountant_, Accountant.from_json(model.accountant_.to_json())):
        assert "real round against a malicious learner. No member was missing" in repr(accountant)
        assert "all members answer" not in repr(accountant)


def test_a_known_seed_and_other_releases_are_still_shown():
    released = release_labels(X, Y, groups=GROUPS, adversary="malicious", seed=0)
    assert "Not private" in repr(released)
    released.accountant.labels(cluster_size=25, epsilon=1.0, rule="all_answer")
    assert repr(released).endswith(repr(released.accountant))
    assert "2 releases" in repr(released)


def test_the_flips_of_such_a_release_can_be_reported_again():
    spent = release_labels(X, Y, groups=GROUPS, adversary="malicious", tolerated_loss=0).accountant
    spent.labels(cluster_size=25, epsilon=1.0, rule="all_answer", fresh=False)
    assert [part.rounds for part in spent.parts] == [2]


def test_groups_of_one_row_are_counted_and_named_before_any_release():
    spent = Accountant()
    groups = ["north"] * 48 + ["lonely", "remote"]
    with pytest.raises(ClusterTooSmall, match=r"only one row in 2 groups, \['lonely', 'remote'\]; join small groups"):
        release_labels(X, Y, groups=groups, accountant=spent)
    assert not spent.parts


def test_no_fitted_cluster_can_have_one_row():
    with pytest.raises(ConfigurationError, match=r"^minimum_size: 1 given; .* from 2 to"):
        release_labels(X, Y, clusters=50, minimum_size=1)
    with pytest.raises(ClusterTooSmall, match="use more rows"):
        release_labels(X[:1], Y[:1], classes=[0, 1])


@pytest.mark.parametrize(("rule", "limit"), [(Rule.MALICIOUS, 4095), (Rule.CURIOUS, 10_000), (Rule.ALL_ANSWER, 10_000)])
def test_each_rule_has_the_limit_of_its_real_rounds(rule, limit):
    assert not group_sizes.about_large(np.array([20, limit]), rule)
    assert f"more than {limit:,} members" in group_sizes.about_large(np.array([20, limit + 1]), rule)[0]


@pytest.mark.slow
def test_a_group_that_no_real_round_accepts_is_named():
    groups = np.repeat(["large", "small"], [4096, 25])
    features = np.random.default_rng(0).normal(size=(len(groups), 1))
    labels = np.random.default_rng(1).integers(2, size=len(groups))
    with pytest.warns(UserWarning, match=r"no real round .* up to 4,096 in 1 group, \['large'\]"):
        released = release_labels(features, labels, groups=groups, adversary="malicious")
    assert "no real round" in repr(released)
