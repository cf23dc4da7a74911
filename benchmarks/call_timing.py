"""Does the time of a call show whether it is the one that a peer wants? The proof assumes that it does not.

A real peer with a state file, in a roster against a malicious learner, handles wanted and unwanted calls in random
pairs. Its flipped label is 1, so a wanted answer seals another byte than an unwanted one. These steps are timed:

    socket     the round trip to the peer's server on loopback, in one process, so that scheduling adds no noise
    answer     the peer's work on a call, without the network
    call       the caller's work to make a call
    reply      the caller's work to take a reply
    control    an answer with one more encryption if it is wanted; the measurement has to show this difference

Pairs in which the process was interrupted are dropped, and so is a tenth of the differences on each side. Expected: no
step but the control differs by more than 1 microsecond, at four standard errors.

    python benchmarks/call_timing.py [--on-sockets 3000] [--in-memory 20000]
"""

from __future__ import annotations

import argparse
import asyncio
import gc
import os
import random
import socket
import sys
import tempfile
import time
from collections.abc import Callable
from contextlib import closing
from pathlib import Path
from typing import Any

import numpy as np

from p2p_labeldp.crypto.http_signatures import sign_request
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.data.labels import Example, LabelSpace
from p2p_labeldp.network.host import Host
from p2p_labeldp.network.http import CONTENT_TYPE, ROUTE, HttpServer, Rate
from p2p_labeldp.network.peer_setup import PeerSetup
from p2p_labeldp.network.store import Store
from p2p_labeldp.protocol import manifest as manifests
from p2p_labeldp.protocol import roster as rosters
from p2p_labeldp.protocol import wire
from p2p_labeldp.protocol.address import Address
from p2p_labeldp.protocol.effects import Send
from p2p_labeldp.protocol.gossip.directory import PeerRecord, sign_record
from p2p_labeldp.protocol.messages import CallReply, GetRoster, RosterReply
from p2p_labeldp.protocol.peer.channel import Channel
from p2p_labeldp.randomness import secure

LIMIT = 1.0  # microseconds
SIZE, HERE, END = 9, "127.0.0.1", 3e4
LEARNER, ROUND, OWN = Keys(b"l" * 32), Keys(b"r" * 32), Keys(b"p" * 32)
CALLER, THIRD, *_ = OTHERS = [Keys(bytes([i]) * 32) for i in range(1, SIZE)]
Pairs = list[list[int]]  # nanoseconds for an unwanted and a wanted call


class Silent:
    """A client whose requests never leave."""

    async def post(self, *_: Any, **__: Any) -> None:
        await asyncio.Event().wait()


def opened_round() -> manifests.OpenedManifest:
    manifest = manifests.Manifest(
        classes=("0", "1"),
        clustering=Clustering(mean=[0.0], scale=[1.0], centroids=[[0.0]], cluster_of_centroid=[0]).to_payload(),
        target_epsilon=None,
        flip_probability=1e-9,
        tolerated_loss=0.25,
        minimum_size=3,
        gossip_period=1.0,
        study=False,
        opened=0.0,
        deadlines=manifests.Deadlines(join=4.0, exchange=END / 3, closing=END / 2, report=END),
        round_key=ROUND.sealing_public,
        nonce=bytes(16),
    )
    return manifests.open_manifest(manifests.sign(manifest, LEARNER), keys=LEARNER, learner=LEARNER.peer_id)


def exchanging(store: Store) -> tuple[Host, Any]:
    """Returns a host and its peer, which has accepted its roster. Call it in an event loop."""
    opened = opened_round()
    setup = PeerSetup(
        keys=OWN,
        coins=secure(),
        example=Example(features=(0.0,), label=1),
        host=HERE,
        port=1,
        label_space=LabelSpace(classes=opened.manifest.classes),
        learner=Address(LEARNER.peer_id, HERE, 1),
        contacts=(),
        store=store,
    )
    members, peer = sorted(keys.peer_id for keys in (OWN, *OTHERS)), setup.peer(opened)
    states = setup.state_id * SIZE
    roster, _ = rosters.make(opened, cluster=0, members=members, keys=LEARNER, adversary="malicious", states=states)
    records = [
        sign_record(PeerRecord(opened.round_id, 0, HERE, 1, one.sealing_public, 0, END, 0), one) for one in OTHERS
    ]
    host = Host(key=OWN.signing_key, client=Silent(), sink=lambda _: None, store=store)
    host.start(peer, elapsed=0.0)
    requests: list[Send] = []
    while not requests:
        peer.wake(now := peer.wake_at())
        requests = [one for one in peer.effects() if isinstance(one, Send) and isinstance(one.message, GetRoster)]
    peer.answered(requests[0].send_id, RosterReply(roster, records=tuple(records)), now)
    host._settle()
    return host, peer


def paired(count: int, prepare: Callable[[bool], Any], work: Callable[[Any], object]) -> Pairs:
    """Times ``work`` on what ``prepare`` returns for a wanted and an unwanted call, in random order."""
    pairs = [[0, 0] for _ in range(count)]
    for pair in pairs:
        for wanted in random.sample((False, True), 2):
            given = prepare(wanted)
            began = time.perf_counter_ns()
            work(given)
            pair[wanted] = time.perf_counter_ns() - began
    return pairs


