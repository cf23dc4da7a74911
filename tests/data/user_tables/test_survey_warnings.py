"""Equal rows, and columns with the classes, get a warning only if chance does not explain them."""

import numpy as np
import pytest

from p2p_labeldp.data.user_tables.columns.column_readings import CategoryColumn
from p2p_labeldp.data.user_tables.disclosure import copied_rows, label_like_columns
from p2p_labeldp.data.user_tables.disclosure.public_column import row_hashes


def repeated_rows(columns):
    columns = list(columns)
    return copied_rows.count_unexplained(columns, row_hashes(columns))


def survey(people):
    """Returns a yes/no answer, four categories, an age and a weight for each person."""
    rng = np.random.default_rng(0)
    faculty = np.eye(4)[rng.integers(4, size=people)]
    return np.column_stack([rng.random(people) < 0.3, faculty, rng.integers(18, 70, people), rng.normal(70, 9, people)])


@pytest.mark.parametrize("people", [30, 200, 1500])
@pytest.mark.parametrize("questions", [slice(1), slice(5), slice(6), slice(5, 6)])
def test_few_combinations_explain_equal_rows(people, questions):
    """The limit is over three deviations above the mean, so another seed would fail with a probability below 2 %."""
    assert not repeated_rows(survey(people)[:, questions].T)


@pytest.mark.parametrize(("people", "width", "copies"), [(1500, 7, 2), (100, 6, 100)])
def test_people_who_were_entered_twice_are_found_in_any_order(people, width, copies):
    rows = survey(people)[:, :width]
    rows = np.vstack([rows, rows[:copies]])
    count = repeated_rows(rows.T)
    assert count >= copies
    assert repeated_rows(iter(rows[::-1].T)) == count


def test_missing_and_infinite_values_are_answers_like_others():
    assert not repeated_rows([np.array([np.nan, np.nan, np.inf, 1, 2, 2])])


@pytest.mark.parametrize(
    ("names", "classes", "label", "found"),
    [
        ("alone smokes", "Yes No", "cheated", ""),
        ("alone smokes", "yes no maybe", "cheated", ""),
        ("q1 q2 q3", "agree disagree", "cheated", ""),
        ("has_cheated smokes", "yes no", "cheated", "has_cheated"),
        ("cheated smokes", "yes no", "Have you cheated?", "cheated"),
        ("Target smokes", "yes no", "cheated", "Target"),
        ("alone ill", "yes no", "label", "ill"),
        ("biopsy scan", "benign malignant", "diagnosis", "biopsy scan"),
    ],
)
def test_common_answers_need_a_second_sign_of_the_label(names, classes, label, found):
    columns = [CategoryColumn(name=name, categories=tuple(classes.lower().split())) for name in names.split()]
    assert label_like_columns.find(columns, classes.split(), label) == found.split()
