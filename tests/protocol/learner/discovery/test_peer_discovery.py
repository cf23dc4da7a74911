"""The learner requests peer records until it knows all peers, and ignores invalid ones."""

import random

import pytest
from support.inputs.round_variants import MASKED_ROUND, PATIENT_NONCE, RELAYED_ROUND, join
from support.rounds.driver import Driver
from support.rounds.hand_driven_round import (
    DEADLINES,
    EARLY_ROUND,
    LEARNER,
    MEMBERS,
    NEXT_ROUND,
    OPENED,
    ROUND,
    address,
    collector,
    keys,
    learner_with_roster,
    manifest_request,
    offer_records,
    open_round,
    peer_ids,
    peer_records,
    record,
    started_learner,
)
from support.rounds.rules import ADVERSARIES

from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.events import Rejected
from p2p_labeldp.protocol.gossip.record_set import salted_id, short_id
from p2p_labeldp.protocol.learner.collector import Collector
from p2p_labeldp.protocol.learner.context import LearnerRoundContext
from p2p_labeldp.protocol.learner.discovery import peer_discovery
from p2p_labeldp.protocol.learner.discovery.first_contacts import IDS_A_PLACE
from p2p_labeldp.protocol.learner.discovery.peer_discovery import ASKED_A_CLUSTER
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.protocol.messages import TOPIC, Digest, Done, GetManifest, GetRoster, Offer, Push, Refusal, RosterReply
from p2p_labeldp.protocol.stored_events import Heard, Recorded
from p2p_labeldp.runtime.address import NOWHERE
from p2p_labeldp.runtime.waiting import GONE_SECONDS

FIRST_BATCH = ASKED_A_CLUSTER * OPENED.clustering.count  # requests in a period while a cluster is unknown


def requests_until(time, learner):
    """Lets time pass, and returns the requests for records that the learner sends meanwhile."""
    sent_before = len(learner.sent(Digest))
    learner.run(time)
    return learner.sent(Digest)[sent_before:]


def custom_learner(opened, *, log=(), **options):
    """Returns a learner that has not started, with further fields of its context."""
    context = LearnerRoundContext(envelope=b"manifest", opened=opened, keys=LEARNER, adversary="malicious", **options)
    machine = Collector(context, round_keys=ROUND, rng=random.Random(1), log=log)
    return Driver(machine)


def test_the_learner_requests_records_from_peers_that_requested_the_manifest():
    learner = started_learner()
    peers = range(1, FIRST_BATCH + 4)
    for number in peers:
        learner.receive(manifest_request(number), keys(number).peer_id, 0.1)
    assert len({send.to for send in requests_until(1.0, learner)}) == FIRST_BATCH
    learner.run(2.0)
    requests = learner.sent(Digest)
    assert len(requests) == len(peers)
    assert {send.to for send in requests} == set(map(address, peers))
    assert all(send.message.records == () for send in requests)


def test_the_learner_asks_more_peers_until_it_has_a_record_of_every_cluster(monkeypatch):
    """With a few requests per period, it would find the last of a hundred clusters too late."""
    monkeypatch.setattr(peer_discovery, "FIRST_CONTACTS_A_TICK", 1)
    learner = started_learner()
    newcomers = range(100, 101 + 3 * FIRST_BATCH)
    for number in newcomers:
        learner.receive(manifest_request(number), keys(number).peer_id, 0.1)

    def requests_to_newcomers(until):
        return [send for send in requests_until(until, learner) if send.to.peer_id in peer_ids(newcomers)]

    requests = requests_to_newcomers(until=1.0)
    assert len(requests) == FIRST_BATCH
    learner.answer(requests[0], Offer((record(20, cluster=1), record(21, cluster=2)), b""), 1.1)
    requests = requests_to_newcomers(until=2.0)
    assert len(requests) == FIRST_BATCH  # it still knows no member of cluster 0
    learner.answer(requests[0], Offer((record(22, cluster=0),), b""), 2.1)
    assert len(requests_to_newcomers(until=3.0)) == 1


@pytest.mark.parametrize("hub", [3, 5])
def test_before_the_deadline_the_learner_asks_a_hub_and_another_member(hub, monkeypatch):
    """So a malicious hub cannot keep members out of the roster."""
    monkeypatch.setattr(peer_discovery, "meeting_point", lambda *_: keys(hub).peer_id)
    other_members = set()
    for seed in range(10):
        learner = Driver(collector())
        learner.machine._joining.discovery._rng.seed(seed)
        learner.start()
        offer_records(learner, *peer_records(MEMBERS))
        learner.run(DEADLINES.join - 0.6)
        first, second = requests_until(DEADLINES.join - 0.1, learner)
        assert first.to == address(hub)
        other_members.add(second.to)
    assert address(hub) not in other_members
    assert len(other_members) > 1


