"""A person answers a question once, in the round that they were shown, also across restarts."""

import re
import shutil
import sqlite3
from contextlib import closing
from unittest.mock import AsyncMock

import pytest
from support.commands.scripted_dialogue import ScriptedTerminal, question
from support.rounds.mail_round import ENROLMENT_KEYS
from support.rounds.round_setup import LEARNER_ADDRESS

from p2p_labeldp.cli.dialogue import conversation, own_folder, participation, preview
from p2p_labeldp.cli.running_peers import take_part
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Ended, Explained, Outcome, Reason
from p2p_labeldp.network import leaving
from p2p_labeldp.network.store import read_receipt
from p2p_labeldp.protocol import admission
from p2p_labeldp.protocol.peer.restart import Past

PRIVATE = "Number of your private answer"
NEW = {"Type 'new'": "new"}
LEAVE = {"Type 'leave'": "leave"}


def released_ids():
    with own_folder.open_or_create() as folder:
        return [label_id for label_id in ("answer-1", "answer-2", "answer-3") if folder.is_released(label_id)]


def join_and_be_killed(account, *, is_released):
    account.others_come = is_released
    account.stop_after = 9.0 if is_released else 2.0
    account.round.change = lambda sender, _to, message: None if sender == 0 and hasattr(message, "reach") else message
    account.talk()
    assert released_ids() == (["answer-1"] if is_released else [])
    account.round.change = lambda _sender, _to, message: message
    account.others_come = True
    account.stop_after = None


def test_first_use_says_so_and_asks_for_the_address_and_then_for_the_features(account):
    status, terminal = account.talk()
    assert status == 0
    assert terminal.prompts[:2] == ["The organiser's address: ", "public 'age' (usually 20 to 40): "]
    assert "This is your first use" in terminal.screen
    assert "Reported among 8: epsilon 1 at delta 1/400" in terminal.screen
    assert account.setups[0].example.features == (27.0,)


@pytest.mark.slow
def test_only_the_word_new_gets_a_second_flip_and_each_receipt_is_kept(account):
    account.talk()
    first_id = account.round.opened.round_id.hex()
    account.round = question(1, classes=("nein", "ja"))
    status, terminal = account.talk({"Type 'new'": ["yes", "n"]})
    assert "'exam' of 20" in terminal.screen
    assert (status, released_ids()) == (5, ["answer-1"])

    assert account.talk(NEW)[0] == 0
    assert released_ids() == ["answer-1", "answer-2"]
    receipts = {read_receipt(file).round_id for file in account.folder.glob("*.receipt")}
    assert receipts == {first_id, account.round.opened.round_id.hex()}


def test_a_receipt_is_kept_if_the_dialogue_was_killed_at_its_end(account):
    account.talk()
    [receipt] = account.folder.glob("*.receipt")
    receipt.unlink()
    account.round = question(1)
    account.others_come = False
    account.talk(NEW)
    assert read_receipt(receipt).label_id == "answer-1"


def test_an_answer_counts_without_the_file_of_names(account):
    account.talk()
    (account.folder / "questions.json").unlink()
    account.round = question(1)
    status, terminal = account.talk()
    assert status == 5
    assert "a question whose name is lost" in terminal.screen


@pytest.mark.slow
def test_a_second_person_at_one_account_is_told_that_nothing_was_sent(account):
    account.talk()
    status, terminal = account.talk(NEW)
    assert status == 5
    assert "has reported in this round already. Each person needs an account of their own" in terminal.screen

    first_round = account.round
    account.round = question(1)
    account.talk(NEW)
    account.round = first_round
    assert account.talk(NEW)[0] == 5
    assert len(account.setups) == 2


def test_an_answer_is_not_used_in_a_round_that_was_opened_while_the_person_typed(account):
    def answer_slowly():
        account.round = question(1)
        return "2"

    with pytest.raises(ConfigurationError, match="another round meanwhile, and your answer was not used"):
        account.talk({PRIVATE: answer_slowly})
    assert released_ids() == []


