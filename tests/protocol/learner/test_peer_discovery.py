"""The learner requests peer records until it knows all peers, and ignores invalid ones."""

import pytest
from support.rounds.hand_driven_round import (
    DEADLINES,
    MEMBERS,
    OPENED,
    Driver,
    address,
    collector,
    keys,
    learner_with_roster,
    offer_records,
    open_round,
    peer_ids,
    record,
)

from p2p_labeldp.events import Rejected
from p2p_labeldp.protocol.gossip.record_set import salted_id, short_id
from p2p_labeldp.protocol.learner import peer_discovery, peer_records
from p2p_labeldp.protocol.learner.peer_discovery import ASKED_A_CLUSTER
from p2p_labeldp.protocol.messages import Digest, Done, GetManifest, GetRoster, Offer, Push, Refusal, RosterReply, Topic


def test_learner_requests_records_from_peers_that_requested_the_manifest():
    driver = Driver(collector())
    driver.start()
    at_once = ASKED_A_CLUSTER * OPENED.clustering.count
    for i in range(1, at_once + 4):
        driver.receive(GetManifest(f"peer-{i}", 7000), keys(i).peer_id, 0.1)
    driver.run(1.0)
    assert len({send.to for send in driver.sent(Digest)}) == at_once
    driver.run(2.0)
    assert sorted(send.to.host for send in driver.sent(Digest)) == sorted(f"peer-{i}" for i in range(1, at_once + 4))
    assert all(send.message.records == () for send in driver.sent(Digest))


def test_the_learner_asks_more_peers_until_it_has_a_record_of_every_cluster(monkeypatch):
    """With a few requests per period, it would find the last of a hundred clusters too late."""
    monkeypatch.setattr(peer_discovery, "FIRST_CONTACTS_A_TICK", 1)
    driver = Driver(collector())
    driver.start()
    many = ASKED_A_CLUSTER * OPENED.clustering.count
    for i in range(100, 101 + 3 * many):
        driver.receive(GetManifest(f"peer-{i}", 7000), keys(i).peer_id, 0.1)

    def strangers(until):
        before = len(driver.sent(Digest))
        driver.run(until)
        return [send for send in driver.sent(Digest)[before:] if len(send.to.host) == len("peer-100")]

    asked = strangers(1.0)
    assert len(asked) == many
    driver.answer(asked[0], Offer((record(20, cluster=1), record(21, cluster=2)), b""), 1.1)
    asked = strangers(2.0)
    assert len(asked) == many  # of one cluster nobody is known yet
    driver.answer(asked[0], Offer((record(22, cluster=0),), b""), 2.1)
    assert len(strangers(3.0)) == 1


@pytest.mark.parametrize("hub", [3, 5])
def test_before_the_deadline_the_learner_asks_a_hub_and_another_member(hub, monkeypatch):
    """So a malicious hub cannot keep members out of the roster."""
    monkeypatch.setattr(peer_discovery, "meeting_point", lambda *_: keys(hub).peer_id)
    others = set()
    for seed in range(10):
        driver = Driver(collector())
        driver.machine._signer.discovery._rng.seed(seed)
        driver.start()
        offer_records(driver, *(record(i) for i in MEMBERS))
        driver.run(DEADLINES.join - 0.6)
        before = len(driver.sent(Digest))
        driver.run(DEADLINES.join - 0.1)
        first, second = driver.sent(Digest)[before:]
        assert first.to == address(hub)
        others.add(second.to)
    assert address(hub) not in others
    assert len(others) > 1


def test_a_silent_first_contact_is_asked_again():
    driver = Driver(collector())
    driver.start()
    driver.receive(GetManifest("peer-1", 7000), keys(1).peer_id, 0.1)
    driver.run(1.0)
    driver.fail(driver.sent(Digest)[0], "unreachable", 1.1)
    driver.run(2.0)
    assert [send.to for send in driver.sent(Digest)] == [address(1)] * 2
    driver.answer(driver.sent(Digest)[1], Offer((), b""), 2.1)
    driver.run(5.0)
    assert len(driver.sent(Digest)) == 2


def test_a_peer_does_not_send_records_that_the_learner_has():
    driver = Driver(collector())
    driver.start()
    offer_records(driver, record(1), record(2))
    driver.receive(GetManifest("peer-9", 7000), keys(9).peer_id, 4.0)
    driver.run(6.0)
    (send,) = (send for send in driver.sent(Digest) if send.to == address(9))
    salt = send.message.salt
    assert send.message.have == b"".join(salted_id(short_id(record(i)), salt) for i in (1, 2))


