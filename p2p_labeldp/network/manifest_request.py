"""A peer's first requests: it polls for the manifest until the round is open, and then fetches the columns."""

import asyncio
import random
from collections.abc import Callable
from functools import partial
from http import HTTPStatus

from p2p_labeldp.crypto.http_signatures import ClockSkew
from p2p_labeldp.crypto.identity import SigningKey
from p2p_labeldp.errors import DeadlineExceeded, LocalProtocolError, PeerUnreachable, ProtocolError, TransportError
from p2p_labeldp.protocol import wire
from p2p_labeldp.protocol.messages import (
    Columns,
    GetColumns,
    GetManifest,
    GetReading,
    ManifestReply,
    Message,
    Reading,
    Refusal,
)
from p2p_labeldp.runtime import retries
from p2p_labeldp.runtime.address import Address, format_address
from p2p_labeldp.runtime.outgoing import Transit
from p2p_labeldp.runtime.sockets.http import HttpClient
from p2p_labeldp.runtime.sockets.http.client import Refused
from p2p_labeldp.runtime.waiting import GONE_SECONDS, LOSS_SECONDS, retry_backoff

RETRY_SECONDS = 0.5, 4.0  # initial and maximum retry interval; hundreds of peers can wait for a round
RETRY_GROWTH = 1.1  # small, so that a peer that has started just before its learner joins without a long pause
FIRST_ANSWER_SECONDS = retries.silence(1)
SILENT_SECONDS = 3.0  # time without a manifest after which the user is told the reason
_NO_ROUND = "it has no round open"


async def retry_until_reply(
    client: HttpClient,
    key: SigningKey,
    to: Address,
    body: bytes,
    *,
    end: float,
    silent: Callable[[], None] = lambda: None,
) -> bytes:
    """Retries an unanswered request with the backoff of ``runtime.retries``. Calls ``silent`` after each interval.

    Returns the first reply, or raises the first error. A timeout counts only if no other attempt is in flight. No
    attempt is made after ``end``, by the loop's clock, or while the last one waits for a connection.
    """
    loop = asyncio.get_running_loop()
    tries: set[asyncio.Task[bytes]] = set()
    try_count = 0
    next_try_at = loop.time()
    is_queued = False

    def on_move(_transit: Transit) -> None:
        nonlocal is_queued, next_try_at
        is_queued = False
        next_try_at = loop.time() + retries.silence(try_count)

    try:
        while True:
            if loop.time() >= next_try_at:
                if try_count and not is_queued:
                    silent()
                if try_count and next_try_at >= end:
                    raise DeadlineExceeded("it did not answer")
                if not is_queued:
                    try_count += 1
                    is_queued = True
                    timeout = retries.timeout(retries.silence(try_count))
                    tries.add(loop.create_task(client.post(key, to, body, timeout=timeout, on_move=on_move)))
                next_try_at = loop.time() + retries.silence(try_count)
            done, _ = await asyncio.wait(tries, timeout=next_try_at - loop.time(), return_when=asyncio.FIRST_COMPLETED)
            for task in done:
                tries.remove(task)
                if not tries or not isinstance(task.exception(), DeadlineExceeded):
                    return task.result()
    finally:
        for task in tries:
            task.cancel()
        await asyncio.gather(*tries, return_exceptions=True)


async def fetch_manifest(
    client: HttpClient,
    key: SigningKey,
    learner: Address,
    request: GetManifest,
    *,
    patience: float,
    waiting: Callable[[str], None] | None = None,
    resuming: bool = False,
    starting_seconds: float = 0.0,
) -> ManifestReply:
    """Requests the manifest of the round, and retries with backoff until the learner sends it.

    ``waiting`` is called once with the reason, if there is no manifest after the learner's ``starting_seconds`` and
    ``SILENT_SECONDS``. A peer that is ``resuming`` its round backs off sooner.

    Raises:
        ClockSkew: The clocks of peer and learner differ too much.
        PeerUnreachable: No manifest within ``patience`` seconds.
    """
    loop = asyncio.get_running_loop()
    began = loop.time()
    end = began + patience
    # A peer that has no round yet keeps asking every few seconds for a while, because joining can be short.
    slow_from = began + (LOSS_SECONDS if resuming else GONE_SECONDS)
    body = wire.encode(request)
    last_error: Exception | None = None
    pause, longest = RETRY_SECONDS

    def tell(why: str) -> None:
        nonlocal waiting
        if waiting is not None and loop.time() - began >= starting_seconds + SILENT_SECONDS:
            waiting(why)
            waiting = None

    silent = partial(tell, f"{format_address(learner)} does not answer")
    while loop.time() < end:
        try:
            last_try = min(end, max(loop.time(), slow_from))  # later attempts back off in the sleep below
            reply = wire.decode(await retry_until_reply(client, key, learner, body, end=last_try, silent=silent))
        except ClockSkew, LocalProtocolError:
            raise
        except (TransportError, ProtocolError) as exc:
            last_error = exc
        else:
            if isinstance(reply, ManifestReply):
                return reply
            last_error = None  # an earlier request may have been lost, but now the learner answers
        tell(str(last_error or _NO_ROUND))
        spread = pause * (0.5 + random.random())  # noqa: S311  spreads the requests of many peers
        await asyncio.sleep(spread + retry_backoff(loop.time() - slow_from + LOSS_SECONDS))
        pause = min(RETRY_GROWTH * pause, longest)
    raise PeerUnreachable(f"the learner sent no manifest in {patience:g} s: {last_error or _NO_ROUND}") from last_error


async def fetch_columns(client: HttpClient, key: SigningKey, learner: Address) -> tuple[str, ...]:
    """Returns the names of the round's features; none if the learner names none.

    Raises:
        ClockSkew: The clocks of peer and learner differ too much.
        PeerUnreachable: The learner did not answer.
    """
    reply = await _retry_until_final_reply(client, key, learner, GetColumns())
    return reply.names if isinstance(reply, Columns) else ()


async def fetch_reading(client: HttpClient, key: SigningKey, learner: Address) -> bytes | None:
    """Returns the description of the round's columns; empty if the learner has none, and None if the round is over.

    It raises what ``fetch_columns`` does, and ``MalformedMessage`` for a description that is too long.
    """
    reply = await _retry_until_final_reply(client, key, learner, GetReading())
    if isinstance(reply, Reading):
        return reply.columns
    if reply == Refusal("too_late"):
        return None
    return b""


async def _retry_until_final_reply(
    client: HttpClient, key: SigningKey, learner: Address, request: Message
) -> Message | None:
    """Retries a request until the learner has answered it. Returns None for status 400.

    A learner need not describe its columns, and one that does not implement these requests replies with that status.
    """
    loop = asyncio.get_running_loop()
    body = wire.encode(request)
    began = loop.time()
    end = began + GONE_SECONDS  # the learner has just sent its manifest
    while loop.time() < end:
        try:
            reply: Message = wire.decode(await retry_until_reply(client, key, learner, body, end=end))
            if not (isinstance(reply, Refusal) and reply.retry):
                return reply
        except ClockSkew:
            raise
        except Refused as exc:
            if exc.status == HTTPStatus.BAD_REQUEST:
                return None
        except TransportError:
            pass
        await asyncio.sleep(RETRY_SECONDS[0] + retry_backoff(loop.time() - began))
    raise PeerUnreachable("the learner did not describe its features")
