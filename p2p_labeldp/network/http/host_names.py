"""Looks up each host name once, and keeps its addresses until a request to it fails."""

import asyncio
import ipaddress
import socket
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor

from aiohttp.abc import AbstractResolver, ResolveResult

LOOKUPS_AT_ONCE = 4  # threads, so that a name without an answer does not delay the others
KEPT_NAMES = 1 << 16  # other parties choose the names
LEAST_SECONDS = 1.0  # between two lookups of a name, if requests to it fail

_Lookup = asyncio.Future[list[tuple[int, str]]]  # family and text of each address


class HostNames(AbstractResolver):
    """Resolver of one client. It starts its threads at the first lookup, so numeric addresses need none."""

    def __init__(self) -> None:
        self._lookups: dict[str, tuple[float, _Lookup]] = {}  # with the time of their start; the oldest first
        self._threads = ThreadPoolExecutor(LOOKUPS_AT_ONCE, thread_name_prefix="p2p-labeldp-dns")

    async def resolve(
        self, host: str, port: int = 0, family: socket.AddressFamily = socket.AF_UNSPEC
    ) -> list[ResolveResult]:
        """Returns the addresses of ``host``. Raises ``OSError`` if it has none."""
        found = await asyncio.shield(self._lookup(host))  # other requests wait for the same lookup
        flags = socket.AI_NUMERICHOST | socket.AI_NUMERICSERV
        return [
            ResolveResult(hostname=host, host=address, port=port, family=kind, proto=0, flags=flags)
            for kind, address in found
        ]

    def look_up(self, hosts: Iterable[str]) -> None:
        """Starts to look up those of ``hosts`` that are new names, in alphabetical order."""
        for host in sorted(set(hosts)):
            try:
                ipaddress.ip_address(host)
            except ValueError:
                self._lookup(host)

    def forget(self, host: str) -> None:
        """Drops the result for a host that did not answer. A new pod or container can have another address."""
        if host in self._lookups:
            began, lookup = self._lookups[host]
            if lookup.done() and asyncio.get_running_loop().time() - began >= LEAST_SECONDS:
                del self._lookups[host]

    async def close(self) -> None:
        """Drops the lookups that have not started."""
        self._threads.shutdown(wait=False, cancel_futures=True)

    def _lookup(self, host: str) -> _Lookup:
        if host in self._lookups and (earlier := self._lookups[host][1]).done() and earlier.exception():
            self.forget(host)
        if host not in self._lookups:
            if len(self._lookups) >= KEPT_NAMES:
                del self._lookups[next(iter(self._lookups))]
            loop = asyncio.get_running_loop()
            lookup = loop.run_in_executor(self._threads, _addresses, host)
            lookup.add_done_callback(lambda done: done.cancelled() or done.exception())  # perhaps nobody waits for it
            self._lookups[host] = loop.time(), lookup
        return self._lookups[host][1]


def _addresses(host: str) -> list[tuple[int, str]]:
    found = socket.getaddrinfo(host, None, type=socket.SOCK_STREAM)
    return [(family, str(address[0])) for family, _, _, _, address in found]
