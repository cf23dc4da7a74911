"""The tables of a first attempt get no question, however they were split. All seeds are fixed."""

import pytest
from sklearn import datasets
from sklearn.model_selection import train_test_split
from support.inputs.dangerous_tables import dangers_of

from p2p_labeldp.data.user_tables.disclosure import danger_wording

pytestmark = pytest.mark.slow


def is_asked(features, labels):
    return any(one.stops_release for one in danger_wording.about(dangers_of(features, labels), ()))


@pytest.mark.parametrize("name", ["iris", "wine", "breast_cancer", "digits"])
def test_a_hundred_splits_pass(name):
    X, y = getattr(datasets, f"load_{name}")(return_X_y=True)
    assert [seed for seed in range(100) if is_asked(*train_test_split(X, y, random_state=seed)[::2])] == []


def test_a_hundred_invented_problems_pass():
    assert [seed for seed in range(100) if is_asked(*datasets.make_classification(random_state=seed))] == []
