"""A proxy that loses requests and replies at random. The connection of a lost one stays open and silent.

    python dropping_proxy.py LOSS SEED HOST PORT=TARGET_HOST...

It listens on each port of HOST, and forwards to the same port of its target. It ends after a line on standard input,
and prints the numbers of all and of lost messages.
"""

import asyncio
import random
import re
import sys
from contextlib import suppress
from functools import partial

LOSS, RNG = float(sys.argv[1]), random.Random(int(sys.argv[2]))
counts = {"all": 0, "lost": 0}


async def forward(reader, writer):
    """Passes on the HTTP messages of one direction until one is lost."""
    with suppress(OSError, asyncio.IncompleteReadError):
        while True:
            head = await reader.readuntil(b"\r\n\r\n")
            body = await reader.readexactly(int(re.search(rb"(?i)content-length: (\d+)", head)[1]))
            counts["all"] += 1
            if RNG.random() < LOSS:
                counts["lost"] += 1
                return False
            writer.write(head + body)
    return True


async def connect(target, port, caller, to_caller):
    with suppress(OSError, asyncio.CancelledError):  # cancelled when the proxy ends
        called, to_called = await asyncio.open_connection(target, port)

        async def replies():
            if await forward(called, to_caller):
                to_caller.close()

        back = asyncio.create_task(replies())
        if not await forward(caller, to_called):
            back.cancel()
            await caller.read()  # until the caller gives up
        back.cancel()
        to_called.close()
    to_caller.close()


async def main():
    for route in sys.argv[4:]:
        port, target = route.split("=")
        await asyncio.start_server(partial(connect, target, int(port)), sys.argv[3], int(port))
    print("ready", flush=True)
    await asyncio.to_thread(sys.stdin.readline)
    print(counts["all"], counts["lost"], flush=True)


if __name__ == "__main__":
    asyncio.run(main())
