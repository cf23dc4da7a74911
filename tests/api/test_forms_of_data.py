"""``simulate`` takes tables of Arrow, and keeps long codes of classes apart."""

import numpy as np
import pyarrow as pa

from p2p_labeldp import simulate

RANDOM = np.random.default_rng(0)
Y = RANDOM.integers(2, size=200)
X = RANDOM.normal(size=(200, 2)) + 2 * Y[:, None]


def test_a_table_of_arrow_gives_what_its_frame_gives():
    table = pa.table({"age": X[:, 0], "dose": X[:, 1], "ill": Y})
    features = table.drop_columns("ill")
    expected = simulate(features.to_pandas(), Y, seed=0).predict(features.to_pandas())
    for run in (simulate(table, label="ill", seed=0), simulate(features, table["ill"], seed=0)):
        assert np.array_equal(run.predict(features), expected)
        assert np.array_equal(run.as_classifier().predict(features), expected)


def test_classes_that_differ_only_in_their_last_of_many_digits_stay_apart():
    codes = Y + 10**17
    short, long = simulate(X, Y, seed=0), simulate(X, codes, seed=0)
    assert np.array_equal(long.predict(X), short.predict(X) + 10**17)
    assert long.score(X, codes) == short.score(X, Y)
