"""No personal cell of a learner's table reaches other people without a word to the organiser."""

import pandas as pd
import pytest

from p2p_labeldp.api import public_table
from p2p_labeldp.cli import main
from p2p_labeldp.cli.options import round_source
from p2p_labeldp.config import from_mapping
from p2p_labeldp.data import user_tables
from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.experiment.real_round import public_round

CLASSES = ("no", "yes")


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def cells_like(form):
    """Returns twelve cells, of which two are equal, as if a person had answered twice."""
    return [form.format(n=11 + 3 * row, letter="ABCDEFGHIJK"[row]) for row in [*range(11), 0]]


def saved_frame(name, cells, **more):
    frame = pd.DataFrame({name: cells, "age": [20 + row * 7 % 23 for row in range(len(cells))], **more})
    frame.to_csv("t.csv", index=False)
    return frame


def learner_reads(**data):
    """Returns the names of the columns that a learner publishes, and what it says."""
    said = []
    config = from_mapping({"data": {"csv": "t.csv", "label": "label", "classes": CLASSES, **data}}, deployed=True)
    _, reading = public_round.read_features(config, say=said.append)
    return [column.name for column in reading.columns], "\n".join(said)


@pytest.mark.medium
@pytest.mark.parametrize(
    ("name", "form"),
    [
        ("Name", "Person {letter}"),
        ("What is your first name?", "person{letter}"),
        ("RecipientLastName", "person{letter}"),
        ("Nachname", "person{letter}"),
        ("Date of birth", "19{n}-03-04"),
        ("Student ID", "s4711{n}"),
        ("Phone", "20255501{n}"),
        ("q1", "person.{letter}@example.org"),
        ("q1", "192.0.2.{n}"),
        ("q1", "2001:db8::{n}"),
        ("q1", "+1 202 555 01{n}"),
        ("q1", "3/4/26 10:{n}"),
        ("q1", "2026/03/04 10:10:{n} AM GMT+1"),
        ("q1", "123e4567-e89b-12d3-a456-4266141740{n}"),
    ],
)
def test_a_column_that_identifies_people_is_left_out_unless_it_is_kept(name, form):
    frame = saved_frame(name, cells_like(form), ward=["east", "west"] * 6)
    names, said = learner_reads()
    assert names == ["age", "ward"]
    assert f"left out {name!r}: it identifies people (--keep" in said
    assert user_tables.load("t.csv", label="ward").names == ("age",)
    assert repr(name) in public_table.read(frame, LabelSpace(classes=CLASSES)).warnings[0]
    names, said = learner_reads(keep=[name])
    assert name in names
    assert f"{name!r} may identify a person" in said


@pytest.mark.parametrize(
    ("name", "cells"),
    [
        ("q1", cells_like("Person {letter}")),
        ("tutor", ["a@example.org", "b@example.org"] * 20),
        ("remarks", ["none"] * 11 + ["I missed the exam because I was in hospital"]),
        ("Phone", [2025550100 + 3 * row for row in range(30)]),
        ("LocationLatitude", cells_like("48.2{n}")),
    ],
)
def test_a_doubtful_column_gets_a_question(name, cells):
    frame = saved_frame(name, cells)
    names, said = learner_reads()
    assert name in names
    assert f"warning: {name!r} may identify a person" in said
    [question] = public_table.read(frame, LabelSpace(classes=CLASSES)).questions
    assert question.answer == ("--leave-out", name)


@pytest.mark.parametrize(
    ("name", "cells"),
    [
        ("Course name", ["Law", "Arts", "Physics"]),
        ("Phone", ["old", "new", "none"]),
        ("Email", ["no", "yes"]),
        ("slot", ["2026-03-04 10:00", "2026-03-04 10:30", "2026-03-05 09:15"]),
        ("term", ["01/02/2026 - 01/06/2026", "01/09/2026 - 01/12/2026"]),
        ("income", [12000, 90000, 45000]),
    ],
)
def test_a_question_that_lists_each_answer_once_stays(name, cells):
    saved_frame(name, cells)
    assert learner_reads()[0] == [name, "age"]


def test_other_texts_of_single_rows_get_a_note():
    saved_frame("q1", cells_like("person{letter}"))
    assert learner_reads()[1].startswith("note: everybody who has the learner's address can see all texts of 'q1'")
    saved_frame("q1", ["Law", "Arts", "Physics"] * 4)
    assert learner_reads()[1] == ""


@pytest.mark.slow
def test_a_centre_that_is_one_row_gets_a_note():
    saved_frame("income", [30_000] * 39 + [900_000])
    said = []
    options = round_source.RoundOptions(classes="no,yes", clusters=3)
    round_source.CommandSource("t.csv", (), options, said.append).round_of_labels()
    assert "centres of the clusters repeat 1 whole row" in "".join(said)


@pytest.mark.slow
@pytest.mark.parametrize(
    "command",
    [
        "deploy compose t.csv --label ill",
        "manifest create by-hand --set data.csv=t.csv --set data.label=ill --set clusters.minimum_size=3 --key k",
    ],
)
def test_a_labelled_table_gets_the_question_too(capsys, command):
    saved_frame("tutor", ["a@example.org", "b@example.org"] * 60, ill=["no", "no", "yes"] * 40)
    main(["keygen", "k"])
    assert main([*command.split(), "--out", "out"]) == 2
    assert "'tutor' may identify a person" in capsys.readouterr().err


@pytest.mark.slow
def test_rows_that_are_declared_public_get_a_warning(capsys):
    saved_frame("tutor", ["a@example.org", "b@example.org"] * 60, ill=["no", "no", "yes"] * 40)
    updates = ["--set=updates.rounds=2", "--set=data.test_share=0.2"]
    assert main(["deploy", "compose", "t.csv", "--label=ill", *updates, "--out=out"]) == 0
    assert "warning: 'tutor' may identify a person" in capsys.readouterr().err
