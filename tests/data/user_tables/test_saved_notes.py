"""Saved notes on a table are the same for any order of its rows, and for any titles and footnotes."""

import itertools
import random
from dataclasses import astuple

import msgspec
import pytest
from support import depth
from support.inputs.workbooks import hiding

from p2p_labeldp.cli import main
from p2p_labeldp.cli.look import page_of
from p2p_labeldp.data import user_tables
from p2p_labeldp.data.user_tables import Choices, ready_command
from p2p_labeldp.data.user_tables.columns.number_formats import signs
from p2p_labeldp.data.user_tables.findings import saved_notes


def of(*texts):
    return lambda i: texts[i % len(texts)]


COLUMNS = {
    "units": lambda i: f"{40 + i % 50} mg",
    "limits": lambda i: {3: "<0.3", 50: "<0.1", 70: ">90"}.get(i, i / 4),
    "thousands": lambda i: f"{1 + i % 9}.{100 + i}",
    "commas": lambda i: f"{i % 9},5",
    "codes": of("0100", "0200", "0300"),
    "many codes": lambda i: f"0{100 + i}" if i % 2 else f"1E{i}",
    "spellings": of("female", "female", "Female", "FEMALE", "male", "male", "Male", "M", "F"),
    "typing": lambda i: {5: "nrth", 80: "sout"}.get(i, ["north", "south"][i % 2]),
    "dates": of("2026-01-02", "3.4.2026", "5.6.2026"),
    "missing code": lambda i: {7: "999", 90: "999.0"}.get(i, 20 + i % 40),
    "words": lambda i: {9: "refused", 60: "broken"}.get(i, i % 30),
    "half text": lambda i: f"{i},25" if i < 55 else f"remark {i}",
    "fraction": lambda i: "0.31" if i == 8 else f"{20 + i % 40}%",
    "two units": lambda i: f"{40 + i % 50} {'lb' if i == 8 else 'kg'}",
    "tied spellings": of("north", "North", "south", "South"),
    "zeros": lambda i: "-0" if i < 50 else 0 if i < 110 else 1,
}


def lines_of(columns):
    rows = [
        [*(str(COLUMNS[name](i)) for name in columns), str(i * 7 % 41), "ill" if i < 47 else "well"] for i in range(120)
    ]
    return [";".join(row) for row in ([*columns, "age", "state"], *rows)]


def saved(path, lines):
    """Returns all that the page of ``look``, its command and a run of that command keep of a table."""
    path.write_text("\n".join(lines) + "\n", encoding="utf-8")
    first = user_tables.look(path, label="state")
    shown, choices = ready_command.previewed(first, Choices())
    if choices is None:  # only the user knows the decimal sign
        return saved_notes(shown.findings), page_of("t.csv", shown, "", "")
    table = first.again(choices).table
    return table.notes, msgspec.json.encode(table.reading), choices, page_of("t.csv", shown, "", "")


@pytest.mark.slow
@pytest.mark.parametrize(
    "columns",
    [
        *([name] for name in COLUMNS),
        *(["thousands", other] for other in ("commas", "half text")),
        sorted(COLUMNS.keys() - {"thousands"}),
    ],
    ids="+".join,
)
def test_any_order_of_the_rows_is_saved_alike(tmp_path, columns):
    header, *rows = lines_of(columns)
    orders = [
        rows[::-1],
        *(random.Random(seed).sample(rows, len(rows)) for seed in range(depth.choose(usual=1, full=4))),
    ]
    expected = saved(tmp_path / "t.csv", [header, *rows])
    assert list(expected[0]) == sorted(expected[0])
    for order in orders:
        assert saved(tmp_path / "t.csv", [header, *order]) == expected


@pytest.mark.medium
@pytest.mark.parametrize("line", ["units;age;state", "the well ones;;", "Subtotal;47;", "NA;NA;NA"])
def test_the_place_of_a_line_between_the_classes_is_not_saved(tmp_path, line):
    lines = lines_of(["units"])
    assert saved(tmp_path / "t.csv", [*lines[:48], line, *lines[48:]]) == saved(tmp_path / "t.csv", [*lines, line])


def test_the_number_and_the_place_of_hidden_rows_are_not_saved(tmp_path):
    """A filter on the label column hides the rows of one class."""
    table = [line.split(";") for line in lines_of([])]

    def notes(hidden):
        first = user_tables.look(hiding(tmp_path / "t.xlsx", table, rows=hidden), label="state")
        looks = first, first.again(Choices(leave_out=("hidden rows",)))
        return [saved_notes(one for one in look.findings if one.kind == "hidden") for look in looks]

    assert all(notes([1, 2]))
    assert notes([1, 2]) == notes([60, 61, 62])


def test_the_evidence_for_a_decimal_sign_is_the_same_in_any_order():
    texts = ["1,5", "1,200.50", "1,005 kg", "2.5", "4.100", "1.234.567", "", "900", "4100"]
    for some in itertools.combinations(texts, 3):
        assert len({tuple(map(bool, astuple(signs(order)))) for order in itertools.permutations(some)}) == 1


@pytest.mark.medium
@pytest.mark.usefixtures("on_screen")
def test_titles_footnotes_and_examples_are_on_the_screen_and_in_no_file(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    header, *rows = lines_of(["units"])
    lines = ["the first 47 are ill", header, "dose at entry;years of life;", *rows, "row 17 changed to ill"]
    (tmp_path / "t.csv").write_text("\n".join(lines) + "\n")
    assert main(["run", "t.csv", "--label", "state", "--engine", "population", "--out", "out", "--verbose"]) == 0
    screen = capsys.readouterr().err
    assert main(["report", "out"]) == 0
    assert main(["look", "t.csv", "--label", "state", "--page", "out/look.html"]) == 0
    files = b"".join(file.read_bytes() for file in (tmp_path / "out").iterdir())
    for text in ("the first 47", "dose at entry", "row 17 changed", "40 mg", "line 124"):
        assert (text in screen, text.encode() in files) == (True, False)
