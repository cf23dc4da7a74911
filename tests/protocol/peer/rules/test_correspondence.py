"""What the proof assumes of an outbound-only peer, whose calls and answers the learner relays."""

import pytest
from support.rounds.hand_driven_exchange import channel_from, give_certificate, give_pool, open_label, pool_bitmap
from support.rounds.hand_driven_round import MEMBERS, keys, restarted_peer
from support.rounds.hand_driven_secrets import (
    outbound_peer_that_selected,
    relay,
    relayed_answers,
    relayed_call,
    secret_arguments,
)

from p2p_labeldp.events import Outcome, Reason
from p2p_labeldp.protocol import letters, wire
from p2p_labeldp.protocol.messages import NONCE_BYTES, Post, Report
from p2p_labeldp.protocol.stored_events import TookPool


def next_poll(driver):
    return driver.await_request(Post).message


def by_member(field):
    return {MEMBERS[place]: message for place, message in letters.unpack(field, len(MEMBERS)).items()}


def decrypted_calls(driver):
    contents = {}
    for member, call in by_member(next_poll(driver).calls).items():
        contents[member] = channel_from(member, driver).decrypt("call", call[:NONCE_BYTES], call[NONCE_BYTES:])
    return contents


def next_visit(driver):
    """Restarts the peer with random choices that would select member 5."""
    return restarted_peer(driver, driver.now, **secret_arguments(5, relayed=True))


def published_key(driver):
    return driver.machine.directory.find(keys(1).peer_id).content.sealing_key


def test_a_peer_refuses_a_roster_under_which_it_would_send_no_dummy_calls():
    driver = outbound_peer_that_selected(3, adversary="curious")
    assert driver.end == (Outcome.REFUSED, Reason.ROSTER_MISMATCH)
    assert driver.rejections == ["roster: a round with mail needs the adversary malicious"]
    assert driver.label_is_untouched


def test_the_calls_use_an_ephemeral_key_that_only_the_state_file_can_restore():
    driver = outbound_peer_that_selected(3)
    same_peer_with_new_state = outbound_peer_that_selected(3)
    assert published_key(driver) != keys(1).sealing_public
    assert published_key(driver) != published_key(same_peer_with_new_state)
    assert published_key(driver) == published_key(next_visit(driver))


def test_the_calls_of_all_visits_have_the_same_content():
    driver = outbound_peer_that_selected(3)
    expected = {2: b"\0", 3: b"\1", 4: b"\0", 5: b"\0"}
    assert decrypted_calls(driver) == expected
    assert decrypted_calls(next_visit(driver)) == expected


def test_a_message_counts_only_for_the_member_that_wrote_it():
    driver = outbound_peer_that_selected(3)
    call_of_2 = relayed_call(2, driver)
    answer_of_2 = relayed_answers(driver)[2]
    relay(driver, calls={2: call_of_2, 3: call_of_2}, answers={2: answer_of_2, 3: answer_of_2})
    poll = next_poll(driver)
    assert list(by_member(poll.answers)) == [2]
    assert poll.reach == pool_bitmap((1, 2))


def test_the_polls_do_not_show_whether_the_selected_member_has_answered():
    def view(selected):
        driver = outbound_peer_that_selected(selected)
        relay(driver, calls={2: relayed_call(2, driver)}, answers=relayed_answers(driver, [3]))
        driver.run(driver.now + 10.0)
        polls = driver.sent(Post)
        return [(driver.sent_at(poll), poll.message.reach, len(wire.encode(poll.message))) for poll in polls]

    assert view(selected=3) == view(selected=4) == view(selected=1)


def test_a_visit_counts_no_member_as_reached_whose_sealed_label_it_no_longer_has():
    driver = outbound_peer_that_selected(3)
    relay(driver, answers=relayed_answers(driver, (2, 4)))
    assert next_poll(next_visit(driver)).reach == pool_bitmap([1])


@pytest.mark.parametrize("first_answers", [(2, 3), (2, 4)])
def test_a_visit_has_the_sealed_label_if_its_stored_reach_has_the_selected_member(first_answers):
    driver = outbound_peer_that_selected(3, label=0)
    relay(driver, answers=relayed_answers(driver, first_answers))
    assert next_poll(driver).reach == pool_bitmap((1, *first_answers))
    driver = next_visit(driver)
    relay(driver, answers=relayed_answers(driver, set(MEMBERS) - {1, *first_answers}))
    give_pool(driver)
    (stored,) = driver.persisted(TookPool)
    assert stored.reach == pool_bitmap(MEMBERS)
    assert open_label(stored.sealed_label, 1, driver.machine.rule.roster) == 1


def test_one_write_stores_the_pool_the_reached_members_and_the_selected_label():
    driver = outbound_peer_that_selected(3, label=0)
    relay(driver, answers=relayed_answers(driver, (2, 3, 4)))
    give_pool(driver)
    (stored,) = driver.persisted(TookPool)
    assert stored.pool == pool_bitmap(MEMBERS)
    assert stored.reach == pool_bitmap((1, 2, 3, 4))
    assert open_label(stored.sealed_label, 1, driver.machine.rule.roster) == 1


def test_an_answer_that_is_relayed_after_the_pool_does_not_count():
    driver = outbound_peer_that_selected(3)
    relay(driver, answers=relayed_answers(driver, (2, 3, 4)))
    give_pool(driver)
    relay(driver, answers=relayed_answers(driver, [5]))
    assert not driver.machine.rule.calls.complete
    give_certificate(driver)
    assert driver.await_request(Report).message.sealed == b""
