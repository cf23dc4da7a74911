"""Neither the screen nor the person's files reveal the private answer, and the person knows what they agree to."""

import re
import shutil
from dataclasses import replace

import pytest
from msgspec import structs
from support.commands.scripted_dialogue import question
from support.rounds.mail_round import ENROLMENT_KEYS

from p2p_labeldp import randomness
from p2p_labeldp.cli.dialogue import own_folder, participation
from p2p_labeldp.network.options import keys_of
from p2p_labeldp.protocol import admission
from p2p_labeldp.randomness import Secret
from p2p_labeldp.reports import chances

PRIVATE = "Number of your private answer"


def files_of(account):
    return {file.name: file.read_bytes() for file in account.folder.iterdir()}


def test_the_flip_cannot_be_calculated_from_the_files(account, tmp_path):
    """Two dialogues with the same files flip with different bits, except with a probability of 2^-64."""
    account.talk({PRIVATE: KeyboardInterrupt()})
    shutil.copytree(account.folder, tmp_path / "copy")
    account.others_come = False
    account.talk()
    shutil.rmtree(account.folder)
    shutil.copytree(tmp_path / "copy", account.folder)
    account.talk()

    first, second = (setup.coins for setup in account.setups)
    flip = {"label_id": "answer-1", "flip_probability": 0.1}
    assert first.flip_word(**flip) != second.flip_word(**flip)
    assert randomness.unforeseeable(second) is not second  # the selection is still drawn afresh
    stored = b"".join(files_of(account).values())
    assert second.to_hex().encode() not in stored
    assert bytes.fromhex(second.to_hex()) not in stored


class Forced(Secret):
    """Always or never flips."""

    def __init__(self, word):
        super().__init__(bytes(32))
        self._word = word

    def flip_word(self, **_purpose):
        return self._word


@pytest.mark.slow
def test_a_kept_no_and_a_flipped_yes_leave_the_same_screen_and_the_same_files(account, monkeypatch, tmp_path):
    """All other random choices and the clock are fixed, so any trace of the true answer would be a difference."""
    account.talk({PRIVATE: KeyboardInterrupt()})
    shutil.copytree(account.folder, tmp_path / "copy")
    usual_setup = participation.build_setup

    def traces(number, flip_word):
        shutil.rmtree(account.folder)
        shutil.copytree(tmp_path / "copy", account.folder)
        coins = Forced(flip_word)
        coins.probes = lambda **_: coins.gossip()
        coins.gossip = randomness.replay(0, 0).gossip
        monkeypatch.setattr(
            participation, "build_setup", lambda *a, **k: replace(usual_setup(*a, **k), coins=coins, sequence=1)
        )
        monkeypatch.setattr("time.strftime", lambda _format: "2030-01-01")
        monkeypatch.setattr("os.urandom", randomness.replay(0, 1).gossip().randbytes)
        account.round = question()
        status, terminal = account.talk({PRIVATE: number})
        assert status == 0
        with own_folder.open_or_create() as folder:
            *log, ended = folder.store.facts()
            flipped_label = folder.store.ledger().flipped("answer-1")
        stored = flipped_label, log, structs.replace(ended, receipt=b"")  # it has the digest of a random ciphertext
        other_files = {
            name: content for name, content in files_of(account).items() if not content.startswith(b"SQLite")
        }
        return terminal.lines, stored, other_files

    never, always = 2**64 - 1, 0
    kept_no = traces("1", never)
    assert traces("2", always) == kept_no
    kept_yes = traces("2", never)
    assert kept_yes[0] == kept_no[0]
    assert kept_yes[1] != kept_no[1]


@pytest.mark.medium
@pytest.mark.parametrize("mistyped", ["maybe", "3", "0", "2 ill", "12", "9" * 5000, ""])
def test_a_mistyped_answer_is_asked_again_and_never_shown(account, mistyped):
    account.others_come = False
    _, terminal = account.talk({PRIVATE: [mistyped, "2"]})
    start = terminal.lines.index(f"{PRIVATE} (hidden): ")
    assert terminal.lines[start + 1 : start + 3] == [
        "Type the number before your answer, and press Enter. You will not see it.",
        f"{PRIVATE} (hidden): ",
    ]
    assert account.setups[0].example.label == 1


def test_classes_that_look_alike_have_different_numbers(account):
    account.round = question(classes=("yes", "y\u0435s"))
    _, terminal = account.talk({PRIVATE: KeyboardInterrupt()})
    assert terminal.lines[-6:-4] == ["  1 = 'yes'", "  2 = 'y\u0435s'"]


@pytest.mark.parametrize("is_closed", [False, True])
def test_every_round_needs_consent_to_the_sentence_about_an_ally(account, is_closed):
    account.round = question(enrolled=is_closed)

    def enrolment():
        _, own_id = keys_of(str(account.folder / "peer.key"))
        return admission.enrol(bytes.fromhex(own_id), ENROLMENT_KEYS).hex()

    status, terminal = account.talk({"Type 'yes'": "no", "Paste the reply": enrolment})
    assert "may have one ally among the members" in terminal.screen
    assert f"{chances.about_local(2.34)} in a group of 8" in terminal.screen  # as after the report
    assert "larger groups, in which the guess can be almost certain" in terminal.screen
    assert ("Anyone may join, so the organiser alone can add one" in terminal.screen) != is_closed
    assert (status, account.setups) == (5, [])
    assert not terminal.has_asked(PRIVATE)


@pytest.mark.parametrize(
    ("terms", "guess"),
    [({"target_epsilon": 0.2}, "at most [678]. times"), ({"minimum_size": 500}, "practically always")],
)
def test_the_guess_of_an_ally_follows_the_flips(account, terms, guess):
    account.round = question(**terms)
    _, terminal = account.talk({"Type 'yes'": ""})
    assert re.search(f"one ally.*{guess}", terminal.screen)


def test_a_private_answer_at_the_prompt_for_consent_does_not_decide_who_takes_part(account):
    account.others_come = False
    _, terminal = account.talk({"Type 'yes'": ["no", "yes"]})
    assert "This only asks whether you take part" in terminal.screen
    assert len(account.setups) == 1


def test_before_consent_the_person_sees_the_classes_and_all_that_the_organiser_sees(account):
    _, terminal = account.talk({"Type 'yes'": ""})
    before_consent = terminal.screen.partition("Type 'yes'")[0]
    for words in (
        "whether and when you take part, your network address, your id",
        "these answers: public 'age': '27'",
        "1 = 'no' 2 = 'yes' If none of them fits you, choose any",
        "epsilon 1 at delta 1/64",
        "is right at most 74 times in 100. Some results reveal more",
    ):
        assert words in before_consent


@pytest.mark.parametrize("replies", [["y"], ["'Yes'."], ["ja", "ok", "yse", "y"]])
def test_a_slip_at_the_consent_does_not_end_the_dialogue(account, replies):
    _, terminal = account.talk({"Type 'yes'": replies, PRIVATE: KeyboardInterrupt()})
    assert terminal.has_asked(PRIVATE)


def test_the_result_explains_the_local_epsilon(account):
    _, terminal = account.talk()
    assert (
        "local epsilon 1.95. The local epsilon holds even against an organiser with allies: from this round, a guess"
        " between two equally likely answers is right at most 88 times in 100."
    ) in terminal.screen
