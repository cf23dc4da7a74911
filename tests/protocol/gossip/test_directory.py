"""The directory keeps all records of its cluster and a few contacts in others, and accepts only valid signatures."""

import random

import pytest
from support.inputs.damaged_bytes import altered
from support.rounds.hand_driven_round import DEADLINES, OPENED, keys, open_round, record

from p2p_labeldp.errors import AuthenticationFailed, MalformedMessage
from p2p_labeldp.protocol.gossip import directory, record_set
from p2p_labeldp.protocol.gossip.directory import (
    CONTACTS_PER_CLUSTER,
    FAR,
    NEAR,
    OWN,
    Directory,
    open_record,
)
from p2p_labeldp.protocol.gossip.record_set import salted_id, short_id
from p2p_labeldp.protocol.gossip.rendezvous import distance, meeting_point
from p2p_labeldp.protocol.messages import MAX_CONTACTS, Contact, Digest, Place, Topic

OTHER_ROUND = open_round(nonce=b"\1" * 16)


def make(*records, cluster=0, clusters=3, now=1.0):
    found = Directory(
        cluster=cluster, clusters=clusters, keys=keys(1), round_id=OPENED.round_id, expires_by=DEADLINES.report
    )
    assert found.absorb(records, now)[1] == []
    return found


def bad_signature(envelope):
    return altered(envelope, 60)


BAD = {
    "of another round": record(2, opened=OTHER_ROUND),
    "expired": record(2, expires=0.5),
    "expiring this very moment": record(2, expires=1.0),
    "outliving its round": record(2, expires=DEADLINES.report + 0.1),
    "valid for ever": record(2, expires=float("inf")),
    "never valid": record(2, expires=float("nan")),
    "unsigned": record(2)[97:],
    "forged": bad_signature(record(2)),
    "somebody else's, readdressed": record(3)[:1] + keys(2).public + record(3)[33:],
    "signed for another purpose": keys(2).sign("ready", record(2)[97:]),
    "too long": keys(2).sign("peer", record(2)[97:] + bytes(1024)),
    "cut short": record(2)[:-1],
    "with trailing bytes": keys(2).sign("peer", record(2)[97:] + b"\0"),
    "of a cluster that does not exist": record(2, cluster=3),
    "with an empty host": record(2, host=""),
    "with an impossible port": record(2, port=0),
    "of a negative ordinal": record(2, ordinal=-1),
    "empty": b"",
}


@pytest.mark.parametrize("why", BAD)
def test_an_invalid_record_is_refused_without_an_exception(why):
    found = make(record(4))
    news, refused = found.absorb((BAD[why], record(5)), 1.0)
    assert news == 1  # the valid records of the message are accepted
    assert len(refused) == 1
    assert keys(2).peer_id not in found.mates
    assert found.contacts == {}


def test_a_valid_record_is_accepted():
    found = make()
    assert found.absorb((record(2),), 1.0) == (1, [])
    assert found.find(keys(2).peer_id).content.host == "peer-2"
    assert found.absorb((record(2),), 1.0) == (0, [])


def test_a_record_is_verified_before_it_is_decoded(monkeypatch):
    def never(*_):
        raise AssertionError("decoded before it was verified")

    monkeypatch.setattr(record_set, "decode_payload", never)
    record_set.open_entry.cache_clear()
    parameters = {"keys": keys(1), "round_id": OPENED.round_id, "expires_by": 40.0, "now": 0.0}
    with pytest.raises(AuthenticationFailed):
        open_record(bad_signature(record(2)), **parameters)
    with pytest.raises(AssertionError):
        open_record(record(2), **parameters)


def test_a_restarted_member_replaces_its_record_and_an_older_one_is_refused():
    found = make(record(2))
    assert found.absorb((record(2, sequence=1, port=7001),), 1.0) == (1, [])
    assert found.absorb((record(2),), 1.0) == (0, [])
    assert found.find(keys(2).peer_id).content.port == 7001


def test_a_member_with_contradictory_records_is_excluded():
    found = make(record(2), record(3))
    _, refused = found.absorb((record(2, port=7001),), 1.0)
    assert len(refused) == 1
    assert found.find(keys(2).peer_id) is None
    assert found.find(keys(3).peer_id) is not None


def test_a_record_of_another_cluster_is_refused():
    found = make(record(2))
    assert found.absorb((record(3, cluster=1),), 1.0) == (0, ["the record is for another cluster"])
    assert found.absorb((record(4),), 1.0) == (1, [])


def test_a_peer_with_records_for_two_clusters_is_excluded_in_any_order():
    for first, second in ((0, 1), (1, 0)):
        found = make(record(2))
        found.absorb((record(3, cluster=first),), 1.0)
        assert found.absorb((record(3, cluster=second),), 1.0) == (0, ["the peer signed records for two clusters"])
        assert found.absorb((record(3, sequence=9),), 1.0)[0] == 0
        assert [entry.signer for entry in found.mates] == [keys(2).peer_id]
    assert found.contacts == {}


# -- contacts -------------------------------------------------------------------------------------------------------


def place(number):
    return Place(f"peer-{number}", 7000)


def meet(found, numbers, *, cluster):
    for i in numbers:
        found.meet(keys(i).peer_id, cluster, place(i))


