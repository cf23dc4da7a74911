"""CPU time of one signed request and its response, both sides, beside the same bytes over a bare connection.

    python benchmarks/http_cost.py [--repeats 400] [--rounds 5]

The bare connection is the floor: it connects, sends as many bytes each way and closes, without HTTP or signatures. Both
run in turns in one process, so other programs slow down both. The smallest value of all rounds counts.
"""

import argparse
import asyncio
import os
import time
from collections.abc import Awaitable, Callable

from p2p_labeldp.crypto.identity import SigningKey
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.sockets.event_loop import run
from p2p_labeldp.runtime.sockets.http import HttpClient, HttpServer, Rate, ServerLimits

UNLIMITED = Rate(per_second=1e9, burst=1e9)
BODY = os.urandom(300)
MESSAGE_BYTES = 900 + len(BODY)  # with the header
WARM_UP = 30


async def cpu_of(work: Callable[[], Awaitable[object]], repeats: int) -> float:
    """Microseconds of CPU time of one call."""
    for _ in range(WARM_UP):
        await work()
    began = time.process_time()
    for _ in range(repeats):
        await work()
    return (time.process_time() - began) / repeats * 1e6


async def bare(repeats: int) -> float:
    """The floor."""

    class Side(asyncio.Protocol):
        """Sends its bytes, the server when it has received the client's."""

        def __init__(self, done: asyncio.Future[None] | None = None) -> None:
            self.done, self.received = done, 0

        def connection_made(self, transport: asyncio.BaseTransport) -> None:
            self.transport = transport
            if self.done is not None:
                transport.write(bytes(MESSAGE_BYTES))  # type: ignore[attr-defined]  # a transport that can write

        def data_received(self, data: bytes) -> None:
            self.received += len(data)
            if self.received < MESSAGE_BYTES:
                return
            if self.done is None:
                self.transport.write(bytes(MESSAGE_BYTES))  # type: ignore[attr-defined]  # as above
            else:
                self.done.set_result(None)
            self.transport.close()

    loop = asyncio.get_running_loop()
    listener = await loop.create_server(Side, "127.0.0.1", 0)
    port = listener.sockets[0].getsockname()[1]

    async def exchange() -> None:
        done = loop.create_future()
        await loop.create_connection(lambda: Side(done), "127.0.0.1", port)
        await done

    cost = await cpu_of(exchange, repeats)
    listener.close()
    return cost


async def signed(repeats: int) -> float:
    """A request of a peer, as in a round."""
    ada, ben = SigningKey(os.urandom(32)), SigningKey(os.urandom(32))
    server = HttpServer(ben, lambda _sender, body: body, ServerLimits(sender_rate=UNLIMITED, total_rate=UNLIMITED))
    to = Address(ben.peer_id, "127.0.0.1", await server.start("127.0.0.1", 0))
    async with HttpClient() as client:
        cost = await cpu_of(lambda: client.post(ada, to, BODY, timeout=60.0), repeats)
    await server.close()
    return cost


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--repeats", type=int, default=400)
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()

    async def measure() -> tuple[float, float]:
        pairs = [(await bare(options.repeats), await signed(options.repeats)) for _ in range(options.rounds)]
        return min(pair[0] for pair in pairs), min(pair[1] for pair in pairs)

    floor, cost = run(measure())
    print(
        f"signed request and response: {cost:.0f} us of CPU; bare connection: {floor:.0f} us; ratio {cost / floor:.1f}"
    )


if __name__ == "__main__":
    main()
