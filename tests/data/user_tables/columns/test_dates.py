"""New rows may write the dates of the training table in another format."""

import pytest

from p2p_labeldp.data.user_tables import TableReading, protected_rows
from p2p_labeldp.data.user_tables.columns.column_readings import CategoryColumn
from p2p_labeldp.data.user_tables.rows import Rows

ISO = ("2025-01-14", "2025-03-04", "2025-04-03")


def table(texts, known=ISO):
    reading = TableReading(label="y", classes=("a", "b"), columns=(CategoryColumn(name="day", categories=known),))
    return Rows(names=["day"], columns=[list(texts)], separator=",", notes=[]), reading


def read(texts, known=ISO):
    rows, reading = table(texts, known)
    return reading.apply(rows)


@pytest.mark.parametrize(
    "texts",
    [
        ("14.01.2025", "04.03.2025", "03.04.2025"),
        ("14.1.25", "4.3.25", "3.4.25"),
        ("1/14/2025", "3/4/2025", "4/3/2025"),
        ("14/01/2025", "04/03/2025", "03/04/2025"),
        ("14-Jan-25", "4. März 2025", "April 3, 2025"),
        ("2025-01-14 00:00:00", "2025/03/04", "2025-04-03T00:00"),
        ("45671", "45720", "45750"),
    ],
)
def test_the_same_dates_are_known_again(texts):
    found = read(texts)
    assert found.features.argmax(axis=1).tolist() == [0, 1, 2]
    assert [one.kind for one in found.findings] == ["dates"]
    if not texts[0].isdecimal():  # a column of such numbers is no column of categories
        assert read(ISO, known=texts).features.argmax(axis=1).tolist() == [0, 1, 2]


def test_the_order_of_day_and_month_is_not_guessed():
    found = read(["03/04/2025"])
    assert not len(found.kept)
    assert "order of day and month" in found.problems[0]


@pytest.mark.parametrize("text", ["15.01.2025", "14.01.1925", "14.01.2025 08:30", "31.02.2025", "0.0.0", "1.2.3"])
def test_another_date_stays_unknown(text):
    assert "was not in the training table" in read([text]).problems[0]


def test_a_protected_date_does_not_depend_on_another_row():
    features = protected_rows.features_of(*table(["1/14/2025", "3/4/2025"]))
    assert features.tolist() == [[1, 0, 0], [0, 0, 0]]
