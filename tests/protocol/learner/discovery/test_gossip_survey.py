"""With a quorum, the learner signs the rosters when gossip has brought all members the records of their cluster."""

from collections import Counter
from dataclasses import replace

import msgspec
import pytest
from support.rounds.faulty_peers import Scene
from support.rounds.round_setup import REPORTED
from support.rounds.rules import ADVERSARIES
from support.rounds.synthetic_round import make_round

from p2p_labeldp import events
from p2p_labeldp.errors import MalformedMessage
from p2p_labeldp.events import Outcome, Reason
from p2p_labeldp.protocol import wire
from p2p_labeldp.protocol.gossip.tree import Tree
from p2p_labeldp.protocol.learner.discovery import gossip_survey, peer_discovery
from p2p_labeldp.protocol.learner.discovery.gossip_survey import LONGEST_PERIODS, MAX_PERIODS, SAMPLE_SIZE
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.protocol.messages import (
    MAX_FAN_OUT,
    TOPIC,
    Digest,
    GetManifest,
    GetRoster,
    ManifestReply,
    Offer,
    Push,
    Refusal,
    RosterReply,
)
from p2p_labeldp.results import gossip_spread
from p2p_labeldp.runtime.address import Address

SIZES = 24, 16
PEERS = sum(SIZES)
DEADLINES = Deadlines(join=60.0, exchange=68.0, closing=76.0, report=84.0)


def local_round(*, quorum=PEERS, adversary="curious"):
    return make_round(seed=1, sizes=SIZES, deadlines=DEADLINES, quorum=quorum, adversary=adversary)


def signed_at(scene):
    return scene.facts(events.Signed)[0].at


def count_reports(scene):
    return sum(end == REPORTED for end in scene.ends().values())


def peers_sent_records(scene):
    """Returns the ids of the peers to which the learner sent peer records with the roster."""
    rosters = [delivery for delivery in scene.traffic if isinstance(delivery.request, RosterReply)]
    return {delivery.to for delivery in rosters if delivery.request.records}


def is_survey(scene, sender, request):
    """Returns whether the learner asks a peer to compare the hash of its records with the learner's."""
    return sender == scene.learner and isinstance(request, Digest) and bool(request.root)


def surveyed_peers(scene):
    return {delivery.to for delivery in scene.traffic if is_survey(scene, delivery.sender, delivery.request)}


@pytest.mark.slow
@pytest.mark.parametrize("adversary", ADVERSARIES)
def test_all_peers_know_their_cluster_from_each_other_when_the_rosters_are_signed(adversary):
    scene = Scene(local_round(adversary=adversary), fan_out=1).play()
    assert Counter(event.records for event in scene.facts(events.Gathered)) == {size: size for size in SIZES}
    assert signed_at(scene) < MAX_PERIODS / 2
    assert not peers_sent_records(scene)
    assert count_reports(scene) == PEERS


@pytest.mark.medium
@pytest.mark.parametrize("fan_out", [1, 0])
def test_members_notice_that_a_roster_leaves_somebody_out_only_after_gossip(fan_out):
    scene = Scene(local_round(), fan_out=fan_out)
    learner = scene.collector
    victim, *others = scene.members_of(0)
    sign_rosters = learner._handlers["join"]

    def sign_without_the_victim(now):
        learner._joining.records.of(0).strike(scene.ids[victim])
        sign_rosters(now)

    learner._handlers["join"] = sign_without_the_victim
    endings = scene.play().ends()
    refusing = [member for member in others if endings[member] == (Outcome.REFUSED, Reason.ROSTER_MISMATCH)]
    if fan_out:
        assert refusing == others
    else:
        assert len(refusing) < len(others) / 2


def test_the_learner_asks_only_the_root_of_each_cluster_and_a_sample():
    scene = Scene(local_round(), fan_out=1).play()
    assert len(surveyed_peers(scene)) == len(SIZES) * (1 + SAMPLE_SIZE)
    assert scene.facts(events.Surveyed)[0].knew_cluster == PEERS


