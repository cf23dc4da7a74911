"""The dialogue as a command in a pseudo-terminal: pastes, hidden input, HTTPS and a proxy."""

import os
import signal
import subprocess
import sys
import textwrap

import pytest
from support.commands.at_a_terminal import ADDRESS_PROMPT, CTRL_C, PRIVATE_PROMPT, fill_in, seminar_in
from support.features import needs
from support.network import tunnels
from support.network.certificates import certified
from support.network.free_ports import free_ports

from p2p_labeldp.cli import main

pytestmark = [pytest.mark.slow, pytest.mark.processes, needs("a Unix shell")]


def test_the_rest_of_a_paste_answers_no_prompt_and_does_not_reach_the_shell(seminar):
    seminar.organiser("out")
    student = seminar.student("a")
    student.answer(ADDRESS_PROMPT, f"{seminar.address}\n27\nlaw\nexam\nyes")
    student.answer("public 'age'.*?: ", "old")
    student.shows("Type a number")
    assert "public 'faculty'" not in student.screen.partition("Type a number")[0]

    student.answer("public 'age'.*?: ", "\x04XDG_STATE_HOME=/elsewhere p2p-labeldp peer")
    assert student.status() == 130
    assert student.input_for_the_shell() == b""


@pytest.mark.parametrize("ending", ["", "\n> \n> Regards,\n> Eve\n"], ids=["no line end", "a signature"])
def test_a_wrapped_enrolment_is_read_from_one_paste(seminar, capsys, ending):
    seminar.organiser("out", f"--set=policy.enrolment_key={seminar.create_key('enrolment.key')}")
    student = seminar.student("a", "--learner", seminar.address)
    own_id = student.shows(r"it is not secret: ([0-9a-f]{64}) ")[1]
    assert main(["enrol", own_id, "--key", str(seminar.folder / "enrolment.key")]) == 0
    wrapped = textwrap.fill(capsys.readouterr().out, 72, initial_indent="> ", subsequent_indent="> ")
    student.shows("Paste the reply: ")
    student.type(f"> Dear Ada,\n{wrapped}{ending}")
    student.answer("public 'age'.*?: ", "27")
    student.shows("public 'faculty'")
    assert "That is not" not in student.screen
    assert "Type a number" not in student.screen


def test_nothing_that_is_typed_for_the_private_answer_appears(seminar):
    seminar.organiser("out")
    student = seminar.student("a", "--learner", seminar.address)
    fill_in([student])
    student.shows(PRIVATE_PROMPT)
    student.type(b"guilty\xff\n")
    student.shows(PRIVATE_PROMPT)
    student.continue_as_after_ctrl_z()
    student.type("2\n")
    student.shows("Joined as")
    assert not student.has_echo()
    student.type("guilty\n")
    student.process.terminate()
    assert student.status() == 143
    after_the_prompt = student.screen.partition("(hidden):")[2]
    assert "guilty" not in after_the_prompt
    assert "Traceback" not in after_the_prompt
    assert "Stopped. Your private answer has not been used. To continue" in after_the_prompt
    assert student.has_echo()


def test_a_round_is_joined_through_https_and_a_proxy(seminar, tmp_path):
    certificate, key = certified(tmp_path)
    organiser = seminar.organiser(
        "out", "--tls-certificate", certificate, "--tls-key", key, "--tls-authority", certificate
    )
    address = organiser.shows(r"paste this address: (\S+@https://\S+) ")[1]
    [port] = free_ports(1)
    environment = {"HTTPS_PROXY": f"http://127.0.0.1:{port}"}
    student = seminar.student("a", "--tls-authority", certificate, environment=environment)
    student.answer(ADDRESS_PROMPT, address)
    student.shows(f"No answer yet.*{port}")  # so the preview does not go around the proxy, which is not running yet
    student.shows("check HTTPS_PROXY")
    with subprocess.Popen(
        [sys.executable, tunnels.__file__, "127.0.0.1", str(port)], stdout=subprocess.DEVNULL
    ) as proxy:
        try:
            fill_in([student])
            student.answer(PRIVATE_PROMPT, "1")
            organiser.shows(r"\b1 of 12 joined")
        finally:
            proxy.kill()


def test_the_organiser_of_a_round_that_is_left_is_told(seminar, tmp_path):
    first_organiser = seminar.organiser("out")
    student = seminar.student("a", "--learner", seminar.address)
    fill_in([student])
    student.answer(PRIVATE_PROMPT, "1")
    first_organiser.shows(r"\b1 of 12 joined")
    student.type(CTRL_C)
    assert student.status() == 143

    (tmp_path / "other").mkdir()
    with seminar_in(tmp_path / "other") as other_seminar:
        second_organiser = other_seminar.organiser("out")
        student = seminar.student("a", "--learner", other_seminar.address)
        student.answer("still in the round of 'exam'.*Type 'leave'.*?: ", "leave")
        fill_in([student], name="homework")
        student.answer(PRIVATE_PROMPT, "1")
        second_organiser.shows(r"\b1 of 12 joined")
        first_organiser.shows(r"\b0 of 12 joined")


def test_a_person_withdraws_without_another_round(seminar):
    organiser = seminar.organiser("out")
    student = seminar.student("a", "--learner", seminar.address)
    fill_in([student])
    student.answer(PRIVATE_PROMPT, "1")
    organiser.shows(r"\b1 of 12 joined")
    student.type(CTRL_C)
    student.shows("To withdraw, run `p2p-labeldp peer --leave`")
    assert student.status() == 143

    student = seminar.student("a", "--leave")
    student.answer("Type 'leave'.*?: ", "leave")
    student.shows("You have left the round. Your private answer has not been used")
    organiser.shows(r"\b0 of 12 joined")


def test_a_person_who_is_still_typing_when_the_learner_ends_is_told(seminar):
    organiser = seminar.organiser("out")
    student = seminar.student("a", "--learner", seminar.address)
    fill_in([student])
    organiser.kill()
    student.answer(PRIVATE_PROMPT, "1")
    assert student.shows("no manifest|probably over")[0] == "probably over"
    student.shows("Your private answer has not been used. Press Ctrl-C")


@pytest.mark.parametrize(
    ("changes", "joins"),
    [((), True), (("--label", "copied"), False), (("--epsilon", "0.5"), False), (("--read", "age:category"), False)],
    ids=["the same command", "another label", "another epsilon", "other columns"],
)
def test_a_window_that_wakes_in_the_next_round_joins_only_what_the_person_has_agreed_to(seminar, changes, joins):
    named = "--set=exchange.question=exam"
    organiser = seminar.organiser("first", named)
    student = seminar.student("a", "--learner", seminar.address)
    fill_in([student])
    student.answer(PRIVATE_PROMPT, "1")
    organiser.shows(r"\b1 of 12 joined")
    os.kill(student.process.pid, signal.SIGSTOP)
    organiser.kill()
    for file in seminar.folder.glob("learner.key.*"):  # so that the learner opens a new round
        file.unlink()
    organiser = seminar.organiser("second", named, *changes)
    os.kill(student.process.pid, signal.SIGCONT)
    if joins:
        organiser.shows(r"\b1 of 12 joined")
        student.type(CTRL_C)
        assert student.status() == 143
        seminar.student("a", "--learner", seminar.address).shows("You have joined this round with 'exam'")
    else:
        student.shows("gone on without you, or is over. You have no receipt. Your private answer has not been used")
        assert student.status() == 3
