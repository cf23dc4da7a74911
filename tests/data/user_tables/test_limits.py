"""Each limit of a table is checked before the step that would take the time or the memory."""

import zipfile

import pytest
from support.inputs.table_formats import named, saved

from p2p_labeldp.data import user_tables
from p2p_labeldp.data.user_tables.columns import number_formats
from p2p_labeldp.data.user_tables.files import csv_reader, hidden_cells, records, statistics_files, workbooks
from p2p_labeldp.errors import ConfigurationError

COLUMNS = {"age": [30 + i * 7 % 41 for i in range(40)], "ward": list("abcd") * 10, "state": ["ill", "well"] * 20}


def refused(read, *arguments, **options):
    with pytest.raises(ConfigurationError) as caught:
        read(*arguments, **options)
    return named(caught.value)


@pytest.mark.parametrize(
    ("kind", "module", "step"),
    [
        ("csv", csv_reader, "table_of"),
        ("xlsx", workbooks, "_sheet"),
        ("ods", workbooks, "_sheet"),
        ("sav", statistics_files, "Encoder"),
    ],
)
def test_too_many_rows_are_refused_before_their_cells_are_read(tmp_path, monkeypatch, kind, module, step):
    path = saved(tmp_path / f"t.{kind}", COLUMNS)
    monkeypatch.setattr(records, "MAX_ROWS", 39)
    monkeypatch.delattr(module, step)
    assert refused(user_tables.read, path) == {"40", "3", "39"}


def test_rows_that_cannot_be_counted_beforehand_are_counted_while_they_are_read(monkeypatch):
    monkeypatch.setattr(records, "MAX_ROWS", 39)
    assert refused(csv_reader.parse, b"age,state\r" + b"61,ill\r" * 40) == {"40", "2", "39"}


def test_too_many_features_are_refused_for_training_and_for_new_rows(tmp_path, monkeypatch):
    path = saved(tmp_path / "t.csv", COLUMNS)
    reading = user_tables.load(path, label="state").reading
    monkeypatch.setattr(records, "MAX_FEATURES", 4)
    assert {"4", "40", "--leave-out"} <= refused(user_tables.load, path, label="state")
    assert refused(reading.apply, user_tables.read(path)) == {"4", "40"}


def test_a_long_text_is_not_parsed_as_a_number():
    longest = "0." + "1" * (number_formats._LONGEST - 2)
    assert number_formats.number(longest, ".") is not None
    assert number_formats.number(longest + "1", ".") is None


def test_entities_of_xml_are_not_expanded(tmp_path):
    with zipfile.ZipFile(tmp_path / "t.ods", "w") as archive:
        archive.writestr("content.xml", '<!DOCTYPE table [<!ENTITY name "Data">]><table name="&name;"/>')
    with zipfile.ZipFile(tmp_path / "t.ods") as archive, pytest.raises(hidden_cells.FAULTY):
        hidden_cells.parse_xml(archive, "content.xml", ("table",), lambda *_: None)
