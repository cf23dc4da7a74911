"""``plan`` prints a flip probability whose epsilon never exceeds the target, and the target that determines it."""

import math

import pytest
from support.commands.printed_output import complaint, printed, words_of

from p2p_labeldp.cli import main


def planned(capsys, *arguments):
    return printed(capsys, "plan", *arguments)


def accounted(capsys, size, flip, *more):
    """Returns the guarantee against the learner alone. That against a colluding member would take a second."""
    return printed(capsys, "account", "resampling", "--cluster-size", size, "--flip", flip, "--colluders", 0, *more)


@pytest.mark.medium
@pytest.mark.parametrize(("size", "flip"), [(50, 0.0357), (100, 0.0235), (200, 0.0147), (500, 0.0075)])
def test_smallest_flip_for_epsilon_1_has_the_documented_keys(capsys, size, flip):
    plan = planned(capsys, "--cluster-size", str(size), "--epsilon", "1")
    assert list(plan) == ["flip", "epsilon", "binding"]
    assert flip - 1e-4 < plan["flip"] <= flip  # the reference value is rounded up
    assert plan["binding"] == "learner"


@pytest.mark.slow
@pytest.mark.parametrize("size", [2, 7, 100])
@pytest.mark.parametrize("target", [0.1, 0.9, 1.0, 5.0])
def test_epsilon_is_within_the_target_but_not_with_a_smaller_flip(capsys, size, target):
    plan = planned(capsys, "--cluster-size", str(size), "--epsilon", str(target))
    assert plan["epsilon"] <= target
    assert accounted(capsys, size, plan["flip"])["epsilon"] <= target
    assert accounted(capsys, size, plan["flip"] * (1 - 2e-4))["epsilon"] > target


@pytest.mark.medium
def test_target_that_needs_the_most_noise_is_binding(capsys):
    local = planned(capsys, "--cluster-size", "100", "--epsilon", "1", "--local-epsilon", "2")
    assert local["binding"] == "local"
    assert local["flip"] == pytest.approx(1 / (1 + math.exp(2)), rel=1e-4)
    assert math.log((1 - local["flip"]) / local["flip"]) <= 2
    colluding = planned(capsys, "--cluster-size", "20", "--epsilon", "1", "--colluders", "2")
    assert colluding["binding"] == "coalition"
    assert colluding["epsilon"] <= 1
    assert planned(capsys, "--cluster-size", "100", "--epsilon", "1", "--local-epsilon", "9")["binding"] == "learner"


def test_tolerated_loss_adds_the_minimum_number_of_answers(capsys):
    plan = planned(capsys, "--cluster-size", "30", "--epsilon", "1", "--tolerated-loss", "0.1")
    assert list(plan) == ["flip", "epsilon", "binding", "holding_minimum", "tolerated_loss", "adversary"]
    assert plan["holding_minimum"] == 27
    assert plan["epsilon"] <= 1
    assert plan["flip"] > planned(capsys, "--cluster-size", "30", "--epsilon", "1")["flip"]


def test_plan_uses_the_given_delta(capsys):
    plan = planned(capsys, "--cluster-size", "100", "--epsilon", "1", "--delta", "0")
    assert accounted(capsys, 100, plan["flip"], "--delta", "0")["epsilon"] <= 1
    alone = planned(capsys, "--cluster-size", "1", "--epsilon", "1", "--delta", "0.1")
    assert 0 < alone["epsilon"] <= 1


@pytest.mark.parametrize("target", ["1e-3", "800"])
def test_extreme_targets_are_accepted(capsys, target):
    plan = planned(capsys, "--cluster-size", "100", "--epsilon", target)
    assert 0 < plan["flip"] <= 0.5
    assert plan["epsilon"] <= float(target)


@pytest.mark.medium
def test_flip_probability_gives_the_smallest_cluster(capsys):
    plan = planned(capsys, "--flip", "0.1", "--epsilon", "0.5")
    assert list(plan) == ["cluster_size", "epsilon", "binding"]
    assert plan["epsilon"] <= 0.5 < accounted(capsys, plan["cluster_size"] - 1, 0.1)["epsilon"]


def test_table_has_the_same_numbers(capsys):
    assert main(["plan", "--cluster-size", "10", "--epsilon", "1", "--tolerated-loss", "0.5", "--verbose"]) == 0
    out = words_of(capsys.readouterr().out)
    assert "at least 5 members must remain" in out
    assert "if it follows the protocol 1.000 1.00e-2" in out
    assert "determined by the target against the learner alone" in out


