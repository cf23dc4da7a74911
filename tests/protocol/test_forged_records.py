"""Forged peer records are refused and logged in simulated rounds, and are accepted without the check.

One peer of twelve is malicious. Its records reach the other members and the learner by gossip.
"""

import hashlib
from collections import OrderedDict
from functools import partial

import msgspec
import pytest
from support.rounds.faulty_peers import Scene
from support.rounds.hand_driven_round import keys, peer_awaiting_roster, record
from support.rounds.rules import ADVERSARIES

from p2p_labeldp.crypto import envelope as envelopes
from p2p_labeldp.engines import virtual
from p2p_labeldp.errors import ProtocolError
from p2p_labeldp.events import Outcome, Reason, Rejected
from p2p_labeldp.protocol.gossip import directory
from p2p_labeldp.protocol.gossip.directory import KIND, Directory, PeerRecord, sign_record
from p2p_labeldp.protocol.gossip.record_set import Entry, GossipSet, open_entry
from p2p_labeldp.protocol.learner.peer_discovery import PeerDiscovery
from p2p_labeldp.protocol.learner.peer_records import PeerRecords
from p2p_labeldp.protocol.messages import MAX_RECORD_BYTES, Push, Topic

LIAR = 4
REPORTED = (Outcome.REPORTED, None)
SAID_AT = 5.0  # in the join phase, of 16 s


@pytest.fixture(params=ADVERSARIES)
def round_of(round_of, request):
    """Runs each simulated round against both adversaries."""
    return partial(round_of, adversary=request.param)


@pytest.fixture
def local_run(round_of):
    """One cluster of twelve, which tolerates the loss of two."""
    return round_of(seed=5, sizes=(12,), tolerated_loss=0.2, minimum_size=6)


def content_of(peer):
    """Returns the content of a running peer's record."""
    entry = peer.directory.find(peer.keys.peer_id)
    return entry.content


def told(local_run, forge, *, at=SAID_AT, to=range(12), **scene_options):
    """``forge`` creates records from the malicious peer's state. They are sent to the other members."""
    scene = Scene(local_run, **scene_options)

    def say():
        records = tuple(forge(scene, scene.peers[LIAR]))
        for member in to:
            if member != LIAR and member in scene.peers:
                message = Push(scene.collector.opened.round_id, Topic.DIRECTORY, records)
                scene.network.request(scene.ids[member], message, scene.ids[LIAR])

    scene.network.at(at, say)
    return scene.play()


def changed(scene, liar, **changes):
    """Another record of the malicious peer."""
    return sign_record(msgspec.structs.replace(content_of(liar), **changes), scene.keys[LIAR])


def members(scene):
    return scene.collector.rosters[0].members


def abouts(scene, *, by=None):
    return {event.about for event in scene.facts(Rejected) if by is None or event.peer == by}


def honest_ends(scene):
    return {end for i, end in scene.ends().items() if i != LIAR}


# -- equivocation ---------------------------------------------------------------------------------------------------


def contradicting(scene, liar):
    return [changed(scene, liar, port=2)]


@pytest.mark.parametrize("told_to", [[0], range(12)])
def test_contradictory_records_exclude_their_signer_everywhere_and_the_others_report(local_run, told_to):
    """This holds even if only one peer gets the second record: members that have one of the two get the other."""
    scene = told(local_run, contradicting, to=told_to)
    assert scene.ids[LIAR] not in members(scene)
    assert len(members(scene)) == 11
    assert honest_ends(scene) == {REPORTED}
    refused_by = {f.peer for f in scene.facts(Rejected) if "two different records" in f.about}
    assert {"learner", *range(12)} - {LIAR} <= refused_by


def test_without_the_check_for_contradictions_the_signer_stays_in_the_roster(local_run, monkeypatch):
    monkeypatch.setattr(GossipSet, "_check_history", lambda *_: None)
    scene = told(local_run, contradicting, to=range(12))
    assert scene.ids[LIAR] in members(scene)
    assert REPORTED in honest_ends(scene)


