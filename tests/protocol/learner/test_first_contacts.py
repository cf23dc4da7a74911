"""First contacts of the learner: a limited table, with a few requests to each address, that keeps no peer out."""

import random

from hypothesis import given
from hypothesis import strategies as st

from p2p_labeldp.protocol.learner import first_contacts
from p2p_labeldp.protocol.learner.first_contacts import IDS_A_PLACE, TRIES, FirstContacts
from p2p_labeldp.runtime.address import Address


def place(number, *, host=None, port=7000):
    return Address(bytes([number // 256, number % 256]) * 16, host or f"peer-{number}", port)


def contacts(*places, seed=0):
    found = FirstContacts(random.Random(seed))
    for one in places:
        found.add(one)
    return found


def test_an_address_is_returned_once_until_a_request_to_it_fails():
    found = contacts(place(1), place(2), place(3))
    assert set(found.take(2)) | set(found.take(2)) == {place(1), place(2), place(3)}
    assert found.take(2) == []
    found.unheard(place(2))
    assert found.take(2) == [place(2)]


def test_the_latest_address_of_an_id_counts():
    moved = Address(place(1).peer_id, "elsewhere", 1)
    assert contacts(place(1), moved).take(9) == [moved]


def test_an_address_without_replies_is_given_up():
    found = contacts(place(1))
    for _ in range(TRIES):
        assert found.take(1) == [place(1)]
        found.unheard(place(1))
    assert found.take(1) == []
    found.add(place(1))
    assert found.take(1) == []
    found.add(place(1, port=7001))
    assert found.take(1) == [place(1, port=7001)]


def test_an_address_is_accepted_for_only_a_few_ids():
    found = contacts(*(place(i, host="bystander") for i in range(50)), place(60))
    given_out = found.take(99)
    assert sum(one.host == "bystander" for one in given_out) == IDS_A_PLACE
    assert place(60) in given_out


def test_a_full_table_still_accepts_new_addresses(monkeypatch):
    monkeypatch.setattr(first_contacts, "CAPACITY", 20)
    kept = 0
    for seed in range(200):
        found = contacts(*(place(i) for i in range(200)), place(500), *(place(i) for i in range(200, 204)), seed=seed)
        assert len(found) == 20
        kept += place(500) in found.take(20)
    assert kept > 120  # 163 expected, P(fewer) < 1e-6: each of four later ones pushes it out with probability 1/20


def test_the_memory_for_tries_is_limited(monkeypatch):
    monkeypatch.setattr(first_contacts, "CAPACITY", 20)
    found = contacts()
    for i in range(100):
        found.unheard(place(i))
        assert len(found._failed_attempts) <= 20
        assert len(found) <= 20


@given(st.lists(st.tuples(st.sampled_from(["add", "remove", "take", "unheard"]), st.integers(0, 5), st.integers(0, 2))))
def test_the_counts_per_address_match_the_table(steps):
    found = contacts()
    for what, number, host in steps:
        where = place(number, host=f"h{host}")
        match what:
            case "add":
                found.add(where)
            case "remove":
                found.remove(where.peer_id)
            case "take":
                found.take(host)
            case "unheard":
                found.unheard(where)
        counted = {}
        for one in found._waiting.values():
            counted[one.host, one.port] = counted.get((one.host, one.port), 0) + 1
        assert found._ids_at == counted
