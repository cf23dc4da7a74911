"""A ``--read`` or ``--keep`` option that has no effect gets a warning."""

from pathlib import Path

import pandas as pd
import pytest

from p2p_labeldp.api import public_table
from p2p_labeldp.cli.app import main
from p2p_labeldp.data import user_tables
from p2p_labeldp.data.labels import LabelSpace

LOOK = ["look", "t.csv", "--label", "ill"]
TOO_MANY = "rows); group its values"


@pytest.fixture(autouse=True)
def _table(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    rows = [f"{i},r{i * 7},{20 + i * 11 % 47},{i % 3},x,{i // 5 % 2}\n" for i in range(600)]
    Path("t.csv").write_text("id,region,age,ward,site,ill\n" + "".join(rows))
    Path("public.csv").write_text("id,region,age,ward,site,ill\n" + "".join(rows[:200]))
    main(["keygen", "k"])


def warnings_in(capsys, start="warning: the reading"):
    return [line for line in capsys.readouterr().err.splitlines() if line.startswith(start)]


@pytest.mark.medium
@pytest.mark.parametrize(
    ("options", "reason"),
    [
        ("--read region:category", TOO_MANY),
        ("--read age:20= --leave-out age", "left out (as asked)"),
        ("--read id:number", "left out (an identifier)"),
        ("--read site:category", "left out (it never changes)"),
        ("--read ill:number", "a label always has classes"),
        ("--read age:20=refused", "'refused' is none"),
        ("--read ward:category --read ward:number", "a later one contradicts it"),
        ("--read age:20=21 --read age:20=", "a later one contradicts it"),
    ],
)
def test_a_reading_without_effect_gets_one_warning(capsys, options, reason):
    assert main([*LOOK, *options.split()]) == 0
    [warning] = warnings_in(capsys)
    assert repr(options.split()[1]) in warning
    assert reason in warning


@pytest.mark.medium
@pytest.mark.parametrize("read", ["ward:category", "age:number", "age:20=", "age:20=20,5", "ill:category", "ill:1=yes"])
def test_a_reading_that_applies_gets_none_even_if_repeated(capsys, read):
    assert main([*LOOK, "--read", read, "--read", read]) == 0
    assert warnings_in(capsys) == []


@pytest.mark.slow
@pytest.mark.parametrize(
    "line",
    [
        "run t.csv --label ill --engine population --quiet",
        "manifest create t.csv --classes no,yes --key k --out m",
        "look t.csv --label ill --public-table public.csv",
        "federate t.csv --label ill --engine population --set updates.rounds=1 --set data.test_share=0.2 --quiet",
    ],
)
def test_every_command_says_that_no_value_is_common(capsys, line):
    assert main([*line.split(), "--read", "region:category", "--keep", "region"]) == 0
    of_read, of_keep = warnings_in(capsys, ("warning: the reading", "warning: keeping"))
    assert TOO_MANY in of_read
    assert TOO_MANY in of_keep


@pytest.mark.medium
@pytest.mark.parametrize(
    ("options", "reason"),
    [
        ("--keep region", TOO_MANY),
        ("--keep site", "it never changes"),
        ("--keep ill", "it is the label"),
        ("--keep age --leave-out age", "left out too"),
        ("--keep age --leave-out a*", "as asked"),
        ("--keep *d --leave-out id --keep a*", ""),
        ("--keep id", ""),
        ("--keep ward", "'ward' is kept as one number, and not as categories; for codes, use --read ward:category"),
        ("--keep AGE", "--read age:category"),
        ("--keep age --read age:number", ""),
        ("--keep age --read age:category", ""),
    ],
)
def test_a_column_that_is_not_kept_gets_a_warning(capsys, options, reason):
    assert main([*LOOK, *options.split()]) == 0
    warnings = warnings_in(capsys, "warning")
    assert [reason in warning for warning in warnings] == ([True] if reason else [])


def test_a_caller_is_warned_and_the_column_stays_out():
    with pytest.warns(UserWarning, match="group its values"):
        table = user_tables.load("t.csv", label="ill", choices=user_tables.Choices(read=("region:category",)))
    assert table.names == ("age", "ward")


@pytest.mark.medium
def test_the_learner_of_a_frame_of_numbers_is_told_that_kept_codes_stay_a_number():
    frame = pd.read_csv("t.csv")[["age", "ward"]]
    [warning] = public_table.read(frame, LabelSpace(classes=("no", "yes")), keep=("ward",)).warnings
    assert warning.startswith("'ward' is kept as one number")


@pytest.mark.parametrize(
    ("cells", "is_warned"),
    [
        ([f"0{2800 + i % 30}" for i in range(45)], True),
        ([f"0{2800 + i % 30}" for i in range(90)] + [""] * 90, True),
        ([str(36 + i % 5) for i in range(90)] + [""] * 90, False),
    ],
)
def test_kept_codes_get_the_warning_but_a_measurement_that_is_kept_for_its_gaps_does_not(recwarn, cells, is_warned):
    Path("t.csv").write_text("x,ill\n" + "".join(f"{cell},{i % 2}\n" for i, cell in enumerate(cells)))
    user_tables.load("t.csv", label="ill", choices=user_tables.Choices(keep=("x",)))
    assert any("kept as one number" in str(one.message) for one in recwarn) == is_warned


def test_look_suggests_no_reading_for_a_column_that_it_then_leaves_out(capsys):
    rows = [f"{20 + i * 11 % 47},{'refused' if i % 5 < 2 else i % 41},{i // 5 % 2}\n" for i in range(300)]
    Path("t.csv").write_text("age,dose,ill\n" + "".join(rows))
    assert main(LOOK) == 0
    command = capsys.readouterr().out.splitlines()[-1]
    assert "--leave-out dose" in command
    assert "--read" not in command
