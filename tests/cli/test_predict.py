"""``predict`` scores new rows with the model that ``run --out`` saved."""

import csv
import io
import json
import random
import shutil
from pathlib import Path

import pytest

from p2p_labeldp import load_model
from p2p_labeldp.cli import main

NEW = [
    ["61", "male", "12.5", "A"],
    ["50", "female", "1.2", "B"],
    ["40", "female", "2.5", "4E9"],
    ["44", "male", "", "B"],
]


def table(names, rows, separator=","):
    return "\n".join(separator.join(row) for row in [names, *rows]) + "\n"


@pytest.fixture(scope="module")
def run(tmp_path_factory):
    """Directory of a run whose label depends on ``age`` and ``crp``, so that clusters have members of one class."""
    directory = tmp_path_factory.mktemp("predict")
    source = random.Random(4)
    rows = []
    for number in range(200):
        ill = number % 5 < 2
        age, crp = source.gauss(70 if ill else 45, 4), source.gauss(12 if ill else 3, 1)
        row = [f"{age:.0f}", source.choice(["female", "male"]), f"{crp:.1f}", source.choice("AB")]
        rows.append([*row, "ill" if ill else "well"])
    file = directory / "people.csv"
    file.write_text(table(["age", "sex", "crp", "ward", "state"], rows))
    arguments = ["--label", "state", "--engine", "population", "--epsilon", "4", "--out", str(directory / "out")]
    arguments += ["--keep", "age", "--keep", "crp"]
    assert main(["run", str(file), *arguments, "--quiet", "--json"]) == 0
    return str(directory / "out")


def scored(capsys, run, path, text, *options):
    path.write_text(text, encoding="utf-8")
    assert main(["predict", run, str(path), *options]) == 0
    said = capsys.readouterr()
    separator = ";" if ";" in text else ","
    return list(csv.reader(io.StringIO(said.out), delimiter=separator)), said.err


@pytest.mark.medium
def test_rows_keep_their_cells_and_get_a_prediction(capsys, run, tmp_path):
    (names, *rows), said = scored(capsys, run, tmp_path / "new.csv", table(["age", "sex", "crp", "ward"], NEW))
    assert names == ["age", "sex", "crp", "ward", "predicted state", "score ill", "score well"]
    assert [row[:4] for row in rows] == NEW
    # The classes are far apart, and at most 1 % of the labels are flipped: a wrong model needs 30 flips of 160.
    assert [row[4] for row in rows[:3]] == ["ill", "well", ""]
    assert rows[3][4] != ""  # the median replaces the missing value
    assert "not scored: ward '4E9' was not in the training table: line 4" in said
    assert "3 of 4 rows scored" in said


def test_other_orders_spellings_and_decimal_signs_give_the_same_scores(capsys, run, tmp_path):
    (_, *plain), _ = scored(capsys, run, tmp_path / "a.csv", table(["age", "sex", "crp", "ward"], NEW[:2]))
    turned = [[ward.lower(), crp.replace(".", ","), "x", sex.upper(), age] for age, sex, crp, ward in NEW[:2]]
    (_, *other), _ = scored(capsys, run, tmp_path / "b.csv", table(["ward", "CRP", "more", "Sex", "age"], turned, ";"))
    assert [row[-3:] for row in other] == [[cell.replace(".", ",") for cell in row[-3:]] for row in plain]


def test_formulas_in_the_new_table_become_texts(capsys, run, tmp_path):
    rows = [[*NEW[0], "=1+1", "-3"]]
    text = table(["age", "sex", "crp", "ward", "@name", "n"], rows)
    (names, row), _ = scored(capsys, run, tmp_path / "new.csv", text)
    assert (names[4], row[4], row[5]) == ("'@name", "'=1+1", "-3")


def test_file_with_other_letters_is_written_for_spreadsheets(capsys, run, tmp_path):
    rows = [[*NEW[0], "Zoë"]]
    out = tmp_path / "scored.csv"
    scored(capsys, run, tmp_path / "new.csv", table(["age", "sex", "crp", "ward", "name"], rows), "--out", str(out))
    assert out.read_bytes().startswith(b"\xef\xbb\xbfage")
    assert "Zoë" in out.read_text(encoding="utf-8-sig")
    assert main(["predict", run, str(tmp_path / "new.csv"), "--out", str(out)]) == 2
    assert "exists already" in capsys.readouterr().err


