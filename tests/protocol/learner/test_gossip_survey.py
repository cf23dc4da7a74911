"""With a quorum, the learner signs the rosters when gossip has brought all members the records of their cluster."""

from collections import Counter
from dataclasses import replace

import msgspec
import pytest
from support.rounds.faulty_peers import Scene
from support.rounds.rules import RULES
from support.rounds.synthetic_round import make_round

from p2p_labeldp import events
from p2p_labeldp.errors import MalformedMessage
from p2p_labeldp.events import Outcome, Reason
from p2p_labeldp.protocol import wire
from p2p_labeldp.protocol.learner import peer_discovery
from p2p_labeldp.protocol.learner.gossip_survey import MAX_PERIODS, SAMPLE_SIZE
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.protocol.messages import (
    MAX_FAN_OUT,
    Digest,
    GetManifest,
    GetRoster,
    ManifestReply,
    Offer,
    Refusal,
    RosterReply,
    Topic,
)
from p2p_labeldp.results import gossip_spread
from p2p_labeldp.runtime.address import Address

SIZES = 24, 16
PEERS = sum(SIZES)
REPORTED = Outcome.REPORTED, None
LATEST = Deadlines(join=60.0, exchange=68.0, closing=76.0, report=84.0)


def local(*, quorum=PEERS, adversary="curious"):
    return make_round(seed=1, sizes=SIZES, deadlines=LATEST, quorum=quorum, adversary=adversary)


def signed_at(scene):
    return scene.facts(events.Signed)[0].at


def reports(scene):
    return sum(end == REPORTED for end in scene.ends().values())


def first_cluster(scene):
    """Returns the ordinals of the members of cluster 0."""
    return [
        i
        for i, cluster in enumerate(scene.collector.opened.clustering.assign(scene.local_round.features))
        if not cluster
    ]


def with_records(scene):
    """Returns the peers to which the learner sent peer records with the roster."""
    return {to for _, _, to, message, _ in scene.traffic if isinstance(message, RosterReply) and message.records}


@pytest.mark.slow
@pytest.mark.parametrize("adversary", RULES)
def test_all_peers_know_their_cluster_from_each_other_when_the_rosters_are_signed(adversary):
    scene = Scene(local(adversary=adversary), fan_out=1).play()
    assert Counter(one.records for one in scene.facts(events.Gathered)) == {size: size for size in SIZES}
    assert signed_at(scene) < MAX_PERIODS / 2
    assert not with_records(scene)
    assert reports(scene) == PEERS


@pytest.mark.parametrize(("fan_out", "noticed"), [(1, True), (0, False)])
def test_members_notice_that_a_roster_leaves_somebody_out_only_after_gossip(fan_out, noticed):
    scene = Scene(local(), fan_out=fan_out)
    learner, (victim, *others) = scene.collector, first_cluster(scene)
    sign = learner._handlers["join"]

    def leave_out(now):
        learner._signer.records.of(0).strike(scene.ids[victim])
        sign(now)

    learner._handlers["join"] = leave_out
    ends = scene.play().ends()
    refused = sum(ends[i] == (Outcome.REFUSED, Reason.ROSTER_MISMATCH) for i in others)
    assert refused == len(others) if noticed else refused < len(others) / 2


def test_the_learner_asks_only_the_root_of_each_cluster_and_a_sample():
    scene = Scene(local(), fan_out=1).play()
    asked = {to for _, sender, to, one, _ in scene.traffic if sender == scene.learner and getattr(one, "root", b"")}
    assert len(asked) == len(SIZES) * (1 + SAMPLE_SIZE)
    assert scene.facts(events.Surveyed)[0].knew_cluster == PEERS


def test_a_member_outside_the_sample_counts_only_if_it_accepts_a_roster_without_records():
    first = Scene(local(), fan_out=1).play()
    asked = {to for _, sender, to, one, _ in first.traffic if sender == first.learner and getattr(one, "root", b"")}
    scene, unasked = Scene(local(), fan_out=1), next(i for i, one in enumerate(first.ids) if one not in asked)
    scene.network.run(signed_at(first) - 0.001)
    members = scene.peers[unasked].directory.mates
    members._drop(members.newest(1)[0])
    assert scene.play().facts(events.Surveyed)[0].knew_cluster == PEERS - 1
    assert reports(scene) == PEERS


@pytest.mark.parametrize(("fan_out", "early"), [(1, True), (0, False)])
def test_a_cluster_whose_records_do_not_fit_into_one_message_ends_early_after_gossip(fan_out, early, monkeypatch):
    monkeypatch.setattr(peer_discovery, "MAX_EARLY_MEMBERS", 20)
    scene = Scene(local(), fan_out=fan_out).play()
    assert (signed_at(scene) < MAX_PERIODS / 2) == early
    assert reports(scene) == PEERS


