"""The committed table of simulations/network_conditions.py supports its claims, and its baseline is plain push-pull."""

from dataclasses import replace

import pytest

import network_conditions as script
from lib import push_pull
from lib.frame import RESULTS, read_table

RING = [[(peer - 1) % 40, (peer + 1) % 40] for peer in range(40)]
CLUSTERS = [peer % 2 for peer in range(40)]


@pytest.fixture(scope="module")
def table():
    rows = []
    for cells in read_table(RESULTS / "network_conditions.csv")[1]:
        names = {key: cells.pop(key) for key in ("varied", "curve")}
        rows.append(script.Row(**names, **{key: float(cell) if cell else None for key, cell in cells.items()}))
    return rows


def test_the_committed_table_supports_every_claim_and_has_the_baseline(table):
    assert list(script.failures(table)) == []
    for curve in (*script.DELAYS, script.PUSH_PULL):
        assert tuple(script.means(table, curve, "periods")) == script.LOSSES


def test_gossip_that_does_not_finish_fails_a_claim(table):
    worse = [replace(row, knew_cluster=0.98) if row.value == 0.2 else row for row in table]
    assert "98.0% know their cluster by gossip at a message loss of 0.2, no delay" in script.failures(worse)


def test_push_pull_takes_longer_with_loss_and_stops_at_its_limit():
    flawless, lossy, cut_off = (
        push_pull.spread(RING, CLUSTERS, loss=loss, max_periods=200, seed=0) for loss in (0.0, 0.5, 1.0)
    )
    assert flawless.knew_cluster == lossy.knew_cluster == 40
    assert 1 < flawless.periods < lossy.periods / 2
    assert cut_off.knew_cluster == 0
