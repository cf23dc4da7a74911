"""CPU time of a peer's probes, request, answer and report, compared with the unavoidable operations.

Real peers and their learner run one round in this process, with real sockets. The second half of the exchange phase has
only probes, requests and answers, and the report phase only reports and receipts. The CPU time of these two phases is
measured per peer. The floor is the time for the operations alone: for each peer seven POSTs with aiohttp on new
connections, 15 Ed25519 signatures and verifications (request and response of each POST, and the receipt), and
two HPKE encryptions and decryptions. It is measured in the same process just before the requests and just after the
reports. Expected: at most 2.0 times the floor.

The round follows the rule of 0.2.0, in which these steps have fixed times and can therefore be measured separately.

    python benchmarks/exchange_cost.py [--peers 200] [--slow 1]

On a busy computer, ``--slow 4`` makes every phase four times as long.
"""

from __future__ import annotations

import argparse
import asyncio
import dataclasses
import os
import random
import sys
import time
from collections import Counter
from collections.abc import Callable

import aiohttp
import msgspec
from aiohttp import web
from packed_peers import local_round

from p2p_labeldp import randomness
from p2p_labeldp.crypto import Keys, SigningKey
from p2p_labeldp.crypto.identity import verify
from p2p_labeldp.engines.interface import LocalRound, of_study, peer_specs
from p2p_labeldp.events import Accepted, Ended, Event, Opened
from p2p_labeldp.legacy.exchange_phase import ASK_SHARES
from p2p_labeldp.legacy.unused_learner_functions import serve
from p2p_labeldp.network.peers import run_peers
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.protocol.round_parameters import RoundParameters
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.processes import loopback_addresses, parent_death

PEERS = 200
DEADLINES = Deadlines(join=16.0, exchange=26.0, closing=36.0, report=40.0)
GOSSIP_PERIOD = 1.2
ROSTERS_UNTIL, ASKS_UNTIL = 0.42, 0.85  # shares of the exchange phase; all requests start in between
ASK_BYTES, REPORT_BYTES, BOX_BYTES, SIGNED_BYTES = (
    100,
    250,
    64,
    400,
)  # the last two: content of a sealed label, and a signed text
PROBES = 5
TARGET = 2.0


class Bare:
    """The unavoidable operations, for as many peers as the round has, at similar times.

    Operations that are spread over time find colder caches, so the floor must be spread, too.
    """

    def __init__(self, url: str, session: aiohttp.ClientSession) -> None:
        self._url = url
        self._session = session
        self._key = SigningKey(os.urandom(32))
        self._keys = Keys(os.urandom(32))
        self._rng = random.Random(0)  # noqa: S311  draws when to ask, no secret

    async def peer(self, asks: float, reports: float) -> None:
        """Sends request and probes within ``asks`` seconds, and the report within the next ``reports`` seconds."""
        when = asks * self._rng.random()
        await asyncio.sleep(when)
        probes = [self._exchange(ASK_BYTES, signatures=2, sealed=0, opened=0) for _ in range(PROBES)]
        await asyncio.gather(self._exchange(ASK_BYTES, signatures=2, sealed=1, opened=0), *probes)
        await asyncio.sleep(asks - when + reports * self._rng.random())
        await self._exchange(
            REPORT_BYTES, signatures=3, sealed=1, opened=2
        )  # the third signature is that of the receipt

    async def _exchange(self, length: int, *, signatures: int, sealed: int, opened: int) -> None:
        async with self._session.post(self._url, data=bytes(length)) as response:
            await response.read()
        for _ in range(signatures):
            message = os.urandom(SIGNED_BYTES)
            verify(self._key.public, self._key.sign(message), message)
        for _ in range(sealed):
            box = self._keys.seal(self._keys.sealing_public, bytes(BOX_BYTES), info=b"info")
        for _ in range(opened):
            self._keys.open(box, info=b"info")


async def floor(peers: int, asks: float, reports: float) -> float:
    """Returns the CPU time of the operations per peer, in seconds."""

    async def echo(request: web.BaseRequest) -> web.Response:
        return web.Response(body=await request.read())

    server = web.Server(echo, access_log=None)
    listener = await asyncio.get_running_loop().create_server(server, "127.0.0.1", 0)
    url = f"http://127.0.0.1:{listener.sockets[0].getsockname()[1]}/"
    async with aiohttp.ClientSession(connector=aiohttp.TCPConnector(force_close=True)) as session:
        bare = Bare(url, session)
        began = time.process_time()
        await asyncio.gather(*(bare.peer(asks, reports) for _ in range(peers)))
        took = time.process_time() - began
    listener.close()
    await server.shutdown()
    return took / peers


