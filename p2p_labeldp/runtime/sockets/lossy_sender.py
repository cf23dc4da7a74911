"""Fault injection on sockets: drops and delays the messages of a local run, with the virtual network's link model.

The sender of a request simulates both directions. It holds the request back for its delay, or never sends it, and then
does the same with the reply. So a recipient whose reply is lost has still handled the request, and servers need no
change. Deployed parties never get such a sender.
"""

from __future__ import annotations

import asyncio
import math
import time
from collections.abc import AsyncIterator, Callable, Coroutine
from contextlib import asynccontextmanager, suppress
from typing import TYPE_CHECKING

from p2p_labeldp.crypto.identity import SigningKey
from p2p_labeldp.errors import DeadlineExceeded, PeerUnreachable, RemoteProtocolError, TransportError
from p2p_labeldp.runtime import retries
from p2p_labeldp.runtime.address import Address, format_place
from p2p_labeldp.runtime.outgoing import Transit
from p2p_labeldp.runtime.sockets.http import HttpClient
from p2p_labeldp.runtime.sockets.shared_clock import SharedClock

if TYPE_CHECKING:
    from p2p_labeldp.runtime.processes.bad_network import BadNetwork
    from p2p_labeldp.runtime.virtual.faults import Links


@asynccontextmanager
async def open_sender(
    network: BadNetwork | None, client: HttpClient, clock: SharedClock | None, *, process: int | str
) -> AsyncIterator[HttpClient | LossySender]:
    """Gives the sender for the hosts of a process. That is ``client`` itself, unless messages are lost or delayed."""
    if network is None or not network.faults:
        yield client
        return
    sender = LossySender(client, network.links(process), clock)
    try:
        yield sender
    finally:
        await sender.close()


class LossySender:
    """Sends the requests of a process through ``client``, and over simulated ``links``.

    With a simulated ``clock``, the caller of ``post`` or ``retry_until_reply`` must hold that clock. It is released
    while the caller waits for a simulated time.
    """

    def __init__(self, client: HttpClient, links: Links, clock: SharedClock | None) -> None:
        self.client = client
        self.traffic = client.traffic
        self._links = links
        self._clock = clock
        self._background: set[asyncio.Task[None]] = set()

    async def post(
        self,
        key: SigningKey,
        to: Address,
        body: bytes,
        *,
        timeout: float,
        counted: bool = True,
        on_move: Callable[[Transit], None] | None = None,
    ) -> bytes:
        """Does what ``HttpClient.post`` does. A lost request or reply raises ``DeadlineExceeded`` after the timeout.

        A delayed request joins the client's queue after its delay, and ``on_move`` hears of it only from there. If it
        counted as sent earlier, a busy process would retry requests that still wait in its own queue.
        """
        deadline = self._now() + timeout
        request_delay = self._draw_delay(key.peer_id, to.peer_id)
        if request_delay >= timeout:
            if request_delay < math.inf:
                self._start(self._deliver_late(key, to, body, delay=request_delay, counted=counted))
            elif counted:
                self.traffic.count_request(key.peer_id, body)
            if on_move is not None:
                on_move(Transit.SENT)
            await self._sleep(timeout)
            raise _timeout_error(to)

        await self._sleep(request_delay)
        seconds_left = timeout - request_delay

        def restart_timeout(transit: Transit) -> None:
            nonlocal deadline
            deadline = self._now() + seconds_left
            if on_move is not None:
                on_move(transit)

        try:
            reply = await self.client.post(
                key, to, body, timeout=seconds_left, counted=counted, on_move=restart_timeout if on_move else None
            )
        except PeerUnreachable, RemoteProtocolError:  # as on the virtual network, a failure is delayed but not lost
            await self._wait_for_response(to, self._links.delay(to.peer_id, key.peer_id), deadline)
            raise
        await self._wait_for_response(to, self._draw_delay(to.peer_id, key.peer_id), deadline)
        return reply

    async def retry_until_reply(self, key: SigningKey, to: Address, body: bytes, *, timeout: float) -> bytes:
        """Retries the request of a party that has no state machine yet, with the delays of ``retries.silence``.

        Raises:
            DeadlineExceeded: No attempt got a reply within ``timeout`` seconds.
        """
        end = self._now() + timeout
        replies: list[bytes] = []
        attempts: list[asyncio.Task[None]] = []

        async def try_once() -> None:
            with suppress(TransportError, RemoteProtocolError):
                replies.append(await self.post(key, to, body, timeout=end - self._now()))
                pause.end()

        try:
            while not replies and self._now() < end:
                pause = _Pause(self._clock)
                attempts.append(self._start(try_once()))
                await pause.wait(retries.silence(len(attempts)))
        finally:
            for task in attempts:
                task.cancel()
        if not replies:
            raise _timeout_error(to)
        return replies[0]

    async def wait_for_late_deliveries(self) -> None:
        """Returns when the requests that took longer than their timeouts have arrived. Do not hold the clock for it."""
        await asyncio.gather(*self._background, return_exceptions=True)

    async def close(self) -> None:
        """Drops the requests that are still on their way."""
        for task in self._background:
            task.cancel()
        await self.wait_for_late_deliveries()

    def _now(self) -> float:
        """Returns a time that is the same in all processes, so that they agree on who is offline."""
        return time.time() if self._clock is None else self._clock.time()

    def _draw_delay(self, sender: bytes, to: bytes) -> float:
        """Draws the seconds that a message takes if it leaves now. A lost one takes for ever."""
        if self._links.lost(sender, to, self._now()):
            return math.inf
        return max(self._links.delay(sender, to), 0.0)

    async def _wait_for_response(self, to: Address, delay: float, deadline: float) -> None:
        seconds_left = max(deadline - self._now(), 0.0)
        await self._sleep(min(delay, seconds_left))
        if delay > seconds_left:
            raise _timeout_error(to)

    async def _deliver_late(self, key: SigningKey, to: Address, body: bytes, *, delay: float, counted: bool) -> None:
        """Delivers a request whose sender has given up by the time it arrives."""
        await self._sleep(delay)
        with suppress(TransportError, RemoteProtocolError):
            await self.client.post(key, to, body, timeout=retries.WAIT_SECONDS, counted=counted)

    async def _sleep(self, seconds: float) -> None:
        if seconds > 0:
            await _Pause(self._clock).wait(seconds)

    def _start(self, work: Coroutine[None, None, None]) -> asyncio.Task[None]:
        task = asyncio.create_task(work)
        self._background.add(task)
        task.add_done_callback(self._background.discard)
        if self._clock is not None:
            self._clock.hold_during(task)
        return task


class _Pause:
    """One wait of a task, during which the simulated clock may move. Without such a clock it waits in real time."""

    def __init__(self, clock: SharedClock | None) -> None:
        self._clock = clock
        self._ended = asyncio.Event()

    async def wait(self, seconds: float) -> None:
        """Returns after ``seconds``, or when another task calls ``end``."""
        timers = self._clock or asyncio.get_running_loop()
        timer = timers.call_at(timers.time() + seconds, self.end)
        if self._clock is not None:
            self._clock.release()
        try:
            await self._ended.wait()
        finally:
            timer.cancel()
            self.end()  # a cancelled task must hold the clock again too

    def end(self) -> None:
        """Holds the clock for the waiting task. If that task did so itself, the clock could move before it resumes."""
        if self._clock is not None and not self._ended.is_set():
            self._clock.hold()
        self._ended.set()


def _timeout_error(to: Address) -> DeadlineExceeded:
    return DeadlineExceeded(f"{format_place(to.host, to.port)} did not answer in time on the simulated network")
