"""The first refusal names all that has to go. All seeds are fixed."""

import numpy as np
import pandas as pd
import pytest
from support.inputs.dangerous_tables import ROWS, dangers_of, drawn

from p2p_labeldp.data import user_tables
from p2p_labeldp.data.user_tables import Choices
from p2p_labeldp.data.user_tables.disclosure import danger_wording, release_questions
from p2p_labeldp.data.user_tables.findings import saved_notes

pytestmark = [pytest.mark.medium, pytest.mark.filterwarnings("ignore::UserWarning")]


def answer_to(findings):
    """Returns the columns to leave out, and what else to keep."""
    questions = [one for one in findings if one.stops_release]
    columns = tuple(name for one in questions for name in one.answer[1::2])
    return columns, ("several rows",) * any("--keep 'several rows'" in one.text for one in questions)


def questions(findings):
    return [one.text for one in findings if one.stops_release]


@pytest.mark.parametrize("seed", range(45))
def test_after_the_suggested_answer_the_gate_finds_nothing(seed):
    frame, labels = drawn(seed)
    columns, keep = answer_to(danger_wording.about(dangers_of(frame, labels), ()))
    assert not questions(danger_wording.about(dangers_of(frame.drop(columns=list(columns)), labels), keep))


@pytest.mark.parametrize("seed", range(15))
def test_the_same_holds_for_a_file_whose_columns_are_left_out(tmp_path, seed):
    frame, labels = drawn(seed)
    frame.assign(ill=labels).to_csv(tmp_path / "t.csv", index=False)
    columns, keep = answer_to(release_questions.of_table(user_tables.load(tmp_path / "t.csv", label="ill")))
    table = user_tables.load(tmp_path / "t.csv", label="ill", choices=Choices(leave_out=columns, keep=keep))
    assert not questions(release_questions.of_table(table))


PATTERN = np.random.default_rng(0).integers(8, size=ROWS)
WEIGHT = np.random.default_rng(1).normal(75, 12, ROWS).round(1)


def test_the_boxes_of_the_healthy_go_too_if_the_ill_are_those_without_a_tick():
    frame = pd.DataFrame({f"box{number}": 1 * (number == PATTERN) for number in range(8)}).assign(weight=WEIGHT)
    labels = np.take([0, 0, 0, 0, 0, 0, 1, 2], PATTERN)
    assert set(answer_to(danger_wording.about(dangers_of(frame, labels), ()))[0]) == set(frame) - {"weight"}


def test_a_value_that_only_the_ill_have_is_found_if_they_are_two_classes():
    labels = np.take([0, 0, 0, 0, 0, 0, 1, 2], PATTERN)
    frame = pd.DataFrame({"treated": 1 * ((labels > 0) & (np.arange(ROWS) % 2 == 0)), "weight": WEIGHT})
    [danger] = dangers_of(frame, labels)
    assert danger.text == "'treated' alone reveals labels, by values that the most frequent class almost never has"


def copies_behind(column):
    labels = 1 * (PATTERN < 3)
    rows = np.arange(ROWS) // 2
    frame = pd.DataFrame({"weight": WEIGHT[rows], "height": WEIGHT[::-1][rows] + 100})
    return dangers_of(frame.assign(hiding=column(labels[rows])), labels[rows])


def test_keeping_a_serial_number_does_not_excuse_the_copies_behind_it():
    dangers = copies_behind(lambda _: np.arange(ROWS))
    assert any(
        "without 'hiding', many rows are copies" in one for one in questions(danger_wording.about(dangers, ["hiding"]))
    )


def test_what_shows_only_without_a_revealing_column_is_never_saved():
    dangers = copies_behind(lambda labels: 10 * labels + np.random.default_rng(2).random(ROWS))
    assert any("without 'hiding'" in one for one in questions(danger_wording.about(dangers, ())))
    for kept in ((), ["several rows"]):
        assert not any("hiding" in note for note in saved_notes(danger_wording.about(dangers, kept)))


def test_the_question_about_an_honest_test_asks_when_it_was_known():
    labels = 1 * (PATTERN < 3)
    frame = pd.DataFrame({"glucose": np.random.default_rng(2).normal(100 + 50 * labels, 20).round(), "weight": WEIGHT})
    [question] = questions(danger_wording.about(dangers_of(frame, labels), ()))
    assert question.endswith(
        "as an honest test often does. Was it known before the outcome, and may it be public? If so, add"
        " --keep glucose, and otherwise --leave-out glucose"
    )
