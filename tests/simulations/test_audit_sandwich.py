"""The committed table of simulations/audit_sandwich.py has the claimed results, and its bounds follow from its
counts."""

import csv
from pathlib import Path

import pytest

from p2p_labeldp.auditing.lower_bound import Tally, lower_bound

TABLE = Path(__file__).parents[2] / "simulations" / "results" / "audit_sandwich.csv"


@pytest.fixture(scope="module")
def rows():
    with TABLE.open(newline="") as file:
        return list(csv.DictReader(file))


def test_lower_bound_exact_epsilon_and_local_epsilon_are_in_order(rows):
    for row in rows:
        assert 0 < float(row["epsilon_lower"]) <= float(row["exact_epsilon"]) <= float(row["local_epsilon"])
        assert row["conformance_verdict"] == "pass"


def test_bounds_follow_from_the_counts(rows):
    for row in rows:
        tally = Tally(
            direction=row["direction"],
            hits=int(row["hits"]),
            trials=int(row["rounds_each"]),
            hits_neighbour=int(row["hits_neighbour"]),
            trials_neighbour=int(row["rounds_each"]),
        )
        bound = lower_bound(tally, delta=float(row["delta"]), confidence=float(row["confidence"]))
        assert float(row["epsilon_lower"]) == pytest.approx(bound.epsilon_lower, abs=1e-6)
