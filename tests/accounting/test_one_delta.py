"""The epsilons at the delta of the learner alone are upper bounds, and rise with the number of colluders."""

import math
from fractions import Fraction
from functools import cache
from itertools import product

import pytest
from support.exact import brute_force

from p2p_labeldp.accounting.guarantee import Guarantee
from p2p_labeldp.accounting.one_delta import at_learner_delta, comparable
from p2p_labeldp.accounting.views import FullCluster, views

MEMBERS = ("mates", 0.0, 0.0)


def stated(*rows):
    return [Guarantee(view=view, epsilon=epsilon, delta=delta, method="exact") for view, epsilon, delta in rows]


@cache
def laws_of_views(size, colluders, flip):
    """Returns the distributions of all that the coalition sees, for the victim's two labels and all other labels."""
    laws = []
    for others in product((0, 1), repeat=size - 1):
        honest, colluding = others[colluders:], others[:colluders]
        if honest == tuple(sorted(honest)) and colluding == tuple(sorted(colluding)):  # their order does not matter
            laws.append([brute_force.coalition_view(victim, honest, colluding, flip, True) for victim in (0, 1)])
    return laws


def enumerated_delta(size, colluders, flip, epsilon):
    factor = Fraction(math.exp(epsilon))
    laws = laws_of_views(size, colluders, flip)
    return max(brute_force.divergence(*pair, factor) for zero, one in laws for pair in ((zero, one), (one, zero)))


@pytest.mark.slow
@pytest.mark.parametrize("flip", [Fraction(1, 16), Fraction(1, 4)])
@pytest.mark.parametrize(("size", "colluders"), [(3, 1), (3, 2), (4, 1), (4, 2)])
def test_the_epsilon_against_colluders_holds_if_every_flip_and_draw_is_enumerated(size, colluders, flip):
    cluster = FullCluster(cluster_size=size, flip_probability=float(flip))
    delta = 1 / size**2
    searched = comparable(views(cluster, delta=delta, colluders=[colluders]))[1]
    implied = comparable(views(cluster, colluders=[colluders]))[1]
    assert searched.delta == implied.delta == delta
    assert enumerated_delta(size, colluders, flip, searched.epsilon) <= delta
    assert enumerated_delta(size, colluders, flip, searched.epsilon - 1e-5) > delta
    assert enumerated_delta(size, colluders, flip, implied.epsilon) <= delta


@pytest.mark.slow
def test_one_colluder_among_a_hundred_leaves_nearly_the_local_epsilon():
    cluster = FullCluster(cluster_size=100, flip_probability=0.1)
    searched = [one.epsilon for one in comparable(views(cluster, delta=1e-4))]
    assert searched == pytest.approx([0.7299, 2.1861, 2.1972, 0.0], abs=1e-4)
    assert searched[1] < comparable(views(cluster))[1].epsilon < searched[1] + 0.003


def test_a_larger_delta_is_reduced_along_the_chord_to_the_local_epsilon():
    rows = stated(("learner", 1.0, 0.01), ("learner+1", math.log(2), 0.04), ("learner+all", math.log(10), 0.0), MEMBERS)
    on_chord = pytest.approx(math.log(10 - (10 - 2) / 4))
    assert at_learner_delta(rows) == [(1.0, 0.01), (on_chord, 0.01), (math.log(10), 0.0), (0.0, 0.0)]


@pytest.mark.parametrize("last_rows", [[("learner+all", math.inf, 0.0)], [("learner+all", 3.0, 0.01)], []])
def test_a_chord_needs_a_finite_local_epsilon_at_delta_zero(last_rows):
    rows = stated(("learner", 1.0, 0.01), ("learner+1", 0.5, 0.04), *last_rows)
    assert at_learner_delta(rows)[1] == (last_rows[0][1] if last_rows else math.inf, 0.01)


def test_where_bounds_cross_only_the_weaker_adversary_gets_another_epsilon():
    rows = stated(("learner", 1.0, 0.01), ("learner+1", 2.5, 0.01), ("learner+2", 2.0, 0.01), ("learner+all", 3.0, 0.0))
    restated = comparable(rows)
    assert [one.epsilon for one in restated] == [1.0, 2.0, 2.0, 3.0]
    assert [one.method.startswith("bound") for one in restated] == [False, True, False, False]


def test_an_epsilon_of_a_stronger_adversary_comes_with_its_delta():
    rows = stated(("learner", 1.0, 0.01), ("learner+1", 3.0, 0.0), ("learner+2", 2.0, 0.01), ("learner+all", 3.0, 0.0))
    assert at_learner_delta(rows)[1] == (2.0, 0.01)


def test_a_round_without_guarantees_has_none_to_compare():
    assert at_learner_delta([]) == []