def in_two_clusters(round_of):
    """Two clusters, of 5 and 12 peers. The malicious peer is in the larger one, and also sends a record for the smaller
    one."""
    local_run = round_of(seed=5, sizes=(5, 12), tolerated_loss=0.2, minimum_size=4)
    probe = Scene(local_run).play()
    cluster = {i: peer.cluster for i, peer in probe.peers.items()}
    assert cluster[LIAR] == 1
    small = [i for i in cluster if cluster[i] == 0]
    return local_run, small, [i for i in cluster if cluster[i] == 1]


def a_second_cluster(small):
    """The record for the small cluster is sent to members that do not know the malicious peer, as most in a large
    network."""

    def forge(scene, liar):
        for member in small:
            scene.peers[member].directory.contacts.clear()
        return [changed(scene, liar, cluster=0, sequence=7)]

    return forge


@pytest.mark.slow
def test_a_peer_with_records_in_two_clusters_is_in_neither_roster(round_of):
    local_run, small, large = in_two_clusters(round_of)
    scene = told(local_run, a_second_cluster(small), to=small)
    rosters = scene.collector.rosters
    assert all(scene.ids[LIAR] not in roster.members for roster in rosters.values())
    assert (len(rosters[0].members), len(rosters[1].members)) == (5, 11)
    assert {scene.ends()[i] for i in small + large if i != LIAR} == {REPORTED}  # the learner's proof reached them all
    assert "the peer signed records for two clusters" in abouts(scene, by="learner")
    assert "the peer signed records for two clusters" in {f.about for f in scene.facts(Rejected) if f.peer in large}


def test_without_the_comparison_of_clusters_it_is_in_both_rosters(round_of, monkeypatch):
    local_run, small, _ = in_two_clusters(round_of)
    monkeypatch.setattr(Directory, "_check_one_cluster", lambda *_: None)

    def add(self, entry):
        return self._clusters.setdefault(entry.content.cluster, GossipSet()).add(entry)

    monkeypatch.setattr(PeerRecords, "add", add)
    scene = told(local_run, a_second_cluster(small), to=small)
    assert all(scene.ids[LIAR] in roster.members for roster in scene.collector.rosters.values())


def test_without_the_learners_proofs_members_that_know_one_record_refuse_the_roster(round_of, monkeypatch):
    """This is why the roster comes with the proofs."""
    local_run, small, large = in_two_clusters(round_of)
    monkeypatch.setattr(PeerRecords, "_proofs", property(lambda _: {}, lambda *_: None), raising=False)
    scene = told(local_run, a_second_cluster(small), to=small)
    ends = {scene.ends()[i] for i in small + large if i != LIAR}
    assert (Outcome.REFUSED, Reason.ROSTER_MISMATCH) in ends


# -- older sequences ------------------------------------------------------------------------------------------------


def older(scene, liar):
    """First a newer record arrives, as after a restart, then an older one, as from an attacker that replays it."""
    return [
        changed(scene, liar, sequence=9, host="after"),
        changed(scene, liar, sequence=3, host="before"),
    ]


def hosts_known(scene):
    """Returns the addresses of the malicious peer that honest peers know."""
    found = set()
    for i, peer in scene.peers.items():
        entry = peer.directory.find(scene.ids[LIAR])
        if i != LIAR and entry is not None:
            found.add(entry.content.host)
    return found


def test_a_record_with_an_older_sequence_number_is_refused(local_run):
    scene = told(local_run, older)
    assert hosts_known(scene) == {"after"}
    assert {f.peer for f in scene.facts(Rejected) if "older" in f.about} == set(range(12)) - {LIAR}
    assert scene.ids[LIAR] in members(scene)
    assert honest_ends(scene) == {REPORTED}


def test_without_the_comparison_of_sequence_numbers_an_older_record_is_accepted(local_run, monkeypatch):
    add = GossipSet.add

    def latest_wins(self, entry):
        known = self.get(entry.signer)
        if known is not None:
            self._drop(known)
        return add(self, entry)

    monkeypatch.setattr(GossipSet, "add", latest_wins)
    monkeypatch.setattr(GossipSet, "knows", lambda *_: False)
    monkeypatch.setattr(PeerDiscovery, "records_for", lambda *_: ())
    scene = told(local_run, older, at=15.9)  # the last word; gossip would go on swapping them
    assert "before" in hosts_known(scene)


