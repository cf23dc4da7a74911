"""``look`` summarises a table and prints the next command."""

import json
import shlex

import pytest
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
    assert [one["answer"] for one in said["findings"] if one["open"]] == [["--read", "outcome:il=ill"]]
    assert "outcome:il=ill" in said["command"]


def test_the_page_keeps_texts_as_text_and_says_nothing_about_single_labels(capsys, messy, tmp_path):
    assert main(["look", messy, "--label", "outcome", "--page", "look.html"]) == 0
    page = (tmp_path / "look.html").read_text()
    assert "&lt;script&gt;x&lt;/script&gt;" in page
    assert "<script" not in page
    assert "'il'" not in page.replace("&#39;", "'")
    assert "outcome:il" not in page
    assert main(["look", messy, "--label", "outcome", "--page", messy]) == 2
    assert "a name that ends with .html is needed" in capsys.readouterr().err


def test_without_a_label_the_possible_columns_are_listed(capsys, messy):
    assert main(["look", messy]) == 0
    assert "It can be one of 'sex', 'outcome'" in capsys.readouterr().out
    assert main(["run", messy]) == 2
    assert "--label: missing; name the column" in capsys.readouterr().err
