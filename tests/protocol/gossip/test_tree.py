"""Records travel up to the root of a cluster and down again, and a root that fails only delays that."""

import math
from collections import Counter

import pytest
from support.rounds.faulty_peers import Scene
from support.rounds.synthetic_round import make_round

from p2p_labeldp import events
from p2p_labeldp.protocol.gossip import dissemination, tree
from p2p_labeldp.protocol.gossip.rendezvous import meeting_point, nearest_first
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.protocol.messages import Digest, Offer, RosterReply, Topic

SIZES = 30, 12
PEERS = sum(SIZES)
LATEST = Deadlines(join=80.0, exchange=88.0, closing=96.0, report=104.0)


def scene_of(seed=1, sizes=SIZES, **more):
    return Scene(make_round(seed=seed, sizes=sizes, deadlines=LATEST, quorum=sum(sizes)), fan_out=1, **more)


def members_of(scene):
    """Returns the numbers of the members of cluster 0, with its root first."""
    clusters = scene.collector.opened.clustering.assign(scene.local_round.features)
    ids = [one for one, cluster in zip(scene.ids, clusters, strict=True) if not cluster]
    return [scene.ids.index(one) for one in nearest_first(ids, meeting_point(scene.collector.opened.round_id, 0))]


def known(scene, peers):
    return {len(scene.peers[i].directory.mates) for i in peers}


def handed_down(scene):
    return [row for row in scene.traffic if isinstance(row[3], Digest) and row[3].root and row[3].records]


def records_from_the_learner(scene):
    return sum(len(row[3].records) for row in scene.traffic if row[1] == scene.learner and hasattr(row[3], "records"))


def test_each_member_but_the_root_gets_the_records_once_and_none_sends_them_more_often_than_it_has_children():
    scene = scene_of().play()
    assert Counter(Counter(row[2] for row in handed_down(scene)).values()) == {1: PEERS - len(SIZES)}
    assert max(Counter(row[1] for row in handed_down(scene)).values()) == tree.MAX_CHILDREN
    assert Counter(one.records for one in scene.facts(events.Gathered)) == {size: size for size in SIZES}
    assert records_from_the_learner(scene) == 0


def test_every_member_accepts_its_first_roster_because_two_members_have_told_it_whom_they_know():
    scene = scene_of().play()
    assert sum(isinstance(row[3], RosterReply) for row in scene.traffic) == PEERS
    assert min(len(peer._joining.gossip.told_by) for peer in scene.peers.values()) >= 2


def test_members_fetch_a_set_that_is_too_large_to_hand_down(monkeypatch):
    monkeypatch.setattr(tree, "MAX_PUSHED_RECORDS", 5)
    monkeypatch.setattr("p2p_labeldp.protocol.gossip.record_set.MAX_OFFER_RECORDS", 8)
    scene = scene_of().play()
    assert {len(row[3].records) for row in handed_down(scene)} == {1}
    assert known(scene, members_of(scene)) == {SIZES[0]}
    assert records_from_the_learner(scene) == 0


@pytest.mark.parametrize("when", [1.2, 2.5, 4.0])
def test_a_crashed_root_only_delays_gossip(when):
    scene = scene_of()
    root, *others = members_of(scene)
    scene.lose(root, when)
    scene.lose_learner(1.01)
    scene.network.run(LATEST.join)
    assert all(scene.ids[j] in scene.peers[i].directory.mates for i in others for j in others)


def silent_root(scene, root):
    """The root takes all records, but gives members only its own, and hands none down."""

    def tamper(machine, message, sender, reply):
        lies = machine.peer_id == scene.ids[root] and sender != scene.learner and isinstance(reply, Offer)
        own = scene.peers[root]._joining.gossip.own.envelope if lies else b""
        return Offer((own,) * (own in reply.records), b"", reply.contacts, cluster=reply.cluster) if lies else reply

    scene.tamper = tamper
    scene.network.taps.append(
        lambda sender, to, message: None if sender == scene.ids[root] and isinstance(message, Digest) else message
    )


@pytest.mark.parametrize("defence", [True, False])
def test_a_root_that_keeps_all_records_only_delays_gossip_without_a_learner(defence, monkeypatch):
    if not defence:
        monkeypatch.setattr(dissemination.PeerGossip, "_next_random_exchange_at", math.inf)
    scene = scene_of()
    root, *others = members_of(scene)
    silent_root(scene, root)
    scene.lose_learner(1.01)
    scene.network.run(LATEST.join)
    assert all(scene.ids[j] in scene.peers[i].directory.mates for i in others for j in others) == defence


def test_the_learner_notices_a_root_that_hands_nothing_down_and_the_members_still_find_each_other():
    scene = scene_of()
    root, *others = members_of(scene)
    scene.network.taps.append(
        lambda sender, to, message: (
            None if sender == scene.ids[root] and isinstance(message, Digest) and message.root else message
        )
    )
    scene.play()
    assert known(scene, others) == {SIZES[0]}
    assert records_from_the_learner(scene) == 0
    assert len(scene.facts(events.Accepted)) == PEERS


@pytest.mark.parametrize("defence", [True, False])
def test_witnesses_uncover_a_root_that_hands_down_a_set_without_one_member(defence, monkeypatch):
    """Only the victim gets the whole set, so that it has no reason to ask anybody but its witness."""
    if not defence:
        monkeypatch.setattr(tree.Tree, "_ask_witness", lambda self, now: None)
    monkeypatch.setattr(dissemination, "WAITING_PERIODS", 1000)
    scene = scene_of(sizes=(12, 12))
    root, *others, victim = members_of(scene)
    scene.lose_learner(1.01)
    scene.network.run(20.0)
    for i in others:  # as if the root had never passed on the victim's record
        members = scene.peers[i].directory.mates
        if (entry := members.get(scene.ids[victim])) is not None:
            members._drop(entry)
    lying = scene.peers[root].directory.mates
    whole = tuple(entry.envelope for entry in lying)
    assert len(whole) == 12
    scene.network.inject(scene.ids[root], scene.ids[victim], _hand_down(scene, lying, whole))
    lying._drop(lying.get(scene.ids[victim]))
    for i in others:
        scene.network.inject(scene.ids[root], scene.ids[i], _hand_down(scene, lying, tuple(e.envelope for e in lying)))
    scene.lose(root, 20.0)
    scene.network.run(45.0)
    assert known(scene, others) == ({12} if defence else {11})


def _hand_down(scene, members, records):
    return Digest(scene.collector.opened.round_id, Topic.DIRECTORY, 0, b"", records, 1, None, members.root(1))


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(5))
def test_a_single_cluster_gathers_although_nobody_names_members(seed):
    scene = scene_of(seed=seed, sizes=(60,)).play()
    assert scene.facts(events.Signed)[0].at < dissemination.WAITING_PERIODS
    assert records_from_the_learner(scene) == 0
