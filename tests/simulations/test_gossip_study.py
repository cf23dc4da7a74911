"""The committed table of simulations/gossip_study.py supports its claims, and a run that is too slow is detected.

The table belongs to the version of the protocol with which it was last computed. Compute it again after changing
gossip.
"""

import math
from dataclasses import replace

import pytest

import gossip_study as script
from gossip_study import CLAIMED, SEEDS, Cell, Run, World
from lib.frame import RESULTS, read_rows


@pytest.fixture(scope="module")
def table() -> list[Run]:
    return read_rows(RESULTS / "gossip_study.csv", Run)


def test_committed_table_supports_every_claim(table):
    assert list(script.wrong(table)) == []
    assert [run.cell for run in table[:: len(SEEDS)]] == list(script.cells(quick=False))
    assert max(run.rounds for run in table if run.cell == Cell(peers=CLAIMED)) <= math.log2(CLAIMED) + 4


@pytest.mark.slow
def test_same_seed_gives_the_same_run_and_another_seed_another_one():
    cell = Cell(peers=32, loss=0.2, churn=0.25)
    run = World(cell, 1).run(1)
    assert World(cell, 1).run(1) == run
    assert World(cell, 2).run(2) != replace(run, seed=2)


@pytest.mark.parametrize(
    ("cell", "rounds", "complaint"),
    [
        (Cell(peers=CLAIMED), 14.0, "14.0 rounds, more than log2(n) + 4 = 13.97"),
        (Cell(loss=0.3), math.inf, "some peers do not know all others"),
        (Cell(fanout=4), 60.0, "fan-out 4 is not always faster than 1"),
    ],
)
def test_run_that_is_too_slow_is_detected(table, cell, rounds, complaint):
    slow = [replace(run, rounds=rounds) if run.cell == cell else run for run in table]
    assert any(complaint in line for line in script.wrong(slow))


def test_crashed_peers_are_not_waited_for():
    cell = Cell(peers=16, churn=0.5)
    world = World(cell, 1)
    run = world.run(1)
    assert run.rounds < math.inf
    assert len(world.alive) == 16
    assert {i for i in world.alive if i >= 16} == set(range(16, 24))
