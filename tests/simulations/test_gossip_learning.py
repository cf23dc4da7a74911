"""The nodes of simulations/gossip_learning.py learn from each other, and the committed table supports its claims."""

import networkx as nx
import pytest

import gossip_learning as script
from gossip_learning import ALONE, FAULTY, RANDOM, RING
from lib.frame import RESULTS, read_table


@pytest.fixture(scope="module")
def final():
    return {row["setting"]: float(row["accuracy"]) for row in read_table(RESULTS / "gossip_learning.csv")[1]}


def test_committed_table_supports_every_claim(final):
    assert list(script.failures(final)) == []


@pytest.mark.parametrize(("setting", "accuracy"), [(RANDOM, 0.85), (RING, 0.99), (ALONE, 0.9), (FAULTY, 0.8)])
def test_table_that_contradicts_a_claim_is_detected(final, setting, accuracy):
    assert list(script.failures({**final, setting: accuracy}))


@pytest.mark.slow
def test_nodes_learn_more_with_neighbours_than_alone():
    together, alone = script.curve(nx.complete_graph(50), 10), script.curve(nx.empty_graph(50), 10)
    assert [row["seconds"] for row in together] == [0, 2, 4, 6, 8, 10]
    assert together[0] == alone[0]
    assert together[-1]["accuracy"] > alone[-1]["accuracy"] + 0.1
    assert alone[-1]["bytes_a_node"] == 0
    assert together[-1]["bytes_a_node"] == pytest.approx(10 * 65 * 10 * 4, rel=0.01)  # ten models of 32-bit numbers
