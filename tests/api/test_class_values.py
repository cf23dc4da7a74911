"""The values of classes equal those of the user's labels."""

import io

import numpy as np
import pytest

from p2p_labeldp.api import class_values


@pytest.mark.parametrize("column", ["1 0", "-1 +1", "01 02", "0.5 2", "1e3 .5", "TRUE false", "1 many", "1_0 2", "T F"])
def test_names_become_what_pandas_reads(column):
    pd = pytest.importorskip("pandas")
    read = pd.read_csv(io.StringIO(column.replace(" ", "\n")), header=None)[0]
    assert repr(class_values.as_pandas_reads(column.split()).tolist()) == repr(read.tolist())


def test_two_names_of_one_number_stay_two_classes():
    assert class_values.as_pandas_reads(["1", "01"]).tolist() == ["1", "01"]


def test_a_class_gets_its_usual_spelling_and_an_absent_one_its_whole_name():
    names = ["no", "never", "yes"]
    assert class_values.as_given(names, ["yes", "no", "yes", "YES"], names).tolist() == names


def test_the_accuracy_can_be_weighted():
    assert class_values.accuracy(["0", "1"], np.array([0, 0]), [0.0, 1.0], [3, 1]) == 0.75


def test_truth_values_equal_the_classes_0_and_1():
    assert class_values.accuracy(["0", "1"], np.array([0, 1]), [False, True], None) == 1.0
