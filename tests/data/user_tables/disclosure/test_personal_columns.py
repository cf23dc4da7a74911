"""Columns that identify a person, or show that a person has several rows, get a warning."""

import pytest
from support.inputs.table_formats import warnings

from p2p_labeldp.data.user_tables import Choices
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.data.user_tables.table import look_at


def warned(**columns):
    whole = {"age": lambda i: 30 + i * i % 61, "state": lambda i: "ill" if i % 3 else "well", **columns}
    cells = [[str(cell(i)) for i in range(60)] for cell in whole.values()]
    rows = Rows(names=list(whole), columns=cells, separator=",", notes=[])
    return warnings(look_at(rows, label="state", choices=Choices()))


@pytest.mark.parametrize(
    "name",
    ["record_id", "id", "USUBJID", "PTID", "subject", "Participant code", "userid", "Fallnummer"],
)
def test_every_id_of_a_person_that_repeats_is_named(name):
    found = warned(**{name: lambda i: f"P{i // 3}", "patient_id": lambda i: i // 4})
    assert {name, "3"} in found
    assert {"patient_id", "4"} in found


@pytest.mark.parametrize(
    ("name", "values"),
    [("site_id", 20), ("famID", 20), ("SCH_ID", 20), ("case", 2), ("lymph_nodes_num", 20), ("lipid", 20)],
)
def test_groups_and_measurements_may_repeat(name, values):
    assert warned(**{name: lambda i: i % values}) == []


@pytest.mark.parametrize("name", ["LocationLatitude", "lon", "home_lat", "Long", "GPS", "x_coord"])
def test_coordinates_may_identify_a_person(name):
    assert warned(**{name: lambda i: 48 + (i / 97) ** 0.5}) == [{name}]


@pytest.mark.parametrize("name", ["platelets", "long_covid", "longitudinal strain", "colon", "coordination"])
def test_names_that_resemble_coordinates_get_no_warning(name):
    assert warned(**{name: lambda i: 48 + (i / 97) ** 0.5}) == []


@pytest.mark.parametrize("name", ["drug_name", "tournament", "phone_type", "birth_control", "last_name", "zip"])
def test_a_few_answers_that_many_share_identify_nobody(name):
    assert warned(**{name: lambda i: "abc"[i // 7 % 3]}) == []


@pytest.mark.parametrize(("name", "is_asked"), [("PAT_LAST_NAME", True), ("Name", True), ("drug_name", False)])
def test_a_name_adds_a_question_where_the_values_allow_it(name, is_asked):
    assert warned(**{name: lambda i: "abcdefghijklm"[i % 13]}) == [{name}] * is_asked


def test_an_address_that_repeats_is_a_person_under_any_name():
    assert {"q7", "3"} in warned(q7=lambda i: f"p{i // 3}@example.org")