# -- expired, oversized, malformed -----------------------------------------------------------------------------------

NOBODY = virtual.transparent_keys(b"nobody")


def nobodys(_, liar, **changes):
    """The record of a peer that does not exist."""
    return NOBODY.sign(KIND, msgspec.msgpack.encode(msgspec.structs.replace(content_of(liar), **changes)))


FORGED = {
    "expired": lambda *there: nobodys(*there, expires=SAID_AT - 1),
    "outliving its round": lambda *there: nobodys(*there, expires=1e6),
    "of another round": lambda *there: nobodys(*there, round_id=bytes(32)),
    "signed for another purpose": lambda *there: NOBODY.sign("ready", nobodys(*there)[32 + len(KIND) + 1 :]),
    "oversized": lambda *there: nobodys(*there, host="x" * (MAX_RECORD_BYTES + 1)),
    "malformed": lambda *_: NOBODY.sign(KIND, b"\xc1garbage"),
    "empty": lambda *_: b"",
}


@pytest.mark.slow
@pytest.mark.parametrize("why", FORGED)
def test_a_forged_record_is_refused_and_logged_without_an_exception(local_run, why):
    scene = told(local_run, lambda *there: [FORGED[why](*there)])
    usual = Scene(local_run).play()
    assert NOBODY.peer_id not in members(scene)
    assert scene.ends() == usual.ends() == dict.fromkeys(range(12), REPORTED)
    assert {event.peer for event in scene.facts(Rejected)} == set(range(12)) - {LIAR}
    assert not usual.facts(Rejected)


@pytest.mark.parametrize("why", [why for why in FORGED if why not in ("malformed", "empty")])
def test_without_the_checks_of_records_a_forged_one_counts(local_run, monkeypatch, why):
    judged = directory.open_record
    loose = msgspec.defstruct("Loose", [(name, object) for name in PeerRecord.__struct_fields__], array_like=True)

    def unjudged(envelope, **parameters):
        try:
            return judged(envelope, **parameters)
        except ProtocolError:
            values = msgspec.msgpack.decode(envelope[32:].partition(b"\0")[2], type=loose)
            record = PeerRecord(**{name: getattr(values, name) for name in values.__struct_fields__})
            return Entry(hashlib.sha256(envelope[:32]).digest(), envelope, record)

    monkeypatch.setattr(directory, "open_record", unjudged)
    scene = told(local_run, lambda *there: [FORGED[why](*there)])
    assert all(NOBODY.peer_id in peer.directory.mates for peer in scene.peers.values())


@pytest.mark.parametrize("why", FORGED)
def test_if_refusals_are_not_caught_a_forged_record_stops_its_recipient(local_run, monkeypatch, why):
    monkeypatch.setattr(directory, "ProtocolError", ZeroDivisionError)
    with pytest.raises(ProtocolError):
        told(local_run, lambda *there: [FORGED[why](*there)])


# -- ids that don't derive from their key ----------------------------------------------------------------------------


def readdressed():
    """A record of party 3, signed with the key of party 2. Uses real keys."""
    return record(3)[:1] + keys(2).public + record(3)[33:]


def test_an_id_cannot_be_claimed_without_its_key():
    driver = peer_awaiting_roster(records=[record(i) for i in (3, 4, 5)])
    driver.push_records(readdressed())
    assert keys(2).peer_id not in driver.machine.directory.mates
    assert "signature does not verify" in driver.facts(Rejected)[-1].about


def test_without_the_check_of_signatures_an_id_can_be_claimed(monkeypatch):
    monkeypatch.setattr(envelopes, "_verified", OrderedDict())  # keeps forgeries out of the shared cache
    monkeypatch.setattr(directory, "open_entry", open_entry.__wrapped__)
    monkeypatch.setattr(envelopes, "verify", lambda *_: None)
    driver = peer_awaiting_roster(records=[record(i) for i in (3, 4, 5)])
    driver.push_records(readdressed())
    assert driver.machine.directory.find(keys(2).peer_id).content.host == "peer-3"
