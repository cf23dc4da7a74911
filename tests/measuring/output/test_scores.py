"""The leading score leads the table and the figures of a measurement, at the size that its clusters had."""

import numpy as np
import pytest

from p2p_labeldp import measure
from p2p_labeldp.measuring.output import figures

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("two_accuracy_runs")]

X = np.random.default_rng(0).normal(size=(400, 2))


@pytest.mark.parametrize(
    ("data", "panels"),
    [
        ((X, X[:, 0] > 1.4), ["AUC"]),
        ((X, X[:, 0] > 0), ["AUC", "accuracy"]),
        ((X, np.digitize(X[:, 0], [-0.5, 0.5])), ["accuracy"]),
        (("breast-cancer",), ["accuracy", "AUC"]),
    ],
    ids=["a rare class", "two classes", "three classes", "built in"],
)
def test_the_leading_score_comes_first_and_has_the_real_size(data, panels):
    found = measure(*data, sizes=[120], flip=0.1, trials=100, steps=0)
    (row,) = found.rows
    real_size = int(row.accuracy_cluster_size)
    assert real_size > 140
    headings, cells, *_ = (line.split() for line in str(found).splitlines())
    assert headings[-3:] == [panels[0], "at", "size"]
    assert cells[-2:] == [f"{getattr(row, panels[0].lower()):.3f}", str(real_size)]
    for figure, names in (found.figure(), panels), (figures.overview(found.rows), panels[:1]):
        assert [axis.get_ylabel() for axis in figure.axes[1:]] == [f"held-out {name}" for name in names]
        assert list(figure.axes[1].get_xticks()) == [real_size]