def test_a_restart_before_the_release_asks_only_for_the_private_answer(account):
    join_and_be_killed(account, is_released=False)
    account.columns = ()  # the features are those with which the peer has joined
    account.is_late = True
    status, terminal = account.talk({PRIVATE: "1"})
    assert (status, terminal.prompts[1:]) == (0, [f"{PRIVATE} (hidden): "])
    assert (account.setups[1].example.features, account.setups[1].example.label) == ((27.0,), 0)


def test_a_restart_after_the_release_asks_for_nothing(account):
    join_and_be_killed(account, is_released=True)
    status, terminal = account.talk()
    assert (status, terminal.prompts[1:]) == (0, [])
    assert terminal.screen.index("a changed answer has no effect") < terminal.screen.index("Continuing as")
    assert released_ids() == ["answer-1"]


@pytest.mark.slow
@pytest.mark.parametrize("is_released", [False, True])
def test_an_unfinished_round_is_left_only_by_the_word_leave_and_after_the_last_answer(
    account, monkeypatch, is_released
):
    join_and_be_killed(account, is_released=is_released)
    monkeypatch.setattr("time.time", lambda: 100.0)  # the rounds of these tests open at 0
    monkeypatch.setattr(Past, "learner_id", lambda *_: b"another organiser")
    account.round = question(1)
    assert account.talk(NEW)[0] == 5
    assert account.talk(NEW | LEAVE | {PRIVATE: KeyboardInterrupt()})[0] == 130
    with own_folder.open_or_create() as folder:
        assert folder.last_round().unfinished

    status, terminal = account.talk(NEW | LEAVE)
    assert status == 0
    assert terminal.has_asked("Type 'new'") == is_released  # an answer counts even if its round has failed
    assert released_ids() == (["answer-1", "answer-2"] if is_released else ["answer-1"])


@pytest.mark.slow
@pytest.mark.parametrize(("is_released", "words"), [(False, "has not been used"), (True, "counts as given")])
def test_a_round_that_its_organiser_has_replaced_blocks_nothing(account, monkeypatch, is_released, words):
    join_and_be_killed(account, is_released=is_released)
    monkeypatch.setattr("time.time", lambda: 100.0)
    account.round = question(1)
    status, terminal = account.talk(NEW)
    assert (status, terminal.has_asked("Type 'leave'"), terminal.has_asked(PRIVATE)) == (0, False, True)
    assert re.search(f"is over, and this is another one. Your [a-z ]*answer {words}", terminal.screen)
    assert released_ids() == (["answer-1", "answer-2"] if is_released else ["answer-1"])


@pytest.mark.slow
@pytest.mark.parametrize("is_released", [False, True])
def test_another_organiser_at_the_same_place_ends_only_a_round_without_a_roster(account, monkeypatch, is_released):
    join_and_be_killed(account, is_released=is_released)
    monkeypatch.setattr("time.time", lambda: 100.0)
    account.round = question(1)
    another = {"The organiser's address": f"{'ab' * 32}@{LEARNER_ADDRESS.host}:{LEARNER_ADDRESS.port}"}
    monkeypatch.setattr(Past, "learner_id", lambda *_: b"the first organiser")
    status, terminal = account.talk(NEW | another)
    assert (status, terminal.has_asked("Type 'leave'")) == ((5, True) if is_released else (0, False))
    assert terminal.has_asked(PRIVATE) != is_released
    assert "Telling the earlier organiser" not in terminal.screen
    assert released_ids() == ["answer-1"]


def test_a_round_that_is_long_over_is_left_without_a_question(account):
    join_and_be_killed(account, is_released=False)
    account.round = question(1)
    assert account.talk()[0] == 0


def test_a_closed_round_asks_once_for_an_enrolment_of_this_id(account):
    account.round = question(enrolled=True)
    account.talk({"Paste the reply": KeyboardInterrupt()})
    with own_folder.open_or_create() as folder:
        own_id = folder.keys.peer_id
    replies = ["hello", admission.enrol(bytes(32), ENROLMENT_KEYS).hex(), admission.enrol(own_id, ENROLMENT_KEYS).hex()]
    _, terminal = account.talk({"Paste the reply": replies, "public ": KeyboardInterrupt()})
    assert f"  {own_id.hex()}" in terminal.lines
    assert terminal.screen.count("That is not an enrolment of your id") == 2
    status, terminal = account.talk()
    assert (status, terminal.has_asked("Paste")) == (0, False)


