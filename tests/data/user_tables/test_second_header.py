"""A second line of the header is left out of a table of texts, and an unusual first person stays."""

import json
import random
from pathlib import Path

import pandas as pd
import pytest

from p2p_labeldp import simulate
from p2p_labeldp.api import public_table
from p2p_labeldp.cli import main
from p2p_labeldp.data import user_tables
from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.data.user_tables import Choices

VALUES = {
    "id": range(10**6, 10**7),
    "code": [f"KX-{i}" for i in range(10_000, 20_000)],
    "remark": [first + second + third for first in "BDFGHKLMNPRST" for second in "aeiou" for third in "bdfgklmnprst"],
    "age": range(20, 90),
    "score": range(1, 6),
    "home": ["City", "Village"],
    "tea": ["Tea", ""],
    "smokes": ["Yes", "No"],
}
PEOPLE = 60


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def survey(header="id,home,smokes", *first_lines, last_lines=()):
    draw = random.Random(1)
    rows = [",".join(str(draw.choice(VALUES[name])) for name in header.split(",")) for _ in range(PEOPLE)]
    Path("t.csv").write_text("\n".join([header, *first_lines, *rows, *last_lines]))
    return "t.csv"


def notes_on_header(look):
    return [finding for finding in look.findings if finding.kind == "second header"]


@pytest.mark.parametrize("label", ["smokes", None])
@pytest.mark.parametrize(
    ("header", "lines"),
    [
        ("id,home,smokes", [",Response,Response"]),
        ("home,smokes", ["Response,Response"]),
        ("id,age,smokes", [",,Response"]),
        ("age,smokes", ["Open-Ended Response,Response"]),
        ("score,home,smokes", ["Service,Response,Response"]),
        ("id,tea,remark,smokes", [",Tea,Other (please specify),Response"]),
        ("code,home,smokes", ["Response ID,Where do you live?,Do you smoke?", "{id},{QID1},{QID2}"]),
    ],
)
def test_further_lines_of_the_header_are_left_out_with_a_note(header, lines, label):
    look = user_tables.look(survey(header, *lines), label=label)
    assert len(look.rows) == PEOPLE
    assert [note.text[:6] for note in notes_on_header(look)] == ["line 2", "line 3"][: len(lines)]


@pytest.mark.parametrize(
    ("header", "first", "last_lines"),
    [
        ("id,home,smokes", "17,Boat,Sometimes", []),
        ("code,home,smokes", "KX-1,Boat,Sometimes", []),
        ("home,smokes", "City,Sometimes", []),
        ("home,smokes", "CITY,YES", []),
        ("remark,tea,smokes", "Ann,,Sometimes", []),
        ("tea,smokes", "Tea,Sometimes", []),
        ("remark,age,score,smokes", "Ann,,,Yes", []),
        ("home,smokes", "Boat,Sometimes", ["City,No"] * 300 + ["Boat,No"]),
    ],
)
def test_an_unusual_first_person_stays(header, first, last_lines):
    look = user_tables.look(survey(header, first, last_lines=last_lines), label="smokes")
    assert (look.rows.lines[0], notes_on_header(look)) == (2, [])


@pytest.mark.parametrize(
    "choices",
    [Choices(keep=("second header",)), Choices(classes=("No", "Yes", "Often")), Choices(read=("smokes:Often=Yes",))],
)
def test_the_user_can_say_that_the_row_is_a_person(choices):
    table = user_tables.load(survey("home,smokes", "Boat,Often"), label="smokes", choices=choices)
    assert len(table.labels) == PEOPLE + 1


def test_the_note_quotes_no_cell_and_is_not_saved():
    look = user_tables.look(survey("home,smokes", "Boat,Often"), label="smokes")
    [note] = notes_on_header(look)
    assert "Boat" not in note.text
    assert "Often" not in note.text
    assert look.table.notes == user_tables.load(survey("home,smokes"), label="smokes").notes


@pytest.mark.medium
@pytest.mark.parametrize("is_frame", [False, True])
def test_a_python_caller_is_warned_and_a_data_frame_keeps_its_rows(is_frame, recwarn):
    path = survey("home,smokes", "Response,Response")
    simulate(data=pd.read_csv(path) if is_frame else path, label="smokes", seed=1)
    [text] = [str(one.message) for one in recwarn if "second line of the header" in str(one.message)]
    assert text.startswith("the first row is read as a person" if is_frame else "the first row is left out")


def test_the_frame_of_a_learner_keeps_its_rows():
    frame = pd.read_csv(survey("home,smokes", "Response,Response"))
    table = public_table.read(frame, LabelSpace(classes=("well", "ill")))
    assert len(table.rows) == PEOPLE + 1
    assert table.warnings[0].startswith("the first row is read as a person")


@pytest.mark.medium
def test_a_run_of_an_earlier_version_is_repeated_with_the_row():
    path = survey("id,home,smokes", ",Response,Response")
    command = ["run", path, "--label", "smokes", "--engine", "population", "--seed", "1", "--out", "first"]
    with pytest.MonkeyPatch.context() as earlier:
        earlier.setattr("p2p_labeldp.results.versions.__version__", "0.11.0")
        earlier.setattr("p2p_labeldp.data.user_tables.second_header._MOST_LINES", 0)
        assert main(command) == 0
    assert "Response" in json.loads(Path("first/columns.json").read_text())["classes"]
    Path(path).write_text(Path(path).read_text() + "\n")  # so that this process reads the table again
    assert main(["run", "first", "--out", "again"]) == 0
    assert Path("again/noisy.csv").read_text() == Path("first/noisy.csv").read_text()
