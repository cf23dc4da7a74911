"""Records travel up to the root of a cluster and down again, and a root that fails only delays that."""

import itertools
import math
from collections import Counter

import pytest
from support.rounds.faulty_peers import Scene
from support.rounds.synthetic_round import make_round

from p2p_labeldp import events
from p2p_labeldp.protocol.gossip import dissemination, tree
from p2p_labeldp.protocol.gossip.rendezvous import meeting_point, nearest_first
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.protocol.messages import TOPIC, Digest, Offer, RosterReply

SIZES = 30, 12
PEERS = sum(SIZES)
DEADLINES = Deadlines(join=80.0, exchange=88.0, closing=96.0, report=104.0)
AFTER_THE_MANIFEST = 1.01  # every peer has got it by then


def make_scene(seed=1, sizes=SIZES):
    return Scene(make_round(seed=seed, sizes=sizes, deadlines=DEADLINES, quorum=sum(sizes)), fan_out=1)


def members_from_the_root(scene):
    """Returns the members of cluster 0, with its root first."""
    member_ids = [scene.ids[member] for member in scene.members_of(0)]
    point = meeting_point(scene.collector.opened.round_id, 0)
    return [scene.ids.index(peer_id) for peer_id in nearest_first(member_ids, point)]


def directory_sizes(scene, peers):
    return {len(scene.peers[peer].directory.mates) for peer in peers}


def all_know_each_other(scene, peers):
    pairs = itertools.product(peers, repeat=2)
    return all(scene.ids[other] in scene.peers[peer].directory.mates for peer, other in pairs)


def handed_down(scene):
    """Returns the deliveries from a parent to a child. They have records, and the hash of the set (``Digest.root``)."""
    digests = [delivery for delivery in scene.traffic if isinstance(delivery.request, Digest)]
    return [delivery for delivery in digests if delivery.request.root and delivery.request.records]


def records_from_the_learner(scene):
    requests = [delivery.request for delivery in scene.traffic if delivery.sender == scene.learner]
    return [record for request in requests for record in getattr(request, "records", ())]


@pytest.mark.medium
def test_each_member_but_the_root_gets_the_records_once_and_none_sends_them_more_often_than_it_has_children():
    scene = make_scene().play()
    confirmed = [delivery for delivery in handed_down(scene) if isinstance(delivery.reply, Offer)]
    received_by = Counter(delivery.to for delivery in confirmed)
    sent_by = Counter(delivery.sender for delivery in confirmed)
    put_off = [delivery.to for delivery in handed_down(scene) if delivery not in confirmed]
    assert len(put_off) == len(set(put_off))
    assert set(put_off) <= set(sent_by)  # a member with children confirms only when these have
    assert len(received_by) == PEERS - len(SIZES)
    assert set(received_by.values()) == {1}
    assert max(sent_by.values()) == tree.MAX_CHILDREN
    assert Counter(event.records for event in scene.facts(events.Gathered)) == {size: size for size in SIZES}
    assert records_from_the_learner(scene) == []


def test_every_member_accepts_its_first_roster_because_two_members_have_told_it_whom_they_know():
    scene = make_scene().play()
    assert sum(isinstance(delivery.request, RosterReply) for delivery in scene.traffic) == PEERS
    assert min(len(peer._joining.gossip.told_by) for peer in scene.peers.values()) >= 2


@pytest.mark.medium
def test_members_fetch_a_set_that_is_too_large_to_hand_down(monkeypatch):
    monkeypatch.setattr(tree, "MAX_PUSHED_RECORDS", 5)
    monkeypatch.setattr("p2p_labeldp.protocol.gossip.record_set.MAX_OFFER_RECORDS", 8)
    scene = make_scene().play()
    assert {len(delivery.request.records) for delivery in handed_down(scene)} == {1}
    assert directory_sizes(scene, members_from_the_root(scene)) == {SIZES[0]}
    assert records_from_the_learner(scene) == []


