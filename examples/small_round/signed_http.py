"""A party on the network: it signs each request and each reply, and verifies those of others.

A party's id is the hash of its public key. So the signature of a request tells who sent it, and whoever knows an
address, id@host:port, can verify the replies from there. No account or certificate authority is needed.

The package's client and server, in p2p_labeldp/runtime/sockets/http/, sign and verify with the same four functions.
They add TLS, backoff, and limits on rates and connections. A party here has none of these, so it listens only on this
computer.
"""

import asyncio
import secrets
import time
from collections.abc import Callable, Coroutine
from typing import Any, Self

import aiohttp
from aiohttp import web

from p2p_labeldp.crypto import Keys
from p2p_labeldp.crypto.nonces import NonceCache
from p2p_labeldp.errors import LabelDPError, MalformedMessage, ProtocolError
from p2p_labeldp.protocol import wire
from p2p_labeldp.protocol.messages import Message, Refusal
from p2p_labeldp.runtime.address import Address, format_place
from p2p_labeldp.runtime.sockets.http import MAX_BODY_BYTES, ROUTE, signing

HOST = "127.0.0.1"
TIMEOUT_SECONDS = 10.0  # after which a request counts as lost
RETRY_SECONDS = 0.5

# It gets a request and the id of its sender, and returns the reply.
type Handler[Kind: Message] = Callable[[Kind, bytes], Message]


class Refused(LabelDPError):
    """A condition does not hold. In a handler this refuses one request, and elsewhere it ends the party's round."""


def require(condition: object, reason: str) -> None:
    if not condition:
        raise Refused(reason)


class Party:
    """A peer or a learner, with new keys, a server, a client and the round's clock. Use it with ``async with``."""

    def __init__(self) -> None:
        self.keys = Keys(secrets.token_bytes(32))
        self.id = self.keys.peer_id
        self.default_reply = Refusal("not_ready", retry=True)  # to a request whose step has not come yet
        self.deadline = 120.0  # of `ask`, on the round's clock; later the manifest decides it
        self._opened_at = time.monotonic()
        self._handlers: dict[type[Message], Handler[Any]] = {}
        self._nonces = NonceCache()
        self._tasks: list[asyncio.Task[Any]] = []

    async def __aenter__(self) -> Self:
        application = web.Application(client_max_size=MAX_BODY_BYTES)
        application.router.add_post(ROUTE, self._serve)
        self._server = web.AppRunner(application)
        await self._server.setup()
        await web.TCPSite(self._server, HOST, port=0).start()  # the system chooses a free port
        self.address = Address(self.id, HOST, self._server.addresses[0][1])
        connector = aiohttp.TCPConnector(force_close=True)  # a reused connection is faster, which shows an earlier call
        timeout = aiohttp.ClientTimeout(total=TIMEOUT_SECONDS)
        self._client = aiohttp.ClientSession(connector=connector, timeout=timeout, auto_decompress=False)
        return self

    async def __aexit__(self, *_error: object) -> None:
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        await self._client.close()
        await self._server.cleanup()

    # -- time ------------------------------------------------------------------------------------------------------

    def set_clock(self, elapsed: float) -> None:
        self._opened_at = time.monotonic() - elapsed

    def now(self) -> float:
        """Returns the seconds since the round opened."""
        return time.monotonic() - self._opened_at

    async def wait_until(self, condition: Callable[[], bool], deadline: float) -> None:
        """Returns when the condition holds, or at the deadline."""
        while not condition() and self.now() < deadline:  # noqa: ASYNC110  simpler than an event for each condition
            await asyncio.sleep(0.1)

    def in_background(self, work: Coroutine[Any, Any, object]) -> asyncio.Task[object]:
        """Starts a task that ends with this party at the latest."""
        task = asyncio.create_task(work)
        self._tasks.append(task)
        return task

    # -- sending ---------------------------------------------------------------------------------------------------

    async def ask[Kind: Message](self, to: Address, request: Message, expected: type[Kind]) -> Kind:
        """Repeats a request until its reply is final, and returns that. Raises ``Refused`` if it is of another kind."""
        name = type(request).__name__
        while self.now() < self.deadline:
            reply = await self.send(to, request)
            if isinstance(reply, expected):
                return reply
            require(isinstance(reply, Refusal) and reply.retry, f"{name} got the reply {reply}")
            await asyncio.sleep(RETRY_SECONDS)
        raise Refused(f"{name} got no final reply in time")

    async def send(self, to: Address, request: Message) -> Message:
        """Sends a request once. A reply that is lost or forged counts as a refusal that allows a retry."""
        try:
            reply: Message = wire.decode(await self._post(to, wire.encode(request)))
        except aiohttp.ClientError, TimeoutError, LabelDPError:
            return Refusal("no_reply", retry=True)
        return reply

    async def _post(self, to: Address, body: bytes) -> bytes:
        key = self.keys.signing_key
        sent = signing.sign_post(key, to, body, now=time.time())
        url = f"http://{format_place(to.host, to.port)}{ROUTE}"
        async with self._client.post(url, data=body, headers=sent, allow_redirects=False) as response:
            if response.content_length is None or response.content_length > MAX_BODY_BYTES:
                raise MalformedMessage("the reply could be too long to read")
            reply = await response.read()
        signing.verify_reply(key, to, sent, status=response.status, fields=response.headers, body=reply)
        return reply

    # -- answering -------------------------------------------------------------------------------------------------

    def answers[Kind: Message](self, kind: type[Kind]) -> Callable[[Handler[Kind]], None]:
        """Decorates the function that answers this kind of request from now on."""

        def register(handler: Handler[Kind]) -> None:
            self._handlers[kind] = handler

        return register

    async def _serve(self, post: web.Request) -> web.Response:
        key = self.keys.signing_key
        body = await post.read()
        try:
            verified = signing.accept_post(
                key, post.headers, body, host=post.host, nonces=self._nonces, now=time.time()
            )
            request = wire.decode(body)
        except ProtocolError:  # forged, replayed or not a message
            return web.Response(status=400, text="malformed")
        reply = wire.encode(self._reply_to(request, verified.peer_id))
        return web.Response(body=reply, headers=signing.sign_reply(key, verified, reply, now=time.time()))

    def _reply_to(self, request: Message, sender: bytes) -> Message:
        handler = self._handlers.get(type(request))
        if handler is None:
            return self.default_reply
        try:
            return handler(request, sender)
        except Refused as refused:
            return Refusal(str(refused))
        except ProtocolError:
            return Refusal("malformed")
