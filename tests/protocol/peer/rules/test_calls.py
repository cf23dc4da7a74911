"""A peer makes one real call among dummy ones, treats all replies alike, and answers only within its roster."""

from functools import partial

import msgspec
import pytest
from support import instructions
from support.inputs.damaged_bytes import altered
from support.rounds.hand_driven_exchange import (
    answer_calls,
    channel_from,
    expected_flipped_label,
    give_pool,
    member_number,
    open_label,
    pool_bitmap,
    sealed_label,
)
from support.rounds.hand_driven_round import MEMBERS, committed_peer, keys, record, restarted_peer
from support.rounds.hand_driven_secrets import DIRECT_ROUND, OTHERS, peer_that_selected

from p2p_labeldp.events import CALL, Asked
from p2p_labeldp.protocol.messages import Call, CallReply, Done, GetPool, Refusal, Report
from p2p_labeldp.randomness import Secret


def called_members(driver):
    return [member_number(driver, call.to.peer_id) for call in driver.sent(Call)]


def members_whose_label_is_wanted(driver):
    members = []
    for member, call in zip(called_members(driver), driver.sent(Call), strict=True):
        if channel_from(member, driver).open_call(call.message) == b"\1":
            members.append(member)
    return members


@pytest.mark.parametrize("selected", MEMBERS)
def test_against_a_malicious_learner_a_peer_calls_all_members_and_wants_only_the_selected_label(selected):
    driver = peer_that_selected(selected)
    answer_calls(driver)
    assert sorted(called_members(driver)) == list(OTHERS)
    assert members_whose_label_is_wanted(driver) == ([] if selected == 1 else [selected])


def test_the_order_of_the_calls_is_random():
    """Four seeds would give the same order with probability 1/24^3."""
    orders = {tuple(called_members(committed_peer(seed=seed))) for seed in range(4)}
    assert len(orders) > 1


def test_against_a_curious_learner_a_peer_calls_only_its_selected_member():
    driver = peer_that_selected(3, adversary="curious")
    answer_calls(driver)
    assert called_members(driver) == [3]


def test_a_peer_that_selected_itself_calls_as_many_decoys_as_the_bound_for_colluders_assumes():
    driver = peer_that_selected(1, adversary="curious")
    answer_calls(driver)
    assert len(set(called_members(driver))) == 3  # log2(5), rounded up
    assert members_whose_label_is_wanted(driver) == []


@pytest.mark.parametrize("reason", ["timeout", "unreachable"])
def test_after_a_failure_only_the_same_member_is_called_again(reason):
    driver = peer_that_selected(3, adversary="curious")
    for _ in range(3):
        driver.fail(driver.await_request(Call), reason, driver.now)
    assert called_members(driver) == [3, 3, 3]
    assert len(driver.persisted(Asked)) == 1


@pytest.mark.parametrize(
    ("reply", "is_repeated"),
    [(Refusal("not_in_roster"), False), (Done(), False), (Refusal("not_ready", retry=True), True)],
)
def test_a_refused_call_is_repeated_only_if_the_refusal_is_temporary(reply, is_repeated):
    driver = peer_that_selected(3, adversary="curious")
    driver.answer(driver.await_request(Call), reply, driver.now)
    driver.await_request(GetPool)
    assert (len(driver.sent(Call)) > 1) == is_repeated


def test_a_selected_member_that_has_equivocated_is_not_replaced():
    driver = peer_that_selected(3, adversary="curious")
    driver.push_records(record(3, opened=DIRECT_ROUND, port=7001), now=driver.now)
    give_pool(driver)
    assert not driver.await_request(Report).message.sealed
    assert not driver.sent(Call)
    assert [event.mate_id for event in driver.persisted(Asked)] == [keys(3).peer_id]


def decoys_of(driver):
    answer_calls(driver)
    return tuple(called_members(driver))


def test_the_secret_of_a_peer_decides_its_decoys_so_that_they_are_the_same_after_a_restart():
    decoys_of_all_secrets = set()
    for number in range(20):
        secret = Secret(bytes([number]) * 32)
        driver = committed_peer(adversary="curious", coins=secret)
        if driver.machine.rule.exchange.selected == keys(1).peer_id:
            restarted = restarted_peer(driver, driver.now, coins=secret)
            decoys = decoys_of(driver)
            assert decoys_of(restarted) == decoys
            decoys_of_all_secrets.add(decoys)
    assert len(decoys_of_all_secrets) > 1


