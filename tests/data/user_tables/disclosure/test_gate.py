"""The same rows get the same questions, whatever their columns are called and whichever route they take."""

import numpy as np
import pandas as pd
import pytest

from p2p_labeldp import release_labels, simulate
from p2p_labeldp.cli import main
from p2p_labeldp.data import user_tables
from p2p_labeldp.data.user_tables import Choices
from p2p_labeldp.data.user_tables.disclosure import release_questions
from p2p_labeldp.data.user_tables.disclosure.gate import ABOUT_LABELS, DangerKind
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.reports.privacy_answer import several_rows

pytestmark = [pytest.mark.medium, pytest.mark.filterwarnings("ignore::UserWarning")]

ROWS = 400
BY_VALUES = (*ABOUT_LABELS, DangerKind.SINGLES_OUT, DangerKind.COPIES, DangerKind.FAR_CODE)


def drawn(seed):
    """Returns a table with some of the known dangers, its labels, and the dangerous columns."""
    random = np.random.default_rng(seed)
    age = random.integers(20, 80, ROWS)
    ill = random.random(ROWS) < age / 160
    some = ill & (random.random(ROWS) < 0.5)
    harmless = {
        "age": age,
        "bmi": random.normal(26, 4, ROWS).round(2),
        "drug_name": random.choice(["active", "placebo"], ROWS),
        "visits": random.poisson(2 + ill),
    }
    dangerous = {
        "referral": some * random.integers(1, 9, ROWS),
        "dose": some * random.choice([2.5, 5, 7.5, 10], ROWS),
        "ward": np.where(some, "intensive", random.choice(["east", "west"], ROWS)),
        "followup_days": np.where(ill, random.exponential(100, ROWS), random.uniform(100, 5000, ROWS)).round(1),
        "barcode": random.choice(10**6, ROWS, replace=False),
        "contact": [f"p{row % 7}@example.org" for row in range(ROWS)],
        "pain": np.where(random.random(ROWS) < 0.05, 999, random.integers(1, 5, ROWS)),
    }
    chosen = {name: values for name, values in dangerous.items() if random.random() < 0.3}
    rows = random.integers(ROWS, size=ROWS) if seed % 5 == 0 else np.arange(ROWS)
    frame = pd.DataFrame(harmless | chosen).iloc[rows].reset_index(drop=True)
    return frame, np.where(ill, "yes", "no")[rows], set(chosen)


def dangers_of(frame, labels):
    dangers = user_tables.from_arrays(frame, labels).dangers
    return {(one.kind, *map(list(frame).index, one.columns)) for one in dangers if one.kind in BY_VALUES}


def questions_of(table):
    return sorted(one.saved or one.text for one in release_questions.of_table(table) if one.stops_release)


@pytest.mark.parametrize("seed", range(25))
def test_renaming_all_columns_removes_no_question_on_labels_own_values_or_copies(seed):
    frame, labels, dangerous = drawn(seed)
    found = dangers_of(frame, labels)
    assert dangers_of(frame.set_axis([f"c{place + 1}" for place in range(frame.shape[1])], axis=1), labels) >= found
    if seed % 5:
        assert {frame.columns[place] for _, place in found} == dangerous
    else:
        assert (DangerKind.COPIES,) in found


@pytest.mark.parametrize("seed", range(25))
def test_a_file_and_its_frame_get_the_same_questions(tmp_path, seed):
    frame, labels, _ = drawn(seed)
    frame.assign(ill=labels).to_csv(tmp_path / "t.csv", index=False)
    asked = questions_of(user_tables.load(tmp_path / "t.csv", label="ill"))
    assert questions_of(user_tables.from_arrays(frame, labels, label="ill")) == asked
    try:
        release_labels(frame, labels, groups=np.arange(ROWS) % 2)
        of_release = []
    except ConfigurationError as error:
        of_release = sorted(one.saved for one in error.questions)
    assert of_release == asked


def is_rated_per_row(frame, keep):
    return several_rows(simulate(frame, label="ill", settings={"data.keep": keep}).result.notes) is not None


def test_accepted_copies_are_rated_per_row():
    frame, labels, _ = drawn(1)
    twice = pd.concat([frame[["age", "bmi"]].assign(ill=labels)] * 2)
    assert is_rated_per_row(twice, ["several rows"])


@pytest.mark.parametrize("classes", [("no", "yes"), ("no", "maybe")], ids=["settled", "unsettled"])
def test_the_question_about_gaps_names_what_the_values_reveal(tmp_path, classes):
    frame, labels, _ = drawn(1)
    marker = np.where(labels == "yes", 50, 1) + np.arange(ROWS) % 19
    frame = frame[["age", "bmi"]].assign(marker=np.where(np.arange(ROWS) % 2, marker, np.nan), ill=labels)
    frame.to_csv(tmp_path / "t.csv", index=False)
    questions = user_tables.look(tmp_path / "t.csv", label="ill", choices=Choices(classes=classes)).questions
    assert any("'marker' alone reveals" in one.text for one in questions)


def test_no_advice_names_a_column_of_surnames_and_its_note_says_why(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    random = np.random.default_rng(0)
    many = {name: [f"{name[0]}{number}" for number in random.integers(40, size=ROWS)] for name in ("town", "LAST_NAME")}
    pd.DataFrame({**many, "bmi": random.normal(size=ROWS), "ill": random.random(ROWS) < 0.5}).to_csv(
        "t.csv", index=False
    )
    table = user_tables.load("t.csv", label="ill")
    assert [one.column for one in table.findings if one.can_be_kept] == ["town"]
    assert main(["look", "t.csv", "--label=ill"]) == 0
    assert "'LAST_NAME' may identify a person; keep it only" in " ".join(capsys.readouterr().out.split())


@pytest.mark.parametrize("seed", range(1, 5))
def test_no_question_on_labels_has_an_exact_figure(seed):
    frame, labels, _ = drawn(seed)
    findings = release_questions.of_table(user_tables.from_arrays(frame.assign(copy=labels), labels))
    said = [one.saved for one in findings if one.reads_labels and one.stops_release]
    assert said
    assert not any(map(str.isdigit, "".join(said)))
