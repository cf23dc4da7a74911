"""The limits of the dialogue are the program's own, and the learner offers only a round that meets them."""

import msgspec
import pytest
from support.commands.scripted_dialogue import AGE, question
from support.rounds.round_setup import LEARNER_ADDRESS

from p2p_labeldp.cli import main
from p2p_labeldp.cli.dialogue import terminal
from p2p_labeldp.cli.output.owner_instructions import offer_dialogue
from p2p_labeldp.protocol import flip_limits
from p2p_labeldp.protocol.manifest import Deadlines, Masking
from p2p_labeldp.runtime.address import Address

LOOSEN = "Press Enter to stop"
SHORT_EXCHANGE = Deadlines(join=600.0, exchange=600.1, closing=620.0, report=630.0)


def test_the_usual_limits_reach_the_peer(account):
    account.round = question(target_epsilon=0.5, minimum_size=20)
    account.others_come = False
    account.talk()
    policy = account.setups[0].policy
    assert (policy.epsilon, policy.minimum_size, policy.mechanism) == (1.0, 8, "resampling")
    assert policy.delta == 1 / 400
    assert not policy.trust_learner


def test_a_small_group_without_the_flips_for_the_default_delta_leaves_the_answer_unused(account, monkeypatch):
    monkeypatch.setattr(flip_limits, "choose_flip_probability", lambda plan, *_: plan.flip_probability)
    status, screen = account.talk()
    assert status == 3
    assert "Ask the organiser to update" in screen.screen
    assert "--max-delta" not in screen.screen


@pytest.mark.medium
@pytest.mark.parametrize("typed", ["", "yes", "1", "8.9", "nan", "inf", "-9"])
def test_a_larger_epsilon_is_refused_unless_the_person_types_it(account, typed):
    account.round = question(target_epsilon=9.0)
    status, screen = account.talk({LOOSEN: [typed, ""]})
    assert (status, screen.has_asked("public")) == (5, False)
    assert "epsilon 9.0, above your limit of 1. With it, a guess" in screen.screen


@pytest.mark.parametrize("typed", ["", "yes", "6", "0"])
def test_a_smaller_cluster_is_refused_unless_the_person_types_its_size(account, typed):
    account.round = question(minimum_size=5)
    status, screen = account.talk({LOOSEN: [typed, ""]})
    assert (status, screen.has_asked("public")) == (5, False)
    assert "right at most 75 times in 100" in screen.screen
    assert "chance" not in screen.screen


def test_typed_numbers_loosen_the_limits_only_as_far_as_the_round_needs(account):
    account.round = question(target_epsilon=2.0, minimum_size=5)
    assert account.talk({LOOSEN: ["yes", "99,5", "3"]})[0] == 0
    assert (account.setups[0].policy.epsilon, account.setups[0].policy.minimum_size) == (2.0, 5)
    assert account.setups[0].policy.delta is None


@pytest.mark.parametrize(
    ("terms", "setting"),
    [
        ({"mail": 0}, "--set exchange.mail=120"),
        ({"target_epsilon": None, "flip_probability": 0.0}, "--epsilon 1"),
        ({"minimum_size": 2}, "--set clusters.minimum_size=8"),
        ({"deadlines": SHORT_EXCHANGE}, "--set exchange.deadlines.exchange="),
    ],
)
def test_a_round_that_cannot_fit_is_refused_before_the_first_question(account, terms, setting):
    account.round = question(**terms)
    status, screen = account.talk()
    assert (status, len(screen.prompts)) == (5, 1)
    assert f"Its learner needs {setting}" in screen.screen


@pytest.mark.parametrize(
    ("change", "words"),
    [
        ({"is_late": True}, "You are late"),
        ({"columns": ()}, "does not describe its questions"),
        ({"columns": (AGE, msgspec.structs.replace(AGE, name="height"))}, "1 features instead of 2"),
    ],
)
def test_nobody_types_in_vain(account, change, words):
    vars(account).update(change)
    status, screen = account.talk()
    assert (status, len(screen.prompts)) == (5, 1)
    assert words in screen.screen


@pytest.mark.parametrize(
    "option",
    ["--state=s", "--new-state", "--label-id=label", "--max-epsilon=9", "--trust-learner", "--key=k", "--updates"],
)
def test_an_option_that_is_not_listed_as_harmless_is_refused(monkeypatch, capsys, option):
    monkeypatch.setattr(terminal, "is_available", lambda: True)
    assert main(["peer", option]) == 2
    assert f"{option.partition('=')[0]}: given without EXAMPLE" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("arguments", "error"),
    [
        ([], "Missing argument 'EXAMPLE'; only in a terminal can the command ask instead (in Git Bash, type `winpty"),
        ([f"{'a' * 64}@learner:1"], "EXAMPLE: an address is given; type only `p2p-labeldp peer`, press Enter"),
        (["e.json"], "Missing options '--key', '--classes', '--learner'; most rounds also need --listen HOST:PORT; `"),
        (["e.json", "--key=k", "--listen=a:1"], "Missing options '--classes', '--learner'; the learner prints"),
        (["e.json", "--key=k", "--classes=a,b"], "Missing option '--learner'"),
    ],
)
def test_without_a_terminal_or_with_a_file_nothing_is_asked(capsys, arguments, error):
    assert main(["peer", *arguments]) == 2
    assert capsys.readouterr().err.startswith(f"p2p-labeldp: {error}")


@pytest.mark.parametrize(("has_tls", "place"), [(False, "learner:1"), (True, "https://learner:1")])
def test_the_learner_offers_an_address(has_tls, place):
    lines = offer_dialogue(question().terms, (AGE,), LEARNER_ADDRESS, has_tls=has_tls)
    assert lines[1].strip() == f"{LEARNER_ADDRESS.peer_id.hex()}@{place}"


@pytest.mark.parametrize(
    ("terms", "settings"),
    [
        ({"mail": 0}, "--set exchange.mail=120"),
        ({"target_epsilon": 1.5, "minimum_size": 7}, "--epsilon 1 --set clusters.minimum_size=8"),
        (
            {"mail": 0, "masking": Masking(colluding_share=0.0, one_group=True)},
            "--set mechanism.kind=resampling --set exchange.mail=120",
        ),
    ],
)
def test_the_learner_names_the_missing_settings_instead(terms, settings):
    parameters = msgspec.structs.replace(question().terms, **terms)
    [line] = offer_dialogue(parameters, (AGE,), LEARNER_ADDRESS, has_tls=False)
    assert line.endswith(f"a new round needs {settings}")


@pytest.mark.parametrize("host", ["0.0.0.0", "::", "127.0.0.1", "::1", "localhost", "learner.example"])
def test_the_learner_says_if_other_computers_cannot_reach_its_address(host):
    lines = offer_dialogue(question().terms, (AGE,), Address(bytes(32), host, 1), has_tls=False)
    assert ("other computers cannot reach" in lines[-1]) == (host != "learner.example")
