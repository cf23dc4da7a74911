"""``join`` reads a table with the care of ``look``, before any label is spent."""

from pathlib import Path

import pytest
from support.inputs.table_formats import named
from support.inputs.workbooks import Percent, hiding
from support.rounds.five_sites import new_invitation

from p2p_labeldp.cli.app import main
from p2p_labeldp.data.user_tables.findings import quoted
from p2p_labeldp.network.exits import Exit
from p2p_labeldp.optional.sites import codes
from p2p_labeldp.optional.sites.endings import Ending

TABLE = [("age", "ward", "diagnosis"), (61, "A", "yes"), (47, "B", "no"), (55, "A", "no")]


@pytest.fixture
def join(monkeypatch, capsys):
    """Returns the status of ``join``, the age and label of each row that takes part, and the lines on the screen."""
    rows = []

    async def take_part(state, **_options):
        rows[:] = sorted((*row.example.features, row.example.label) for row in state.rows)
        return Ending(Exit.REPORTED, "reported")

    def run(file, *options, **study):
        code = codes.code_of(new_invitation(max_rows=20, **study).digest)
        status = main(["join", "heart.invite", file, "--site", "Graz", "--code", code, "--max-delta=0.2", *options])
        return status, rows, capsys.readouterr().err

    monkeypatch.setattr("p2p_labeldp.optional.sites.site.take_part", take_part)
    return run


@pytest.mark.medium
@pytest.mark.parametrize(
    ("text", "start", "names"),
    [
        ("age,diagnosis\n" + "61.4,yes\n47.2,no\n47.3,yes\n" * 2, "warning", {"3"}),
        ("age,diagnosis\n" + "".join(f"{age},yes\n" for age in range(40, 80, 2)), "warning", {"20", "yes"}),
        ("age,diagnosis\n61,yes\n47,no\n108,Total\n", "note", {"4", "Total"}),
    ],
)
@pytest.mark.usefixtures("on_screen")
def test_notes_and_warnings_are_shown(join, text, start, names):
    Path("t.csv").write_text(text)
    status, _, screen = join("t.csv")
    assert (status, "--leave-out" in screen) == (0, False)
    assert names in [named(line) for line in screen.splitlines() if line.startswith(start)]


@pytest.mark.medium
@pytest.mark.parametrize(
    ("text", "kept"),
    [
        ("patient_id,age,diagnosis\n7,61,yes\n8,47,no\n7,62,yes\n", "several rows"),
        ("age,diagnosis\n" + "".join(f"{4 * i},{'no' if i < 10 else 'yes'}\n" for i in range(20)), "age"),
    ],
)
def test_a_leak_stops_the_site_until_it_is_kept(join, text, kept):
    Path("t.csv").write_text(text)
    status, rows, screen = join("t.csv")
    assert (status, rows, quoted(["--keep", kept]) in screen, "--leave-out" in screen) == (2, [], True, False)
    assert not Path("t.csv.site").exists()
    status, rows, screen = join("t.csv", "--keep", kept)
    assert (status, len(rows), "warning: " in screen) == (0, text.count("\n") - 1, True)


def test_a_separator_at_the_end_of_each_row_moves_no_column(join):
    Path("t.csv").write_text("age,weight,diagnosis,smoker\n61,80,yes,no,\n47,70,no,yes,\n")
    assert join("t.csv")[:2] == (0, [(47, 0), (61, 1)])


@pytest.mark.parametrize("name", ["null", "average"])
def test_a_class_of_the_study_is_a_class_whatever_its_name(join, name):
    Path("t.csv").write_text(f"age,diagnosis\n61,good\n47,good\n,{name}\n")
    features = "{ age = { range = [0, 120], missing = 50 } }"
    assert join("t.csv", classes=f'["good", "{name}"]', features=features)[:2] == (0, [(47, 0), (50, 1), (61, 0)])


@pytest.mark.parametrize(("option", "ages"), [("--leave-out", [55, 61]), ("--keep", [47, 55, 61])])
@pytest.mark.usefixtures("on_screen")
def test_hidden_rows_take_part_only_if_the_user_says_so(join, option, ages):
    hiding(Path("t.xlsx"), TABLE, rows=[2])
    status, rows, screen = join("t.xlsx")
    assert (status, rows, {"1", "3", "--leave-out", "--keep"} <= named(screen)) == (2, [], True)
    assert {option, "ward", "hidden rows"} <= named(join("t.xlsx", option, "ward")[2])
    assert [age for age, _ in join("t.xlsx", option, "hidden rows")[1]] == ages


def test_a_hidden_column_gets_a_warning_only_if_it_is_sent(join):
    hiding(Path("t.ods"), TABLE, columns=[0, 1])
    status, _, screen = join("t.ods")
    assert (status, "warning: 'age'" in screen, "ward" in screen) == (0, True, False)


@pytest.mark.medium
@pytest.mark.parametrize(
    ("text", "rows"),
    [
        ("AGE,Diagnosis\n61,1.0\n47,0.0\n", [(47, 0), (61, 1)]),
        ("age,diagnosis\n61 kilo,1\n", {"61 kilo", "2"}),
        ("age,diagnosis\n61 kg,1\n134 lb,0\n", {"134 lb", "3"}),
        ("age;diagnosis\n4.100;1\n900;0\n", {"4.100", "--decimal"}),
        ("age,diagnosis,fitness\n61 kg,1,good\n47,0,poor\n94,1,average\n", [(47, 0), (61, 1), (94, 1)]),
        ("Ward 4,March,\nage,diagnosis,ward\n61,1,A\n", [(61, 1)]),
    ],
)
def test_values_are_those_that_the_study_means_or_the_cause_is_named(join, text, rows):
    Path("t.csv").write_text(text)
    features = '{ age = { range = [0, 9000], unit = "kilograms" } }'
    status, found, screen = join("t.csv", classes='["0", "1"]', features=features)
    assert (status, rows <= named(screen)) == (2, True) if isinstance(rows, set) else (status, found) == (0, rows)


@pytest.mark.parametrize(("asked", "values"), [('[0, 100], unit = "%"', [7, 35]), ("[0, 1]", [0.07, 0.35])])
def test_percent_cells_are_read_in_the_unit_of_the_study_and_shown(join, asked, values):
    hiding(Path("t.xlsx"), [("age", "diagnosis"), (Percent(0.35), "yes"), (Percent(0.07), "no")])
    _, rows, screen = join("t.xlsx", features=f"{{ age = {{ range = {asked} }} }}")
    assert [value for value, _ in rows] == values
    assert f"age {values[0]} to {values[1]}" in screen


def test_rows_without_a_label_take_no_part_if_the_site_says_so(join):
    Path("visits.csv").write_text("age,diagnosis\n61,yes\n,\n47,no\n48,\n")
    status, rows, said = join("visits.csv")
    assert (status, rows) == (2, [])
    assert quoted(["--leave-out", "rows without a label"]) in said
    status, rows, said = join("visits.csv", "--leave-out", "rows without a label")
    assert (status, rows) == (0, [(47, 0), (61, 1)])
    assert "take no part" in said
