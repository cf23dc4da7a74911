"""A code for a missing value, a very rare class and a lost class stop a private release until the user answers."""

import json
import shlex

import numpy as np
import pandas as pd
import pytest

from p2p_labeldp import simulate
from p2p_labeldp.cli import main
from p2p_labeldp.data import user_tables
from p2p_labeldp.data.user_tables import Choices, UnsettledTable, protected_rows, ready_command
from p2p_labeldp.data.user_tables.columns import missing_codes
from p2p_labeldp.data.user_tables.disclosure import release_questions
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.errors import ConfigurationError

ROWS = 200
RARE = "HIV positive"


def patients(**changes):
    """Returns a table that raises no question. ``changes`` has, for each column, the values of its first rows."""
    random = np.random.default_rng(0)
    columns = {
        "age": random.integers(20, 90, ROWS).tolist(),
        "bmi": random.normal(26, 4, ROWS).round(2).tolist(),
        "state": random.choice(["ill", "well"], ROWS).tolist(),
    }
    return pd.DataFrame(columns | {name: [*first, *columns[name][len(first) :]] for name, first in changes.items()})


def questions(table):
    return [finding for finding in release_questions.of_table(table) if finding.stops_release]


def kinds(table):
    return [finding.kind for finding in questions(table)]


@pytest.fixture
def read(tmp_path):
    def read(frame, **choices):
        frame.to_csv(tmp_path / "t.csv", index=False)
        return user_tables.load(tmp_path / "t.csv", label="state", choices=Choices(**choices))

    return read


@pytest.mark.parametrize("rows", [1, 16, 80])
@pytest.mark.parametrize("code", [999, 8888, -99, -9])
def test_a_code_is_a_question_whose_answer_reads_it_as_missing(read, code, rows):
    [question] = questions(read(patients(age=[code] * rows)))
    assert (question.kind, question.answer) == ("missing code", ("--read", f"age:{code}="))


@pytest.mark.parametrize("answer", [{"read": ("age:999=999",)}, {"keep": ("age",)}])
def test_a_code_can_be_a_real_value(read, answer):
    table = read(patients(age=["999", "999.0"]), **answer)
    assert (kinds(table), table.features[:, 0].max()) == ([], 999)


@pytest.mark.parametrize(("gaps", "keep"), [(80, "age"), (0, "a*")])
def test_keeping_a_column_for_another_reason_says_nothing_about_its_code(read, gaps, keep):
    assert kinds(read(patients(age=[999] + [None] * gaps), keep=(keep,))) == ["missing code"]


def test_a_number_that_is_often_real_stays_a_note(read):
    table = read(patients(age=[-1] * 9))
    assert [
        finding.stops_release for finding in release_questions.of_table(table) if finding.kind == "missing code"
    ] == [False]


@pytest.mark.parametrize("name", ["age", "x0"])
def test_python_is_asked_about_a_code_in_a_frame_and_in_an_array(name):
    frame = patients(age=[999] * 9)
    X, y = frame[["age", "bmi"]], frame["state"]
    X = X if name == "age" else X.to_numpy()
    with pytest.raises(UnsettledTable, match=f"'{name}': 999 in 9 rows"):
        release_questions.check_table(user_tables.from_arrays(X, y), seed=None)
    assert kinds(user_tables.from_arrays(X, y, keep=(name,))) == []


def test_a_wide_table_is_searched_for_codes(read):
    answers = np.random.default_rng(1).integers(1, 6, (ROWS, missing_codes.MOST_COLUMNS))
    frame = pd.concat([patients(age=[999] * 9), pd.DataFrame(answers).add_prefix("q")], axis=1)
    assert kinds(read(frame)) == ["missing code"]


@pytest.mark.parametrize(("more", "count"), [(0, 1), (1, 0)])
def test_a_wide_array_is_not_searched_for_codes(more, count):
    pixels = np.tile(np.arange(20.0)[:, None] / 2, missing_codes.MOST_COLUMNS + more)
    pixels[0, 0] = 99
    assert kinds(user_tables.from_arrays(pixels, np.arange(20) % 2)).count("missing code") == count