def test_members_are_asked_until_the_deadline_and_less_often_without_new_records():
    driver = Driver(collector())
    driver.start()
    offer_records(driver, *(record(i) for i in MEMBERS))
    answered = before = len(driver.sent(Digest))
    while (due := driver.machine.wake_at()) < DEADLINES.join:
        driver.run(due)
        for send in driver.sent(Digest)[answered:]:
            driver.answer(send, Offer((), b""), due + 0.01)
            answered += 1
    assert 4 <= answered - before <= 8  # of some fifteen periods, and two at the end
    before = answered
    driver.run(DEADLINES.report)
    assert len(driver.sent(Digest)) == before


def test_joining_ends_when_every_peer_has_sent_its_record_and_rosters_come_with_all_records():
    opened = open_round(quorum=len(MEMBERS))
    driver = Driver(collector(opened=opened))
    driver.start()
    for i in MEMBERS:
        assert not driver.sent(RosterReply)
        own = Push(opened.round_id, Topic.DIRECTORY, (record(i, opened=opened),))
        assert driver.receive(own, keys(i).peer_id, 1.0) == Done()
    driver.run(1.0)
    sent = driver.sent(RosterReply)
    assert {send.to for send in sent} == {address(i) for i in MEMBERS}
    assert all(set(send.message.records) == {record(i, opened=opened) for i in MEMBERS} for send in sent)


def test_joining_does_not_end_early_if_the_records_do_not_fit_a_message(monkeypatch):
    monkeypatch.setattr(peer_discovery, "MAX_EARLY_MEMBERS", len(MEMBERS) - 1)
    opened = open_round(quorum=len(MEMBERS))
    driver = Driver(collector(opened=opened))
    driver.start()
    for i in MEMBERS:
        driver.receive(Push(opened.round_id, Topic.DIRECTORY, (record(i, opened=opened),)), keys(i).peer_id, 1.0)
    driver.run(2.0)
    assert not driver.sent(RosterReply)


def test_the_learner_takes_one_record_of_its_round_from_a_peer():
    """Each costs a verification."""
    driver = Driver(collector())
    driver.start()
    both = Push(OPENED.round_id, Topic.DIRECTORY, (record(1), record(2)))
    assert driver.receive(both, keys(1).peer_id, 1.0) == Refusal("malformed")
    assert driver.receive(Push(bytes(32), Topic.DIRECTORY, (record(1),)), keys(1).peer_id, 1.0) == Refusal(
        "another_round"
    )
    assert driver.machine.records == 0


def test_invalid_records_are_refused_and_logged_without_an_exception():
    elsewhere = open_round(nonce=b"\1" * 16)
    driver = learner_with_roster(record(8, opened=elsewhere), record(9)[:-1], b"", record(7, cluster=9))
    assert driver.machine.rosters[0].members == peer_ids(MEMBERS)
    assert set(driver.machine.rosters) == {0}
    assert len(driver.facts(Rejected)) == 4


def test_a_peer_with_contradictory_records_is_not_in_the_roster():
    driver = learner_with_roster(record(3, port=7001))
    assert driver.machine.rosters[0].members == peer_ids((1, 2, 4, 5))


def test_a_peer_in_two_clusters_is_in_neither_roster_and_both_come_with_the_proof():
    twice = record(5, cluster=1, sequence=9)
    driver = learner_with_roster(*(record(i, cluster=1) for i in (10, 11, 12)), twice)
    assert driver.machine.rosters[0].members == peer_ids((1, 2, 3, 4))
    assert driver.machine.rosters[1].members == peer_ids((10, 11, 12))
    for cluster in (0, 1):
        reply = driver.receive(GetRoster(OPENED.round_id, cluster), keys(1).peer_id, 17.0)
        assert reply.proofs == (record(5), twice)


def test_peers_beyond_the_limit_on_proofs_are_excluded_too(monkeypatch):
    monkeypatch.setattr(peer_records, "MAX_PROOFS", 2)
    driver = learner_with_roster(*(record(i, port=7001) for i in (1, 2, 3)), record(6), record(7))
    assert driver.machine.rosters[0].members == peer_ids((4, 5, 6, 7))
    reply = driver.receive(GetRoster(OPENED.round_id, 0), keys(4).peer_id, 17.0)
    assert reply.proofs == (record(1), record(1, port=7001), record(2), record(2, port=7001))


def test_the_proof_contains_a_contradicted_record_even_if_a_newer_one_replaced_it():
    driver = learner_with_roster(record(3, sequence=9), record(3, port=7001))
    reply = driver.receive(GetRoster(OPENED.round_id, 0), keys(1).peer_id, 17.0)
    assert reply.proofs == (record(3), record(3, port=7001))


def test_requests_continue_after_the_only_known_member_of_a_cluster_is_excluded():
    driver = Driver(collector())
    driver.start()
    offer_records(driver, record(1), record(1, port=7001), record(2, cluster=1))
    driver.run(8.0)
    assert driver.sent(Digest)[-1].to == address(2)
    driver.run(DEADLINES.join + 1.0)
    assert 0 not in driver.machine.rosters
