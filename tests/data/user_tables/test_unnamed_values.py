"""New rows get a note if far more of them are empty or count as (other) than in the training table."""

from pathlib import Path

import msgspec
import pandas as pd
import pytest

from p2p_labeldp import load_model, simulate
from p2p_labeldp.cli.app import main
from p2p_labeldp.data import user_tables
from p2p_labeldp.data.user_tables.table import rows_of

TOWNS = [f"town {number}" for number in range(19)] * 20 + [f"seldom {number}" for number in range(120)]
BOXES = ["bus", "car", "bus;car", "", "bike", "car;bike", "bike;bus", "tram", "tram;car"] * 50
BOXES += [f"car;my aunt {number}" for number in range(50)]
COLUMNS = {"towns": TOWNS, "towns with gaps": [*TOWNS[:450], *[""] * 50], "boxes": BOXES}


def frame_of(cells):
    return pd.DataFrame({"x": cells, "age": [20 + row * 7 % 41 for row in range(len(cells))]})


def reading_of(column):
    return user_tables.from_arrays(frame_of(COLUMNS[column]), [0, 1] * 250, keep=("x",)).reading


def notes(reading, cells):
    new_rows = reading.apply(rows_of(frame_of(cells)))
    assert len(new_rows.kept) == len(cells)
    return [finding.text for finding in new_rows.findings]


@pytest.mark.parametrize(
    ("column", "cells", "note"),
    [
        ("towns", ["t. 1"] * 40, "counts as '(other)' in 40 of 40 rows, against 24% of the training table"),
        ("towns", ["t. 1", "t. 2", "town 3"] * 20, "in 40 of 60 rows"),
        ("towns", [""] * 40, "an empty cell does so"),
        ("towns with gaps", [""] * 40, "is empty in 40 of 40 rows, against 10%"),
        ("boxes", ["Bus;Auto", "Auto"] * 20, "counts as '(other)' in 40 of 40 rows, against 10%"),
        ("boxes", [""] * 40, "is empty in 40 of 40 rows"),
    ],
)
def test_the_note_names_the_column_and_the_number_of_rows(column, cells, note):
    [text] = notes(reading_of(column), cells)
    assert text.startswith("'x' ")
    assert note in text


@pytest.mark.parametrize("column", COLUMNS)
def test_usual_rows_and_single_unknown_values_get_none(column):
    reading = reading_of(column)
    usual = COLUMNS[column]
    for cells in (usual, usual[::13], ["unseen"], [""], [usual[0], "unseen", "unseen too"]):
        assert notes(reading, cells) == []


def test_a_model_without_saved_shares_notices_that_nearly_all_rows_are_unknown():
    reading = msgspec.structs.replace(reading_of("towns"), unnamed_shares=msgspec.UNSET)
    assert notes(reading, TOWNS) == []
    assert "in 20 of 20 rows; the commonest is 't. 1'" in notes(reading, ["t. 1"] * 20)[0]


@pytest.mark.slow
def test_the_command_and_both_python_models_say_so_once(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    table = frame_of(TOWNS).assign(ill=[0, 1] * 250)
    done = simulate(table, label="ill", engine="population", seed=1, settings={"data.keep": ["x"]})
    table.to_csv("t.csv", index=False)
    assert main(["run", "t.csv", "--label", "ill", "--keep", "x", "--engine", "population", "--out", "run"]) == 0
    empty = frame_of([""] * 40)
    for model in (done, load_model("run")):
        with pytest.warns(UserWarning, match="'x' counts as") as warned:
            model.predict_proba(empty)
        assert len(warned) == 1
    Path("new.csv").write_text(empty.to_csv(index=False))
    assert main(["predict", "run", "new.csv"]) == 0
    assert "note: 'x' counts as '(other)' in 40 of 40 rows" in capsys.readouterr().err
