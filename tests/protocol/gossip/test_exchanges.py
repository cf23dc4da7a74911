"""A lost message of gossip costs a tick, and a slow one is not sent twice. The tests drive peer 1 by hand."""

import pytest
from support.rounds.hand_driven_gossip import (
    EMPTY_OFFER,
    FARTHER,
    LONG_ROUND,
    OUTSIDERS,
    ROOT,
    gossip_partners,
    gossiping_peer,
    recipient_of,
    referral_to,
    wait,
)
from support.rounds.hand_driven_round import keys, peer_records, record

from p2p_labeldp.protocol.gossip.exchanges import PATIENCE_PERIODS
from p2p_labeldp.protocol.gossip.record_set import salted_id, short_id
from p2p_labeldp.protocol.gossip.search import FORGET_TICKS
from p2p_labeldp.protocol.messages import TOPIC, Digest, Done, Offer, Push
from p2p_labeldp.runtime.outgoing import Transit


def recipients(driver):
    return [recipient_of(request) for request in driver.sent(Digest)]


def member_that_has_asked_its_parent(**options):
    """Returns the peer, and its first request."""
    driver = gossiping_peer(knows=[ROOT, FARTHER[0]], **options)
    while not driver.sent(Digest):
        driver.now = driver.machine.wake_at()
        wait(driver, driver.now)
    return driver, driver.sent(Digest)[0]


@pytest.mark.parametrize("push_arrives", [True, False])
def test_records_count_as_passed_on_only_when_the_parent_has_replied_to_the_push(push_arrives):
    driver, request = member_that_has_asked_its_parent()
    wanted = salted_id(short_id(record(FARTHER[0], opened=LONG_ROUND)), request.message.salt)
    driver.answer(request, Offer((), wanted), driver.now)
    (push,) = driver.sent(Push)
    if push_arrives:
        driver.answer(push, Done(), driver.now)
    wait(driver, driver.now + 2.0)
    assert (len(driver.sent(Digest)) == 1) == push_arrives


def test_records_do_not_count_as_passed_on_because_they_were_in_a_reply_to_the_parent():
    """That reply can be lost without this peer noticing."""
    driver = gossiping_peer(knows=[ROOT, FARTHER[0]])
    offer = driver.receive(Digest(LONG_ROUND.round_id, TOPIC, 0, b"", ()), keys(ROOT).peer_id, 0.0)
    assert offer.records
    wait(driver, 1.0)
    assert ROOT in recipients(driver)


def test_a_member_asks_its_parent_again_long_before_the_timeout_and_stops_at_the_first_reply():
    driver, first_request = member_that_has_asked_its_parent()
    began = driver.now
    wait(driver, began + PATIENCE_PERIODS / 4)
    assert recipients(driver) == [ROOT, ROOT]
    driver.answer(first_request, EMPTY_OFFER, began + PATIENCE_PERIODS / 4)
    wait(driver, began + PATIENCE_PERIODS)
    assert recipients(driver) == [ROOT, ROOT]


def test_a_hand_down_is_repeated_only_to_the_child_that_has_not_replied():
    lost_child, other_child = FARTHER[:2]
    driver = gossiping_peer(knows=[lost_child, other_child])
    driver.machine._joining.gossip.reply_to_survey(EMPTY_OFFER, 0.0)
    driver.settle()
    (answered,) = [request for request in driver.sent(Digest) if recipient_of(request) == other_child]
    driver.answer(answered, EMPTY_OFFER, 0.01)
    wait(driver, 0.6)
    assert sorted(recipients(driver)) == sorted([lost_child, lost_child, other_child])


def test_a_dead_bootstrap_peer_does_not_block_the_other_leads():
    dead, living, _ = OUTSIDERS
    lead = 400
    referral = referral_to(lead, cluster=2)
    assert lead in gossip_partners(contacts=[dead, living], replies={dead: None, living: referral}, until=3.0)


def test_a_named_member_whose_reply_was_lost_is_asked_again_later():
    member = FARTHER[0]
    options = {"contacts": OUTSIDERS, "replies": {member: None}, "other_reply": referral_to(member)}
    assert gossip_partners(**options, until=FORGET_TICKS + 3.0).count(member) == 2


def test_a_lone_peer_whose_search_fails_makes_several_requests_in_a_period():
    periods = 5
    partners = gossip_partners(contacts=OUTSIDERS, other_reply=referral_to(), until=periods)
    assert len(partners) > 3 * periods


@pytest.mark.parametrize("transit", [Transit.QUEUED, Transit.SET_ASIDE])
def test_a_request_that_waits_in_the_send_queue_is_not_repeated_until_it_has_left(transit):
    driver, request = member_that_has_asked_its_parent(queue_quota=1)
    driver.machine.moved(request.send_id, transit, driver.now)
    wait(driver, 4.0)
    assert recipients(driver) == [ROOT]
    driver.machine.moved(request.send_id, Transit.SENT, 4.0)
    wait(driver, 5.9)
    assert recipients(driver) == [ROOT, ROOT]


def test_a_root_asks_nobody_else_while_a_request_waits_in_the_send_queue():
    driver = gossiping_peer(contacts=OUTSIDERS, queue_quota=1)
    wait(driver, 10.0)
    assert len(driver.sent(Digest)) == 1


def test_after_a_slow_reply_a_member_waits_as_long_for_the_next_one():
    driver, request = member_that_has_asked_its_parent()
    reply_seconds = 2.0
    driver.answer(request, EMPTY_OFFER, driver.now + reply_seconds)
    for open_request in driver.open_requests(Digest):
        driver.answer(open_request, EMPTY_OFFER, driver.now)
    driver.push_records(*peer_records(FARTHER[1:2], opened=LONG_ROUND), now=driver.now)
    while not driver.open_requests(Digest):
        driver.now = driver.machine.wake_at()
        wait(driver, driver.now)
    wait(driver, driver.now + 0.7 * reply_seconds)
    assert [recipient_of(request) for request in driver.open_requests(Digest)].count(ROOT) == 1
