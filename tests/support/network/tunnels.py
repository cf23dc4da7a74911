"""An HTTP proxy that knows only ``CONNECT``, which is all that a client needs for HTTPS.

python tunnels.py HOST PORT    prints "ready" when it listens
"""

import asyncio
import sys
from contextlib import closing, suppress


async def _copy(reader, writer):
    with closing(writer), suppress(OSError):
        while data := await reader.read(1 << 16):
            writer.write(data)


async def _tunnel(reader, writer):
    with closing(writer), suppress(OSError, asyncio.IncompleteReadError):
        method, target, *_ = (await reader.readuntil(b"\r\n\r\n")).decode().split()
        assert method == "CONNECT"
        far_reader, far_writer = await asyncio.open_connection(*target.rsplit(":", 1))
        writer.write(b"HTTP/1.1 200 OK\r\n\r\n")
        await asyncio.gather(_copy(reader, far_writer), _copy(far_reader, writer))


async def _serve(host, port):
    server = await asyncio.start_server(_tunnel, host, int(port))
    print("ready", flush=True)
    await server.serve_forever()


if __name__ == "__main__":
    asyncio.run(_serve(*sys.argv[1:]))
