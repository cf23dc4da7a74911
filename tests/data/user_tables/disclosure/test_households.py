"""Rows that share a code can be different people, and only the values or an answer of its own say so."""

import json
import shlex

import numpy as np
import pandas as pd
import pytest

from p2p_labeldp import release_labels, simulate
from p2p_labeldp.cli import main
from p2p_labeldp.errors import PrivacyError
from p2p_labeldp.reports.privacy_answer import several_rows

pytestmark = [pytest.mark.medium, pytest.mark.filterwarnings("ignore::UserWarning")]

RANDOM = np.random.default_rng(0)
CODE = np.repeat(np.arange(160), RANDOM.integers(1, 5, 160))
ROWS = len(CODE)
SHARED = pd.DataFrame(
    {
        "booking": (10_000 + RANDOM.permutation(80_000))[CODE],
        "deck": RANDOM.integers(1, 9, 160)[CODE],
        "nights": RANDOM.integers(1, 30, 160)[CODE],
        "ill": RANDOM.random(ROWS) < 0.4,
    }
)
AGE, SEX = RANDOM.integers(1, 80, ROWS), RANDOM.integers(2, size=ROWS)
MARKS = {f"mark{number}": RANDOM.normal(size=ROWS).round(2) for number in range(3)}
HOUSEHOLDS = {"both sexes": SHARED.assign(age=AGE, sex=SEX), "most columns vary": SHARED.assign(**MARKS)}
PEOPLE = {
    "most columns are steady": SHARED.assign(mark=MARKS["mark0"]),
    "the age is steady": SHARED.assign(age=AGE[CODE], **MARKS, more=MARKS["mark0"][::-1]),
    "a counter": SHARED.assign(visit=SHARED.groupby("booking").cumcount(), **MARKS),
    "a person's code": HOUSEHOLDS["both sexes"].rename(columns={"booking": "patient_id"}),
}


def is_rated_per_row(frame, keep=(), leave_out=()):
    settings = {"data.keep": list(keep), "data.leave_out": list(leave_out)}
    return several_rows(simulate(frame, label="ill", clusters=2, settings=settings).result.notes) is not None


@pytest.mark.parametrize("kind", HOUSEHOLDS)
def test_the_suggested_command_leaves_the_code_of_a_household_out_and_runs(kind, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    HOUSEHOLDS[kind].to_csv("t.csv", index=False)
    assert main(["look", "t.csv", "--label=ill", "--json"]) == 0
    command = json.loads(capsys.readouterr().out)["command"]
    assert "--leave-out booking" in command
    assert main(shlex.split(command)[1:]) == 0
    assert "per row" not in capsys.readouterr().out


def test_the_owner_can_say_that_a_household_is_one_person():
    assert is_rated_per_row(HOUSEHOLDS["most columns vary"], ["several rows"], ["booking"])


@pytest.mark.parametrize("kind", PEOPLE)
def test_keeping_a_code_says_nothing_about_people(kind):
    frame = PEOPLE[kind]
    code = frame.columns[0]
    with pytest.raises(PrivacyError, match=rf"'{code}' repeats.*\['several rows'\].*\['different people'\]"):
        is_rated_per_row(frame, [code])
    assert is_rated_per_row(frame, [code, "several rows"])


@pytest.mark.parametrize("kind", PEOPLE)
def test_different_people_answers_the_question_and_publishes_no_code(kind):
    frame = PEOPLE[kind]
    assert not is_rated_per_row(frame, ["different people"], [frame.columns[0]])
    with pytest.raises(PrivacyError, match="may identify a person") as caught:
        release_labels(frame.drop(columns="ill"), frame["ill"], keep=["different people"])
    assert "repeats" not in str(caught.value)


def test_a_code_in_a_name_is_found_also_if_it_is_kept():
    frame = PEOPLE["a counter"].drop(columns=["deck", "nights"]).rename(columns={"booking": "chart_number"})
    for keep in ([], ["chart_number"]):
        with pytest.raises(PrivacyError, match="'chart_number' repeats"):
            is_rated_per_row(frame, keep)


def test_a_household_does_not_hide_a_person_in_it():
    frame = HOUSEHOLDS["both sexes"].assign(card=[f"C{number}" for number in RANDOM.permutation(ROWS)])
    twice = pd.concat([frame, frame.iloc[::3]]).reset_index(drop=True)
    with pytest.raises(PrivacyError, match=r"'card' repeats.* as for a person"):
        is_rated_per_row(twice.assign(pulse=RANDOM.normal(size=len(twice))), leave_out=["booking"])


def test_both_answers_together_are_refused():
    with pytest.raises(PrivacyError, match="contradict each other"):
        is_rated_per_row(PEOPLE["a counter"], ["several rows", "different people"], ["booking"])