@pytest.mark.medium
@pytest.mark.parametrize("when", [1.2, 2.5, 4.0])
def test_a_crashed_root_only_delays_gossip(when):
    scene = make_scene()
    root, *others = members_from_the_root(scene)
    scene.lose(root, when)
    scene.lose_learner(AFTER_THE_MANIFEST)
    scene.network.run(DEADLINES.join)
    assert all_know_each_other(scene, others)


@pytest.mark.medium
@pytest.mark.parametrize("defence", [True, False])
def test_a_root_that_keeps_all_records_only_delays_gossip_without_a_learner(defence, monkeypatch):
    if not defence:
        monkeypatch.setattr(dissemination.PeerGossip, "_next_random_exchange_at", math.inf)
    scene = make_scene()
    root, *others = members_from_the_root(scene)

    def offer_members_only_the_roots_record(party, _request, sender, reply):
        if party.peer_id != scene.ids[root] or sender == scene.learner or not isinstance(reply, Offer):
            return reply
        own_record = scene.peers[root]._joining.gossip.own.envelope
        records = (own_record,) if own_record in reply.records else ()
        return Offer(records, b"", reply.contacts, cluster=reply.cluster)

    def drop_the_roots_gossip(sender, _to, message):
        return None if sender == scene.ids[root] and isinstance(message, Digest) else message

    scene.tamper = offer_members_only_the_roots_record
    scene.network.taps.append(drop_the_roots_gossip)
    scene.lose_learner(AFTER_THE_MANIFEST)
    scene.network.run(DEADLINES.join)
    assert all_know_each_other(scene, others) == defence


@pytest.mark.medium
def test_the_learner_notices_a_root_that_hands_nothing_down_and_the_members_still_find_each_other():
    scene = make_scene()
    root, *others = members_from_the_root(scene)

    def drop_what_the_root_hands_down(sender, _to, message):
        is_handed_down = sender == scene.ids[root] and isinstance(message, Digest) and message.root
        return None if is_handed_down else message

    scene.network.taps.append(drop_what_the_root_hands_down)
    scene.play()
    assert directory_sizes(scene, others) == {SIZES[0]}
    assert records_from_the_learner(scene) == []
    assert len(scene.facts(events.Accepted)) == PEERS


@pytest.mark.medium
@pytest.mark.parametrize(("defence", "known_members"), [(True, 12), (False, 11)])
def test_witnesses_uncover_a_root_that_hands_down_a_set_without_one_member(defence, known_members, monkeypatch):
    """Only the victim gets the whole set, so that it has no reason to ask anybody but its witness."""
    if not defence:
        monkeypatch.setattr(tree.Tree, "_ask_witness", lambda self, now: None)
    monkeypatch.setattr(dissemination, "WAITING_PERIODS", 1000)
    scene = make_scene(sizes=(12, 12))
    root, *others, victim = members_from_the_root(scene)
    scene.lose_learner(AFTER_THE_MANIFEST)
    scene.network.run(20.0)
    roots_records = scene.peers[root].directory.mates
    assert len(roots_records) == 12

    def forget_the_victim(member):
        records = scene.peers[member].directory.mates
        if scene.ids[victim] in records:
            records._drop(records.get(scene.ids[victim]))

    def hand_down_to(member):
        envelopes = tuple(entry.envelope for entry in roots_records)
        round_id = scene.collector.opened.round_id
        digest = Digest(round_id, TOPIC, 0, b"", envelopes, salt=1, root=roots_records.root(1))
        scene.network.inject(scene.ids[root], scene.ids[member], digest)

    for member in others:  # as if the root had never passed on the victim's record
        forget_the_victim(member)
    hand_down_to(victim)
    forget_the_victim(root)
    for member in others:
        hand_down_to(member)
    scene.lose(root, 20.0)
    scene.network.run(45.0)
    assert directory_sizes(scene, others) == {known_members}


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(5))
def test_a_single_cluster_gathers_although_nobody_names_members(seed):
    scene = make_scene(seed=seed, sizes=(60,)).play()
    assert scene.facts(events.Signed)[0].at < dissemination.WAITING_PERIODS
    assert records_from_the_learner(scene) == []
