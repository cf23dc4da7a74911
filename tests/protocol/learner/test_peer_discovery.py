"""The learner requests peer records until it knows all peers, and ignores invalid ones."""

import pytest
from support.rounds.hand_driven_round import (
    DEADLINES,
    MEMBERS,
    OPENED,
    Hand,
    address,
    collector,
    feed,
    ids,
    keys,
    open_round,
    record,
    rostered,
)

from p2p_labeldp.events import Rejected
from p2p_labeldp.protocol.gossip.record_set import salted_id, short_id
from p2p_labeldp.protocol.learner import peer_discovery, peer_records
from p2p_labeldp.protocol.learner.peer_discovery import ASKED_A_CLUSTER
from p2p_labeldp.protocol.messages import Digest, Done, GetManifest, GetRoster, Offer, Push, Refusal, RosterReply, Topic


def test_learner_requests_records_from_peers_that_requested_the_manifest():
    hand = Hand(collector())
    hand.start()
    at_once = ASKED_A_CLUSTER * OPENED.clustering.count
    for i in range(1, at_once + 4):
        hand.receive(GetManifest(f"peer-{i}", 7000), keys(i).peer_id, 0.1)
    hand.run(1.0)
    assert len({send.to for send in hand.sent(Digest)}) == at_once
    hand.run(2.0)
    assert sorted(send.to.host for send in hand.sent(Digest)) == sorted(f"peer-{i}" for i in range(1, at_once + 4))
    assert all(send.message.records == () for send in hand.sent(Digest))


def test_the_learner_asks_more_peers_until_it_has_a_record_of_every_cluster(monkeypatch):
    """With a few requests per period, it would find the last of a hundred clusters too late."""
    monkeypatch.setattr(peer_discovery, "FIRST_CONTACTS_A_TICK", 1)
    hand = Hand(collector())
    hand.start()
    many = ASKED_A_CLUSTER * OPENED.clustering.count
    for i in range(100, 101 + 3 * many):
        hand.receive(GetManifest(f"peer-{i}", 7000), keys(i).peer_id, 0.1)

    def strangers(until):
        before = len(hand.sent(Digest))
        hand.run(until)
        return [send for send in hand.sent(Digest)[before:] if len(send.to.host) == len("peer-100")]

    asked = strangers(1.0)
    assert len(asked) == many
    hand.answer(asked[0], Offer((record(20, cluster=1), record(21, cluster=2)), b""), 1.1)
    asked = strangers(2.0)
    assert len(asked) == many  # of one cluster nobody is known yet
    hand.answer(asked[0], Offer((record(22, cluster=0),), b""), 2.1)
    assert len(strangers(3.0)) == 1


@pytest.mark.parametrize("hub", [3, 5])
def test_before_the_deadline_the_learner_asks_a_hub_and_another_member(hub, monkeypatch):
    """So a malicious hub cannot keep members out of the roster."""
    monkeypatch.setattr(peer_discovery, "meeting_point", lambda *_: keys(hub).peer_id)
    others = set()
    for seed in range(10):
        hand = Hand(collector())
        hand.machine._signer.discovery._rng.seed(seed)
        hand.start()
        feed(hand, *(record(i) for i in MEMBERS))
        hand.run(DEADLINES.join - 0.6)
        before = len(hand.sent(Digest))
        hand.run(DEADLINES.join - 0.1)
        first, second = hand.sent(Digest)[before:]
        assert first.to == address(hub)
        others.add(second.to)
    assert address(hub) not in others
    assert len(others) > 1


def test_a_silent_first_contact_is_asked_again():
    hand = Hand(collector())
    hand.start()
    hand.receive(GetManifest("peer-1", 7000), keys(1).peer_id, 0.1)
    hand.run(1.0)
    hand.fail(hand.sent(Digest)[0], "unreachable", 1.1)
    hand.run(2.0)
    assert [send.to for send in hand.sent(Digest)] == [address(1)] * 2
    hand.answer(hand.sent(Digest)[1], Offer((), b""), 2.1)
    hand.run(5.0)
    assert len(hand.sent(Digest)) == 2


def test_a_peer_does_not_send_records_that_the_learner_has():
    hand = Hand(collector())
    hand.start()
    feed(hand, record(1), record(2))
    hand.receive(GetManifest("peer-9", 7000), keys(9).peer_id, 4.0)
    hand.run(6.0)
    (send,) = (send for send in hand.sent(Digest) if send.to == address(9))
    salt = send.message.salt
    assert send.message.have == b"".join(salted_id(short_id(record(i)), salt) for i in (1, 2))


