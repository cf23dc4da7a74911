"""A flip probability replaces an epsilon that the user gave only if the prepared round still has that epsilon."""

import json
from pathlib import Path

import pytest
from support.settings import workspace
from support.settings.entries import FILE, Call
from support.settings.stopped_calls import outcome_of

from p2p_labeldp import simulate
from p2p_labeldp.cli import main

pytestmark = [pytest.mark.medium, pytest.mark.filterwarnings("ignore::UserWarning")]

TABLE = '[data]\ncsv = "people.csv"\nlabel = "ill"\n[clusters]\ncount = 2\n'
FLIP, EPSILON = "mechanism.flip_probability", "mechanism.target_epsilon"
PERMUTED = '[exchange]\nkind = "permute"\n[mechanism]\n'


@pytest.fixture(scope="module", autouse=True)
def _files():
    with workspace.entered():
        yield


def own_file(text):
    Path(FILE).write_text(TABLE + text)
    return FILE


@pytest.mark.parametrize(
    ("text", "arguments"),
    [(PERMUTED + "flip_probability = 0.06", {"epsilon": 1}), (PERMUTED + "target_epsilon = 1", {"flip": 0.06})],
)
def test_flips_that_suffice_for_resampling_do_not_replace_the_epsilon_of_a_shuffler(text, arguments):
    assert simulate(own_file(""), flip=0.06).epsilon < 1
    assert simulate(own_file(text), **arguments).epsilon <= 1.001


def test_given_groups_are_the_clusters_that_count():
    data = workspace.variables()
    groups = [row % 20 for row in range(len(data["y"]))]
    assert (
        simulate(data["X"], data["y"], groups=groups, test_size=0, settings={FLIP: 0.07, EPSILON: 1}).epsilon <= 1.001
    )


@pytest.mark.parametrize("command", ["learner", "manifest create", "deploy compose"])
@pytest.mark.parametrize(("flip", "noise"), [(0.11, (None, 1)), (0.12, (0.12, None))])
def test_a_real_round_allows_for_a_larger_cluster_that_needs_more_flips(command, flip, noise):
    """At epsilon 1, three members need the flip probability 0.108, but four need 0.117."""
    file = f"{TABLE}minimum_size = 3\n[mechanism]\nflip_probability = {flip}"
    outcome = outcome_of(Call(f"{command} {FILE} --epsilon 1", file))
    assert (outcome.values[FLIP], outcome.values[EPSILON]) == noise
    (warning,) = [message for message in outcome.messages if FLIP in message]
    assert ("protects more" in warning) == (noise[0] is not None)


def test_the_strongest_of_several_values_applies():
    outcome = outcome_of(Call(f"run {FILE} --set {EPSILON}=3 --set {EPSILON}=0.2 --set {FLIP}=0.1", TABLE))
    assert outcome.values[EPSILON] == 0.2


def test_a_repeat_still_knows_that_the_user_gave_the_epsilon():
    file = own_file("[mechanism]\ntarget_epsilon = 0.5")
    workspace.complete(f"run {file} --flip 0.01 --engine population --out first")
    assert json.loads(Path("first/config.json").read_text())["mechanism"]["target_epsilon"] == 0.5
    assert outcome_of(Call("run first --flip 0.01")).values[EPSILON] == 0.5


def test_a_suggestion_has_the_flips_of_the_epsilon_that_will_apply(capsys):
    suggest = ["run", own_file("[mechanism]\ntarget_epsilon = 0.5"), "--suggest", "--json"]
    assert main(suggest) == 0
    expected = capsys.readouterr().out
    assert main([*suggest, "--flip", "0.01"]) == 0
    assert capsys.readouterr().out == expected
