"""The committed table of simulations/excess_risk.py supports its claims, and wrong tables are detected."""

import math
from dataclasses import replace

import numpy as np
import pytest

import excess_risk as script
from excess_risk import CELLS, CLUSTER, EVERY_MARGIN, PEERS, TRUE, UNIFORM, Row, Setting, World
from lib.frame import RESULTS, read_rows
from p2p_labeldp.sweeping.computing import heterogeneity

TABLE = RESULTS / "excess_risk.csv"
RUNS = 12


@pytest.fixture(scope="module")
def table() -> list[Row]:
    return read_rows(TABLE, Row)


def test_committed_table_supports_every_claim(table):
    assert list(script.failures(table)) == []
    assert len(table) == 176


@pytest.mark.parametrize(
    ("where", "change", "complaint"),
    [
        (("n", CLUSTER), lambda row: {"hinge": row.hinge * row.rows**0.2}, "ClusterRR, hinge loss against rows"),
        (("n", PEERS), lambda row: {"logistic": row.hinge}, "resampling, logistic loss against rows"),
        (("n", UNIFORM), lambda row: {"hinge": row.hinge / 4}, "UniformRR has"),
        (("n, phi > 0", CLUSTER), lambda row: {"hinge": row.hinge / 3}, "ClusterRR has no lower limit"),
        (("n, phi > 0", UNIFORM), lambda row: {"hinge": 0.03}, "UniformRR is not better than ClusterRR"),
        (("phi", PEERS), lambda row: {"hinge": row.phi**2}, "resampling, hinge loss against phi"),
        (("eps", CLUSTER), lambda row: {"hinge": row.hinge / row.epsilon}, "ClusterRR, hinge loss against epsilon"),
        (("eps", UNIFORM), lambda row: {"hinge": row.hinge * row.epsilon}, "UniformRR, hinge loss against epsilon"),
        (("eps, s = 64", PEERS), lambda row: {"hinge": 0.03}, "resampling, hinge loss against epsilon with 64 members"),
        (("phi", CLUSTER), lambda row: {"hinge": 2 * row.bound}, "is above the bound"),
    ],
)
def test_table_that_contradicts_a_claim_is_detected(table, where, change, complaint):
    altered = [replace(row, **change(row)) if (row.sweep, row.mechanism) == where else row for row in table]
    assert any(complaint in line for line in script.failures(altered))


def test_true_risk_equals_that_of_a_million_samples():
    """The difference of two shares has a standard error below 0.0007, and twice it below 0.0014. The tolerance is five
    of them (6e-7)."""
    world = World(margins=(0.6, -0.4, 0.2), minority=0.1)
    rng = np.random.default_rng(1)
    targets = rng.random(3 * CELLS)
    cells, _, labels = world.draw(330_000, rng)
    best = (world.cell_margins.ravel() > 0).astype(float)
    wrong = [np.mean((guess[cells] >= 0.5) != labels) for guess in (targets, best)]
    hinge, _ = world.excess(targets)
    assert hinge > 0
    assert 2 * (wrong[0] - wrong[1]) == pytest.approx(hinge, abs=0.007)


def test_only_the_best_model_has_no_excess_risk():
    world = World(margins=(0.6, -0.4), minority=0.1)
    truth = (1 + world.cell_margins.ravel()) / 2
    assert world.excess(truth) == (0, 0)
    hinge, logistic = world.excess(1 - truth)
    assert hinge == pytest.approx(2 * 0.5)  # 2 E|g|
    assert logistic > 0
    assert (
        world.excess(np.full(8, 2.0))[1] < math.inf
    )  # corrected targets can be outside [0, 1], but weights stay within their limits


def test_phi_equals_the_diagnostic_for_the_true_distributions():
    world = World(margins=EVERY_MARGIN, minority=0.05)
    p = (1 + world.cell_margins.ravel()) / 2
    clusters = np.repeat(np.arange(len(EVERY_MARGIN)), CELLS)
    phi = heterogeneity.of_clusters(np.c_[1 - p, p], clusters, weights=np.tile(world.masses, len(EVERY_MARGIN)))
    assert phi == pytest.approx(world.phi)
    assert phi > 0.02


def exponent(world_type: type[World], mechanism: str) -> float:
    rows: list[Row] = []
    for number, size in enumerate((2**8, 2**10, 2**12)):
        setting = Setting(sweep="n", world=world_type(margins=EVERY_MARGIN), cluster_size=size)
        rows += script.measure(setting, runs=RUNS, first_seed=100 * number)
    return script.fit(script.of(rows, "n", mechanism), "rows", "logistic").exponent


class Scrambled(World):
    """Clusters that do not depend on the cells, so they are not homogeneous."""

    def draw(self, size, rng):
        cells, clusters, labels = World.draw(self, size, rng)
        return cells, rng.permutation(clusters), labels


@pytest.mark.slow
def test_small_run_has_the_claimed_exponents_only_with_meaningful_clusters():
    """An exponent has a standard error of 0.05, and the tolerance is eight of them."""
    assert exponent(World, CLUSTER) == pytest.approx(-1, abs=0.4)
    assert exponent(Scrambled, CLUSTER) > -0.2
    assert exponent(Scrambled, TRUE) == pytest.approx(-1, abs=0.4)
