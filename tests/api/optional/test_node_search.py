"""``search_faults`` draws faults that ``run_nodes`` takes, and reduces those of a failure."""

import ast
import re

import numpy as np
import pytest
from support import depth
from support.rounds.own_nodes import node_with

from p2p_labeldp import ConfigurationError, run_nodes, search_faults


def drawn(**arguments):
    calls = []
    assert search_faults(lambda *given: calls.append(given), **{"nodes": 5, "seconds": 10, **arguments}) is None
    return calls


def kinds(faults):
    return sorted(fault["fault"] for fault in faults)


def reported(error):
    seed, faults = re.fullmatch(r"To repeat it, use seed=(\d+), faults=(.*)", error.__notes__[-1]).groups()
    return int(seed), ast.literal_eval(faults)


def test_each_of_100_seeds_has_its_own_faults_and_all_kinds_occur():
    calls = drawn()
    assert [seed for seed, _ in calls] == list(range(100))
    assert drawn(seeds=np.array([7, 3])) == [calls[7], calls[3]]
    assert calls[3][1] != calls[7][1]
    found = {kind for _, faults in calls for kind in kinds(faults)}
    assert found == {"down", "stop", "partition", "loss", "latency", "duplication", "reordering"}


@pytest.mark.slow
@pytest.mark.parametrize(("nodes", "seconds"), [(1, 1), (2, 0.001), (3, 1.009), (6, 1e6)])
@pytest.mark.filterwarnings("error")
def test_drawn_faults_are_valid_and_over_in_time(nodes, seconds):
    runs = drawn(nodes=nodes, seconds=seconds)
    for _, faults in runs:
        assert all(fault["start"] + fault["seconds"] < seconds for fault in faults if "start" in fault)
    for seed, faults in depth.choose(usual=runs[:25], full=runs):  # the first 25 have every kind of fault
        assert len(run_nodes(node_with(), range(nodes), seconds=seconds, seed=seed, faults=faults)) == nodes


def test_the_first_failure_is_raised_with_only_the_faults_that_it_needs():
    def trial(seed, faults):
        found = kinds(faults)
        faults.clear()  # this must not disturb the search
        if "loss" in found and found.count("down") >= 2:
            raise LookupError(len(found))

    first = next(seed for seed, faults in drawn() if "loss" in kinds(faults) and kinds(faults).count("down") >= 2)
    with pytest.raises(LookupError) as raised:
        search_faults(trial, nodes=5, seconds=10)
    seed, faults = reported(raised.value)
    assert (seed, kinds(faults), raised.value.args) == (first, ["down", "down", "loss"], (3,))


def test_the_reduction_does_not_slip_to_another_failure():
    def trial(seed, faults):
        assert len(faults) < 2, "first"
        assert len(faults) != 1, "second"

    with pytest.raises(AssertionError, match="first") as raised:
        search_faults(trial, nodes=5, seconds=10, seeds=[seed for seed, faults in drawn() if len(faults) > 2])
    assert len(reported(raised.value)[1]) == 2


def test_further_seeds_are_tried_only_while_the_failure_needs_many_faults():
    seeds = [seed for seed, faults in drawn() if len(faults) >= 9][:5]
    needed, tried = dict(zip(seeds, (9, 1, 7, 3, 2), strict=True)), set()

    def trial(seed, faults):
        tried.add(seed)
        assert seed != seeds[1], "another failure"
        assert len(faults) < needed[seed], "this failure"

    with pytest.raises(AssertionError, match="this failure") as raised:
        search_faults(trial, nodes=5, seconds=10, seeds=seeds)
    seed, faults = reported(raised.value)
    assert (seed, len(faults), tried) == (seeds[3], 3, set(seeds[:4]))


def test_a_failure_that_needs_no_fault_is_reported_without_any():
    with pytest.raises(ZeroDivisionError) as raised:
        search_faults(lambda seed, faults: 1 / 0, nodes=5, seconds=10)
    assert reported(raised.value) == (0, [])


def test_a_failure_that_does_not_come_again_is_not_promised_to():
    outcomes = iter([0, 1])
    with pytest.raises(ZeroDivisionError) as raised:
        search_faults(lambda seed, faults: 1 / next(outcomes), nodes=5, seconds=10)
    assert raised.value.__notes__[0].startswith("It did not happen again with the same seed and faults; pass both")


@pytest.mark.parametrize(
    ("arguments", "line"),
    [
        ({"trial": None}, "trial: None given; pass a function"),
        ({"trial": lambda faults: None}, r"trial: the lambda in line \d+ must take the parameters \(seed, faults\)"),
        ({"nodes": 0}, "nodes: 0 given"),
        ({"seconds": 0}, "seconds: 0 given"),
        ({"seeds": 1000}, r"seeds: 1000 given; list the seeds, as in range\(1000\)"),
        ({"seeds": []}, r"seeds: \[\] given"),
        ({"seeds": [None]}, "seeds: None given"),
    ],
)
def test_a_bad_argument_gets_one_line(arguments, line):
    with pytest.raises(ConfigurationError, match=f"^{line}.*$"):
        search_faults(**{"trial": lambda seed, faults: None, "nodes": 3, "seconds": 1, **arguments})


@pytest.mark.parametrize("way", [lambda: False, lambda: np.False_, pytest.fail], ids=["False", "NumPy", "pytest"])
def test_a_returned_false_and_a_failure_of_pytest_are_reduced_like_an_assertion(way):
    with pytest.raises((AssertionError, pytest.fail.Exception)) as raised:
        search_faults(lambda _seed, faults: way() if "loss" in kinds(faults) else 0, nodes=5, seconds=10)
    assert kinds(reported(raised.value)[1]) == ["loss"]


@pytest.mark.parametrize("ending", [KeyboardInterrupt, SystemExit, pytest.skip.Exception])
def test_an_interrupt_stops_the_search_at_once_and_names_the_seed(ending):
    seeds = []

    def trial(seed, faults):
        seeds.append(seed)
        raise ending

    with pytest.raises(ending) as raised:
        search_faults(trial, nodes=5, seconds=10)
    assert (seeds, raised.value.__notes__[0][:23]) == ([0], "It happened with seed=0")
