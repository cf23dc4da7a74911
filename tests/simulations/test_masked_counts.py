"""The committed table of simulations/masked_counts.py supports its claims, and wrong tables are detected."""

from dataclasses import replace
from pathlib import Path

import pytest

import masked_counts as script
from lib.frame import RESULTS, read_rows
from masked_counts import CLUSTERS, EPSILONS, Row

TABLE = RESULTS / "masked_counts.csv"
DOCUMENT = Path(__file__).parents[2] / "docs/reference/benchmarks.md"


@pytest.fixture(scope="module")
def table() -> list[Row]:
    return read_rows(TABLE, Row)


def test_committed_table_supports_every_claim(table):
    assert list(script.failures(table)) == []
    assert len(table) == len(EPSILONS) * sum(map(len, CLUSTERS.values()))


@pytest.mark.parametrize("data", CLUSTERS)
def test_documents_have_the_accuracies_of_the_table(table, data):
    for clusters in (0, max(CLUSTERS[data])):
        rows = [row for row in table if (row.data, row.clusters) == (data, clusters)]
        cells = [f"{value:.3f}" for value in (*(row.accuracy for row in rows), rows[0].without_privacy)]
        assert f"| {' | '.join(cells)} |" in DOCUMENT.read_text(encoding="utf-8")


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