def patient_scene(**options):
    usual = local_round()
    return Scene(replace(usual, terms=usual.terms.with_grace_period(600, keep_join=False)), fan_out=1, **options)


def test_with_a_grace_period_the_learner_asks_no_more_members():
    scene = patient_scene()
    scene.network.run(MAX_PERIODS / 2)
    assert len(surveyed_peers(scene)) == len(SIZES) * (1 + SAMPLE_SIZE)
    assert scene.facts(events.Surveyed)[0].knew_cluster == PEERS


@pytest.mark.medium
@pytest.mark.parametrize("is_prompted", [True, False])
def test_members_get_their_records_from_each_other_if_the_root_puts_the_learner_off_for_ever(is_prompted, monkeypatch):
    if not is_prompted:
        monkeypatch.setattr(gossip_survey, "STALLED_PERIODS", LONGEST_PERIODS)
    monkeypatch.setattr(Tree, "hand_down", lambda _self, _now: None)
    monkeypatch.setattr(Tree, "is_handing_down", True)
    scene = patient_scene()
    scene.network.run(MAX_PERIODS - 1)
    known = Counter(len(peer.directory.mates) for peer in scene.peers.values())
    assert (known == {size: size for size in SIZES}) == is_prompted


@pytest.mark.medium
@pytest.mark.parametrize("roots_wait", [True, False])
def test_the_rosters_wait_for_a_member_whose_records_are_lost_on_their_way_down(roots_wait, monkeypatch):
    if not roots_wait:
        monkeypatch.setattr(Tree, "is_handing_down", False)
    monkeypatch.setattr(gossip_survey, "SAMPLE_SIZE", 1)
    scene = patient_scene()
    attempts = Counter()

    def drop_the_first_hand_downs(sender, to, message):
        if sender == scene.learner or not (isinstance(message, Digest) and message.root and message.records):
            return message
        attempts[to] += 1
        return None if scene.ids.index(to) % 8 == 0 and attempts[to] <= 6 else message

    scene.network.taps.append(drop_the_first_hand_downs)
    scene.network.run(MAX_PERIODS)
    assert bool(peers_sent_records(scene)) != roots_wait


@pytest.mark.medium
@pytest.mark.parametrize(("lost", "count"), [(Digest, 5), (RosterReply, 1)])
def test_lost_requests_of_the_learner_change_neither_its_count_nor_who_gets_records(lost, count):
    scene = Scene(local_round(), fan_out=1)
    attempts = Counter()

    def drop_the_first_attempts(sender, to, message):
        if sender != scene.learner or not isinstance(message, lost) or (lost is Digest and not message.root):
            return message
        attempts[to] += 1
        is_unlucky = scene.ids.index(to) % 2
        return None if is_unlucky and attempts[to] <= count else message

    scene.network.taps.append(drop_the_first_attempts)
    scene.play()
    assert scene.facts(events.Surveyed)[0].knew_cluster == PEERS
    assert not peers_sent_records(scene)


@pytest.mark.medium
def test_the_learner_waits_beyond_its_periods_while_further_members_become_complete():
    def let_one_member_finish_in_each_period(party, request, sender, reply):
        if is_survey(scene, sender, request) and scene.network.now < scene.ids.index(party.peer_id):
            return Offer((), b"", differs=True)
        return reply

    scene = patient_scene(tamper=let_one_member_finish_in_each_period)
    scene.network.run(2 * PEERS)
    assert signed_at(scene) > PEERS - 1 > MAX_PERIODS + 2
    assert not peers_sent_records(scene)


@pytest.mark.medium
def test_the_time_in_which_all_parties_are_suspended_does_not_end_the_learners_wait():
    scene = patient_scene()
    for party in scene.learner, *scene.ids:
        scene.network.at(1.2, scene.network.stop, party, MAX_PERIODS + 5.0)
    scene.network.run(2 * MAX_PERIODS)
    assert scene.facts(events.Surveyed)[0].knew_cluster == PEERS


