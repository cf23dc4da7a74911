"""``measure`` returns a row for each cluster size."""

import pytest

import p2p_labeldp


@pytest.mark.slow
@pytest.mark.usefixtures("two_accuracy_runs")
def test_measuring_returns_guarantees_and_lower_bounds():
    few = {"data.peers": 160}
    found = p2p_labeldp.measure(data="digits", sizes=(8, 16), flip_probability=0.1, trials=2000, steps=0, settings=few)
    assert [row.cluster_size for row in found.rows] == [8, 16]
    assert all(row.epsilon_lower <= row.epsilon < row.local_epsilon for row in found.rows)
