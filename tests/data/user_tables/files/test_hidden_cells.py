"""What a workbook hides is not published unless the user says so."""

import json
import shlex
import tracemalloc
import zipfile

import numpy as np
import pytest
from support.inputs.table_formats import noted, told
from support.inputs.workbooks import hiding

from p2p_labeldp.cli import main
from p2p_labeldp.data import user_tables
from p2p_labeldp.data.user_tables import Choices, UnsettledTable, divided_rows
from p2p_labeldp.data.user_tables.disclosure import release_questions
from p2p_labeldp.data.user_tables.files import hidden_cells
from p2p_labeldp.errors import ConfigurationError

ROWS = [
    ("age", "hiv", "state"),
    *((30 + i * 7 % 61 / 2, "+-"[i % 5 > 0] * 3, "ill" if i % 3 else "well") for i in range(60)),
]
AGES = [row[0] for row in ROWS[1:]]
KINDS = pytest.mark.parametrize("kind", ["xlsx", "xlsm", "ods"])
CORNERS = pytest.mark.parametrize("corner", [(0, 0), (3, 2)])


def loaded(path, **choices):
    return user_tables.load(path, label="state", choices=Choices(**choices))


@KINDS
@CORNERS
def test_a_hidden_column_is_a_feature_only_if_it_is_kept(tmp_path, kind, corner):
    path = hiding(tmp_path / f"t.{kind}", ROWS, columns=[1], corner=corner)
    table = loaded(path)
    assert table.names == ("age",)
    assert told(table, "left out", "hiv") == {"hiv", "--leave-out", "--keep"}
    assert loaded(path, keep=("hiv",)).names == ("age", "hiv=---")


@pytest.mark.medium
@KINDS
@CORNERS
def test_hidden_rows_are_a_question_with_two_answers(tmp_path, kind, corner):
    path = hiding(tmp_path / f"t.{kind}", ROWS, rows=[2, 3, 60], corner=corner)
    with pytest.raises(UnsettledTable) as caught:
        loaded(path)
    assert ("hidden", None, 3 + corner[0]) in noted(caught.value)
    assert {"3", "60", "--leave-out", "--keep"} <= told(caught.value, "hidden")
    visible = loaded(path, leave_out=("hidden rows",))
    assert visible.features[:, 0].tolist() == [AGES[0], *AGES[3:59]]
    assert ("hidden", None, 3 + corner[0]) in noted(visible)
    assert loaded(path, keep=("hidden rows",)).features[:, 0].tolist() == AGES
    assert len(user_tables.look(path, label="state").again(Choices(keep=("hidden rows",))).table) == 60


@pytest.mark.parametrize(("row", "column"), [('hidden="true"', "hidden = '1'"), ('ht="0"', 'width="0.0"')])
def test_other_ways_to_hide_are_found_across_the_blocks_of_a_stream(tmp_path, monkeypatch, row, column):
    monkeypatch.setattr(hidden_cells, "_BLOCK", 5)
    assert user_tables.read(hiding(tmp_path / "r.xlsx", ROWS, rows=[2], how=row)).hidden_rows == [1]
    assert user_tables.read(hiding(tmp_path / "c.xlsx", ROWS, columns=[1], how=column)).hidden_columns == ("hiv",)


@KINDS
def test_what_another_sheet_hides_does_not_count(tmp_path, kind):
    rows = user_tables.read(hiding(tmp_path / f"t.{kind}", ROWS))
    assert (list(rows.hidden_rows), rows.hidden_columns) == ([], ())
    assert not any("hidden" in note for note in rows.notes)


def test_a_workbook_that_hides_all_rows_is_refused(tmp_path):
    with pytest.raises(ConfigurationError, match=r"^data.csv: \D*--keep .hidden rows."):
        loaded(hiding(tmp_path / "t.xlsx", ROWS, rows=range(1, 61)))


def test_a_release_stops_if_hidden_cells_cannot_be_found(tmp_path):
    path = hiding(tmp_path / "t.xlsx", ROWS, rows=[2], how='hidden="1" hidden="1"')
    for choices in ({}, {"leave_out": ("hidden rows",)}):  # what cannot be found cannot be left out
        with pytest.raises(UnsettledTable, match=r"\.xlsx.*--keep .hidden rows."):
            release_questions.check_table(loaded(path, **choices), seed=None)
    divided = divided_rows.read(path, label="state", choices=Choices(), share=0.2, words=np.arange)
    assert (divided.held_out.may_hide_cells, divided.protected.may_hide_cells) == (True, True)
    kept = loaded(path, keep=("hidden rows",))
    assert [finding.stops_release for finding in kept.findings if finding.kind == "hidden"] == [False]
    assert hidden_cells.hidden_in(b"\xd0\xcf\x11\xe0", "Data", height=2, width=2) is None


@pytest.mark.slow
def test_memory_does_not_grow_with_the_xml(tmp_path):
    with zipfile.ZipFile(tmp_path / "t.ods", "w", zipfile.ZIP_DEFLATED) as archive:
        rows = f"<table-row>{'x' * 1000}</table-row>" * 30_000
        last = '<table-row visibility="filter" number-rows-repeated="1000000000"/>'
        archive.writestr("content.xml", f'<table name="Data">{rows}{last}</table>')
    data = (tmp_path / "t.ods").read_bytes()
    tracemalloc.start()
    try:
        hidden = hidden_cells.hidden_in(data, "Data", height=30_002, width=1)
        peak = tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()
    assert (hidden.rows.sum(), peak < 12 << 20) == (2, True)


def test_the_command_that_look_prints_publishes_nothing_hidden(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    hiding(tmp_path / "t.xlsx", [*ROWS, ("withdrawn", "+++", "ill")], rows=range(51, 62), columns=[1])
    assert main(["look", "t.xlsx", "--label", "state"]) == 0
    assert main(shlex.split(capsys.readouterr().out.splitlines()[-1])[1:]) == 0
    assert "hiv" not in (tmp_path / "t-result/noisy.csv").read_text()
    assert json.loads((tmp_path / "t-result/result.json").read_text())["peers"] == 40
    assert main(["predict", "t-result", "t.xlsx"]) == 0
    assert "hidden" in capsys.readouterr().err