@pytest.mark.parametrize(
    ("labels", "answer"),
    [
        ([RARE], "ill,well,(other)"),
        ([RARE] * 4 + ["gout"], "ill,well,(other)"),
        ([RARE] * 3 + ["well"] * (ROWS - 3), "well,(other)"),
        ([RARE] + ["yes, daily"] * 5, r"ill,well,yes\, daily,(other)"),
        (["7.0", "7"] + ["0.0", "1.0"] * (ROWS // 2 - 1), "0,1,(other)"),
    ],
)
def test_the_answer_for_a_rare_class_neither_names_it_nor_removes_its_rows(read, labels, answer):
    frame = patients(state=labels)
    [question] = questions(read(frame))
    assert (question.kind, question.answer, question.reads_labels) == ("rare class", ("--classes", answer), True)
    table = read(frame, classes=ready_command.answered(Choices(), [question]).classes)
    assert (kinds(table), len(table), table.label_space.classes[table.labels[0]]) == ([], ROWS, "(other)")
    assert RARE not in repr((table.notes, table.columns, table.reading.classes))


@pytest.mark.parametrize(
    ("rows", "choices"), [(5, {}), (1, {"classes": ("ill", "well", RARE)}), (1, {"read": (f"state:{RARE}={RARE}",)})]
)
def test_a_class_is_public_if_it_has_five_rows_or_the_user_names_it(read, rows, choices):
    table = read(patients(state=[RARE] * rows), **choices)
    assert (kinds(table), RARE in table.label_space.classes) == ([], True)


def test_a_rare_label_beside_the_named_classes_is_not_put_into_an_option(read):
    with pytest.raises(UnsettledTable) as caught:
        read(patients(state=[RARE]), classes=("ill", "well"))
    assert caught.value.questions[0].answer == ("--classes", "ill,well,(other)")


def test_an_empty_label_is_not_another_class(read):
    table = read(patients(state=[None, RARE]), classes=("ill", "well", "(other)"))
    assert (len(table), np.bincount(table.labels)[2]) == (ROWS - 1, 1)
    protected = Rows(names=["state"], columns=[["", RARE, "Well"]], separator=",", notes=[])
    assert protected_rows.labels_of(protected, table.reading, choices=Choices(), otherwise=0).tolist() == [0, 2, 1]


@pytest.mark.medium
def test_no_file_names_a_rare_class_after_the_command_of_look(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    patients(state=[RARE]).to_csv("t.csv", index=False)
    assert main(["run", "t.csv", "--label", "state", "--engine", "population", "--out", "refused"]) != 0
    assert main(["look", "t.csv", "--label", "state", "--page", "look.html"]) == 0
    assert main(shlex.split(capsys.readouterr().out.splitlines()[-1])[1:]) == 0
    assert json.loads((tmp_path / "t-result/result.json").read_text())["peers"] == 0.8 * ROWS
    naming = [path.name for path in tmp_path.rglob("*") if path.is_file() and RARE.encode() in path.read_bytes()]
    assert naming == ["t.csv"]


@pytest.mark.filterwarnings("ignore")
@pytest.mark.parametrize("as_array", [False, True])
@pytest.mark.parametrize(("label", "cause"), [(None, "keep_default_na=False"), ("NA", "classes=")])
def test_missing_labels_in_python_can_be_a_lost_class(label, cause, as_array):
    frame = patients(state=[label] * 40)
    X, y = frame[["age", "bmi"]], frame["state"]
    X = X.to_numpy() if as_array else X
    with pytest.raises(ConfigurationError, match=f": rows without a label.*{cause}"):
        simulate(X, y)
    assert simulate(X, y, settings={"data.leave_out": ["rows without a label"]}).result.peers == 128


@pytest.mark.parametrize("gap", [None, "NA"])
def test_a_tenth_of_the_labels_missing_is_a_question_in_a_file(read, gap):
    assert kinds(read(patients(state=[gap] * 19))) == []
    [question] = questions(read(patients(state=[gap] * 20)))
    assert (question.kind, question.answer) == ("lost class", ())
    assert kinds(read(patients(state=[gap] * 20), leave_out=("rows without a label",))) == []


@pytest.mark.parametrize(
    ("values", "code", "is_asked"),
    [
        ([1, 2, 3, 4], 999, True),
        ([1, 2], 99, True),
        ([-3.5, 0, 2.25, 4], -9999, True),
        ([36.5, 37, 38.5, 41], 99.9, True),
        ([2900, 3100, 3300], 999, True),
        ([12_000, 90_000, 250_000], 999_999_999, True),
        ([-2500, -40, 800, 4000], -999, False),
        ([60, 75, 90], 99, False),
        ([0], 999, False),
    ],
)
def test_a_code_is_far_from_the_other_values_on_any_scale(read, values, code, is_asked):
    frame = patients(age=[code] * 8 + (values * ROWS)[: ROWS - 8])
    assert kinds(read(frame)) == ["missing code"] * is_asked
