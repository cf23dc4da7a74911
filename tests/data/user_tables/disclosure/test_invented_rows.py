"""Rows between two other rows of their class are refused, and real rows are not. All seeds are fixed."""

import numpy as np
import pandas as pd
import pytest
from sklearn import datasets
from sklearn.preprocessing import StandardScaler
from sklearn.utils import shuffle
from support.inputs.dangerous_tables import oversampled

from p2p_labeldp import federate, release_labels, simulate
from p2p_labeldp.data.user_tables.disclosure import invented_rows, public_column
from p2p_labeldp.errors import PrivacyError

pytestmark = [pytest.mark.medium, pytest.mark.filterwarnings("ignore::UserWarning")]

RANDOM = np.random.default_rng(0)
ROWS = 400
LABELS = 1 * (RANDOM.random(ROWS) < 0.2)
PEOPLE = np.column_stack(
    [
        RANDOM.integers(20, 80, ROWS),
        RANDOM.normal(75, 12, ROWS).round(1),
        RANDOM.gamma(2, 3, ROWS).round(2),
        RANDOM.lognormal(9, 0.5, ROWS).round(),
    ]
)
X, Y = oversampled(PEOPLE, LABELS, 1, 240)
INVENTED = "many rows lie between two other rows of their class"


def are_invented(features, labels):
    return invented_rows.are_among(public_column.of_array(features, ["x"] * features.shape[1]), labels)


@pytest.mark.parametrize(
    "features",
    [
        X,
        X[:, 1:3],
        X.round(4),
        StandardScaler().fit_transform(X.astype(np.float32)),
        np.where([True, False, False, True], np.trunc(X), X),
        np.where(np.random.default_rng(1).random(X.shape) < 0.05, np.nan, X),
        np.column_stack([X, X * 2.2]),
    ],
    ids=["exact", "two columns", "rounded", "scaled", "whole numbers cut off", "gaps", "twins"],
)
def test_invented_rows_are_found_as_people_save_them(features):
    assert are_invented(features, Y)


def test_a_few_invented_rows_are_found_and_so_are_those_of_every_class():
    assert are_invented(*oversampled(PEOPLE, LABELS, 1, 16))
    assert are_invented(*oversampled(X, Y, 0, 200))


def test_they_are_found_in_a_large_table():
    features, labels = datasets.make_classification(20_000, n_features=6, weights=[0.9], random_state=0)
    assert not are_invented(features, labels)
    assert are_invented(*oversampled(features, labels, 1, 16_000))


@pytest.mark.parametrize(
    "features",
    [
        PEOPLE,
        RANDOM.integers(0, 1000, (ROWS, 2)),
        np.indices((20, 20)).reshape(2, -1).T,
        np.outer(RANDOM.random(ROWS), [1, 2, -3]),
        np.column_stack([(amount := RANDOM.random(ROWS)), amount * RANDOM.choice([1, 2, 5], ROWS)]),
        np.column_stack([(days := np.arange(ROWS) / 7), np.sin(days / 9).round(4)]),
    ],
    ids=["people", "a fine grid", "a full design", "one line", "three tariffs", "a smooth series"],
)
def test_rows_that_lie_on_lines_for_other_reasons_pass(features):
    assert not are_invented(features, LABELS)


def test_the_refusal_of_appended_rows_does_not_advise_a_shuffle():
    features, labels = oversampled(PEOPLE, LABELS, 1, 240)
    with pytest.raises(PrivacyError, match=INVENTED) as caught:
        release_labels(features, labels)
    assert "shuffle" not in str(caught.value)


@pytest.mark.parametrize("keep", [[], ["several rows"], ["different people"], ["x*"]])
def test_no_answer_releases_them(keep):
    features, labels = shuffle(X, Y, random_state=0)
    with pytest.raises(PrivacyError, match=INVENTED):
        release_labels(features, labels, keep=keep, peers=range(len(labels)))
    with pytest.raises(PrivacyError, match=INVENTED):
        simulate(pd.DataFrame(features).add_prefix("x"), labels, settings={"data.keep": keep})


def test_private_updates_refuse_them_too():
    with pytest.raises(PrivacyError, match=INVENTED):
        federate(X=X, y=Y, public=(PEOPLE + 1, LABELS))
