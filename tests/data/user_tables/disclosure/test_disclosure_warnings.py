"""Columns that identify a person, or show that a person has several rows, get a warning."""

import pytest
from support.inputs.table_formats import warnings

from p2p_labeldp.data.user_tables import Choices
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.data.user_tables.table import look_at


def warned(**columns):
    whole = {"age": lambda i: 30 + i * 7 % 61, "state": lambda i: "ill" if i % 3 else "well", **columns}
    cells = [[str(cell(i)) for i in range(60)] for cell in whole.values()]
    rows = Rows(names=list(whole), columns=cells, separator=",", notes=[])
    return warnings(look_at(rows, label="state", choices=Choices()))


@pytest.mark.parametrize(
    "name",
    ["record_id", "id", "USUBJID", "PTID", "subject", "Participant code", "study_id", "eid", "child_id", "Email"],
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


@pytest.mark.parametrize("name", ["LocationLatitude", "lon", "home_lat", "Long", "GPS", "x_coord", "Längengrad"])
def test_coordinates_may_identify_a_person(name):
    assert warned(**{name: lambda i: 48 + i / 97}) == [{name}]


@pytest.mark.parametrize("name", ["platelets", "long_covid", "longitudinal strain", "colon", "coordination"])
def test_names_that_resemble_coordinates_get_no_warning(name):
    assert warned(**{name: lambda i: 48 + i / 97}) == []


@pytest.mark.parametrize("name", ["state_2020", "FinalState", "statecode", "isstate", "2state", "sub-state"])
def test_a_name_with_that_of_the_label_gets_a_warning(name):
    assert warned(**{name: lambda i: 48 + i / 97}) == [{name}]


@pytest.mark.parametrize("name", ["prostate", "real estate"])
def test_a_word_that_only_ends_like_a_short_label_gets_no_warning(name):
    assert warned(**{name: lambda i: 48 + i / 97}) == []