@pytest.mark.medium
@pytest.mark.parametrize(
    ("arguments", "line"),
    [
        (["--epsilon", "1"], "give either --cluster-size or --flip"),
        (["--epsilon", "1", "--cluster-size", "9", "--flip", ".1"], "give either --cluster-size or --flip"),
        (["--cluster-size", "9"], "Missing option '--epsilon'"),
        (["--cluster-size", "9", "--epsilon", "0"], "--epsilon: 0 given; a positive finite number"),
        (["--cluster-size", "9", "--epsilon", "-1"], "--epsilon: -1.0 given"),
        (["--cluster-size", "9", "--epsilon", "nan"], "--epsilon: nan given"),
        (["--cluster-size", "9", "--epsilon", "inf"], "--epsilon: inf given"),
        (["--cluster-size", "0", "--epsilon", "1"], "--cluster-size: 0 given"),
        (["--cluster-size", "1", "--epsilon", "1"], "--delta: required for a cluster of 1"),
        (["--cluster-size", "9", "--epsilon", "1", "--delta", "1"], "--delta: 1.0 given"),
        (["--cluster-size", "9", "--epsilon", "1", "--delta", "nan"], "--delta: nan given"),
        (["--cluster-size", "9", "--epsilon", "1", "--colluders", "9"], "--colluders: 9 given"),
        (["--cluster-size", "9", "--epsilon", "1", "--colluders", "-1"], "--colluders: -1 given"),
        (["--cluster-size", "9", "--epsilon", "1", "--local-epsilon", "nan"], "--local-epsilon: nan given"),
        (["--cluster-size", "9", "--epsilon", "1", "--local-epsilon", "0"], "--local-epsilon: 0 given"),
        (["--cluster-size", "9", "--epsilon", "1", "--tolerated-loss", "1"], "--tolerated-loss: 1.0 given"),
        (["--cluster-size", "9", "--epsilon", "1", "--tolerated-loss", "nan"], "--tolerated-loss: nan given"),
        (["--flip", "nan", "--epsilon", "1"], "--flip: nan given; it must be from 0 to 0.5"),
        (["--flip", "0.6", "--epsilon", "1"], "--flip: 0.6 given"),
        (["--flip", "0", "--epsilon", "1"], "--flip: even 1000000 members do not meet"),
        (["--flip", "0.1", "--epsilon", "1", "--delta", "2"], "--delta: 2.0 given"),
        (
            ["--flip", "0.1", "--epsilon", "1", "--colluders", "1"],
            "--flip: can be combined only with --epsilon and --delta",
        ),
    ],
)
def test_bad_input_is_one_line_and_status_2(capsys, arguments, line):
    assert complaint(capsys, "plan", *arguments).startswith(line)


@pytest.mark.medium
@pytest.mark.parametrize(("colluders", "adversary"), [(0, "alone"), (1, "and 1 member that follows the protocol")])
def test_each_epsilon_stands_beside_its_adversary(capsys, colluders, adversary):
    assert main(["plan", "--cluster-size", "10", "--epsilon", "1", "--colluders", str(colluders)]) == 0
    out = words_of(capsys.readouterr().out)
    assert f"learner {adversary} 1.000 1.00e-2" in out
    assert "learner and one or more malicious members" in out


@pytest.mark.parametrize(("adversary", "needed"), [("malicious", "more than half of the"), ("curious", "at least 4")])
def test_a_large_tolerated_loss_does_not_replace_the_majority(capsys, adversary, needed):
    options = ["--cluster-size", "10", "--epsilon", "1", "--tolerated-loss", "0.6", "--adversary", adversary]
    assert main(["plan", *options]) == 0
    assert f"0.6, {needed} members must" in " ".join(capsys.readouterr().out.split())


@pytest.mark.medium
@pytest.mark.parametrize("adversary", ["malicious", "curious"])
def test_the_condition_of_a_row_with_colluders_allows_for_them(capsys, adversary):
    assert main(["plan", "--cluster-size", "20", "--epsilon", "1", "--colluders", "2", "--adversary", adversary]) == 0
    answer = words_of(capsys.readouterr().out)
    assert "proved if no more than 2 of the members help the learner" in answer
    assert ("the learner follows the protocol" in answer) == (adversary == "curious")


def test_an_infinite_local_epsilon_is_not_said_to_hold(capsys):
    assert main(["account", "resampling", "--cluster-size", "9", "--flip", "0", "--delta", "0.7"]) == 0
    answer = words_of(capsys.readouterr().out)
    assert "7.00e-1 weak" in answer
    assert "There is no local epsilon" in answer


@pytest.mark.medium
@pytest.mark.parametrize(
    ("command", "advice"),
    [
        ("plan --cluster-size 25 --epsilon 1", "give --adversary."),
        ("account --cluster-size 25 --flip 0.1 --colluders 0", "give --adversary."),
        ("plan --flip 0.1 --epsilon 1", "give --cluster-size and --adversary in place of --flip."),
    ],
)
def test_the_advice_for_a_real_round_names_only_what_is_missing(capsys, command, advice):
    assert main(command.split()) == 0
    assert f"members may fail, {advice}" in " ".join(capsys.readouterr().out.split())
