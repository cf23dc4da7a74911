"""The committed table of simulations/figure1.py supports its claims, and a wrong table is detected."""

import pytest

import figure1
from figure1 import CLUSTERS, Plan, Shape
from lib.frame import RESULTS, read_table

PLAN = Plan()


@pytest.fixture(scope="module")
def table():
    return read_table(RESULTS / "figure1.csv")


@pytest.fixture(scope="module")
def shape(table):
    return Shape(table[1])


@pytest.mark.medium
def test_all_claims_hold_but_not_if_two_curves_are_exchanged(table, shape):
    assert list(figure1.failures(shape)) == []
    exchange = {"cluster_rr": "uniform_rr", "uniform_rr": "cluster_rr"}
    exchanged = [
        row | {"curve": exchange.get(row["curve"], row["curve"])}
        for row in table[1]
        if int(row["clusters"]) == CLUSTERS or row["curve"] not in exchange
    ]
    assert all(int(row["clusters"]) == CLUSTERS for row in exchanged if row["curve"] in exchange)
    with_few = [row for row in table[1] if row["curve"] == "cluster_rr" and int(row["clusters"]) != CLUSTERS]
    assert len(list(figure1.failures(Shape(exchanged + with_few)))) >= len(PLAN.datasets)
