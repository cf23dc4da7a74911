"""A peer needs the texts that ``--read`` replaces, so their owner is told of each before a round opens."""

import json
from pathlib import Path

import pytest

from p2p_labeldp.cli.app import main
from p2p_labeldp.data import user_tables
from p2p_labeldp.data.user_tables import Choices, column_description, protected_rows
from p2p_labeldp.data.user_tables.disclosure import published_cells

RARE = "The only practice"
OPTIONS = ["--keep", "clinic", "--read", f"clinic:{RARE}="]


@pytest.fixture(autouse=True)
def _table(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    boxes = ["bus", "car", "bus;car", "car;bus"]
    ways = [f"{boxes[i % 4]};{f'own words {i}' if i < 30 else 'tram'}" for i in range(600)]
    rows = [f"{20 + i * 7 % 41},Clinic {chr(65 + i % 25)},ward {i % 3},{ways[i]},{i // 5 % 2}" for i in range(600)]
    rows.append(f"ask the nurse,{RARE},secret ward,bus;my aunt,1")
    Path("t.csv").write_text("age,clinic,ward,way,ill\n" + "\n".join(rows))


def said_and_published(*read):
    choices = Choices(keep=("clinic", "way"), read=("age:ask the nurse=", *read))
    table = user_tables.load("t.csv", label="ill", choices=choices)
    columns = table.reading.columns
    warnings = " ".join(published_cells.about_rare_texts(columns))
    notes = " ".join(published_cells.notes(columns, table.features))
    return warnings, notes, column_description.encode(columns).decode()


@pytest.mark.parametrize(
    ("column", "text", "meant"),
    [("clinic", RARE, ""), ("clinic", RARE, "Clinic A"), ("way", "bus;my aunt", "bus"), ("way", "bus;my aunt", "")],
)
def test_a_rare_text_that_is_published_gets_a_warning(column, text, meant):
    warnings, _, published = said_and_published(f"{column}:{text}={meant}")
    assert text in published
    assert f"{text!r} of {column!r}" in warnings


def test_the_replaced_texts_of_other_columns_get_a_note():
    warnings, notes, _ = said_and_published("ward:secret ward=ward 1")
    assert "'ask the nurse' of 'age', and 'secret ward' of 'ward'" in notes
    assert not warnings


@pytest.mark.parametrize("read", [f"clinic:{RARE}=Another one", "clinic:Clinic A=Clinic B"])
def test_no_rare_text_is_named_unless_it_is_published(read):
    warnings, _, published = said_and_published(read)
    assert RARE not in warnings + published


def test_private_updates_publish_no_replacement_of_one_rare_text_by_another():
    choices = Choices(keep=("clinic",), read=("age:ask the nurse=", "clinic:Not held out=Another one"))
    table = protected_rows.examined(user_tables.read("t.csv"), label="ill", choices=choices)
    assert b"Another" not in column_description.encode(table.reading.columns)


@pytest.mark.medium
def test_look_names_the_text_on_the_screen_but_not_on_its_page(capsys):
    assert main(["look", "t.csv", "--label", "ill", *OPTIONS, "--leave-out", "age", "--json", "--page", "p.html"]) == 0
    findings = json.loads(capsys.readouterr().out)["findings"]
    assert [RARE in finding["text"] for finding in findings if finding["kind"] == "replaced texts"] == [True]
    assert "peers get" not in Path("p.html").read_text()


@pytest.mark.slow
def test_deploy_names_the_text(capsys):
    assert main(["deploy", "compose", "t.csv", "--label", "ill", *OPTIONS, "--leave-out", "age", "--out", "d"]) == 0
    assert f"the peers get {RARE!r} of 'clinic'" in " ".join(capsys.readouterr().err.split())