def request_of(body: bytes, authority: str) -> bytes:
    fields = sign_request(
        CALLER.signing_key,
        method="POST",
        authority=authority,
        path=ROUTE,
        content_type=CONTENT_TYPE,
        body=body,
        recipient=OWN.peer_id,
        now=time.time(),
        nonce=os.urandom(16),
    )
    head = [f"POST {ROUTE} HTTP/1.1", f"host: {authority}", f"content-length: {len(body)}"]
    return "\r\n".join([*head, *map(": ".join, fields.items()), "", ""]).encode() + body


async def on_sockets(count: int, host: Host, channel: Channel) -> Pairs:
    """Times each call as an observer of the link would: from its last byte to the first byte of the reply."""
    fast = Rate(per_second=1e5, burst=1e5)  # the usual limit of 10 calls a second would only make this slower
    server = HttpServer(OWN.signing_key, host.handle, sender_rate=fast, total_rate=fast, nonce_capacity=1 << 20)
    port, pairs, loop = await server.start(HERE, 0), [[0, 0] for _ in range(count)], asyncio.get_running_loop()
    with socket.create_connection((HERE, port), timeout=30) as link:
        link.setblocking(False)
        for pair in pairs:
            lengths = set()
            for wanted in random.sample((False, True), 2):
                request = request_of(wire.encode(channel.call(wanted=wanted)), f"{HERE}:{port}")
                began = time.perf_counter_ns()
                link.sendall(request)
                reply = await loop.sock_recv(link, 8192)
                pair[wanted] = time.perf_counter_ns() - began
                while reply.endswith(b"\r\n\r\n"):
                    reply += await loop.sock_recv(link, 8192)
                assert isinstance(wire.decode(reply.partition(b"\r\n\r\n")[2]), CallReply)
                lengths.add((len(request), len(reply)))
            assert len(lengths) == 1, "the two calls of a pair have different lengths"
    await server.close()
    return pairs


def in_memory(count: int, host: Host, peer: Any, channel: Channel) -> dict[str, Pairs]:
    calls, exchange = peer.rule.calls, peer.my.exchange
    assert exchange.flip() == 1
    # The roster's own objects, because comparing a bytes object with itself is faster than with an equal one.
    called, third = (peer.my.roster.members[peer.my.roster.places[keys.peer_id]] for keys in (CALLER, THIRD))

    def call(wanted: bool) -> bytes:
        return wire.encode(channel.call(wanted=wanted))

    def select(wanted: bool) -> None:
        exchange.selected = (third, called)[wanted]

    def reply(wanted: bool) -> CallReply:
        select(wanted)
        return channel.reply(ROUND.seal(ROUND.sealing_public, bytes([wanted]), info=b""))

    def answer_slowly_if_wanted(given: tuple[bytes, bool]) -> None:
        host.handle(called, given[0])
        if given[1]:
            exchange.seal(called, wanted=True)

    return {
        "answer": paired(count, call, lambda body: host.handle(called, body)),
        "call": paired(count, select, lambda _: calls._try(called)),
        "reply": paired(count, reply, lambda given: calls._take(called, given, "", 5.0)),
        "control": paired(300, lambda wanted: (call(wanted), wanted), answer_slowly_if_wanted),
    }


def differs(name: str, pairs: Pairs) -> bool:
    """Prints the time of wanted minus that of unwanted calls. Returns whether it is certainly above the limit."""
    times = np.array(pairs, dtype=float) / 1000
    times = times[times.max(axis=1) <= (4 if name == "control" else 2) * np.quantile(times, 0.1)]
    gaps = np.sort(times[:, 1] - times[:, 0])
    cut = max(len(gaps) // 10, 1)
    mean = gaps[cut:-cut].mean()
    error = np.clip(gaps, gaps[cut], gaps[-cut - 1]).std() / 0.8 / len(gaps) ** 0.5  # that of a trimmed mean
    print(f"{name:8}{len(gaps):7,} pairs, median {np.median(times):8.2f} us, difference {mean:+9.3f} +- {error:.3f} us")
    return bool(abs(mean) - 4 * error > LIMIT)


async def measured(store: Store, *, sockets: int, memory: int) -> dict[str, Pairs]:
    host, peer = exchanging(store)
    channel = Channel(keys=CALLER, roster=peer.my.roster, other=OWN.peer_id, public=OWN.sealing_public)
    gc.disable()
    found = {"socket": await on_sockets(sockets, host, channel), **in_memory(memory, host, peer, channel)}
    await host.close()
    return found


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--on-sockets", type=int, default=3000, help="pairs of calls, 100 or more")
    parser.add_argument("--in-memory", type=int, default=20_000, help="pairs for each other step, 100 or more")
    given = parser.parse_args()
    if min(given.on_sockets, given.in_memory) < 100:
        parser.error("at least 100 pairs are needed")
    with (
        tempfile.TemporaryDirectory() as folder,
        closing(Store(Path(folder, "peer.state"), peer_id=OWN.peer_id.hex())) as store,
    ):
        found = asyncio.run(measured(store, sockets=given.on_sockets, memory=given.in_memory))
    differing = [name for name, pairs in found.items() if differs(name, pairs)]
    print(f"differ by more than {LIMIT:g} us: {', '.join(differing) or 'none'}; expected: only the control")
    return int(differing != ["control"])


if __name__ == "__main__":
    sys.exit(main())
