"""Exchanges messages with other sites: directly where that works, otherwise through a relay.

The only addresses that are called are the invitation's relays and those in the site list. The name of a site is
resolved once for each call, and the call goes to the very IP address that was checked, which prevents DNS rebinding.
Here a call is any request. A ``Place`` is a host and a port, and ``Direct`` is the result of a direct connection.
``Record`` is the base class of all messages between sites.
"""

import asyncio
import os
import socket
import time
from collections.abc import Callable, Sequence
from contextlib import suppress

import aiohttp

from p2p_labeldp.crypto.http_signatures import ALLOWED_SKEW_SECONDS, ClockSkew
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.crypto.nonces import NonceCache
from p2p_labeldp.errors import AuthenticationFailed, PeerUnreachable, RemoteProtocolError, TransportError
from p2p_labeldp.optional.sites import messages, relay
from p2p_labeldp.optional.sites.messages import (
    CurrentList,
    Declined,
    EncodedReply,
    Fetch,
    Forward,
    Letter,
    Record,
    RelayedBatch,
)
from p2p_labeldp.optional.sites.roll_call import Direct
from p2p_labeldp.optional.sites.services import ANSWER_SECONDS, FAILURES, ServiceClient
from p2p_labeldp.optional.sites.site_list import SiteList
from p2p_labeldp.protocol.messages import Place
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.sockets.http import HttpClient, HttpServer

AGAIN_SECONDS = 1.0  # until a relay that failed is asked again


class _Failed(PeerUnreachable):
    def __init__(self, result: Direct) -> None:
        super().__init__(result.name)
        self.result = result


