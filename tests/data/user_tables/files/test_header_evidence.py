"""A person's row is not taken for the header, and unusual headers are still read."""

import random

import numpy as np
import pytest
from support.inputs.plain_workbook import workbook

from p2p_labeldp.data import user_tables
from p2p_labeldp.data.user_tables import Choices, divided_rows
from p2p_labeldp.errors import ConfigurationError

VALUES = {
    "code": [f"KX-{i}" for i in range(10_000, 20_000)],
    "person": [first + second + third for first in "BDFGHKLMNPRST" for second in "aeiou" for third in "bdfgklmnprst"],
    "age": range(20, 90),
    "weight": [i / 10 for i in range(500, 900)],
    "score": range(1, 6),
    "ward": ["east", "west"],
    "ill": ["yes", "no"],
    "fever": ["yes", "no"],
    "died": [0, 1],
    "treated": [0, 1],
    "smoker": ["smoker", "non-smoker"],
    "married": ["married", "single"],
    "tea": ["tea", ""],
    "passed": ["passed", "failed"],
}
SLIPS = [  # the columns, the first row, and the value that is given as the label
    ("code,age,fever,ill", "KX-1,65,yes,yes", "yes"),
    ("code,age,ill", "KX-1,65,yes", "KX-1"),
    ("ward,ill", "east,yes", " YES "),
    ("ward,ill", "East,Yes.", "yes"),
    ("ward,fever,ill", "east,no,perhaps", "perhaps"),
    ("age,weight,ill", "65,70.5,perhaps", "perhaps"),
    ("age,weight,died", "65,70.5,1", "1"),
    ("person,treated,died", "Ann,0,1", "1"),
    ("age,weight,ill", "refused,70.5,yes", "yes"),
    ("age,weight,ill", ",,yes", "yes"),
    ("age,smoker", "65,non-smoker", "non-smoker"),
]
ODD_ROWS = [  # these differ from a header only because the true one is above them
    ("ward,ill", "east,perhaps", "perhaps"),
    ("treated,died,ill", "0,1,perhaps", "perhaps"),
    ("age,ill", "refused,yes", "yes"),
    ("age,weight,ill", ",,perhaps", "perhaps"),
]


def rows_of(columns, count=60):
    draw = random.Random(1)
    return [",".join(str(draw.choice(VALUES[name])) for name in columns.split(",")) for _ in range(count)]


@pytest.fixture(params=["text", "workbook"])
def write(request, tmp_path):
    def written(*lines):
        if request.param == "workbook":
            return workbook(tmp_path / "t.xlsx", {"Data": ([line.split(",") for line in lines], "A1")})
        (tmp_path / "t.csv").write_text("\n".join(lines))
        return tmp_path / "t.csv"

    return written


def read_privately(path, *, label):
    """Holds out the second half of the rows."""
    return divided_rows.read(
        path, label=label, choices=Choices(), share=0.5, words=lambda count: np.arange(count, 0, -1, dtype=np.uint64)
    )


def refusal(read, path, label):
    with pytest.raises(ConfigurationError) as caught:
        read(path, label=label)
    return str(caught.value)


@pytest.mark.medium
@pytest.mark.parametrize(("columns", "first", "value"), SLIPS + ODD_ROWS)
def test_a_value_as_the_label_is_refused_with_the_true_columns(write, columns, first, value):
    for titles in ([], ["Survey" + "," * columns.count(",")]):
        path = write(*titles, columns, first, *rows_of(columns))
        for read in (user_tables.look, read_privately):
            assert refusal(read, path, value).endswith("the columns are " + columns.replace(",", ", "))


@pytest.mark.parametrize(("columns", "first", "value"), SLIPS)
def test_a_table_without_a_header_is_refused(write, columns, first, value):
    path = write(first, *rows_of(columns))
    for read, label in ((user_tables.look, value), (user_tables.look, None), (read_privately, value)):
        assert "add a header line" in refusal(read, path, label)


@pytest.mark.parametrize("titles", [[], ["Result:,yes,,"]])
def test_the_error_names_the_columns_that_have_the_value(write, titles):
    path = write(*titles, "age,ward,fever,ill", *rows_of("age,ward,fever,ill"))
    assert "a value of 'fever' and 'ill'" in refusal(user_tables.look, path, "yes")


def test_equal_rows_of_a_sorted_table_are_no_repeated_header(write):
    path = write("ward,ill", *["east,yes"] * 5, *["west,no"] * 50)
    assert "a value of 'ill'" in refusal(user_tables.look, path, "yes")


def test_a_rare_class_is_found_below_the_first_rows(write):
    path = write("65,perhaps", *rows_of("age,ill", 250), "50,perhaps")
    assert "no header" in refusal(user_tables.look, path, "perhaps")


def test_the_error_of_private_updates_shows_no_protected_row(write):
    tops = (["65,yes", "31,no"], ["47,no", "52,yes"])
    assert len({refusal(read_privately, write("age,ill", *top, *rows_of("age,ill")), "yes") for top in tops}) == 1


def test_a_data_frame_that_has_a_row_as_its_names_is_refused(tmp_path):
    pandas = pytest.importorskip("pandas")
    (tmp_path / "t.csv").write_text("\n".join(["65,yes,yes", *rows_of("age,fever,ill")]))
    frame = pandas.read_csv(tmp_path / "t.csv")
    with pytest.raises(ConfigurationError, match="no header"):
        user_tables.from_arrays(frame.drop(columns="yes"), frame["yes"], label="yes")


