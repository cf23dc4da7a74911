"""The committed table of simulations/hardness.py supports its claims, and a mechanism above the limit is detected."""

import math
from dataclasses import replace

import numpy as np
import pytest

import hardness as script
from hardness import CHEAT, CLUSTER, PEERS, TRUE, UNIFORM, K, Row, Task
from lib.frame import RESULTS, read_rows

ONE_MEMBER = Task(panel="m = 1, r = 1", present=1, members=1, epsilon=2.0)
SMALL = Task(panel="m = 4, r = 1", present=4, members=1, epsilon=1.0)


@pytest.fixture(scope="module")
def table() -> list[Row]:
    return read_rows(RESULTS / "hardness.csv", Row)


def test_committed_table_supports_every_claim(table):
    assert list(script.failures(table)) == []
    assert len(table) == 374
    assert len({row.mechanism for row in table}) == 7


def test_committed_limit_equals_the_formula(table):
    for row in table:
        task = Task(panel=row.panel, present=row.present, members=row.members, epsilon=row.epsilon)
        assert row.curve == pytest.approx(task.curve(delta=row.delta, recall=row.recall))
        if row.delta == 0:
            assert row.curve == pytest.approx(
                task.present * task.group / (task.present * task.group + K - task.present)
            )


@pytest.mark.parametrize(
    ("mechanism", "z_score", "complaint"),
    [
        (TRUE, 4.9, "the other rows prove nothing"),
        (CHEAT, 0.0, "the other rows prove nothing"),
        (CLUSTER, 5.1, "beats the curve"),
        (PEERS, math.inf, "beats the curve"),
        (PEERS, math.nan, "beats the curve"),
        (UNIFORM, -5.1, "does not reach the limit"),
    ],
)
def test_table_that_contradicts_a_claim_is_detected(table, mechanism, z_score, complaint):
    altered = [replace(row, z_score=z_score) if row.mechanism == mechanism else row for row in table]
    assert any(complaint in line for line in script.failures(altered))


def test_precision_that_does_not_rise_is_detected(table):
    altered = [replace(row, precision=0.2) if row.mechanism == CLUSTER else row for row in table]
    assert any("ClusterRR at r = 1 and 12" in line for line in script.failures(altered))


@pytest.mark.parametrize(("present", "epsilon"), [(1, 0.5), (2, 1.0)])
def test_limit_holds_for_every_mechanism_of_small_clusters_and_is_reached(present, epsilon):
    """Linear programs over all mechanisms of one cluster with few labels: the largest T - e^eps F that privacy allows
    is 0."""
    from itertools import combinations

    from scipy.optimize import linprog

    labels = 4
    inputs = list(combinations(range(labels), present))
    # It is enough to consider one label. The variables are x[S] = P(label 0 is named | S) for each input S.
    held = [i for i, chosen in enumerate(inputs) if 0 in chosen]
    free = [i for i in range(len(inputs)) if i not in held]
    rows = []
    for i, one in enumerate(inputs):
        for j, other in enumerate(inputs):
            if len(set(one) ^ set(other)) == 2:
                row = np.zeros(len(inputs))
                row[i], row[j] = 1, -math.exp(epsilon)
                rows.append(row)
    mean = np.zeros(len(inputs))
    mean[held] = -1 / len(held)
    mean[free] = math.exp(epsilon) / len(free)
    bounded = linprog(mean, A_ub=np.array(rows), b_ub=np.zeros(len(rows)), bounds=(0, 1))
    assert bounded.fun == pytest.approx(0, abs=1e-9)
    attained = linprog(
        -np.isin(np.arange(len(inputs)), held).astype(float),
        A_ub=np.array([*rows, mean]),
        b_ub=np.zeros(len(rows) + 1),
        bounds=(0, 1),
    )
    assert attained.x[held].mean() == pytest.approx(1)
    assert attained.x[free].mean() == pytest.approx(math.exp(-epsilon))
    freed = linprog(mean, bounds=(0, 1))  # without privacy
    assert freed.fun == pytest.approx(-1)


@pytest.mark.slow
def test_small_run_stays_below_the_limit_and_its_controls_do_not():
    """Each of 6 and 15 private rows has a score above 5 with probability 3e-7."""
    for task in (ONE_MEMBER, SMALL):
        rows = list(script.measure(task, clusters=1500, seed=1))
        assert max(row.z_score for row in rows if row.mechanism not in script.CONTROLS) <= script.MOST_Z
        controls = [row.z_score for row in rows if row.mechanism in script.CONTROLS]
        assert len(controls) >= 2
        assert min(controls) > script.MOST_Z


def test_algorithm_2_is_compared_with_the_limit_for_its_own_delta(monkeypatch):
    """Compared with the limit for delta = 0, its labels would look like a violation."""
    monkeypatch.setattr(script, "central", lambda _task: [])  # no other mechanisms
    task = replace(SMALL, epsilon=0.1)
    row = next(row for row in script.measure(task, clusters=4000, seed=2) if row.mechanism == PEERS)
    assert row.precision - 5 * row.precision_error > task.curve()
    assert row.precision < row.curve


def test_labels_that_do_not_occur_are_not_named():
    task = Task(panel="", present=2, members=2, epsilon=1.0)
    told = np.array([[3, 3, 3, 3], [1, 1, 2, 0]])
    named = {name: [sorted(np.flatnonzero(row)) for row in mask] for name, mask in script.readings(task, told, None)}
    assert named == {
        script.ANY: [[3], [0, 1, 2]],
        script.HALF: [[3], [0, 1, 2]],
        script.TOP: [[3], [0, 1]],
        script.FIRST: [[3], [1]],
    }
