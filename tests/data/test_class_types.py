"""The values of classes are those of the user's labels, as far as JSON can hold them."""

import enum
import io
from datetime import date

import numpy as np
import pandas as pd
import pytest

from p2p_labeldp.data import class_types
from p2p_labeldp.data.user_tables import TableReading


@pytest.mark.parametrize("column", ["1 0", "-1 +1", "01 02", "0.5 2", "1e3 .5", "TRUE false", "1 many", "1_0 2", "T F"])
def test_names_become_what_pandas_reads(column):
    read = pd.read_csv(io.StringIO(column.replace(" ", "\n")), header=None)[0]
    assert repr(list(class_types.as_pandas_reads(column.split()))) == repr(read.tolist())


@pytest.mark.parametrize("names", [("1", "01"), ("1", "1e999")])
def test_names_of_equal_or_infinite_numbers_stay_texts(names):
    assert class_types.as_pandas_reads(names) == names


@pytest.mark.parametrize("values", [["10", "2"], [10, 2], [1.0, 0.5], [True, False], [2**70, 1]], ids=repr)
def test_the_values_of_numpy_become_those_of_python(values):
    reading = TableReading(label="y", classes=("a", "b"), columns=())
    assert repr(reading.with_values(np.array(values)).class_values) == repr(tuple(values))


@pytest.mark.parametrize(
    "values",
    [[date(2020, 1, 1), date(2020, 1, 2)], [None, "a"], [(1, 2), (3, 4)], [1, True], list(enum.Enum("Kind", "a b"))],
    ids=["dates", "none", "tuples", "equal", "enumeration"],
)
def test_other_values_give_way_to_their_names(values):
    assert class_types.storable(values, ("a", "b")) == ("a", "b")