@pytest.mark.slow
def test_a_member_that_feigns_progress_cannot_delay_the_rosters_for_ever():
    def let_peer_0_claim_a_difference(party, request, sender, reply):
        if party.peer_id == scene.ids[0] and is_survey(scene, sender, request):
            own_record = scene.peers[0]._joining.gossip.own
            registration = Push(own_record.content.round_id, TOPIC, (own_record.envelope,))
            for delay in range(40):
                scene.network.at(scene.network.now + delay, scene.network.inject, party.peer_id, sender, registration)
            return Offer((), b"", differs=True)
        return reply

    scene = patient_scene(tamper=let_peer_0_claim_a_difference)
    scene.network.run(LONGEST_PERIODS + 5)
    assert LONGEST_PERIODS < signed_at(scene) < LONGEST_PERIODS + 2


@pytest.mark.medium
def test_a_member_outside_the_sample_counts_only_if_it_accepts_a_roster_without_records():
    undisturbed = Scene(local_round(), fan_out=1).play()
    sample = surveyed_peers(undisturbed)
    outside_the_sample = next(peer for peer in range(PEERS) if undisturbed.ids[peer] not in sample)

    scene = Scene(local_round(), fan_out=1)
    scene.network.run(signed_at(undisturbed) - 0.001)
    its_records = scene.peers[outside_the_sample].directory.mates
    (newest,) = its_records.newest(1)
    its_records._drop(newest)
    scene.play()
    assert scene.facts(events.Surveyed)[0].knew_cluster == PEERS - 1
    assert count_reports(scene) == PEERS


@pytest.mark.medium
@pytest.mark.parametrize(("fan_out", "early"), [(1, True), (0, False)])
def test_a_cluster_whose_records_do_not_fit_into_one_message_ends_early_after_gossip(fan_out, early, monkeypatch):
    monkeypatch.setattr(peer_discovery, "MAX_EARLY_MEMBERS", 20)
    scene = Scene(local_round(), fan_out=fan_out).play()
    assert (signed_at(scene) < MAX_PERIODS / 2) == early
    assert count_reports(scene) == PEERS


@pytest.mark.medium
@pytest.mark.parametrize(("sizes", "reports"), [(SIZES, PEERS), ((PEERS,), 0)])
def test_rosters_are_sent_at_the_join_deadline_too_unless_a_member_could_take_them_for_early_ones(sizes, reports):
    def drop_roster_requests(_sender, _to, message):
        return None if isinstance(message, GetRoster) else message

    scene = Scene(make_round(seed=1, sizes=sizes, deadlines=DEADLINES, quorum=PEERS + 1), fan_out=1)
    scene.network.taps.append(drop_roster_requests)
    scene.play()
    assert signed_at(scene) == DEADLINES.join
    assert count_reports(scene) == reports


@pytest.mark.medium
def test_a_peer_that_nobody_knows_gets_the_records_from_the_learner_after_a_limited_wait():
    connected = local_round()
    members = Scene(connected).members_of(0)
    isolated = members[0]
    neighbours = [[peer for peer in known if peer != isolated] for known in connected.neighbours]
    neighbours[isolated] = []

    def give_a_dead_bootstrap_peer(ordinal, setup):
        """A peer without any would get addresses from the learner."""
        if ordinal != isolated:
            return setup
        return replace(setup, contacts=(Address(bytes(32), "nowhere", 1),))

    scene = Scene(replace(connected, neighbours=neighbours), fan_out=1, change_setup=give_a_dead_bootstrap_peer).play()
    assert MAX_PERIODS < signed_at(scene) < MAX_PERIODS + 2
    assert peers_sent_records(scene) == {scene.ids[member] for member in members}
    assert count_reports(scene) == PEERS
    assert gossip_spread.of_events(scene.network.events, fan_out=1).knew_cluster == SIZES[1]


