"""The learner's table of bootstrap peers has a limited size, tries each address a few times, and keeps no peer out."""

import collections
import random

import pytest
from hypothesis import given
from hypothesis import strategies as st

from p2p_labeldp.protocol.learner.discovery import first_contacts
from p2p_labeldp.protocol.learner.discovery.first_contacts import IDS_A_PLACE, TRIES, FirstContacts
from p2p_labeldp.runtime.address import Address


def address(number, *, host=None, port=7000):
    return Address(bytes([number // 256, number % 256]) * 16, host or f"peer-{number}", port)


def table_with(*addresses, seed=0):
    table = FirstContacts(random.Random(seed))
    for entry in addresses:
        table.add(entry)
    return table


def test_an_address_is_returned_once_until_a_request_to_it_fails():
    table = table_with(address(1), address(2), address(3))
    taken = table.take(2) + table.take(2)
    assert set(taken) == {address(1), address(2), address(3)}
    assert table.take(2) == []
    table.unheard(address(2))
    assert table.take(2) == [address(2)]


def test_the_latest_address_of_an_id_counts():
    moved = Address(address(1).peer_id, "elsewhere", 1)
    assert table_with(address(1), moved).take(9) == [moved]


def test_an_address_without_replies_is_given_up():
    table = table_with(address(1))
    for _ in range(TRIES):
        assert table.take(1) == [address(1)]
        table.unheard(address(1))
    assert table.take(1) == []
    table.add(address(1))
    assert table.take(1) == []
    table.add(address(1, port=7001))
    assert table.take(1) == [address(1, port=7001)]


def test_an_address_is_accepted_for_only_a_few_ids():
    table = table_with(*(address(number, host="bystander") for number in range(50)), address(60))
    taken = table.take(99)
    assert sum(entry.host == "bystander" for entry in taken) == IDS_A_PLACE
    assert address(60) in taken


def test_a_full_table_still_accepts_new_addresses(monkeypatch):
    """Each of four later addresses evicts the newcomer with probability 1/20, so it stays in about 163 of 200 tables.

    The probability of 120 or fewer is below 1e-6.
    """
    monkeypatch.setattr(first_contacts, "CAPACITY", 20)
    earlier = [address(number) for number in range(200)]
    newcomer = address(500)
    later = [address(number) for number in range(200, 204)]
    tables = [table_with(*earlier, newcomer, *later, seed=seed) for seed in range(200)]
    assert {len(table) for table in tables} == {20}
    assert sum(newcomer in table.take(20) for table in tables) > 120


def test_the_memory_for_failed_attempts_is_limited(monkeypatch):
    monkeypatch.setattr(first_contacts, "CAPACITY", 20)
    table = table_with()
    for number in range(100):
        table.unheard(address(number))
        assert len(table._failed_attempts) <= 20
        assert len(table) <= 20


OPERATIONS = st.sampled_from(["add", "remove", "take", "unheard"])


@pytest.mark.medium
@given(st.lists(st.tuples(OPERATIONS, st.integers(0, 5), st.integers(0, 2))))
def test_the_counts_per_address_match_the_table(steps):
    table = table_with()
    for operation, number, host in steps:
        peer = address(number, host=f"h{host}")
        match operation:
            case "add":
                table.add(peer)
            case "remove":
                table.remove(peer.peer_id)
            case "take":
                table.take(host)
            case "unheard":
                table.unheard(peer)
        expected = collections.Counter((entry.host, entry.port) for entry in table._waiting.values())
        assert table._ids_at == dict(expected)
