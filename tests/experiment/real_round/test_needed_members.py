"""At its start, the learner of masked counts says how many peers must come and may leave, and what they must demand."""

import pytest
from support.commands.printed_output import last_of_each

from p2p_labeldp import config, experiment
from p2p_labeldp.cli.output import owner_limits
from p2p_labeldp.experiment.real_round import needed_members, tolerated_colluders

RECIPE = ("exchange.quorum=40", "mechanism.colluders=8", "mechanism.tolerated_loss=0.25")


pytestmark = pytest.mark.slow


def parameters_of(*settings):
    chosen = config.load("iris", last_of_each(["mechanism.kind=masked_counts", "clusters.count=1", *settings]))
    return experiment.prepare(chosen, engine="processes", seed=None).deployed_parameters


@pytest.mark.parametrize(
    ("settings", "must_come", "may_leave"),
    [
        (["clusters.minimum_size=20"], "at least 20 peers must come,", "; 1 of 20 may leave"),
        (["clusters.minimum_size=20", "exchange.quorum=40"], "at least 20 peers must come,", "; 2 of 40 may leave"),
        (["clusters.minimum_size=3", *RECIPE], "at least 17 peers must come,", "; 10 of 40 may leave"),
        (["clusters.minimum_size=20", "exchange.quorum=600"], "20 peers must come in each cluster", "1 of 20 may"),
        # 19 members could have a sum, but 20 could not, because their quorum is 16 and their minimum 15.
        (["clusters.minimum_size=3", *RECIPE, "mechanism.colluders=10"], "at least 21 peers", "; 10 of 40 may leave"),
    ],
)
def test_the_learner_says_how_many_must_come_and_may_leave(settings, must_come, may_leave):
    line = needed_members.announcement(parameters_of(*settings))
    assert must_come in line
    assert may_leave in line


@pytest.mark.parametrize(("loss", "is_advised"), [(0.05, True), (0.19, True), (0.2, False), (0.25, False)])
def test_a_larger_loss_is_advised_if_fewer_than_a_fifth_may_leave(loss, is_advised):
    advice = needed_members.advice(parameters_of("exchange.quorum=40", f"mechanism.tolerated_loss={loss}"))
    assert ["raise mechanism.tolerated_loss, for example to 0.25" in line for line in advice] == (
        [True] if is_advised else []
    )


def test_a_quorum_that_is_too_small_for_the_cheats_is_named():
    [line] = needed_members.advice(parameters_of(*RECIPE, "mechanism.colluders=30"))
    assert line.startswith("joining can end with 40 peers, but a sum needs 61; raise exchange.quorum")


@pytest.mark.parametrize(
    ("settings", "colluders"),
    [(RECIPE, 8), (["clusters.minimum_size=50"], 3), (["clusters.minimum_size=50", "mechanism.colluders=1"], 3)],
)
def test_owners_are_told_to_demand_the_number_that_every_group_tolerates(settings, colluders):
    parameters = parameters_of(*settings, "mechanism.target_epsilon=0.5")
    assert f"holds against {colluders} malicious members" in " ".join(owner_limits.of_labels(parameters, 0).sentences)
    assert f"up to {colluders} with --colluders" in tolerated_colluders.announcement(parameters)


def test_owners_are_not_told_to_demand_zero():
    limits = owner_limits.of_labels(parameters_of("mechanism.colluding_share=0"), 0)
    assert "--colluders" not in " ".join([*limits.options, *limits.sentences])
