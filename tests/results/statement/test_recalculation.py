"""Every number of a statement must follow from its cluster sizes, flip probabilities and settings."""

import pytest
from msgspec.structs import replace
from support.results.signed_runs import read_statement, with_first_cluster
from support.results.verdicts import failures

from p2p_labeldp.config import Mechanism
from p2p_labeldp.data.labels import MAX_CLASSES
from p2p_labeldp.mechanisms import kinds
from p2p_labeldp.results.statement import (
    Engine,
    recalculation,
)


@pytest.fixture
def statement(local_round):
    """An honest statement. Its first cluster has 5 members, which flip with probability 0.1."""
    return local_round.statement


def failures_of(statement):
    return failures(recalculation.checks(statement))


def test_an_honest_statement_passes(statement):
    assert failures_of(statement) == {}


@pytest.mark.parametrize(
    ("change", "reason"),
    [
        ({"num_classes": 1}, "num_classes: 1 stated"),
        ({"num_classes": MAX_CLASSES + 1}, f"num_classes: {MAX_CLASSES + 1} stated"),
        ({"mechanism": Mechanism(kind=kinds.OWN, target_epsilon=0.1)}, "its guarantee is not proved"),
        ({"mechanism": Mechanism(kind="uniform_rr", target_epsilon=0.1)}, "uniform_rr needs the population engine"),
        ({"exchange": "permute"}, "permute needs the population engine"),
    ],
)
def test_settings_that_peers_cannot_have_run_fail(local_round, deployed_round, change, reason):
    for honest in (local_round.statement, deployed_round.statement):
        assert reason in failures_of(replace(honest, **change))["terms"]


@pytest.mark.parametrize(
    ("change", "check", "reason"),
    [
        ({"id": 1}, "terms", "no id twice"),
        ({"id": 2}, "terms", "must be sorted"),
        ({"size": 0}, "terms", "size: 0 stated"),
        ({"size": recalculation.MAX_CLUSTER_SIZE + 1, "flip_probability": None}, "terms", "size: "),
        ({"size": 1, "delta": 1.0}, "deltas", "for s = 1"),
        ({"delta": 0.039}, "deltas", "is not 1/s^2"),
        ({"holding_minimum": 4}, "holding minima", "4 stated, 5 of 5 needed"),
        ({"holding_minimum": 6}, "holding minima", "6 stated, 5 of 5 needed"),
        ({"flip_probability": 0.11}, "flips", "0.11 instead of 0.1"),
        ({"flip_probability": None}, "flips", "none stated"),
        ({"flip_probability": None}, "epsilons", "flip_probability: missing"),
    ],
)
def test_a_cluster_that_contradicts_the_settings_fails(statement, change, check, reason):
    assert reason in failures_of(with_first_cluster(statement, **change))[check]


@pytest.mark.parametrize("factor", [1 - 1e-8, 1 + 1e-8])
@pytest.mark.parametrize("field", ["epsilon", "local_epsilon", "delta"])
def test_a_guarantee_fails_if_it_is_off_by_more_than_rounding_explains(statement, field, factor):
    true_value = getattr(statement.clusters[0], field)
    forged = with_first_cluster(statement, **{field: factor * true_value})
    assert failures_of(forged)["epsilons"].startswith(f"cluster 0: {field} ")


def test_the_epsilon_of_a_view_may_be_slightly_too_large_but_never_too_small(statement):
    """Version 0.1.0 used a looser bound."""
    view, *other_views = statement.views
    weaker = replace(view, epsilon=view.epsilon * (1 + 1e-8))
    stronger = replace(view, epsilon=view.epsilon * (1 - 1e-8))
    assert failures_of(replace(statement, views=[weaker, *other_views])) == {}
    assert "views" in failures_of(replace(statement, views=[stronger, *other_views]))


@pytest.mark.medium
@pytest.mark.parametrize("adversary", ["malicious", None])
def test_a_correct_epsilon_above_the_target_fails(shared_round, adversary):
    honest = shared_round(Engine.DEPLOYMENT, adversary).statement
    assert failures_of(honest) == {}
    forged = replace(honest, mechanism=Mechanism(target_epsilon=0.5))
    assert "above the target 0.5" in failures_of(forged)["epsilons"]


def test_an_epsilon_may_reach_the_target_but_not_exceed_it(statement):
    cluster = statement.clusters[0]
    reached = replace(statement, clusters=[cluster], mechanism=Mechanism(target_epsilon=cluster.epsilon))
    exceeded = replace(reached, mechanism=Mechanism(target_epsilon=cluster.epsilon - 1e-4))
    assert "epsilons" not in failures_of(reached)
    assert "above the target" in failures_of(exceeded)["epsilons"]


@pytest.mark.parametrize("change", [{"id": -1}, {"holding_minimum": 5}])
def test_a_cluster_of_a_central_mechanism_has_no_values_of_a_roster(unsigned_run, change):
    forged = with_first_cluster(read_statement(unsigned_run("uniform_rr")), **change)
    assert "do not fit the mechanism" in failures_of(forged)["epsilons"]


def test_a_masked_sum_must_state_the_minimum_that_its_noise_needs(unsigned_run):
    forged = with_first_cluster(read_statement(unsigned_run("masked counts")), holding_minimum=1)
    assert "1 stated" in failures_of(forged)["holding minima"]


def test_the_unsigned_code_of_a_method_must_be_that_of_its_signed_text(statement, local_round):
    saved_views = [replace(view, method_code="exact") for view in local_round.run.result.views]
    assert "method_code" in failures(recalculation.checks(statement, saved_views))["views"]
