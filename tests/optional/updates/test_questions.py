"""Which questions stop private updates. They come from the unprotected rows alone, and features are no leak here."""

import json
import shlex
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from support.inputs.workbooks import hiding
from support.network.free_ports import free_ports

from p2p_labeldp import ConfigurationError, federate, open_round
from p2p_labeldp.cli import main
from p2p_labeldp.data.user_tables import divided_rows
from p2p_labeldp.errors import PrivacyError
from p2p_labeldp.optional.updates import table_split

pytestmark = pytest.mark.medium

ROWS = 300
QUICK = {"updates.rounds": 1, "updates.sampling_rate": 1}
HELD_OUT = QUICK | {"data.test_share": 0.2}
SETTINGS = "--set updates.rounds=1 --set updates.sampling_rate=1"
COMMANDS = [f"{words} t.csv --label ill {SETTINGS}" for words in ("federate --engine population", "deploy compose")]
SHARE = "--set data.test_share=0.2"
PUBLIC = "--set updates.public_table=public.csv"


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))


def people(seed=0):
    rng = np.random.default_rng(seed)
    columns = {"age": rng.integers(20, 90, ROWS), "weight": rng.normal(75, 9, ROWS).round(2)}
    return pd.DataFrame(columns | {"ill": rng.choice(["no", "yes"], ROWS)})


def with_code(rows, seed=0):
    frame = people(seed)
    frame.loc[rows, "age"] = 999
    return frame


def visits():
    """Returns 15 rows of each of 20 people, so that any 60 rows have several of one."""
    frame = people()
    return frame.assign(patient_id=np.arange(ROWS) % 20 * 37 + 1000, age=np.resize(frame.age[:20], ROWS))


def sides():
    """Returns the positions of the held-out rows, and those of the protected ones."""
    return divided_rows.positions(np.arange(ROWS), share=0.2, words=table_split.words_of(None))


def status_of(command, table, public=None):
    table.to_csv("t.csv", index=False)
    (people(1) if public is None else public).to_csv("public.csv", index=False)
    return main([*shlex.split(command), "--out", "out"])


def in_python(form, frame, public=None, **arguments):
    def parts(one):
        features = one.drop(columns="ill")
        return features.to_numpy() if form == "array" else features, one.ill

    settings = (HELD_OUT if public is None else QUICK) | arguments.pop("settings", {})
    return federate(*parts(frame), public=None if public is None else parts(public), settings=settings, **arguments)


@pytest.mark.parametrize("command", COMMANDS)
@pytest.mark.parametrize("rows", [SHARE, PUBLIC])
def test_a_code_in_the_unprotected_rows_stops_a_run_until_it_is_answered(command, rows, capsys):
    tables = with_code(sides()[0][:4]), with_code(range(4), seed=1)
    assert status_of(f"{command} {rows}", *tables) == 2
    assert "rows: 'age': 999 in 4 rows" in capsys.readouterr().err
    assert not list(Path("out").glob("*"))
    assert status_of(f"{command} {rows} --read age:999=", *tables) == 0


def test_look_suggests_no_command_that_such_a_code_would_stop(capsys):
    status_of(f"{COMMANDS[0]} {PUBLIC}", people(), with_code(range(4)))
    look = ["look", "t.csv", "--label=ill", "--public-table=public.csv"]
    for answer, has_command in (([], False), (["--read=age:999="], True)):
        capsys.readouterr()
        main([*look, *answer])
        assert ("p2p-labeldp federate" in capsys.readouterr().out) == has_command


def test_a_seeded_run_is_not_stopped():
    assert status_of(f"{COMMANDS[0]} --seed 1", with_code(range(0, ROWS, 4))) == 0


@pytest.mark.parametrize("form", ["array", "frame"])
def test_a_code_stops_python_until_its_column_is_kept(form):
    name = "x0" if form == "array" else "age"
    with pytest.raises(ConfigurationError, match=f"^public: in the public rows: '{name}': 999 .* data.keep"):
        in_python(form, people(), with_code(range(4)))
    assert in_python(form, people(), with_code(range(4)), settings={"data.keep": [name]}).result.peers == ROWS