def instructions_of_a_reply(*, wanted, label=0):
    """Returns what a peer executes from the arrival of a call to its reply."""
    driver = committed_peer(label=label)
    call = channel_from(2, driver).call(wanted=wanted)
    executed = instructions.executed_by(partial(driver.machine.receive, call, keys(2).peer_id, driver.now))
    assert "label_for_call" in {function for _, function, _ in executed}
    return executed


def test_a_peer_executes_the_same_instructions_for_a_real_and_a_dummy_call():
    assert instructions_of_a_reply(wanted=True) == instructions_of_a_reply(wanted=False)


def test_a_peer_executes_the_same_instructions_for_either_flipped_label():
    label_by_flipped = {expected_flipped_label(label=label): label for label in (0, 1)}
    with_zero, with_one = (instructions_of_a_reply(wanted=True, label=label_by_flipped[flipped]) for flipped in (0, 1))
    assert with_zero == with_one


def test_the_comparison_of_instructions_finds_a_branch_within_one_line(monkeypatch):
    def label_for_call(flipped, wanted):
        return flipped if wanted[0] & 1 else 0 * flipped

    monkeypatch.setattr("p2p_labeldp.protocol.peer.resampling.label_for_call", label_for_call)
    assert instructions_of_a_reply(wanted=True) != instructions_of_a_reply(wanted=False)


INVALID_REPLIES = {
    "no_such_thing": lambda _channel: Refusal("no_such_thing"),
    "it is a Done": lambda _channel: Done(),
    "bytes instead of": lambda channel: channel.reply(sealed_label() + b"\0"),
    "to a call": lambda _channel: CallReply(bytes(16), sealed_label()),  # it is not encrypted for the peer
}


@pytest.mark.parametrize("selected", [2, 5], ids=["dummy call", "real call"])
@pytest.mark.parametrize("rejection", INVALID_REPLIES)
def test_a_member_with_an_invalid_reply_does_not_count_as_reached(rejection, selected):
    driver = peer_that_selected(selected)
    (call,) = [call for call in driver.sent(Call) if call.to.peer_id == keys(5).peer_id]
    reply = INVALID_REPLIES[rejection](channel_from(5, driver))
    driver.answer(call, reply, driver.now)
    answer_calls(driver, silent=(5,))
    assert driver.await_request(GetPool).message.reach == pool_bitmap((1, 2, 3, 4))
    (logged,) = driver.rejections
    assert rejection in logged


def test_against_a_curious_learner_an_invalid_reply_is_not_logged_because_that_would_show_the_selection():
    driver = peer_that_selected(3, adversary="curious")
    driver.answer(driver.await_request(Call), Done(), driver.now)
    assert driver.rejections == []


@pytest.mark.parametrize(("content", "expected"), [(0, 0), (1, 1), (2, 0), (255, 1)])
def test_only_the_lowest_bit_of_a_call_decides_between_the_flipped_label_and_zero(content, expected):
    driver = peer_that_selected(3, label=1)
    channel = channel_from(2, driver)
    reply = driver.receive(channel.call(wanted=bytearray([content])), keys(2).peer_id, driver.now)
    assert open_label(channel.open_reply(reply), 2, driver.machine.rule.roster) == expected


def test_a_peer_answers_only_a_members_own_call_for_the_same_roster():
    driver = peer_that_selected(3)
    call = channel_from(2, driver).call(wanted=True)

    def reply(sender, **changes):
        return driver.receive(msgspec.structs.replace(call, **changes), keys(sender).peer_id, driver.now)

    assert isinstance(reply(sender=2), CallReply)
    assert reply(sender=6) == Refusal("not_in_roster")
    assert reply(sender=2, roster=bytes(32)) == Refusal("roster_mismatch")
    assert reply(sender=3) == Refusal("malformed")
    assert reply(sender=2, wanted=altered(call.wanted)) == Refusal("malformed")


@pytest.mark.parametrize(("adversary", "logged"), [("malicious", [f"{CALL}: not_in_roster"]), ("curious", [])])
def test_the_log_of_a_refused_call_does_not_name_its_sender(adversary, logged):
    driver = peer_that_selected(3, adversary=adversary)
    driver.receive(channel_from(2, driver).call(wanted=True), keys(6).peer_id, driver.now)
    assert driver.rejections == logged


def test_a_member_that_has_equivocated_gets_no_answer():
    driver = peer_that_selected(3, adversary="curious")
    call = channel_from(2, driver).call(wanted=True)
    driver.push_records(record(2, opened=DIRECT_ROUND, port=7001), now=driver.now)
    assert driver.receive(call, keys(2).peer_id, driver.now) == Refusal("malformed")