def test_missing_columns_are_named_together(capsys, run, tmp_path):
    path = tmp_path / "new.csv"
    path.write_text(table(["age", "sex"], [row[:2] for row in NEW]))
    assert main(["predict", run, str(path)]) == 2
    assert "FILE: the table has no column 'crp', 'ward'; the model needs them" in capsys.readouterr().err


def test_predictions_are_utf_8_under_an_ascii_locale(run, tmp_path, monkeypatch):
    path = tmp_path / "new.csv"
    path.write_text(table(["age", "sex", "crp", "ward", "city"], [[*NEW[0], "Zürich"]]), encoding="utf-8")
    written = io.BytesIO()
    monkeypatch.setattr("sys.stdout", io.TextIOWrapper(written, encoding="ascii"))
    assert main(["predict", run, str(path)]) == 0
    assert "Zürich" in written.getvalue().decode()


def test_the_header_is_found_by_the_models_columns_and_notes_are_printed(capsys, run, tmp_path):
    rows = [["age", "sex", "crp", "ward"], NEW[3], ["9999", *NEW[0][1:]]]
    (names, *_), said = scored(capsys, run, tmp_path / "new.csv", table(["Ward 4", "March", "", ""], rows))
    notes = {line.split("'")[1]: line.split()[-1] for line in said.splitlines() if line.startswith("note: '")}
    assert (names[0], notes) == ("age", {"crp": "3", "age": "4"})


def test_rows_with_a_label_are_compared_with_their_predictions(capsys, run, tmp_path):
    rows = [[*NEW[0], "ill"], [*NEW[1], "ill"], [*NEW[2], "well"], [*NEW[1], "well"], [*NEW[1], ""]]
    _, said = scored(capsys, run, tmp_path / "new.csv", table(["age", "sex", "crp", "ward", "state"], rows))
    assert "'state', 2 of 3 predictions are right (0.667): 1 of 2 for 'ill', 1 of 1 for 'well'" in said


def test_a_round_without_reports_is_named_as_the_cause(capsys, run, tmp_path):
    saved = json.loads(Path(run, "result.json").read_text())
    (tmp_path / "result.json").write_text(json.dumps(saved | {"outcomes": {"abstained": 160}}))
    assert main(["predict", str(tmp_path), "new.csv"]) == 2
    assert "has no model, because its round had no reports" in capsys.readouterr().err


def survey(directory, *options):
    """Runs a round on a table whose label is yes or no. Returns its directory."""
    rows = [[f"{20 + 30 * (i % 5 < 2) + i % 7}", "yes" if i % 5 < 2 else "no"] for i in range(200)]
    file = directory / "survey.csv"
    file.write_text(table(["age", "cheated"], rows))
    arguments = ["--label=cheated", "--engine=population", "--epsilon=4", "--seed=0", f"--out={directory / 'out'}"]
    assert main(["run", str(file), *arguments, "--quiet", "--json", *options]) == 0
    return directory / "out"


@pytest.mark.slow
@pytest.mark.parametrize("classes", ["yes,no", "no,yes"])
def test_the_risk_is_that_of_yes_in_any_order_of_the_classes(tmp_path, capsys, classes):
    out = survey(tmp_path, f"--classes={classes}")
    assert json.loads((out / "result.json").read_text())["verdict"]["risk"]["case"] == "yes"
    assert "'yes' is predicted above a risk of 50 %" in repr(load_model(out))
    capsys.readouterr()
    (names, *rows), said = scored(capsys, str(out), tmp_path / "new.csv", "age\n55\n21\n")
    assert "'yes' is predicted above a risk of 50 %" in said
    assert "same answer" not in said
    assert [row[1] for row in rows] == ["yes", "no"]
    assert float(rows[0][names.index("score yes")]) > 0.5


@pytest.mark.slow
def test_a_round_of_one_cluster_is_said_to_give_every_row_the_same_answer(tmp_path, capsys):
    out = survey(tmp_path, "--clusters=1")
    capsys.readouterr()
    (_, *rows), said = scored(capsys, str(out), tmp_path / "new.csv", "age\n55\n21\n")
    assert rows[0][1:] == rows[1][1:]
    assert "warning: every row gets the same answer, because the round had only one cluster" in said


