"""The least CPU time that a round of processes can take: forked bare aiohttp processes exchange signed requests.

    python benchmarks/process_floor.py PROCESSES MESSAGES SIGNATURES

Each process sends MESSAGES / 2 requests to random processes, on a new connection each, as a peer does. One or two
processes keep their connections, as those with many peers do. Requests and replies have 700 bytes and an Ed25519
signature. Each process also verifies SIGNATURES further signatures, which stand for the records of its cluster. There
is no protocol, no learner, no sealing and no event.

``rounds.py`` has the arguments that correspond to its rounds, and runs this floor after each of them.
"""

import argparse
import asyncio
import gc
import os
import random
import resource
import socket

import aiohttp
import uvloop
from aiohttp import web
from nacl.bindings import crypto_sign, crypto_sign_open, crypto_sign_seed_keypair

PUBLIC, SECRET = crypto_sign_seed_keypair(bytes(32))
BODY, RECORD = bytes(700), crypto_sign(bytes(130), SECRET)


async def answer(request: web.BaseRequest) -> web.Response:
    crypto_sign_open(await request.read(), PUBLIC)
    return web.Response(body=crypto_sign(BODY, SECRET))


async def until_closed(pipe: int) -> None:
    closed, loop = asyncio.Event(), asyncio.get_running_loop()
    loop.add_reader(pipe, closed.set)
    await closed.wait()
    loop.remove_reader(pipe)


async def send(ports: list[int]) -> None:
    connector = aiohttp.TCPConnector(force_close=len(set(ports)) > 2)
    async with aiohttp.ClientSession(connector=connector, cookie_jar=aiohttp.DummyCookieJar()) as client:
        for port in ports:
            async with client.post(f"http://127.0.0.1:{port}/", data=crypto_sign(BODY, SECRET)) as reply:
                crypto_sign_open(await reply.read(), PUBLIC)


async def serve(listening: socket.socket) -> asyncio.Server:
    return await asyncio.get_running_loop().create_server(web.Server(answer, access_log=None), sock=listening)


async def warm_up() -> None:
    """Runs all code once before the fork, as the zygote of a real round does."""
    listening = socket.create_server(("127.0.0.1", 0))
    async with await serve(listening):
        await send([listening.getsockname()[1]] * 20)


async def party(listening: socket.socket, ports: list[int], signatures: int, start: int, done: int, stop: int) -> None:
    await serve(listening)
    await until_closed(start)
    await send(ports)
    for _ in range(signatures):
        crypto_sign_open(RECORD, PUBLIC)
    os.close(done)
    await until_closed(stop)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    for name in "processes", "messages", "signatures":
        parser.add_argument(name, type=int)
    options = parser.parse_args()
    sockets = [socket.create_server(("127.0.0.1", 0)) for _ in range(options.processes)]
    ports = [one.getsockname()[1] for one in sockets]
    start, done, stop = os.pipe(), os.pipe(), os.pipe()  # each is a signal that its closing gives
    uvloop.run(warm_up())
    gc.freeze()
    gc.disable()
    for number, listening in enumerate(sockets):
        if not os.fork():
            try:
                os.close(start[1])
                os.close(stop[1])
                targets = random.Random(number).choices(ports, k=options.messages // 2)  # noqa: S311  no secret
                uvloop.run(party(listening, targets, options.signatures, start[0], done[1], stop[0]))
            finally:
                os._exit(0)
    os.close(done[1])
    os.close(start[1])
    os.read(done[0], 1)
    os.close(stop[1])
    for _ in sockets:
        os.wait()
    seconds = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    print(f"{seconds:.1f} s of CPU time, {1e3 * seconds / options.processes:.0f} ms for each process")


if __name__ == "__main__":
    main()