def test_an_outbound_only_peer_is_not_asked_for_records():
    learner = started_learner(opened=RELAYED_ROUND)
    learner.receive(GetManifest(*NOWHERE), keys(1).peer_id, 0.1)
    learner.receive(manifest_request(2), keys(2).peer_id, 0.1)
    assert {send.to for send in requests_until(5.0, learner)} == {address(2)}


def test_only_a_limited_number_of_ids_is_stored_for_one_address():
    learner = started_learner()
    for number in range(1, IDS_A_PLACE + 2):
        learner.receive(GetManifest("shared-host", 7000), keys(number).peer_id, 0.1)
    learner.run(2.0)
    assert sum(len(event.addresses) for event in learner.persisted(Heard)) == IDS_A_PLACE


def test_a_silent_bootstrap_peer_is_asked_again():
    learner = started_learner()
    learner.receive(manifest_request(1), keys(1).peer_id, 0.1)
    learner.run(1.0)
    learner.fail(learner.sent(Digest)[0], "unreachable", 1.1)
    learner.run(2.0)
    assert [send.to for send in learner.sent(Digest)] == [address(1)] * 2
    learner.answer(learner.sent(Digest)[1], Offer((), b""), 2.1)
    learner.run(5.0)
    assert len(learner.sent(Digest)) == 2


def test_a_peer_does_not_send_records_that_the_learner_has():
    learner = started_learner()
    offer_records(learner, record(1), record(2))
    learner.receive(manifest_request(9), keys(9).peer_id, 4.0)
    learner.run(6.0)
    (send,) = (send for send in learner.sent(Digest) if send.to == address(9))
    salt = send.message.salt
    assert send.message.have == b"".join(salted_id(short_id(record(number)), salt) for number in (1, 2))


def test_members_are_asked_until_the_deadline_and_less_often_without_new_records():
    learner = started_learner()
    offer_records(learner, *peer_records(MEMBERS))
    request_count = 0
    while learner.machine.wake_at() < DEADLINES.join:
        due = learner.machine.wake_at()
        for request in requests_until(due, learner):
            learner.answer(request, Offer((), b""), due + 0.01)
            request_count += 1
    assert 4 <= request_count <= 8  # in about fifteen periods, including two just before the deadline
    assert requests_until(DEADLINES.report, learner) == []


@pytest.mark.parametrize("adversary", ADVERSARIES)
def test_joining_ends_when_every_peer_has_sent_its_record_and_rosters_come_with_all_records(adversary):
    learner = started_learner(opened=EARLY_ROUND, adversary=adversary)
    for member in MEMBERS:
        assert not learner.sent(RosterReply)
        assert join(learner, member) == Done()
    learner.run(1.0)
    assert learner.machine.rosters[0].adversary == adversary
    deliveries = learner.sent(RosterReply)
    assert {send.to for send in deliveries} == set(map(address, MEMBERS))
    for send in deliveries:
        assert set(send.message.records) == set(peer_records(MEMBERS, opened=EARLY_ROUND))


def test_joining_does_not_end_early_if_the_records_do_not_fit_a_message(monkeypatch):
    monkeypatch.setattr(peer_discovery, "MAX_EARLY_MEMBERS", len(MEMBERS) - 1)
    learner = started_learner(opened=EARLY_ROUND)
    for member in MEMBERS:
        assert join(learner, member) == Done()
    learner.run(2.0)
    assert not learner.sent(RosterReply)


@pytest.mark.parametrize(("ends_joining", "clusters", "signs"), [(True, 2, True), (False, 2, False), (True, 1, False)])
def test_joining_can_end_without_the_quorum_after_a_long_silence(ends_joining, clusters, signs):
    """The members of a single cluster would refuse an early roster that lacks the quorum."""
    centroids = [[10 * cluster, 0] for cluster in range(clusters)]
    clustering = Clustering(mean=[0, 0], scale=[1, 1], centroids=centroids, cluster_of_centroid=list(range(clusters)))
    opened = open_round(
        clustering=clustering.to_payload(),
        deadlines=Deadlines(join=7000.0, exchange=7100.0, closing=7200.0, report=7300.0),
        gossip_period=30.0,
        quorum=len(MEMBERS) + 1,
        nonce=PATIENT_NONCE,
    )
    learner = custom_learner(opened, ends_joining=ends_joining)
    learner.start()
    for member in MEMBERS:
        assert join(learner, member) == Done()
    learner.run(GONE_SECONDS - 1)
    assert not learner.machine.rosters
    learner.run(2 * GONE_SECONDS)
    assert bool(learner.machine.rosters) is signs

    join(learner, 1)  # every record makes the learner decide again, even one that it knows
    learner.run(learner.now + 1)
    assert bool(learner.machine.rosters) is signs


