"""Sends one HTTP POST with aiohttp and reads the response. Knows nothing about signatures."""

import asyncio
import base64
import ssl
from collections.abc import Mapping
from dataclasses import dataclass
from functools import lru_cache
from typing import Any

import aiohttp
from aiohttp.abc import AbstractResolver
from aiohttp.connector import Connection
from yarl import URL

from p2p_labeldp.errors import RemoteProtocolError
from p2p_labeldp.runtime.address import bracket_ipv6
from p2p_labeldp.runtime.sockets.http.conventions import MAX_FIELD_BYTES, MAX_FIELDS, is_encoded, repeated_field

CACHED_URLS = 1 << 12
IDLE_SECONDS = 2.0  # how long an unused connection stays open; much less than the server's timeout


class Unreadable(RemoteProtocolError):
    """There was no valid HTTP response, or it had a repeated header field or an encoded or too long body."""


@dataclass(frozen=True, slots=True)
class Answer:
    """An HTTP response as received, not the message ``Answer`` of the protocol. Nothing in it is verified."""

    status: int
    fields: Mapping[str, str]  # names in lower case
    body: bytes


class _AbortingConnector(aiohttp.TCPConnector):
    """Ends each connection with its request, and does not wait for the server's part in closing it.

    A graceful TLS shutdown waits for the server's ``close_notify``, and only then does the event loop close the socket.
    A server could send that alert late, and see how long the loop is busy with the response. That would be a timing
    side channel, because a peer of private updates works on its secret row at that moment.
    """

    async def connect(self, *arguments: Any, **options: Any) -> Connection:
        connection = await super().connect(*arguments, **options)
        if connection.protocol is not None:
            connection.add_callback(connection.protocol.abort)  # also called if the request fails or is given up
        return connection


def open_session(
    *,
    keep_alive: bool = False,
    idle_seconds: float = IDLE_SECONDS,
    resolver: AbstractResolver | None = None,
) -> aiohttp.ClientSession:
    """Creates a session that adds nothing of its own: no cookies, redirects, proxies or compression.

    The session has no timeout and no limit on connections: the caller enforces both.

    Args:
        keep_alive: Whether a connection stays open for the next request. By default it closes after the response.
        idle_seconds: How long such a connection stays open without a request.
        resolver: Looks up host names. By default each request asks the system.
    """
    connector_class = aiohttp.TCPConnector if keep_alive else _AbortingConnector
    connector = connector_class(
        limit=0,
        force_close=not keep_alive,
        keepalive_timeout=idle_seconds if keep_alive else None,
        use_dns_cache=False,
        resolver=resolver,
    )
    return aiohttp.ClientSession(
        connector=connector,
        cookie_jar=aiohttp.DummyCookieJar(),
        auto_decompress=False,
        trust_env=False,  # no proxies, no passwords from ~/.netrc
        skip_auto_headers=("Accept", "Accept-Encoding", "User-Agent"),
        timeout=aiohttp.ClientTimeout(),
        max_line_size=MAX_FIELD_BYTES,
        max_field_size=MAX_FIELD_BYTES,
        max_headers=MAX_FIELDS,
    )


async def post(
    host: str,
    port: int,
    path: str,
    fields: Mapping[str, str],
    body: bytes,
    *,
    longest: int,
    tls: ssl.SSLContext | None = None,
    session: aiohttp.ClientSession | None = None,
    proxy: str | None = None,
) -> Answer:
    """Sends one POST and reads the response. The caller limits the time.

    Unless the session keeps its connections alive, the socket is closed before this function returns.

    ``path`` is printable ASCII without spaces. ``fields`` includes ``host``; the length of the body is added here.
    ``longest`` is the most bytes of the response's body. Without a ``session`` of ``open_session``, one is made for
    this request. ``tls`` and ``proxy`` are those of ``HttpClient``.

    Raises:
        Unreadable: There was no response, or one that is not accepted.
        OSError: The connection failed.
    """
    if session is None:
        async with open_session() as own:
            return await post(host, port, path, fields, body, longest=longest, tls=tls, session=own, proxy=proxy)
    url = _url("http" if tls is None else "https", host, port, path)
    via, login = (None, {}) if proxy is None else _split_credentials(proxy)
    # With TLS, the credentials belong to the CONNECT request, and must not travel through the tunnel to the server.
    fields, to_proxy = ({**fields, **login}, None) if tls is None else (fields, login)
    try:
        async with session.post(
            url, data=body, headers=fields, allow_redirects=False, ssl=tls or True, proxy=via, proxy_headers=to_proxy
        ) as response:
            try:
                answer = await _read(response, longest)
            except Unreadable as exc:
                raise Unreadable(f"{exc} (HTTP status {response.status})") from None
    except aiohttp.ClientHttpProxyError as exc:
        raise Unreadable(f"the proxy answered with status {exc.status}") from exc
    except aiohttp.ClientError as exc:
        if isinstance(exc, OSError):
            raise
        if isinstance(exc, aiohttp.ServerDisconnectedError) and tls is None and proxy is None:
            raise Unreadable("no HTTP response: it has closed the connection, as it would if it needs TLS") from exc
        if login:  # the error quotes what was received, and that can be an echo of the request
            raise Unreadable(f"no HTTP response through the proxy: {type(exc).__name__}") from None
        raise Unreadable(f"no HTTP response: {str(exc) or type(exc).__name__}") from exc
    await asyncio.sleep(0)  # the loop closes an aborted socket in its next step, which must precede the caller's work
    return answer


def _split_credentials(proxy: str) -> tuple[URL, dict[str, str]]:
    """Moves user and password from a proxy's URL into a header field, because aiohttp's errors quote the URL."""
    url = URL(proxy)
    if url.user is None and url.password is None:
        return url, {}
    login = f"{url.user or ''}:{url.password or ''}"
    encoded = base64.b64encode(login.encode("latin-1" if max(login) <= "\xff" else "utf-8"))
    return url.with_user(None), {"Proxy-Authorization": f"Basic {encoded.decode()}"}


async def _read(response: aiohttp.ClientResponse, longest: int) -> Answer:
    """Reads a response. Raises ``Unreadable`` for a repeated header field, or an encoded or too long body."""
    fields = response.headers
    length = response.content_length
    by_name = {name.lower(): value for name, value in fields.items()}
    if len(by_name) < len(fields) and (name := repeated_field(fields)) is not None:
        raise Unreadable(f"the field {name} is repeated")
    if is_encoded(fields):
        raise Unreadable("the body is encoded, which is not supported")
    if length is not None and length > longest:
        raise Unreadable(f"body of {length} bytes; at most {longest} are accepted")
    body = bytearray()
    while not response.content.at_eof():
        body += await response.content.readany()
        if len(body) > longest:
            raise Unreadable(f"body of more than {longest} bytes")
    return Answer(response.status, by_name, bytes(body))


@lru_cache(maxsize=CACHED_URLS)
def _url(scheme: str, host: str, port: int, path: str) -> URL:
    # With ``encoded``, yarl takes the host as it is, so an IPv6 address needs its brackets here.
    return URL.build(scheme=scheme, host=bracket_ipv6(host), port=port, path=path, encoded=True)
