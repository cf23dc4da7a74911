"""The committed table of simulations/masked_counts.py supports its claims, and wrong tables are detected."""

from dataclasses import replace

import pytest

import masked_counts as script
from lib.frame import RESULTS, read_rows
from masked_counts import CLUSTERS, EPSILONS, Row

TABLE = RESULTS / "masked_counts.csv"


@pytest.fixture(scope="module")
def table() -> list[Row]:
    return read_rows(TABLE, Row)


def test_committed_table_supports_every_claim(table):
    assert list(script.failures(table)) == []
    assert len(table) == len(EPSILONS) * sum(map(len, CLUSTERS.values()))


@pytest.mark.parametrize(
    ("epsilon", "accuracy", "complaint"),
    [(0.5, 0.88, "mnist at epsilon 0.5: 0.880, below 0.89"), (2.0, 0.8, "mnist at epsilon 2: 0.800, and 0.8")],
)
def test_table_that_contradicts_a_claim_is_detected(table, epsilon, accuracy, complaint):
    altered = [
        replace(row, accuracy=accuracy) if (row.data, row.epsilon) == ("mnist", epsilon) else row for row in table
    ]
    assert any(line.startswith(complaint) for line in script.failures(altered))


@pytest.mark.slow
def test_a_row_comes_from_trials_with_their_own_clusters_and_noise(tmp_path):
    *_, row = script.results(["breast-cancer"], trials=2, work=tmp_path)
    assert (row.data, row.clusters, row.epsilon) == ("breast-cancer", 15, 2.0)
    assert 0.9 < row.accuracy < row.without_privacy