@pytest.mark.parametrize("sizes", [SIZES, (PEERS,)])
def test_rosters_are_sent_at_the_join_deadline_too_unless_a_member_could_take_them_for_early_ones(sizes):
    run = make_round(seed=1, sizes=sizes, deadlines=LATEST, quorum=PEERS + 1)
    scene = Scene(run, fan_out=1)
    scene.network.taps.append(lambda _sender, _to, message: None if isinstance(message, GetRoster) else message)
    assert signed_at(scene.play()) == LATEST.join
    assert reports(scene) == (PEERS if len(sizes) > 1 else 0)


def test_a_peer_that_nobody_knows_gets_the_records_from_the_learner_after_a_limited_wait():
    run = local()
    members = first_cluster(Scene(run))
    alone = [[j for j in known if members[0] not in (i, j)] for i, known in enumerate(run.neighbours)]
    wrong = (Address(bytes(32), "nowhere", 1),)
    scene = Scene(
        replace(run, neighbours=alone),
        fan_out=1,
        change_setup=lambda _, peer: replace(peer, contacts=peer.contacts or wrong),
    )
    scene.play()
    assert MAX_PERIODS < signed_at(scene) < MAX_PERIODS + 2
    assert with_records(scene) == {scene.ids[i] for i in members}
    assert reports(scene) == PEERS
    assert gossip_spread.of_events(scene.network.facts, fan_out=1).knew_cluster == SIZES[1]


@pytest.mark.parametrize("quorum", [PEERS, 0])
def test_peers_without_first_contacts_get_addresses_from_the_learner_and_records_from_each_other(quorum):
    scene = Scene(replace(local(quorum=quorum), neighbours=[[]] * PEERS), fan_out=1).play()
    assert gossip_spread.of_events(scene.network.facts, fan_out=1).knew_cluster == reports(scene) == PEERS
    offers = [reply for _, _, to, _, reply in scene.traffic if to == scene.learner and isinstance(reply, Offer)]
    assert all(1 <= len(offer.contacts) <= 2 and not offer.records for offer in offers)
    assert not quorum or signed_at(scene) < MAX_PERIODS / 2


def test_the_learner_names_members_only_to_a_member_of_the_same_cluster():
    scene = Scene(local(), fan_out=1)
    scene.network.run(2.0)
    member, start = scene.ids[first_cluster(scene)[0]], scene.collector.opened.round_id
    for sender, cluster in (bytes(32), 0), (member, 1), (member, 2):
        digest = Digest(start, Topic.DIRECTORY, cluster, b"", ())
        assert scene.collector.receive(digest, sender, 2.0) == Refusal("not_yet", retry=True)


def test_the_learner_does_not_wait_for_a_member_that_has_crashed():
    scene = Scene(local(), fan_out=1)
    scene.lose(3, 3.0)
    assert signed_at(scene.play()) < MAX_PERIODS / 2
    assert scene.facts(events.Surveyed)[0].knew_cluster == PEERS - 1


def test_a_member_that_always_claims_to_lack_records_only_delays_the_rosters():
    def lie(machine, message, sender, reply):
        asked = isinstance(message, Digest) and sender == scene.learner and machine.peer_id == scene.ids[0]
        return Offer((), b"", differs=True) if asked and message.root else reply

    scene = Scene(local(), fan_out=1, tamper=lie)
    assert MAX_PERIODS < signed_at(scene.play()) < MAX_PERIODS + 2
    assert reports(scene) == PEERS


def test_a_peer_that_comes_after_the_quorum_is_told_that_joining_is_over():
    scene = Scene(local(), fan_out=1)
    scene.network.run(2.0)
    assert not scene.facts(events.Signed)
    assert scene.collector.receive(GetManifest("late", 1), bytes(32), 2.0).elapsed == LATEST.join
    assert scene.collector.receive(GetManifest("peer-0", 1), scene.ids[0], 2.0).elapsed == 2.0  # after a restart


@pytest.mark.slow
@pytest.mark.parametrize("quorum", [PEERS, 0])
def test_the_learners_own_events_give_nearly_the_result_of_all_events(quorum):
    recorded = Scene(local(quorum=quorum), fan_out=2).play().network.facts
    exact = gossip_spread.of_events(recorded, fan_out=2)
    seen = gossip_spread.of_events([event for event in recorded if event.peer == "learner"], fan_out=2)
    assert (exact.knew_cluster, exact.members, exact.fan_out) == (PEERS, PEERS, 2)
    assert msgspec.structs.replace(seen, periods=exact.periods) == exact
    assert exact.periods <= seen.periods < exact.periods + 1.5 if quorum else seen.periods is None


def test_only_a_peer_that_can_read_the_fan_out_gets_it():
    learner = Scene(local(), fan_out=3).collector
    new = learner.receive(GetManifest("new", 1, bytes(8)), b"n" * 32, 0.0)
    old = learner.receive(GetManifest("old", 1), b"o" * 32, 0.0)
    assert wire.decode(wire.encode(new)).fan_out == 3
    assert msgspec.msgpack.decode(wire.encode(old)) == ["manifest", learner.envelope, 0.0]
    with pytest.raises(MalformedMessage):
        wire.decode(wire.encode(ManifestReply(b"", 0.0, MAX_FAN_OUT + 1)))
