"""A table without labels can have one column, and a few rows that list each answer once."""

import pytest

from p2p_labeldp.data.user_tables import Choices
from p2p_labeldp.data.user_tables.files.csv_reader import parse
from p2p_labeldp.data.user_tables.table import look_at
from p2p_labeldp.errors import ConfigurationError


@pytest.mark.parametrize(
    "text",
    [
        "age\n18\n30\n22",
        "How old are you?\n18\n30",
        "On average, how many hours?\n1\n30",
        "Study year\nFirst year\nSecond year\nThird year",
        "Study year\nYear 1\nYear 2",
        "Faculty\nComputer Science\nFine Arts\nCivil Engineering",
        "Your faculty\nComputer Science\nFine Arts\nLaw",
        "Which faculty?\nComputer Science\nFine Arts",
        "Height\n150 cm\n200 cm",
        "Height\n1,55\n1,95",
    ],
)
def test_one_column_is_read_whole_by_the_learner_and_for_its_model(text):
    name, *cells = text.splitlines()
    for known in (None, [name]):
        rows = parse(text.encode(), label=known)
        assert rows.names == [name]
        assert list(rows.columns[0].texts) == cells


@pytest.mark.parametrize("text", ["sex ward\nf a\nm b", '"sex" "ward"\n"f" "a b"\n"m" "c"'])
def test_columns_between_spaces_are_still_divided_and_a_note_says_so(text):
    rows = parse(text.encode())
    assert rows.names[-2:] == ["sex", "ward"]
    assert "divided at their spaces; with --separator ," in rows.notes[0]


def test_a_table_with_a_label_needs_two_columns():
    with pytest.raises(ConfigurationError, match="two columns or more"):
        parse(b"ill\nno\nyes", label="ill")


@pytest.mark.parametrize(
    ("name", "kind"),
    [
        *((name, "number") for name in ("year", "Number of children", "How sure are you?")),
        *((name, "left out") for name in ("ID", "No.", "#", "Participant")),
    ],
)
def test_a_few_consecutive_numbers_are_an_identifier_only_by_their_name(name, kind):
    rows = parse(f"{name},ward\n1,a\n2,b\n3,a\n4,b".encode())
    assert look_at(rows, label=None, choices=Choices()).columns[0].kind == kind
