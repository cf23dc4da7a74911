"""``look`` summarises a table and prints the next command."""

import json
import shlex

import pytest
from rich.cells import cell_len
from support.inputs.table_mistakes import lines, write

from p2p_labeldp.cli import main


@pytest.fixture
def messy(tmp_path, monkeypatch):
    """A table with a mistyped label, a code for missing and a column name that is HTML."""
    monkeypatch.chdir(tmp_path)
    rows = [["999" if i % 50 == 0 else age, *rest, "a" if i % 2 else "b"] for i, (age, *rest) in enumerate(lines())]
    rows[31][3] = "il"
    write(tmp_path / "my people.csv", rows, header="age,bmi,sex,outcome,<script>x</script>")
    return "my people.csv"


def test_the_command_at_the_end_runs_as_it_is(capsys, messy):
    assert main(["look", messy, "--label", "outcome"]) == 0
    out = capsys.readouterr().out
    assert "label 'il' occurs once, in line 33; did you mean 'ill'?" in out
    arguments = shlex.split(out.splitlines()[-1])
    assert arguments[:3] == ["p2p-labeldp", "run", messy]
    assert main([*arguments[1:], "--suggest", "--json"]) == 0
    columns = {one["name"]: one for one in json.loads(capsys.readouterr().out)["columns"]}
    assert columns["outcome"]["categories"] == ["ill", "well"]
    assert (columns["age"]["missing"], columns["age"]["maximum"] < 100) == (3, True)


def test_json_has_the_same_content(capsys, messy):
    assert main(["look", messy, "--label", "outcome", "--json"]) == 0
    said = json.loads(capsys.readouterr().out)
    assert (said["rows"], [one["kind"] for one in said["columns"]][3]) == (150, "label")
    assert [one["answer"] for one in said["findings"] if one["open"]] == [
        ["--read", "outcome:il=ill"],
        ["--read", "age:999="],
    ]
    assert "outcome:il=ill" in said["command"]


def test_the_page_keeps_texts_as_text_and_says_nothing_about_single_labels(capsys, messy, tmp_path):
    assert main(["look", messy, "--label", "outcome", "--page", "look.html"]) == 0
    page = (tmp_path / "look.html").read_text()
    assert "&lt;script&gt;x&lt;/script&gt;" in page
    assert "<script" not in page
    assert "'il'" not in page.replace("&#39;", "'")
    assert "outcome:il" not in page
    assert main(["look", messy, "--label", "outcome", "--page", messy]) == 2
    assert "exists already, and is not a page" in capsys.readouterr().err


def test_without_a_label_the_possible_columns_are_listed(capsys, messy):
    assert main(["look", messy]) == 0
    assert "It can be one of '<script>x</script>', 'sex', 'outcome'." in capsys.readouterr().out
    assert main(["run", messy]) == 2
    assert "--label: missing; name the column" in capsys.readouterr().err


@pytest.mark.slow
@pytest.mark.parametrize("rows", [10, 12, 24, 25])
def test_the_command_for_a_small_table_runs(capsys, tmp_path, monkeypatch, rows):
    monkeypatch.chdir(tmp_path)
    write(tmp_path / "t.csv", [[str(30.5 + i * 7 % 31), ("no", "yes")[i % 2]] for i in range(rows)], header="bmi,ill")
    assert main(["look", "t.csv", "--label", "ill"]) == 0
    said = capsys.readouterr().out
    assert ("rows are left for training" in said) == ("--set" in said) == (rows < 25)
    assert main(shlex.split(said.splitlines()[-1])[1:]) == 0


@pytest.mark.parametrize(
    ("name", "ticked", "empty"),
    [
        ("Smoking (choice={})", "Checked", "Unchecked"),
        ("Smoking (choice={})", "1", "0"),
        ("Packs >= 1 (ever) (choice={} (or so))", "Checked", "Unchecked"),
        ("Smoking [code={}]", "Yes", "No"),
        ("Smoking - {}", "Yes", "No"),
        ("Do you smoke? {}", "TRUE", "FALSE"),
    ],
)
def test_the_other_boxes_of_the_labels_question_are_named(capsys, tmp_path, name, ticked, empty):
    boxes = [name.format(choice) for choice in ("Never", "Former", "Daily", "Rarely")]
    rows = [[str(20.5 + i * 7 % 53), *(ticked if i % 4 == box else empty for box in range(4))] for i in range(200)]
    table = write(tmp_path / "t.csv", rows, header=",".join(["age", *boxes]))
    assert main(["look", str(table), "--label", boxes[0]]) == 0
    assert f"{', '.join(map(repr, boxes[1:]))} together reveal labels" in capsys.readouterr().out


def test_the_suggested_label_comes_first_among_many(capsys, tmp_path):
    write(tmp_path / "wide.csv", [["no"] * 10, ["yes"] * 10] * 20, header="a,b,c,d,e,f,g,h,i,j")
    assert main(["look", str(tmp_path / "wide.csv")]) == 0
    printed = capsys.readouterr().out
    assert "one of 'j', 'a', 'b', 'c', 'd', 'e', 'f', 'g' and 2 more." in printed
    assert printed.endswith("--label j\n")


@pytest.mark.parametrize("question", ["Which of these have you used in the last year?", "您在过去一年中用过哪些" * 3])
def test_long_names_are_told_apart_and_can_be_copied(capsys, tmp_path, monkeypatch, question):
    monkeypatch.chdir(tmp_path)
    names = [f"{question} [{box}]" for box in ("Bicycle", "Tram", "Ferry")]
    rows = [[("Yes", "No")[i >> bit & 1] for bit in range(3)] for i in range(80)]
    write(tmp_path / "grid.csv", rows, header=",".join(names))
    assert main(["look", "grid.csv", "--page", "look.html"]) == 0
    listed = [line for line in capsys.readouterr().out.splitlines() if line.endswith("No, Yes")]
    shown = [line.removesuffix("No, Yes").strip() for line in listed]
    assert [name.rpartition("[")[2] for name in shown] == ["Bicycle]", "Tram]", "Ferry]"]
    assert max(map(cell_len, listed)) <= 80
    assert "[Tram]" in (tmp_path / "look.html").read_text(encoding="utf-8").partition("</table>")[0]
    assert main(["look", "grid.csv", "--label", shown[1], "--verbose"]) == 0
    printed = [line.strip() for line in capsys.readouterr().out.splitlines()]
    assert any(line.startswith(shown[1]) and "LABEL" in line for line in printed)
    assert set(names) <= set(printed)
