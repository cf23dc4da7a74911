"""A DNS cache: it looks up each host name once, and again after a request to it has failed.

The name of a container disappears with the container, and a query for it can then block a thread for many seconds.
Requests to healthy hosts must not wait for that. So there are many threads, and a host that is looked up again is
called at its earlier addresses until the new result is there.

The name server must not learn whom a peer has selected. So for a private request, all members of the roster are treated
alike: all are looked up before it, and all are forgotten if it fails.
"""

import asyncio
import ipaddress
import socket
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor

from aiohttp.abc import AbstractResolver, ResolveResult

LOOKUPS_AT_ONCE = 64  # threads, so that names without an answer do not delay the others; each starts when needed
KEPT_NAMES = 1 << 16  # other parties choose the names
LEAST_SECONDS = 1.0  # between two lookups of a name, if requests to it fail

_Addresses = list[tuple[int, str]]  # family and text of each address
_Lookup = asyncio.Future[_Addresses]


class HostNames(AbstractResolver):
    """Resolver of one client. It starts its threads at the first lookup, so numeric addresses need none."""

    def __init__(self) -> None:
        self._lookups: dict[str, tuple[float, _Lookup]] = {}  # with the time of their start; the oldest first
        self._earlier: dict[str, _Addresses] = {}  # the latest addresses of names that had to be looked up again
        self._members: set[str] = set()  # the names to which a private request could go
        self._threads = ThreadPoolExecutor(LOOKUPS_AT_ONCE, thread_name_prefix="p2p-labeldp-dns")

    async def resolve(
        self, host: str, port: int = 0, family: socket.AddressFamily = socket.AF_UNSPEC
    ) -> list[ResolveResult]:
        """Returns the addresses of ``host``. Raises ``OSError`` if it has none."""
        lookup = self._lookup(host)
        if host in self._earlier and (not lookup.done() or _is_unanswered(lookup)):
            found = self._earlier[host]
        else:
            found = await asyncio.shield(lookup)  # other requests wait for the same lookup
        flags = socket.AI_NUMERICHOST | socket.AI_NUMERICSERV
        return [
            ResolveResult(hostname=host, host=address, port=port, family=kind, proto=0, flags=flags)
            for kind, address in found
        ]

    def look_up(self, hosts: Iterable[str]) -> None:
        """Notes that private requests can go to ``hosts``, and starts to look up the new names among them."""
        names = {host for host in set(hosts) if not _is_address(host)}
        self._members |= names
        for host in sorted(names):
            self._lookup(host)

    def look_up_members(self) -> None:
        """Starts every lookup that a private request could need, in alphabetical order."""
        for host in sorted(self._members):
            self._lookup(host)

    def forget_members(self) -> None:
        """Forgets every name to which a private request could have gone."""
        for host in self._members:
            self.forget(host)

    def forget(self, host: str) -> None:
        """Makes the next request look up a host that did not answer. A new container can have another address."""
        if host in self._lookups:
            began, lookup = self._lookups[host]
            if lookup.done() and asyncio.get_running_loop().time() - began >= LEAST_SECONDS:
                del self._lookups[host]
                if lookup.exception() is None:
                    self._earlier[host] = lookup.result()
                elif not _is_unanswered(lookup):
                    self._earlier.pop(host, None)

    async def close(self) -> None:
        """Drops the lookups that have not started."""
        self._threads.shutdown(wait=False, cancel_futures=True)

    def _lookup(self, host: str) -> _Lookup:
        if host in self._lookups and (earlier := self._lookups[host][1]).done() and earlier.exception():
            self.forget(host)
        if host not in self._lookups:
            for kept in (self._lookups, self._earlier):
                while len(kept) >= KEPT_NAMES:
                    del kept[next(iter(kept))]
            loop = asyncio.get_running_loop()
            lookup = loop.run_in_executor(self._threads, _resolve_blocking, host)
            lookup.add_done_callback(lambda done: done.cancelled() or done.exception())  # perhaps nobody waits for it
            self._lookups[host] = loop.time(), lookup
        return self._lookups[host][1]


def _is_address(host: str) -> bool:
    try:
        ipaddress.ip_address(host)
    except ValueError:
        return False
    return True


def _is_unanswered(lookup: _Lookup) -> bool:
    """Whether a finished lookup failed because the name server gave no answer, which says nothing about the host."""
    error = lookup.exception()
    return isinstance(error, socket.gaierror) and error.errno == socket.EAI_AGAIN


def _resolve_blocking(host: str) -> _Addresses:
    found = socket.getaddrinfo(host, None, type=socket.SOCK_STREAM)
    return [(family, str(address[0])) for family, _, _, _, address in found]