def test_a_full_group_of_a_masked_sum_takes_records_only_from_its_members(monkeypatch):
    monkeypatch.setattr(peer_discovery, "MAX_GROUP", len(MEMBERS))
    learner = started_learner(opened=MASKED_ROUND, adversary=None)
    for member in MEMBERS:
        assert join(learner, member) == Done()
    assert join(learner, 6) == Refusal("too_late")
    assert join(learner, 5, sequence=1) == Done()
    assert learner.machine.records == len(MEMBERS)


def test_an_empty_push_of_a_rostered_member_is_ignored():
    learner = learner_with_roster(opened=RELAYED_ROUND)
    empty_push = Push(RELAYED_ROUND.round_id, TOPIC, ())
    assert learner.receive(empty_push, keys(1).peer_id, learner.now) == Done()


def test_a_learner_whose_log_has_rosters_but_no_records_takes_a_members_record_again():
    learner = learner_with_roster(opened=RELAYED_ROUND)
    log = [event for event in learner.persisted(object) if not isinstance(event, Recorded)]
    restarted = custom_learner(RELAYED_ROUND, log=log)
    restarted.start(learner.now)
    assert join(restarted, 1) == Done()
    assert restarted.machine.records == 1


def test_the_learner_takes_one_record_of_its_round_from_a_peer():
    """Each further record would cost it a verification."""
    learner = started_learner()
    two_records = Push(OPENED.round_id, TOPIC, (record(1), record(2)))
    for_another_round = Push(bytes(32), TOPIC, (record(1),))
    assert learner.receive(two_records, keys(1).peer_id, 1.0) == Refusal("malformed")
    assert learner.receive(for_another_round, keys(1).peer_id, 1.0) == Refusal("another_round")
    assert learner.machine.records == 0


def test_invalid_records_are_refused_and_logged_without_an_exception():
    learner = learner_with_roster(record(8, opened=NEXT_ROUND), record(9)[:-1], b"", record(7, cluster=9))
    assert learner.machine.rosters[0].members == peer_ids(MEMBERS)
    assert set(learner.machine.rosters) == {0}
    assert len(learner.facts(Rejected)) == 4


def test_an_equivocating_peer_is_not_in_the_roster():
    learner = learner_with_roster(record(3, port=7001))
    assert learner.machine.rosters[0].members == peer_ids((1, 2, 4, 5))


def test_a_peer_in_two_clusters_is_in_neither_roster_and_both_come_with_the_proof():
    second_record = record(5, cluster=1, sequence=9)
    learner = learner_with_roster(*peer_records((10, 11, 12), cluster=1), second_record)
    assert learner.machine.rosters[0].members == peer_ids((1, 2, 3, 4))
    assert learner.machine.rosters[1].members == peer_ids((10, 11, 12))
    for cluster in (0, 1):
        reply = learner.receive(GetRoster(OPENED.round_id, cluster), keys(1).peer_id, 17.0)
        assert reply.proofs == (record(5), second_record)


def test_peers_beyond_the_limit_on_proofs_are_excluded_too(monkeypatch):
    monkeypatch.setattr("p2p_labeldp.protocol.learner.discovery.peer_records.MAX_PROOFS", 2)
    learner = learner_with_roster(*peer_records((1, 2, 3), port=7001), record(6), record(7))
    assert learner.machine.rosters[0].members == peer_ids((4, 5, 6, 7))
    reply = learner.receive(GetRoster(OPENED.round_id, 0), keys(4).peer_id, 17.0)
    assert reply.proofs == (record(1), record(1, port=7001), record(2), record(2, port=7001))


def test_the_proof_contains_a_contradicted_record_even_if_a_newer_one_replaced_it():
    learner = learner_with_roster(record(3, sequence=9), record(3, port=7001))
    reply = learner.receive(GetRoster(OPENED.round_id, 0), keys(1).peer_id, 17.0)
    assert reply.proofs == (record(3), record(3, port=7001))


def test_requests_continue_after_the_only_known_member_of_a_cluster_is_excluded():
    learner = started_learner()
    offer_records(learner, record(1), record(1, port=7001), record(2, cluster=1))
    learner.run(8.0)
    assert learner.sent(Digest)[-1].to == address(2)
    learner.run(DEADLINES.join + 1.0)
    assert 0 not in learner.machine.rosters
