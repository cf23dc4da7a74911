"""The notes of ``look`` hold for the command that it suggests, and that command loses no values."""

from itertools import product

import pytest

from p2p_labeldp.data import user_tables
from p2p_labeldp.data.user_tables import Choices, ready_command


def preview(tmp_path, header, rows):
    lines = [f"{first},{second},{'ab'[i % 2]}" for i, (first, second) in enumerate(rows)]
    (tmp_path / "t.csv").write_text("\n".join([f"{header},kind", *lines]))
    look, choices = ready_command.previewed(user_tables.look(tmp_path / "t.csv", label="kind"), Choices())
    return [finding.text for finding in look.findings], choices


@pytest.mark.parametrize("copies", [0, 6])
def test_equal_rows_are_counted_with_the_suggested_answers(tmp_path, copies):
    rows = [(i**3 / 8, [2, 3, 4, "5more"][i % 4]) for i in range(20)]
    rows.append((rows[-1][0], 2))  # only the column with the question tells it from the last one
    notes, _ = preview(tmp_path, "price,doors", rows + rows[:copies])
    assert [int(note.split()[0]) for note in notes if "earlier row" in note] == ([copies] if copies else [])


@pytest.mark.parametrize("text", ["5more", "more", "5-7", "several", "refused"])
def test_an_amount_is_not_read_as_missing(tmp_path, text):
    _, choices = preview(tmp_path, "make,doors", product("pqrst", [2, 3, 4, text]))
    assert choices.read == ("doors:refused=" if text == "refused" else "doors:category",)


@pytest.mark.parametrize(
    ("values", "warned"),
    [(["Yes", "No"], False), ([0, 1], False), ([55501, 55577], False), ([55501, 55577, 55590], True)],
)
def test_having_a_telephone_identifies_nobody(tmp_path, values, warned):
    notes, _ = preview(tmp_path, "make,PhoneService", product("pqrstu", values))
    assert any("may identify" in note for note in notes) == warned


@pytest.mark.parametrize(
    ("name", "largest", "asked"),
    [
        *((name, 90, False) for name in ("phone_calls", "number_vmail_messages", "years at address", "age_at_birth")),
        *((name, 1990, False) for name in ("birthyear", "Year of birth", "birth_y")),
        *((name, 19_901_231, True) for name in ("phone", "birth_date", "DateOfBirth", "SSN")),
        *((name, 31, False) for name in ("dayOfBirth", "latitude")),
        ("latitude", 31.25, True),
    ],
)
def test_a_count_or_a_year_of_birth_identifies_nobody(tmp_path, name, largest, asked):
    notes, _ = preview(tmp_path, f"make,{name}", product("pqrstu", [largest, largest - 3, largest - 7]))
    assert any("may identify" in note for note in notes) == asked