@pytest.mark.medium
@pytest.mark.parametrize("quorum", [PEERS, 0])
def test_peers_without_bootstrap_peers_get_addresses_from_the_learner_and_records_from_each_other(quorum):
    unconnected = replace(local_round(quorum=quorum), neighbours=[[]] * PEERS)
    scene = Scene(unconnected, fan_out=1).play()
    assert gossip_spread.of_events(scene.network.events, fan_out=1).knew_cluster == PEERS
    assert count_reports(scene) == PEERS
    for delivery in scene.traffic:
        if delivery.to == scene.learner and isinstance(delivery.reply, Offer):
            assert 1 <= len(delivery.reply.contacts) <= 2
            assert not delivery.reply.records
    if quorum:
        assert signed_at(scene) < MAX_PERIODS / 2


def test_the_learner_names_members_only_to_a_member_of_the_same_cluster():
    scene = Scene(local_round(), fan_out=1)
    scene.network.run(2.0)
    stranger = bytes(32)
    member = scene.ids[scene.members_of(0)[0]]
    for sender, cluster in (stranger, 0), (member, 1), (member, 2):
        digest = Digest(scene.collector.opened.round_id, TOPIC, cluster, b"", ())
        assert scene.collector.receive(digest, sender, 2.0) == Refusal("not_yet", retry=True)


@pytest.mark.medium
def test_the_learner_does_not_wait_for_a_member_that_has_crashed():
    scene = Scene(local_round(), fan_out=1)
    scene.lose(3, 3.0)
    scene.play()
    assert signed_at(scene) < MAX_PERIODS / 2
    assert scene.facts(events.Surveyed)[0].knew_cluster == PEERS - 1


@pytest.mark.medium
def test_a_member_that_always_claims_to_lack_records_only_delays_the_rosters():
    def let_peer_0_claim_a_difference(party, request, sender, reply):
        if party.peer_id == scene.ids[0] and is_survey(scene, sender, request):
            return Offer((), b"", differs=True)
        return reply

    scene = Scene(local_round(), fan_out=1, tamper=let_peer_0_claim_a_difference)
    scene.play()
    assert MAX_PERIODS < signed_at(scene) < MAX_PERIODS + 2
    assert count_reports(scene) == PEERS


def test_a_peer_that_comes_after_the_quorum_is_told_that_joining_is_over():
    scene = Scene(local_round(), fan_out=1)
    scene.network.run(2.0)
    assert not scene.facts(events.Signed)
    assert scene.collector.receive(GetManifest("late", 1), bytes(32), 2.0).elapsed == DEADLINES.join
    assert scene.collector.receive(GetManifest("peer-0", 1), scene.ids[0], 2.0).elapsed == 2.0  # after a restart


@pytest.mark.slow
@pytest.mark.parametrize("quorum", [PEERS, 0])
def test_the_learners_own_events_give_nearly_the_result_of_all_events(quorum):
    scene = Scene(local_round(quorum=quorum), fan_out=2).play()
    exact = gossip_spread.of_events(scene.network.events, fan_out=2)
    assert exact.knew_cluster == PEERS
    assert exact.members == PEERS
    assert exact.fan_out == 2

    learners_events = [event for event in scene.network.events if event.peer == "learner"]
    estimate = gossip_spread.of_events(learners_events, fan_out=2)
    assert msgspec.structs.replace(estimate, periods=exact.periods) == exact
    if quorum:
        assert exact.periods <= estimate.periods < exact.periods + 1.5
    else:
        assert estimate.periods is None


def test_a_peer_gets_the_fan_out_with_the_manifest():
    learner = Scene(local_round(), fan_out=3).collector
    reply = learner.receive(GetManifest("new", 1, bytes(8)), b"n" * 32, 0.0)
    assert wire.decode(wire.encode(reply)).fan_out == 3
    with pytest.raises(MalformedMessage):
        wire.decode(wire.encode(ManifestReply(b"", 0.0, MAX_FAN_OUT + 1)))
