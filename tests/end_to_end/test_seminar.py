"""A seminar of twelve, with real commands in pseudo-terminals. The organiser starts when eleven have answered.

Nothing here depends on how fast the computer is: joining lasts two hours, and the cluster waits an hour for a member.
"""

import json
import signal

import pytest
from support import depth
from support.commands.at_a_terminal import (
    ADDRESS_PROMPT,
    CTRL_C,
    PRIVATE_PROMPT,
    answer_together,
    fill_in,
    seminar_in,
)
from support.features import needs

from p2p_labeldp.cli import main

pytestmark = [pytest.mark.slow, pytest.mark.processes, needs("a Unix shell")]
INTERRUPTED, KILLED = 0, 1  # two of the students


@pytest.fixture
def seminar(tmp_path):
    with seminar_in(tmp_path) as opened:
        yield opened


def arrive(seminar, names):
    windows = [seminar.student(name) for name in names]
    answer_together(windows, ADDRESS_PROMPT, seminar.address)
    return windows


def enrol(seminar, windows, capsys):
    for window in windows:
        own_id = window.shows(r"it is not secret: ([0-9a-f]{64}) ")[1]
        capsys.readouterr()
        assert main(["enrol", own_id, "--key", str(seminar.folder / "enrolment.key")]) == 0
        [reply] = capsys.readouterr().out.splitlines()
        window.answer("Paste the reply: ", reply)


def start_and_finish(organiser, windows):
    organiser.shows(f"{len(windows)} of 12 joined")
    organiser.type("start\n")
    for window in windows:
        window.shows(f"Reported among {len(windows)}: epsilon 1 at delta 1/400,")
    assert [window.status() for window in (*windows, organiser)] == [0] * (len(windows) + 1)


def verify(seminar, out, learner_id, receipt, capsys):
    capsys.readouterr()
    statement = str(seminar.folder / out / "guarantee.json")
    status = main(["verify", statement, "--learner-key", learner_id, "--receipt", str(receipt)])
    assert status == 0, capsys.readouterr()


# The closed round has every step of the open one, and cli/dialogue/test_terminal.py has smaller open rounds.
@pytest.mark.parametrize("is_closed", depth.cases([False, True], usual=[True]), ids=["open", "closed"])
def test_eleven_of_twelve_answer_and_a_question_is_answered_only_once(seminar, capsys, is_closed):
    options = [f"--set=policy.enrolment_key={seminar.create_key('enrolment.key')}"] if is_closed else []
    organiser = seminar.organiser("first", *options)
    organiser.shows(f"paste this address: {seminar.address} ")
    students = arrive(seminar, range(11))
    if is_closed:
        enrol(seminar, students, capsys)

    students[INTERRUPTED].shows("public 'age'")
    students[INTERRUPTED].type(CTRL_C)
    assert students[INTERRUPTED].status() == 130
    [students[INTERRUPTED]] = arrive(seminar, [INTERRUPTED])
    fill_in(students)

    students[KILLED].answer(PRIVATE_PROMPT, "2")
    organiser.shows(r"\b1 of 12 joined")
    students[KILLED].kill()
    organiser.process.terminate()
    assert organiser.status() == 128 + signal.SIGTERM
    for number, student in enumerate(students):
        if number != KILLED:
            student.answer(PRIVATE_PROMPT, 1 + number % 2)
    organiser = seminar.organiser("first", *options)
    [students[KILLED]] = arrive(seminar, [KILLED])
    students[KILLED].answer(PRIVATE_PROMPT, "2")
    students[KILLED].shows("Continuing as")

    start_and_finish(organiser, students)
    assert json.loads((seminar.folder / "first" / "result.json").read_text())["outcomes"] == {"reported": 11}
    assert main(["verify", str(seminar.folder / "first")]) == 0
    [first_receipt] = seminar.own_folder(2).glob("*.receipt")

    first_id = seminar.learner_id
    seminar.renew_learner_key()
    organiser = seminar.organiser("second", *options)
    repeating, *students = arrive(seminar, range(1, 10))
    repeating.answer("'exam' of .*Type 'new'.*?: ", "")
    assert repeating.status() == 5
    assert "Nothing was sent" in repeating.screen
    answer_together(students, "Type 'new'.*?: ", "new")
    fill_in(students, name="homework")
    answer_together(students, PRIVATE_PROMPT, "1")
    start_and_finish(organiser, students)

    [second_receipt] = set(seminar.own_folder(2).glob("*.receipt")) - {first_receipt}
    verify(seminar, "first", first_id, first_receipt, capsys)
    verify(seminar, "second", seminar.learner_id, second_receipt, capsys)