COLUMNS = ["age", "sex", "crp", "ward"]


@pytest.mark.parametrize(
    ("result", "cause"),
    [(None, "is missing"), ("{", "cannot be read"), ("[]", "cannot be read"), ('{"pipeline": "updates"}', "be read")],
)
def test_the_two_files_of_a_model_are_enough(capsys, run, tmp_path, result, cause):
    for name in ("model.npz", "columns.json"):
        shutil.copy(Path(run, name), tmp_path)
    if result is not None:
        (tmp_path / "result.json").write_text(result)
    usual, said = scored(capsys, run, tmp_path / "new.csv", table(COLUMNS, NEW))
    assert "unknown" not in said
    rows, said = scored(capsys, str(tmp_path), tmp_path / "new.csv", table(COLUMNS, NEW))
    assert rows == usual
    assert said.splitlines()[-1].startswith("warning: this model's worth is unknown")
    assert said.endswith(f"{cause}\n")


def test_a_file_of_the_model_stands_for_its_directory(capsys, run, tmp_path):
    usual = scored(capsys, run, tmp_path / "new.csv", table(COLUMNS, NEW))
    assert scored(capsys, f"{run}/model.npz", tmp_path / "new.csv", table(COLUMNS, NEW)) == usual


def test_wrong_places_of_the_model_are_explained(capsys, run, tmp_path):
    def refusal(*arguments):
        assert main(["predict", *map(str, arguments)]) == 2
        return capsys.readouterr().err

    new = tmp_path / "new.csv"
    new.write_text(table(COLUMNS, NEW))
    assert "give the model first, and then the table" in refusal(new, run)
    assert "give the model first, and then the table" in refusal(new, f"{run}/model.npz")
    assert "is a file; give the directory" in refusal(new, new)
    shutil.copy(Path(run, "model.npz"), tmp_path)
    assert "has no columns.json" in refusal(tmp_path, new)


def test_each_scoring_adds_columns_with_names_of_their_own(capsys, run, tmp_path):
    rows = [COLUMNS, *NEW]
    for _ in range(3):
        rows, said = scored(capsys, run, tmp_path / "new.csv", table(rows[0], rows[1:]))
    usual = ["predicted state", "score ill", "score well"]
    assert rows[0][4:] == [name + number for number in ("", " (2)", " (3)") for name in usual]
    assert "has a column 'predicted state' already, so the new one is 'predicted state (3)'" in said


def test_only_a_name_that_the_reader_would_confuse_gets_a_number(capsys, run, tmp_path):
    text = table([*COLUMNS, "Score  ILL", "SCORE ill (2)"], [[*NEW[0], "1", "2"]])
    (names, _), _ = scored(capsys, run, tmp_path / "new.csv", text)
    assert names[-3:] == ["predicted state", "score ill (3)", "score well"]


def test_a_second_header_is_copied_but_not_counted(capsys, tmp_path):
    people = [[("young", "old")[i % 2], "ABC"[i % 3], ("no", "yes")[i % 2]] for i in range(200)]
    names = ["age", "ward", "ill"]
    export = tmp_path / "export.csv"
    export.write_text(table(names, [["Response"] * 3, *people]))
    run = str(tmp_path / "out")
    assert main(["run", str(export), "--label=ill", "--engine=population", "--seed=0", "--out", run]) == 0
    capsys.readouterr()
    (_, header, *rows), said = scored(capsys, run, export, export.read_text())
    assert header == ["Response"] * 3 + [""] * 3
    assert "line 2 is copied without a prediction" in said
    assert "200 of 200 rows scored" in said
    assert "not scored" not in said
    assert rows == scored(capsys, run, tmp_path / "plain.csv", table(names, people))[0][1:]

    only_young_one = [["young", "A", "no"], *([["old", "B", "yes"], ["old", "C", "yes"]] * 100)]
    (_, first, *_), said = scored(capsys, run, tmp_path / "rare.csv", table(names, only_young_one))
    assert first == rows[0]
    assert "201 of 201 rows scored" in said
    assert "header" not in said