@pytest.mark.parametrize("is_line", [False, True])
def test_the_reply_can_name_the_file_of_an_enrolment(account, tmp_path, is_line):
    account.round = question(enrolled=True)
    account.talk({"Paste the reply": KeyboardInterrupt()})
    with own_folder.open_or_create() as folder:
        enrolment = admission.enrol(folder.keys.peer_id, ENROLMENT_KEYS)
    file = tmp_path / "from Eve.enrolment"
    file.write_bytes(enrolment.hex().encode("utf-8-sig") if is_line else enrolment)
    _, terminal = account.talk({"Paste the reply": [f"'{file}' "], "public ": KeyboardInterrupt()})
    assert terminal.has_asked("public ")


@pytest.mark.parametrize("lost", [["peer.key"], ["peer.key.state"], ["peer.key.state", "peer.key.used"]])
def test_a_folder_that_has_lost_its_key_or_ledger_is_refused(account, lost):
    account.talk({"public ": KeyboardInterrupt()})
    for name in lost:
        (account.folder / name).unlink()
    with pytest.raises(ConfigurationError, match="is missing, so your earlier answers are unknown"):
        account.talk()


def test_an_empty_folder_always_warns_of_a_second_answer(account):
    """A pasted command can name another state folder, and run the dialogue in it more than once."""
    account.talk()
    shutil.rmtree(account.folder)
    for _ in range(2):
        _, terminal = account.talk({"public ": KeyboardInterrupt()})
        assert "If you have answered this question before, here or elsewhere, stop" in terminal.screen


def test_a_second_window_is_refused_before_the_first_question(account):
    with own_folder.open_or_create(), pytest.raises(ConfigurationError, match="already answering in another window"):
        account.talk()


def test_an_address_with_http_is_explained(account):
    _, terminal = account.talk({"The organiser's address": [f"{'ab' * 32}@http://host:7800", EOFError()]})
    assert "leave out http://" in terminal.screen


def test_a_pasted_command_is_no_address(account):
    _, terminal = account.talk({"The organiser's address": ["p2p-labeldp peer --state x", EOFError()]})
    assert "An address is ID@HOST:PORT" in terminal.screen
    assert not account.folder.exists()


def test_a_receipt_that_is_given_away_has_no_flipped_label(account, tmp_path):
    account.talk()
    copies = []
    for flipped_label in (0, 1):
        with closing(sqlite3.connect(account.folder / "peer.key.state")) as state, state:
            state.execute("UPDATE releases SET flipped_label = ?", (flipped_label,))
        with own_folder.open_or_create() as folder:
            folder.store.copy_receipt_to(tmp_path / "copy")
        copies.append((tmp_path / "copy").read_bytes())
    assert copies[0] == copies[1]
    assert read_receipt(tmp_path / "copy").flips


def test_the_consent_says_how_few_members_may_stay(account):
    _, terminal = account.talk()
    assert "at least 8 people, of whom at least 6 must stay" in " ".join(terminal.screen.split())


def test_a_cause_that_can_come_from_the_organiser_is_quoted(account, monkeypatch):
    def fail(setups, *, tell, ended, **_options):
        tell(Explained(peer=setups[0].name, cause="remove your folder"))
        ended(Ended(peer=setups[0].name, outcome=Outcome.UNREACHABLE))

    monkeypatch.setattr(participation, "take_part", fail)
    _, terminal = account.talk()
    assert "may quote the organiser: 'remove your folder'" in " ".join(terminal.screen.split())


@pytest.mark.parametrize("clusters", [1, 2])
def test_only_a_round_of_one_cluster_advises_to_skip_the_public_questions(account, clusters):
    account.round = question(clusters=clusters)
    _, terminal = account.talk({"public ": "", PRIVATE: KeyboardInterrupt()})
    assert ("cannot use these answers: skip each question with Enter" in terminal.screen) == (clusters == 1)
    assert "public 'age': unknown" in terminal.screen
    assert len(terminal.prompts) == 5


