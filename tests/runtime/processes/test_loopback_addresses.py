"""Two runs on one computer never share an address, and neither do two peers of one run."""

import contextlib
import errno
import ipaddress
import socket

import pytest
from support.network.free_ports import free_ports

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.runtime.processes import loopback_addresses
from p2p_labeldp.runtime.processes.loopback_addresses import PEERS_PER_BLOCK, claim


@pytest.fixture
def claimed(monkeypatch):
    """Reserves addresses and releases them at the end, with another port than the rounds of other tests."""
    monkeypatch.setattr(loopback_addresses, "PORT", free_ports(1)[0])
    with contextlib.ExitStack() as held:

        def take(count):
            block = claim(count)
            held.callback(block.claim.close)
            return block

        yield take


def places(block, count):
    return [block.address(i) for i in range(count)]


def test_two_runs_get_different_addresses(claimed):
    first, second = claimed(300), claimed(300)
    assert not set(places(first, 300)) & set(places(second, 300))
    assert first.octet != second.octet


def test_released_addresses_can_be_used_again(claimed):
    first = claimed(3)
    held = first.address(0)
    first.claim.close()
    assert claimed(3).address(0) == held


def test_peers_addresses_are_distinct_loopback_addresses_with_one_port(claimed):
    block = claimed(5000)
    found = places(block, 5000)
    assert len(set(found)) == 5000
    assert all(ipaddress.ip_address(host).is_loopback for host, _ in found)
    assert {port for _, port in found} == {loopback_addresses.PORT}
    assert block.claim.getsockname()[0] not in {host for host, _ in found}


def test_the_addresses_of_a_block_can_be_bound(claimed):
    block = claimed(300)
    for index in (0, 1, 247, 248, 249, 299):
        with socket.socket() as listener:
            listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)  # as servers do: connections may linger
            listener.bind(block.address(index))


def test_the_last_peer_of_a_full_block_has_a_valid_address(claimed):
    host, _ = claimed(PEERS_PER_BLOCK).address(PEERS_PER_BLOCK - 1)
    ipaddress.ip_address(host)


def test_too_many_parties_are_refused(claimed):
    claimed(PEERS_PER_BLOCK)
    with pytest.raises(ConfigurationError, match=r"^data\.peers: "):
        claim(PEERS_PER_BLOCK + 1)


def limit_addresses(monkeypatch, available):
    """Makes the operating system refuse to bind all other addresses."""

    class Socket(socket.socket):
        def bind(self, address):
            if address[0] not in available:
                raise OSError(errno.EADDRNOTAVAIL, "address not available")
            super().bind(address)

    monkeypatch.setattr(socket, "socket", Socket)


def test_with_only_one_address_peers_get_different_ports(claimed, monkeypatch):
    limit_addresses(monkeypatch, ["127.0.0.1"])
    first, second = claimed(50), claimed(50)
    found = places(first, 50) + places(second, 50)
    assert {host for host, _ in found} == {"127.0.0.1"}
    assert len(set(found)) == 100
    claims = {block.claim.getsockname() for block in (first, second)}
    assert not claims & set(found)


def test_with_only_one_address_a_port_of_another_program_is_avoided(claimed, monkeypatch):
    limit_addresses(monkeypatch, ["127.0.0.1"])
    first = claimed(5)
    with socket.create_server(first.address(4)):
        first.claim.close()
        assert first.address(4) not in places(claimed(5), 5)


def test_with_only_one_address_a_small_run_avoids_the_ports_of_a_larger_one(claimed, monkeypatch):
    limit_addresses(monkeypatch, ["127.0.0.1"])
    assert not set(places(claimed(50), 50)) & set(places(claimed(5), 5))


def test_an_error_says_that_all_addresses_are_in_use(monkeypatch):
    limit_addresses(monkeypatch, [])
    with pytest.raises(ConfigurationError, match=r"^network: "):
        claim(3)
