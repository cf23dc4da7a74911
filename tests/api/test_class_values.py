"""The values of classes equal those of the user's labels."""

import numpy as np

from p2p_labeldp.api import class_values


def test_a_class_gets_its_usual_spelling_and_an_absent_one_its_whole_name():
    names = ["no", "never", "yes"]
    assert class_values.as_given(names, ["yes", "no", "yes", "YES"], names).tolist() == names


def test_the_accuracy_can_be_weighted():
    assert class_values.accuracy(["0", "1"], np.array([0, 0]), [0.0, 1.0], [3, 1]) == 0.75


def test_truth_values_equal_the_classes_0_and_1():
    assert class_values.accuracy(["0", "1"], np.array([0, 1]), [False, True], None) == 1.0
