"""Two tables that differ in one label are never released with different classes."""

import itertools
from collections import Counter

import numpy as np
import pytest

from p2p_labeldp import release_labels, simulate
from p2p_labeldp.api import class_values
from p2p_labeldp.data.class_lists import names_in
from p2p_labeldp.data.user_tables.columns import label_column
from p2p_labeldp.errors import PrivacyError

X = np.random.default_rng(0).normal(size=(120, 2))


def examined(counts, classes=None):
    return label_column.examine(list(Counter(counts).elements()), name="y", classes=classes)


def released_classes(counts, classes=None):
    """Returns the classes of a private release, or None if it stops."""
    labels = examined(counts, classes)
    return None if any(one.open or one.stops_release for one in labels.findings) else labels.space.classes


def shuffled(counts):
    labels = [label for label, rows in counts for _ in range(rows)]
    return [labels[row] for row in np.random.default_rng(1).permutation(len(labels))]


@pytest.mark.parametrize(
    ("counts", "further"),
    [
        *(({"well": 40, "ill": 20, "Ill": rows}, ["ILL", "gout", "(other)"]) for rows in range(16, 25)),
        *(({"well": 40, "ill": 20, "(other)": rows}, []) for rows in (1, 4, 5)),
        ({"2": 30, "10": 30}, ["2..", "2.0", "02", "two"]),
    ],
)
def test_no_single_label_changes_the_classes(counts, further):
    own = released_classes(counts)
    for old, new in itertools.product(counts, [*counts, *further]):
        other = released_classes(Counter(counts) - Counter([old]) + Counter([new]))
        assert own is None or other is None or own == other, (old, new)


@pytest.mark.parametrize(
    ("counts", "classes"),
    [
        ({"well": 40, "ill": 20, "Ill": 17}, ("ill", "well")),
        ({"well": 40, "ill": 5, "ILL": 1}, ("ill", "well")),
        ({"0": 40, "1": 20, "1.0": 20}, ("0", "1")),
    ],
)
def test_a_clear_name_needs_no_option(counts, classes):
    assert released_classes(counts) == classes


@pytest.mark.parametrize(("more", "classes"), [({}, ("ill", "well")), ({"gout": 2}, ("ill", "well", "(other)"))])
@pytest.mark.parametrize("rows", [18, 20, 22])
def test_one_answer_settles_it_whichever_spelling_leads(rows, more, classes):
    counts = {"well": 40, "ill": 20, "Ill": rows, **more}
    [(option, value)] = {one.answer for one in examined(counts).findings if one.stops_release}
    assert (option, released_classes(counts, names_in(value))) == ("--classes", classes)


@pytest.mark.parametrize(
    ("function", "counts", "classes"),
    [
        (simulate, [("well", 60), ("ill", 30), ("Ill", 30)], ["ill", "well"]),
        (simulate, [("0", 60), ("1", 30), ("01", 30)], ["0", "1"]),
        (simulate, [(0, 60), (1, 59), (1.0, 1)], [0, 1]),
        (release_labels, [(0, 60), (1, 59), (1.0, 1)], [0, 1]),
    ],
)
def test_python_asks_for_the_classes(function, counts, classes):
    y, options = shuffled(counts), {"engine": "population"} if function is simulate else {}
    with pytest.raises(PrivacyError, match=r"single label.*classes="):
        function(X, y, clusters=1, **options)
    result = function(X, y, clusters=1, classes=classes, **options)
    assert (result.classes_ if function is simulate else result.classes).tolist() == classes


@pytest.mark.parametrize(
    ("classes", "y", "other_y"),
    [
        (["ill", "well"], ["Ill", "Ill", "ill", "well"], ["Ill", "ill", "ill", "well"]),
        (["0", "1", "2"], [0, 1, 1], [0, 1, 2]),
        (["a", "b", "(other)"], ["a", "b", "b"], ["a", "b", "a very long name"]),
    ],
)
def test_no_label_changes_the_values_of_given_classes(classes, y, other_y):
    one, other = (class_values.as_given(classes, labels, classes) for labels in (y, other_y))
    assert (one.tolist(), one.dtype) == (other.tolist(), other.dtype)