async def play(local: LocalRound, *, sink: Callable[[Event], None]) -> None:
    """Runs the whole round in this process."""
    block = loopback_addresses.claim(len(local) + 1)
    host, port = block.address(0)
    learner, stopped = Keys(os.urandom(32)), asyncio.Event()
    announced: asyncio.Future[Address] = asyncio.get_running_loop().create_future()

    async def terms() -> RoundParameters:
        return local.terms

    serving = asyncio.create_task(
        serve(terms, keys=learner, host=host, port=port, sink=sink, announce=announced.set_result, stopped=stopped)
    )
    where = await announced
    rings = [Keys(randomness.replay(local.seed, i).identity()) for i in range(len(local))]
    specs = peer_specs(
        local,
        secrets=[None] * len(local),
        ids=[ring.peer_id for ring in rings],
        places=[block.address(i + 1) for i in range(len(local))],
        learner=Address(where.peer_id, where.host, where.port),
    )
    await run_peers([of_study(spec, ring) for spec, ring in zip(specs, rings, strict=True)], sink)
    stopped.set()
    await serving
    block.claim.close()


async def floor_beside(peers: int, asks: float, reports: float) -> float:
    """Measures the floor in a process of its own, because the peers in this process keep running."""
    arguments = ("--peers", str(peers), "--floor", str(asks), str(reports))
    child = await asyncio.create_subprocess_exec(sys.executable, __file__, *arguments, stdout=asyncio.subprocess.PIPE)
    said, _ = await child.communicate()
    return float(said)


async def measure(peers: int, slow: float) -> tuple[float, list[float], dict[str, int]]:
    """Returns CPU seconds per peer of the exchange, the floor before and after it, and the outcomes of the peers."""
    floors, spent = list[float](), 0.0
    facts: list[Event] = []
    opened = asyncio.Event()

    def sink(event: Event) -> None:
        facts.append(event)
        if isinstance(event, Opened):
            opened.set()

    local = local_round(peers, per_process=peers, deadlines=DEADLINES, gossip_period=GOSSIP_PERIOD)
    local = dataclasses.replace(local, terms=msgspec.structs.replace(local.terms.slowed(slow), adversary=None))
    round_ = asyncio.create_task(play(local, sink=sink))
    await opened.wait()
    loop = asyncio.get_running_loop()
    start, d = loop.time(), local.terms.deadlines
    asks, reports = (ASK_SHARES[1] - ASK_SHARES[0]) * (d.exchange - d.join), d.report - d.closing

    async def until(at: float) -> None:
        await asyncio.sleep(start + at - loop.time())

    await until(d.join + ROSTERS_UNTIL * (d.exchange - d.join))
    began = time.process_time()
    await until(d.join + ASKS_UNTIL * (d.exchange - d.join))
    spent += time.process_time() - began
    floors.append(await floor_beside(peers, asks, reports))
    await until(d.closing + 0.2)
    seen = sum(isinstance(event, Accepted) for event in facts)
    began = time.process_time()
    await until(d.report + 1.0)
    spent += time.process_time() - began
    accepted = sum(isinstance(event, Accepted) for event in facts) - seen
    floors.append(await floor_beside(peers, asks, reports))
    await round_
    ended = Counter(f"{event.outcome} {event.reason or ''}".strip() for event in facts if isinstance(event, Ended))
    return spent / peers, floors, {"reports in the window": accepted, **ended}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--peers", type=int, default=PEERS)
    parser.add_argument("--slow", type=float, default=1.0, help="factor for the length of each phase")
    parser.add_argument("--floor", type=float, nargs=2, help="only print the floor, with so many seconds for each part")
    options = parser.parse_args()
    if options.floor:
        print(asyncio.run(floor(options.peers, *options.floor)))
        return 0
    parent_death.raise_descriptor_limit()
    took, floors, counts = asyncio.run(measure(options.peers, options.slow))
    least = sum(floors) / len(floors)
    print(f"{options.peers} peers: {counts}")
    print(
        f"floor {', '.join(f'{1000 * one:.2f}' for one in floors)} ms per peer; request, answer, report"
        f" {1000 * took:.2f} ms"
    )
    print(f"ratio {took / least:.2f} (target: at most {TARGET})")
    return 0 if took <= TARGET * least and counts.get("reported") == options.peers else 1


if __name__ == "__main__":
    sys.exit(main())