class Routes:
    """Connections of one site. Start ``server`` if the site has an open port, and run ``fetch`` for each relay.

    ``sites`` returns the current site list. ``answer`` gets the id of an admitted site and its message, and returns the
    reply. ``client`` makes the direct calls.
    """

    def __init__(
        self,
        *,
        keys: Keys,
        sites: Callable[[], SiteList],
        answer: Callable[[bytes, Record], Record],
        client: HttpClient,
        relays: Sequence[ServiceClient],
    ) -> None:
        self.server = HttpServer(keys.signing_key, lambda _sender, sealed: self.receive(sealed), relay.LETTER_LIMITS)
        self.direct: dict[bytes, Direct] = {}  # result of the last direct call of each site
        self.relay_faults: dict[str, str] = {}
        self._keys = keys
        self._sites = sites
        self._answer = answer
        self._client = client
        self._routes = [None, *relays]  # None is the direct route
        self._last_route: dict[bytes, ServiceClient | None] = {}
        self._nonces = NonceCache(relay.NONCES)

    async def ask[R: Record](
        self, site: bytes, message: Record, kind: type[R], *, timeout: float, anew: bool = False
    ) -> R:
        """Returns the reply of a site, or raises one of ``FAILURES``.

        ``timeout`` (seconds) applies only to the direct route, because a relay reports an absent site itself. The route
        that worked last is tried first. With ``anew``, the direct route is tried first.
        """
        first = None if anew else self._last_route.get(site)
        for route in sorted(self._routes, key=lambda route: route is not first):
            try:
                reply = await self._exchange(route, site, messages.encode(message), timeout)
            except FAILURES as exc:
                if route is None:
                    self.direct[site] = _result_of(exc)
                continue
            if route is None:
                self.direct[site] = Direct.ANSWERED
            self._last_route[site] = route
            return messages.expect(reply, kind)
        raise PeerUnreachable("no route to the site")

    async def _exchange(self, route: ServiceClient | None, site: bytes, body: bytes, timeout: float) -> bytes:
        sites = self._sites()
        if site not in sites.sites:
            raise _Failed(Direct.FORBIDDEN)
        listed = sites.sites[site]
        study = sites.invitation.digest
        reply_keys = Keys(os.urandom(32))
        to = route or Address(site, *await self._resolve(listed.place, timeout))
        letter = Letter(site, reply_keys.sealing_public, time.time(), body)
        sealed = messages.seal(letter, keys=self._keys, public=listed.sealing_key, study=study)
        if isinstance(to, Address):
            sealed = await self._client.post(self._keys.signing_key, to, sealed, timeout=timeout)
        else:
            sealed = (await to.ask(Forward(site, sealed), EncodedReply)).body
        signer, reply = messages.unseal(sealed, keys=reply_keys, study=study)
        if (signer, reply.to) != (site, reply_keys.sealing_public):
            raise AuthenticationFailed("the reply is from another site, or to another letter")
        return reply.body

    async def _resolve(self, place: Place | None, timeout: float) -> tuple[str, int]:
        if place is None:
            raise _Failed(Direct.NO_PORT)
        try:
            try:  # an IP address needs no thread
                addresses = socket.getaddrinfo(place.host, None, flags=socket.AI_NUMERICHOST)
            except socket.gaierror:
                addresses = await asyncio.wait_for(asyncio.get_running_loop().getaddrinfo(place.host, None), timeout)
        except (OSError, UnicodeError) as exc:
            raise _Failed(Direct.UNKNOWN_NAME) from exc
        for *_, address in addresses:
            if self._sites().invitation.study.may_call(str(address[0])):
                return str(address[0]), place.port
        raise _Failed(Direct.FORBIDDEN)

    def receive(self, sealed: bytes) -> bytes:
        """Returns the sealed reply to a message. Raises ``RemoteProtocolError`` unless the message is recent, is not a
        replay, and was sent to this site by an admitted site."""
        sites = self._sites()
        now = time.time()
        sender, letter = messages.unseal(sealed, keys=self._keys, study=sites.invitation.digest)
        if sender not in sites.sites or letter.to != self._keys.peer_id:
            raise AuthenticationFailed("the letter is not from an admitted site, or is addressed to another site")
        if abs(now - letter.at) > ALLOWED_SKEW_SECONDS:
            raise ClockSkew(theirs=letter.at, ours=now, allowed_seconds=ALLOWED_SKEW_SECONDS)
        self._nonces.accept(sender, letter.reply_key, now=now)
        body = messages.encode(self._answer(sender, messages.decode(letter.body)))
        reply = Letter(letter.reply_key, letter.reply_key, now, body)
        return messages.seal(reply, keys=self._keys, public=letter.reply_key, study=sites.invitation.digest)

    async def fetch(self, client: ServiceClient) -> None:
        """Polls a relay for messages to this site and answers them, until the task is cancelled."""
        replies: dict[bytes, bytes] = {}
        published = False
        while True:
            list_version = self._sites().number
            request = Fetch(list_version, relay.take_batch(replies))
            replies.clear()  # those that did not fit are requested again
            try:
                mail = await client.ask(request, RelayedBatch, timeout=relay.FETCH_SECONDS + ANSWER_SECONDS)
            except FAILURES as exc:
                if published := isinstance(exc, Declined) and not published:
                    with suppress(*FAILURES):  # the relay may lack the current site list, so it is uploaded
                        await client.ask(CurrentList(self._sites().envelope), CurrentList)
                        self.relay_faults.pop(client.route, None)
                else:
                    self.relay_faults[client.route] = str(exc)
                    await asyncio.sleep(AGAIN_SECONDS)
                continue
            published = False
            self.relay_faults.pop(client.route, None)
            for request_id, sealed in mail.letters:
                replies[request_id] = b""  # the sender of a refused message need not wait
                with suppress(RemoteProtocolError):
                    replies[request_id] = self.receive(sealed)


def _result_of(error: Exception) -> Direct:
    match error, error.__cause__:
        case _Failed() as failed, _:
            return failed.result
        case ClockSkew(), _:
            return Direct.CLOCK
        case TransportError(), aiohttp.ClientConnectorError(os_error=ConnectionRefusedError()):
            return Direct.REFUSED
        case TransportError(), OSError():
            return Direct.SILENT
        case TransportError(), RemoteProtocolError():
            return Direct.UNSIGNED
        case _:
            return Direct.REJECTED