@pytest.mark.medium
@pytest.mark.parametrize(
    ("header", "columns"),
    [
        ("2024,2025,smoker", "weight,weight,smoker"),
        ("name,2023,2024", "person,died,died"),
        ("0,1,2,ill", "died,died,died,ill"),
        ("0,1,2,married", "weight,weight,weight,married"),
        ("72,31,55,ill", "age,age,age,ill"),
        ("60.5,61.5,63.5,ill", "weight,weight,weight,ill"),
        ("age,smoker,married", "age,smoker,married"),
        ("ward,tea,smoker,married", "ward,tea,smoker,married"),
        ("ward,ill", "ward,ill"),
    ],
)
def test_an_unusual_header_is_read_also_below_a_title_and_if_it_is_repeated(write, header, columns):
    names = header.split(",")
    for titles in ([], ["Survey" + "," * header.count(",")]):
        path = write(*titles, header, *rows_of(columns), header, *rows_of(columns, 20))
        assert user_tables.look(path, label=names[-1]).rows.names == names
        assert read_privately(path, label=names[-1]).protected.names == names


NUMBERS_AS_NAMES = [
    ("code,86.3921,52.0299,75.9324,ill", "code,weight,weight,weight,ill"),
    ("86.3,52.1,75.9,60.4,ill", "weight,weight,weight,weight,ill"),
    ("86.3,52.1,75.9,died", "weight,weight,weight,died"),
    ("code,86.3,52.1,75.9,smoker", "code,weight,weight,weight,smoker"),
    ("code,86.3,52.1,ill", "code,weight,weight,ill"),
    ("1.1,1.2,ill", "score,score,ill"),
    ("age,1.8,1.9,1.10,1.11,2.1,ill", "age,score,score,score,score,score,ill"),
    ("age,0.5,1,2,0.5,1,2,ill", "age,score,score,score,score,score,score,ill"),
    ("72,31,55,ill", "age,age,age,ill"),
]


def written_names(rows):
    """Returns the names without the number that a repeated one gets."""
    return [name.removesuffix(" 2") for name in rows.names]


@pytest.mark.medium
@pytest.mark.parametrize(("header", "columns"), NUMBERS_AS_NAMES)
def test_numbers_in_any_order_are_names_beside_a_clear_name_also_below_a_full_title(write, header, columns):
    names = header.split(",")
    full_title = ",".join(f"Part {letter}" for letter in "ABCDEFGH"[: len(names)])
    for titles in ([], ["Survey" + "," * header.count(",")], [full_title]):
        path = write(*titles, header, *rows_of(columns))
        rows = user_tables.look(path, label=names[-1]).rows
        assert (written_names(rows), len(rows)) == (names, 60)
        assert written_names(read_privately(path, label=names[-1]).protected) == names


@pytest.mark.parametrize(("header", "columns"), NUMBERS_AS_NAMES)
def test_numbers_are_names_before_a_label_is_chosen(write, header, columns):
    for titles in ([], ["Survey" + "," * header.count(",")]):
        rows = user_tables.read(write(*titles, header, *rows_of(columns)))
        assert (written_names(rows), len(rows)) == (header.split(","), 60)


def test_a_table_of_features_alone_can_have_numbers_as_names(write):
    path = write("code,86.3,52.1,75.9", *rows_of("code,weight,weight,weight"))
    assert user_tables.read(path).names == ["code", "86.3", "52.1", "75.9"]


@pytest.mark.parametrize("value", ["1", "70.5"])
@pytest.mark.parametrize("header", [[], ["ward,before,during,after,died"]])
def test_a_rare_category_does_not_make_a_row_the_header_if_the_label_is_a_value(write, header, value):
    path = write(*header, "north,70.5,61.2,88.1,1", *rows_of("ward,weight,weight,weight,died"))
    for read in (user_tables.look, read_privately):
        assert ("the columns are ward" if header else "add a header line") in refusal(read, path, value)


def test_a_rare_class_below_other_rows_is_no_header(write):
    columns = "weight,weight,weight,ill"
    path = write("before,during,after,ill", *rows_of(columns, 3), "70.5,61.2,88.1,perhaps", *rows_of(columns))
    assert "a value of 'ill'" in refusal(user_tables.look, path, "perhaps")


@pytest.mark.medium
@pytest.mark.parametrize(
    ("header", "columns"),
    [
        ("code,86.3,52.1,75.9,passed", "code,weight,weight,weight,passed"),
        ("student,1,2,passed", "person,score,score,passed"),
        ("age,1,2,3,passed", "age,score,score,score,passed"),
        ("age,1.8,1.9,1.10,passed", "age,score,score,score,passed"),
        ("age,ward,86.3,52.1,75.9,passed", "age,ward,weight,weight,weight,passed"),
        ("1.1,1.2,2.1,passed", "score,score,score,passed"),
        ("1,2,3,passed", "weight,weight,weight,passed"),
        ("2023,2024,passed", "weight,weight,passed"),
    ],
)
def test_numbers_are_names_beside_a_label_that_is_named_like_its_class(write, header, columns):
    names = header.split(",")
    for titles in ([], [",".join(f"Part {letter}" for letter in "ABCDEFGH"[: len(names)])]):
        path = write(*titles, header, *rows_of(columns))
        rows = user_tables.look(path, label="passed").rows
        assert (rows.names, len(rows)) == (names, 60)
        assert read_privately(path, label="passed").protected.names == names


@pytest.mark.parametrize(
    "first",
    [
        "north,65,1,4,2,passed",
        "east,pending,1,4,2,passed",
        "east,pending,pending,4,2,passed",
        "north,refused,1,4,2,passed",
        "east,999,998,4,2,passed",
        "east,,1,2,3,passed",
    ],
)
def test_an_unusual_person_is_no_header_if_the_label_is_given_as_such_a_class(write, first):
    path = write("ward,age,a,b,c,result", first, *rows_of("ward,age,score,score,score,passed"))
    for read in (user_tables.look, read_privately):
        assert "the columns are ward" in refusal(read, path, "passed")
