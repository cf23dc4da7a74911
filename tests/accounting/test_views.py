"""Each adversary has its own guarantee."""

import math

import pytest
from support import depth

from p2p_labeldp.accounting import cluster, coalition, shuffle
from p2p_labeldp.accounting.coalition import Coalition
from p2p_labeldp.accounting.guarantee import Guarantee
from p2p_labeldp.accounting.planning import plan_roster
from p2p_labeldp.accounting.views import FullCluster, roster_views, views, worst_of_clusters
from p2p_labeldp.errors import ClusterTooSmall, ConfigurationError, UnsupportedComposition


def by_view(delta=None, colluders=(1,), **full):
    return {guarantee.view: guarantee for guarantee in views(FullCluster(**full), delta=delta, colluders=colluders)}


def test_a_cluster_has_four_views():
    stated = views(FullCluster(cluster_size=20, flip_probability=0.1))
    assert [guarantee.view for guarantee in stated] == ["learner", "learner+1", "learner+all", "mates"]
    learner, with_colluder, everyone, members = stated
    assert learner.epsilon == cluster.epsilon(cluster_size=20, flip_probability=0.1, delta=1 / 400)
    assert learner.delta == 1 / 400
    assert learner.method == "exact: resampling"
    assert with_colluder.delta == pytest.approx(0.9 / 20 + 1 / 400)
    assert with_colluder.epsilon < 1.5 * learner.epsilon
    assert everyone.epsilon == pytest.approx(math.log(9))
    assert everyone.delta == 0.0
    assert members.epsilon == 0.0
    assert members.delta == 0.0


@pytest.mark.medium
def test_a_given_delta_is_that_of_every_coalition():
    stated = by_view(cluster_size=20, flip_probability=0.1, delta=1e-3, colluders=(1, 2, 50))
    assert set(stated) == {"learner", "learner+1", "learner+2", "learner+all", "mates"}
    group = Coalition(cluster_size=20, colluders=2, flip_probability=0.1)
    assert stated["learner+2"].epsilon == coalition.epsilon(group, 1e-3)
    assert stated["learner"].epsilon < stated["learner+1"].epsilon <= stated["learner+2"].epsilon


def test_a_permutation_has_the_epsilon_of_a_shuffle():
    stated = by_view(cluster_size=20, flip_probability=0.1, exchange="permute")
    assert stated["learner"].epsilon == shuffle.epsilon(cluster_size=20, flip_probability=0.1, delta=1 / 400)
    assert stated["learner+1"].delta == 1 / 400
    assert stated["learner+1"].epsilon == shuffle.epsilon(cluster_size=19, flip_probability=0.1, delta=1 / 400)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("rounds", "expected"), depth.cases([(1, 1.00), (2, 1.83), (6, 3.47)], usual=[(1, 1.00), (6, 3.47)])
)
def test_memoised_rounds_have_the_tabulated_epsilon(rounds, expected):
    stated = by_view(cluster_size=75, flip_probability=0.0279, rounds=rounds)
    assert stated["learner"].epsilon == pytest.approx(expected, abs=1.5e-2)
    assert stated["learner+all"].epsilon == pytest.approx(3.55, abs=1e-2)


@pytest.mark.slow
def test_fresh_rounds_compose_and_the_local_value_adds_up():
    stated = by_view(cluster_size=20, flip_probability=0.25, rounds=3, fresh=True, colluders=())
    assert stated["learner+all"].epsilon == pytest.approx(3 * math.log(3))
    once = by_view(cluster_size=20, flip_probability=0.25, colluders=())
    assert once["learner"].epsilon < stated["learner"].epsilon < 3 * once["learner"].epsilon


@pytest.mark.medium
def test_many_classes_publish_the_certified_bound():
    stated = by_view(cluster_size=20, flip_probability=0.3, num_classes=4)
    assert stated["learner"].epsilon < stated["learner+all"].epsilon == pytest.approx(math.log(7))
    assert "bound" in stated["learner"].method
    assert "bound" in stated["learner+1"].method


def test_a_cluster_of_one_has_no_default_delta():
    with pytest.raises(ClusterTooSmall):
        by_view(cluster_size=1, flip_probability=0.1)
    stated = by_view(cluster_size=1, flip_probability=0.1, delta=0.2)
    assert set(stated) == {"learner", "learner+all", "mates"}


def test_unsupported_combinations_are_errors():
    for question in (
        {"exchange": "permute", "reports": 10},
        {"num_classes": 3, "rounds": 2, "fresh": True},
        {"rounds": 2, "fresh": True, "colluders": (1,)},
        {"reports": 30, "colluders": (1,)},
    ):
        with pytest.raises(UnsupportedComposition):
            by_view(cluster_size=20, flip_probability=0.1, **question)
    assert by_view(cluster_size=20, flip_probability=0.1, reports=30, colluders=())
    with pytest.raises(ConfigurationError, match="exchange"):
        by_view(cluster_size=20, flip_probability=0.1, exchange="gossip")


@pytest.mark.medium
def test_the_guarantee_of_a_roster_holds_whichever_members_fail_to_answer():
    plan = plan_roster(20, 1.0, 0.05, rule="curious")
    stated = {guarantee.view: guarantee for guarantee in roster_views(plan=plan, target_epsilon=1.0)}
    assert set(stated) == {"learner", "learner+1", "learner+all", "mates"}
    assert stated["learner"].epsilon == 1.0
    assert stated["learner"].delta == 1 / 400
    full_house = by_view(cluster_size=20, flip_probability=plan.flip_probability)
    assert full_house["learner"].epsilon < 1.0
    assert full_house["learner+1"].epsilon < stated["learner+1"].epsilon < stated["learner+all"].epsilon
    least = roster_views(plan=plan, colluders=())[0].epsilon
    assert least == pytest.approx(1.0, abs=1e-3)


def test_disjoint_clusters_cost_the_worst_of_them():
    first = Guarantee(view="learner", epsilon=1.0, delta=0.01, method="exact")
    second = Guarantee(view="learner", epsilon=0.5, delta=0.04, method="exact")
    both = worst_of_clusters([first, second])
    assert both.epsilon == 1.0
    assert both.delta == 0.04
    with pytest.raises(ConfigurationError):
        worst_of_clusters([])
    with pytest.raises(ConfigurationError):
        worst_of_clusters([first, Guarantee(view="mates", epsilon=0.0, delta=0.0, method="encryption")])