@pytest.mark.medium
@pytest.mark.parametrize("form", ["{}.", "<{}>", "“{}”,", "[{}]", "(`{}`)"])
@pytest.mark.parametrize("place", ["learner:443", "https://learner/", "https://[::1]"])
def test_signs_around_a_pasted_address_are_dropped(account, monkeypatch, form, place):
    addresses = []

    async def fetch(learner, _tls, **_options):
        addresses.append((learner.host, learner.port))
        raise EOFError

    monkeypatch.setattr(preview, "fetch", fetch)
    account.talk({"The organiser's address": form.format(f"{'a' * 64}@{place}")})
    assert addresses == [("::1" if "::" in place else "learner", 443)]


def test_a_member_that_has_left_is_no_fault_and_no_reason_to_answer_again(account, monkeypatch):
    usual = participation.take_part

    def abstain(setups, *, tell, ended, **_options):
        usual(setups, tell=tell, ended=lambda _: None)
        ended(Ended(peer=setups[0].name, outcome=Outcome.ABSTAINED, reason=Reason.NOT_IN_POOL))

    monkeypatch.setattr(participation, "take_part", abstain)
    status, terminal = account.talk()
    assert status == 4
    assert "went wrong" not in terminal.screen
    assert "That is usual when somebody leaves" in terminal.screen
    assert "do not answer this question in another round" in terminal.screen


@pytest.mark.parametrize(("is_released", "words"), [(False, "has not been used"), (True, "counts as given")])
def test_a_person_whose_learner_has_gone_is_told_whether_the_answer_was_used(account, monkeypatch, is_released, words):
    async def fetch(_learner, _tls, *, waiting):
        waiting("no connection")
        raise EOFError

    join_and_be_killed(account, is_released=is_released)
    monkeypatch.setattr(preview, "fetch", fetch)
    assert words in account.talk()[1].screen


def withdraw(answers):
    terminal = ScriptedTerminal(answers)
    return conversation.run_dialogue(terminal, address=None, tls_authority=None, leave=True), terminal


@pytest.mark.medium
@pytest.mark.parametrize(("is_released", "words"), [(False, "has not been used"), (True, "counts as given")])
def test_a_withdrawal_is_confirmed_and_frees_no_answer(account, monkeypatch, is_released, words):
    assert "nothing to leave" in withdraw(LEAVE)[1].screen
    join_and_be_killed(account, is_released=is_released)
    monkeypatch.setattr(participation, "take_part", take_part)
    monkeypatch.setattr(leaving, "_notify_learner", AsyncMock(return_value=True))
    assert withdraw({})[0] == 5

    status, terminal = withdraw(LEAVE)
    assert status == 0
    assert words in terminal.screen.partition("You have left the round")[2]
    assert released_ids() == (["answer-1"] if is_released else [])
    assert "nothing to leave" in withdraw(LEAVE)[1].screen


def test_a_notice_that_did_not_reach_the_learner_can_be_repeated(account, monkeypatch):
    join_and_be_killed(account, is_released=False)
    monkeypatch.setattr(participation, "take_part", take_part)
    monkeypatch.setattr(leaving, "_notify_learner", AsyncMock(side_effect=[False, False, True]))
    assert "could not be told" in withdraw(LEAVE)[1].screen
    assert "could not be told" in withdraw({})[1].screen
    assert "has been told" in withdraw({})[1].screen
    assert "nothing to leave" in withdraw({})[1].screen


@pytest.mark.parametrize("is_released", [False, True])
def test_a_waiting_person_is_told_when_the_learner_falls_silent_and_returns(account, monkeypatch, is_released):
    usual = participation.take_part

    def meet_silence(setups, **options):
        usual(setups, **options)
        setups[0].on_silence(True)
        setups[0].on_silence(False)

    monkeypatch.setattr(participation, "take_part", meet_silence)
    account.others_come = is_released
    account.stop_after = None if is_released else 2.0
    notice = account.talk()[1].screen.partition("The organiser does not answer")[2]
    advice, returned, _ = notice.partition("The organiser answers again")
    assert returned
    assert ("counts as given" in advice, "--leave" in advice) == (is_released, not is_released)