def test_members_are_asked_until_the_deadline_and_less_often_without_new_records():
    hand = Hand(collector())
    hand.start()
    feed(hand, *(record(i) for i in MEMBERS))
    answered = before = len(hand.sent(Digest))
    while (due := hand.machine.wake_at()) < DEADLINES.join:
        hand.run(due)
        for send in hand.sent(Digest)[answered:]:
            hand.answer(send, Offer((), b""), due + 0.01)
            answered += 1
    assert 4 <= answered - before <= 8  # of some fifteen periods, and two at the end
    before = answered
    hand.run(DEADLINES.report)
    assert len(hand.sent(Digest)) == before


def test_joining_ends_when_every_peer_has_sent_its_record_and_rosters_come_with_all_records():
    opened = open_round(quorum=len(MEMBERS))
    hand = Hand(collector(opened=opened))
    hand.start()
    for i in MEMBERS:
        assert not hand.sent(RosterReply)
        own = Push(opened.round_id, Topic.DIRECTORY, (record(i, opened=opened),))
        assert hand.receive(own, keys(i).peer_id, 1.0) == Done()
    hand.run(1.0)
    sent = hand.sent(RosterReply)
    assert {send.to for send in sent} == {address(i) for i in MEMBERS}
    assert all(set(send.message.records) == {record(i, opened=opened) for i in MEMBERS} for send in sent)


def test_joining_does_not_end_early_if_the_records_do_not_fit_a_message(monkeypatch):
    monkeypatch.setattr(peer_discovery, "MAX_EARLY_MEMBERS", len(MEMBERS) - 1)
    opened = open_round(quorum=len(MEMBERS))
    hand = Hand(collector(opened=opened))
    hand.start()
    for i in MEMBERS:
        hand.receive(Push(opened.round_id, Topic.DIRECTORY, (record(i, opened=opened),)), keys(i).peer_id, 1.0)
    hand.run(2.0)
    assert not hand.sent(RosterReply)


def test_the_learner_takes_one_record_of_its_round_from_a_peer():
    """Each costs a verification."""
    hand = Hand(collector())
    hand.start()
    both = Push(OPENED.round_id, Topic.DIRECTORY, (record(1), record(2)))
    assert hand.receive(both, keys(1).peer_id, 1.0) == Refusal("malformed")
    assert hand.receive(Push(bytes(32), Topic.DIRECTORY, (record(1),)), keys(1).peer_id, 1.0) == Refusal(
        "another_round"
    )
    assert hand.machine.records == 0


def test_invalid_records_are_refused_and_logged_without_an_exception():
    elsewhere = open_round(nonce=b"\1" * 16)
    hand = rostered(record(8, opened=elsewhere), record(9)[:-1], b"", record(7, cluster=9))
    assert hand.machine.rosters[0].members == ids(MEMBERS)
    assert set(hand.machine.rosters) == {0}
    assert len(hand.facts(Rejected)) == 4


def test_a_peer_with_contradictory_records_is_not_in_the_roster():
    hand = rostered(record(3, port=7001))
    assert hand.machine.rosters[0].members == ids((1, 2, 4, 5))


def test_a_peer_in_two_clusters_is_in_neither_roster_and_both_come_with_the_proof():
    twice = record(5, cluster=1, sequence=9)
    hand = rostered(*(record(i, cluster=1) for i in (10, 11, 12)), twice)
    assert hand.machine.rosters[0].members == ids((1, 2, 3, 4))
    assert hand.machine.rosters[1].members == ids((10, 11, 12))
    for cluster in (0, 1):
        reply = hand.receive(GetRoster(OPENED.round_id, cluster), keys(1).peer_id, 17.0)
        assert reply.proofs == (record(5), twice)


def test_peers_beyond_the_limit_on_proofs_are_excluded_too(monkeypatch):
    monkeypatch.setattr(peer_records, "MAX_PROOFS", 2)
    hand = rostered(*(record(i, port=7001) for i in (1, 2, 3)), record(6), record(7))
    assert hand.machine.rosters[0].members == ids((4, 5, 6, 7))
    reply = hand.receive(GetRoster(OPENED.round_id, 0), keys(4).peer_id, 17.0)
    assert reply.proofs == (record(1), record(1, port=7001), record(2), record(2, port=7001))


def test_the_proof_contains_a_contradicted_record_even_if_a_newer_one_replaced_it():
    hand = rostered(record(3, sequence=9), record(3, port=7001))
    reply = hand.receive(GetRoster(OPENED.round_id, 0), keys(1).peer_id, 17.0)
    assert reply.proofs == (record(3), record(3, port=7001))


def test_requests_continue_after_the_only_known_member_of_a_cluster_is_excluded():
    hand = Hand(collector())
    hand.start()
    feed(hand, record(1), record(1, port=7001), record(2, cluster=1))
    hand.run(8.0)
    assert hand.sent(Digest)[-1].to == address(2)
    hand.run(DEADLINES.join + 1.0)
    assert 0 not in hand.machine.rosters