def asked(found, cluster, *, number=90, seed=0, have=b"", at=None):
    digest = Digest(OPENED.round_id[:8], Topic.DIRECTORY, cluster, have, (), 5, at)
    return found.reply(digest, keys(number).peer_id, random.Random(seed))


def named(offer):
    return [one.peer_id for one in offer.contacts]


def test_contacts_per_cluster_are_limited_and_the_nearest_and_latest_stay():
    found, numbers = make(), range(10, 10 + CONTACTS_PER_CLUSTER + 5)
    meet(found, numbers, cluster=1)
    met = [keys(i).peer_id for i in numbers]
    nearest = min(met, key=lambda one: distance(one, meeting_point(OPENED.round_id, 1)))
    freshest = [one for one in met if one != nearest][1 - CONTACTS_PER_CLUSTER :]
    assert set(found.contacts[1]) == {nearest, *freshest}
    assert len(found.contacts[1]) == CONTACTS_PER_CLUSTER
    assert len(found.mates) == 0


def test_the_number_of_clusters_with_contacts_is_limited(monkeypatch):
    monkeypatch.setattr(directory, "MAX_CONTACT_CLUSTERS", 3)
    found = make(clusters=9)
    for cluster in (1, 2, 3, 4):
        meet(found, (10 + cluster,), cluster=cluster)
    meet(found, (20,), cluster=3)
    assert {cluster: len(known) for cluster, known in found.contacts.items()} == {1: 1, 2: 1, 3: 2}


@pytest.mark.parametrize("cluster", [0, 3, 1_000_000])
def test_contacts_of_the_own_cluster_or_of_an_invalid_one_are_not_kept(cluster):
    found = make(clusters=3)
    meet(found, (10,), cluster=cluster)
    assert found.contacts == {}


def test_the_latest_address_of_a_contact_counts():
    found = make()
    found.meet(keys(2).peer_id, 1, place(2))
    found.meet(keys(2).peer_id, 1, place(3))
    assert [one.at for one in found.contacts[1].values()] == [place(3)]


def test_a_peer_that_sends_its_address_is_remembered_under_its_authenticated_id():
    found = make(record(1))
    asked(found, 1, number=91)
    assert found.contacts == {}
    asked(found, 1, number=91, at=place(91))
    assert found.contacts == {1: {keys(91).peer_id: Contact(keys(91).peer_id, 1, place(91))}}


def test_a_member_gets_all_records_of_its_cluster():
    found = make(*(record(i) for i in range(1, 31)))
    offer = asked(found, 0, have=salted_id(short_id(record(5)), 5) + b"odd")
    assert set(offer.records) == {record(i) for i in range(1, 31)} - {record(5)}
    assert offer.wanted == b"odd"
    assert offer.contacts == ()


def test_a_peer_of_another_cluster_gets_contacts_but_no_records():
    found = make(*(record(i) for i in range(1, 31)))
    meet(found, range(40, 44), cluster=1)
    meet(found, range(50, 54), cluster=2)
    offer = asked(found, 1)
    assert (offer.records, offer.wanted, offer.cluster) == ((), b"", 0)
    assert set(named(offer)[:OWN]) <= {keys(i).peer_id for i in range(40, 44)}
    assert len(set(named(offer))) == OWN + NEAR + FAR
    assert not set(named(offer)[OWN:]) & {keys(i).peer_id for i in range(40, 44)}


def test_of_each_kind_the_contact_nearest_to_the_rendezvous_point_and_a_random_one_are_named():
    found = make(*(record(i) for i in range(1, 31)))
    meet(found, range(40, 44), cluster=1)
    meet(found, range(50, 54), cluster=2)
    point = meeting_point(OPENED.round_id, 1)
    for numbers, named_there in ((range(40, 44), slice(OWN)), ((*range(1, 31), *range(50, 54)), slice(OWN, None))):
        nearest = min((keys(i).peer_id for i in numbers), key=lambda one: distance(one, point))
        names = [named(asked(found, 1, seed=seed))[named_there] for seed in range(20)]
        assert all(one[0] == nearest for one in names)
        assert len({one[1] for one in names}) > 2


def test_a_peer_is_not_named_to_itself():
    found = make(record(1))
    meet(found, (40, 41), cluster=1)
    assert all(keys(40).peer_id not in named(asked(found, 1, number=40, seed=seed)) for seed in range(10))


def test_a_digest_of_a_cluster_that_does_not_exist_is_refused():
    found = make(record(1))
    asked(found, 2)
    with pytest.raises(MalformedMessage):
        asked(found, 3, at=place(90))
    assert found.contacts == {}


def test_a_peer_of_another_cluster_gets_only_a_few_contacts():
    found = make(*(record(i) for i in range(1, 31)))
    meet(found, range(100, 140), cluster=1)
    assert all(len(asked(found, 1, seed=seed).contacts) <= MAX_CONTACTS for seed in range(20))


def test_a_contact_of_another_cluster_is_returned_if_there_is_one():
    found = make(record(1))
    assert found.some_contact(random.Random(0)) is None
    meet(found, (40,), cluster=1)
    assert found.some_contact(random.Random(0)) == Contact(keys(40).peer_id, 1, place(40))


def test_an_incomplete_id_in_a_digest_is_malformed():
    found = make(record(1))
    for have in (b"", b"123"):
        asked(found, 0, have=have)
    with pytest.raises(MalformedMessage):
        asked(found, 0, have=b"1234")