@pytest.mark.parametrize("label", ["", "--set data.label=ill"])
def test_a_code_in_the_table_of_a_learner_stops_it(label, capsys):
    table = with_code(range(4)) if label else with_code(range(4)).drop(columns="ill")
    command = f"learner t.csv --classes no,yes --peers 50 {SETTINGS} {label} --listen 127.0.0.1:{free_ports(1)[0]}"
    assert status_of(command, table) == 2
    assert "'age': 999 in 4 rows" in capsys.readouterr().err


async def test_a_learner_in_python_is_asked_before_it_sends_personal_cells_to_its_peers():
    table = people().drop(columns="ill").assign(latitude=np.linspace(48, 49, ROWS))
    with pytest.raises(PrivacyError, match="latitude"):
        async with open_round(table, classes=["no", "yes"], peers=50, listen="127.0.0.1:0", settings=QUICK):
            pass


@pytest.mark.parametrize("command", COMMANDS)
def test_several_rows_of_one_person_stop_a_run_until_they_are_accepted(command, capsys):
    assert status_of(f"{command} {SHARE}", visits()) == 2
    assert "in the held-out rows: 'patient_id' repeats" in capsys.readouterr().err
    assert status_of(f"{command} {SHARE} --keep 'several rows'", visits()) == 0
    assert "Some people are protected less" in " ".join(capsys.readouterr().out.split())


@pytest.mark.parametrize("form", ["array", "frame"])
def test_several_rows_of_one_person_are_a_privacy_error_in_python(form):
    with pytest.raises(PrivacyError, match=r"^X: in the held-out rows: .* repeats.*'data.keep': \['several rows'\]"):
        in_python(form, visits())
    in_python(form, visits(), settings={"data.keep": ["several rows"]})


@pytest.mark.parametrize("form", ["array", "frame"])
def test_a_class_that_pandas_has_lost_stops_python(form):
    table, public = people(), people(1)
    table.loc[:29, "ill"] = public.loc[:9, "ill"] = None
    with pytest.raises(ConfigurationError, match=r"in the public rows: rows without a label .*keep_default_na"):
        in_python(form, table, public)
    result = in_python(form, table, public, settings={"data.leave_out": ["rows without a label"]}).result
    assert (result.peers, result.unprotected) == (ROWS - 30, ROWS - 10)


@pytest.mark.parametrize("rows", [SHARE, PUBLIC])
def test_a_protected_workbook_that_does_not_show_what_it_hides_stops_a_run(rows, tmp_path, capsys):
    frame = people()
    hiding(tmp_path / "t.xlsx", [list(frame), *frame.to_numpy().tolist()], rows=[2], how='hidden="1" hidden="1"')
    command = f"{COMMANDS[0]} {rows}".replace("t.csv", "t.xlsx")
    assert status_of(command, frame) == 2
    assert "hidden rows and columns cannot be found" in capsys.readouterr().err
    assert status_of(f"{command} --keep 'hidden rows'", frame) == 0


@pytest.mark.parametrize("rows", [SHARE, PUBLIC])
def test_revealing_and_personal_columns_and_a_rare_class_are_no_questions(rows):
    def odd(frame):
        frame = frame.assign(treated=frame.ill, latitude=np.linspace(48, 49, ROWS).round(4))
        frame.loc[sides()[0][0], "ill"] = "perhaps"
        return frame

    assert status_of(f"{COMMANDS[0]} {rows}", odd(people()), odd(people(1))) == 0
    assert "perhaps" in json.loads(Path("out/columns.json").read_text())["classes"]


@pytest.mark.parametrize("rows", [SHARE, PUBLIC])
def test_no_protected_row_causes_a_question(rows, capsys):
    protected = sides()[1]
    table = with_code(protected[:9]).assign(patient_id=np.arange(ROWS) * 37 + 1000)
    table.loc[protected[9], "ill"] = "perhaps"
    table.loc[protected[10:20], "ill"] = None
    table.loc[protected[20:], "patient_id"] = np.arange(len(protected) - 20) % 20
    assert status_of(f"{COMMANDS[0]} {rows}", table) == 0
    notes = capsys.readouterr().err
    assert not any(word in notes for word in ("999", "perhaps", "repeats"))
