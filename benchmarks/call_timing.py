"""Does a timing side channel show a peer's selection, or that of a caller? The proof assumes that there is none.

A real peer with a state file, in a roster against a malicious learner, does each step for two values of the secret, in
random pairs. Its flipped label is 1, so it seals different bytes for a real and a dummy call. These steps are timed:

    socket           the round trip of a real or a dummy call to the peer's server, on loopback in one process
    answer           the peer's work on such a call, without the network
    call             the caller's work to make it
    reply            the caller's work to take its reply
    letter answer    the same three steps with relayed messages. The peer makes all its calls together, and has selected
    letter calls     the first or the last of the other members
    letter reply
    start            that peer reads its state file and resumes its round; it has selected itself or another member
    selection        the part of a start that decodes and restores the selection, which can be timed more exactly
    pool             it stores its pool; its selected member has answered or not
    report           it decides to report, seals the report and stores it; it has selected itself or another member

Each step is also timed with one more encryption for one value of the secret. That is its control, whose difference the
measurement has to show. The state file is written without waiting for the disk, which would only add noise. A
start is timed by the CPU time of its thread, because it is so long that a busy computer interrupts nearly every one.

Pairs in which the process was interrupted are dropped, and so is a tenth of the differences on each side. Expected: no
step differs by more than 1 microsecond, at four standard errors, and every control does.

    python benchmarks/call_timing.py [--on-sockets 2000] [--in-memory 10000] [--starts 1000]

One run with ``--in-memory 5000`` on a busy computer gave these times in microseconds, with their standard errors:

    step           pairs   median        difference       control
    socket         1,867    792.3       1.5 +/- 2.1   142 +/- 4.5
    answer         4,100    181.5    -0.05 +/- 0.25   208 +/- 3.4
    call           4,490     16.5   0.004 +/- 0.025   215 +/- 1.0
    reply          4,123     22.0  -0.021 +/- 0.065   214 +/- 1.0
    letter answer  3,601    280.0      -0.1 +/- 0.5   202 +/- 2.2
    letter calls   3,974    115.1     0.04 +/- 0.19   223 +/- 1.6
    letter reply   4,123     24.0   0.025 +/- 0.028   156 +/- 1.4
    start            905  2,230.1      -7.5 +/- 6.7   187 +/- 9.8
    selection      4,773     10.2   0.012 +/- 0.008   178 +/- 1.2
    pool             954    152.9      -0.1 +/- 0.6   195 +/- 2.1
    report         1,177    282.5       1.2 +/- 1.0   203 +/- 2.1
"""

import argparse
import asyncio
import gc
import os
import random
import socket
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np
from msgspec.structs import replace

from p2p_labeldp.crypto.http_signatures import sign_request
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.data.labels import Example, LabelSpace
from p2p_labeldp.network.peer_setup import PeerSetup
from p2p_labeldp.network.store import Store
from p2p_labeldp.protocol import letters, pool, stored_events, wire
from p2p_labeldp.protocol import manifest as manifests
from p2p_labeldp.protocol import roster as rosters
from p2p_labeldp.protocol.gossip.directory import PeerRecord, sign_record
from p2p_labeldp.protocol.messages import CallReply, Done, GetRoster, Mail, PoolReply, Post, Push, RosterReply
from p2p_labeldp.protocol.peer.phase import PeerState
from p2p_labeldp.protocol.peer.rules.channel import Channel
from p2p_labeldp.protocol.wire import CODEC
from p2p_labeldp.randomness import secure
from p2p_labeldp.runtime.address import NOWHERE, Address
from p2p_labeldp.runtime.effects import Persist, Send
from p2p_labeldp.runtime.sockets.host import Host
from p2p_labeldp.runtime.sockets.http import CONTENT_TYPE, ROUTE, HttpServer, Rate, ServerLimits

LIMIT = 1.0  # microseconds
CONTROL_PAIRS = 1000
SIZE, HERE, END = 9, "127.0.0.1", 3e4
LEARNER, ROUND, OWN = Keys(b"l" * 32), Keys(b"r" * 32), Keys(b"p" * 32)
CALLER, THIRD, *_ = OTHERS = [Keys(bytes([i]) * 32) for i in range(1, SIZE)]
Pairs = list[list[int]]  # nanoseconds for the two values of a secret, such as an unwanted and a wanted call
Clock = Callable[[], int]
Step = tuple[Callable[[bool], Any], Callable[[Any], object]]  # one prepares for a secret, and the other is timed


class Silent:
    """A client whose requests never leave."""

    async def post(self, *_: Any, **__: Any) -> None:
        await asyncio.Event().wait()


def opened_round(*, mail: int = 0) -> manifests.OpenedManifest:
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
        nonce=manifests.nonce_for(10 * mail, bytes(16)),
        mail=mail,
    )
    return manifests.open_manifest(manifests.sign(manifest, LEARNER), keys=LEARNER, learner=LEARNER.peer_id)


def setup_of(opened: manifests.OpenedManifest, store: Store, place: tuple[str, int]) -> PeerSetup:
    return PeerSetup(
        keys=OWN,
        coins=secure(),
        example=Example(features=(0.0,), label=1),
        host=place[0],
        port=place[1],
        label_space=LabelSpace(classes=opened.manifest.classes),
        learner=Address(LEARNER.peer_id, HERE, 1),
        contacts=(),
        store=store,
        once=place == NOWHERE,  # so that it polls as soon as it starts
    )


def settled(peer: Any, store: Store) -> list[Send]:
    """Stores what the peer wants to store, and returns its requests."""
    effects = list(peer.effects())
    for effect in effects:
        if isinstance(effect, Persist):
            store(effect.event)
    return [effect for effect in effects if isinstance(effect, Send)]


def give_roster(peer: Any, store: Store) -> Channel:
    """Acts as the learner until a started peer has accepted its roster. Returns the channel of ``CALLER`` to it."""
    opened, members, now = peer.opened, sorted(keys.peer_id for keys in (OWN, *OTHERS)), 0.0
    states = peer.state_id * SIZE
    roster, _ = rosters.make(opened, cluster=0, members=members, keys=LEARNER, adversary="malicious", states=states)
    records = tuple(
        sign_record(PeerRecord(opened.round_id, 0, HERE, 1, one.sealing_public, 0, END, 0), one) for one in OTHERS
    )
    while peer.rule is None:
        for send in settled(peer, store):
            if isinstance(send.message, Push | GetRoster):
                reply = Done() if isinstance(send.message, Push) else RosterReply(roster, records=records)
                peer.answered(send.send_id, reply, now)
        if peer.rule is None:
            peer.wake(now := peer.wake_at())
    assert peer.rule.exchange.flip() == 1
    public = peer.directory.find(OWN.peer_id).content.sealing_key
    return Channel(keys=CALLER, roster=peer.rule.roster, other=OWN.peer_id, public=public)


def paired(count: int, prepare: Callable[[bool], Any], work: Callable[[Any], object], clock: Clock) -> Pairs:
    """Times ``work`` on what ``prepare`` returns for both values of a secret, in random order."""
    pairs = [[0, 0] for _ in range(count)]
    for pair in pairs:
        for secret in random.sample((False, True), 2):
            given = prepare(secret)
            began = clock()
            work(given)
            pair[secret] = clock() - began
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


async def on_sockets(count: int, host: Host, channel: Channel, *, leaks: bool = False) -> Pairs:
    """Times each call as an observer of the link would: from its last byte to the first byte of the reply."""
    fast = Rate(per_second=1e5, burst=1e5)  # the usual limit of 10 calls a second would only make this slower
    wanted = False

    def leaking(sender: bytes, body: bytes) -> Any:
        leak(wanted)
        return host.handle(sender, body)

    handle = leaking if leaks else host.handle
    server = HttpServer(
        OWN.signing_key, handle, ServerLimits(sender_rate=fast, total_rate=fast, nonce_capacity=1 << 20)
    )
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


def select(peer: Any, member: bytes) -> None:
    """Replaces the selection, as a restart with another state file would. The id is a new object, as it is then."""
    peer.rule.exchange.may_select = True
    peer.rule.exchange.select(bytes(bytearray(member)))


def sealed(channel: Channel, wanted: bool) -> CallReply:
    return channel.reply(ROUND.seal(ROUND.sealing_public, bytes([wanted]), info=b""))


def direct_steps(host: Host, peer: Any, channel: Channel) -> dict[str, Step]:
    calls, called = peer.rule.calls, CALLER.peer_id

    def selecting(wanted: bool) -> None:
        select(peer, (THIRD.peer_id, called)[wanted])
        calls._sealed_labels.pop(called, None)

    def reply(wanted: bool) -> CallReply:
        selecting(wanted)
        return sealed(channel, wanted)

    return {
        "answer": (lambda wanted: wire.encode(channel.call(wanted=wanted)), partial(host.handle, called)),
        "call": (selecting, lambda _: calls._make_attempt(called)),
        "reply": (reply, lambda given: calls._on_reply(called, given, "", 5.0)),
    }


def letter_steps(peer: Any, channel: Channel) -> dict[str, Step]:
    calls, post, place = peer.rule.calls, peer.rule._letters, peer.rule.roster.places[CALLER.peer_id]
    others = [member for member in peer.rule.roster.members if member != OWN.peer_id]

    def with_call(wanted: bool) -> Mail:
        post._answers.clear()  # as after a restart; otherwise the peer repeats its answer without any work
        call = channel.call(wanted=wanted)
        return Mail(0.0, calls=letters.pack({place: call.nonce + call.wanted}))

    def with_answer(wanted: bool) -> Mail:
        select(peer, (THIRD.peer_id, CALLER.peer_id)[wanted])
        calls._sealed_labels.pop(CALLER.peer_id, None)
        reply = sealed(channel, wanted)
        return Mail(0.0, answers=letters.pack({place: reply.nonce + reply.sealed_label}))

    take = partial(post.take, now=5.0, calling=True)
    take(with_call(True))
    assert post.has_answers_to_post
    take(with_answer(True))
    assert calls.holding
    return {
        "letter answer": (with_call, take),
        "letter calls": (lambda is_last: select(peer, (others[0], others[-1])[is_last]), lambda _: post.begin()),
        "letter reply": (with_answer, take),
    }


def stored_selection(is_own: bool) -> bytes:
    member = (CALLER, OWN)[is_own].peer_id
    return stored_events.encode(stored_events.AskedFor(peer=OWN.peer_id.hex(), mate=member.hex(), mate_id=member))


def selection_step(peer: Any) -> Step:
    def restore(event: bytes) -> None:
        peer.rule.exchange.may_select = True
        peer.rule.exchange.select(stored_events.decode(event).mate_id)

    return stored_selection, restore


def start_step(setup: PeerSetup, opened: manifests.OpenedManifest, store: Store) -> Step:
    def store_selection(is_own: bool) -> None:
        store._db.execute("UPDATE log SET fact = ? WHERE kind = 'AskedFor'", (stored_selection(is_own),))
        gc.collect(0)  # the peer of the last start

    def start(_: None) -> None:
        peer = setup.peer(opened)
        peer.start(5.0)
        assert any(isinstance(send.message, Post) for send in settled(peer, store))

    return store_selection, start


def pool_steps(peer: Any, store: Store) -> dict[str, Step]:
    """Only ``CALLER`` has answered the peer by now."""
    rule, everyone = peer.rule, pool.bitmap(pool.everyone(SIZE), SIZE)
    proposal = PoolReply(0.0, everyone)

    def before_pool(has_answered: bool) -> None:
        store.forget()
        select(peer, (THIRD, CALLER)[has_answered].peer_id)
        assert rule.calls.holding == has_answered
        peer.phase.state = PeerState.EXCHANGING
        rule._accepted_pool = None

    def take_pool(_: None) -> None:
        rule._take_first_pool(proposal, 5.0)
        settled(peer, store)

    def before_report(is_own: bool) -> stored_events.TookPool:
        store.forget()
        select(peer, (CALLER, OWN)[is_own].peer_id)
        peer.phase.state = PeerState.CLOSING
        return replace(rule._accepted_pool, reach=everyone, sealed_label=rule.calls.sealed_label)

    def report(took: stored_events.TookPool) -> None:
        rule._on_cleared(took, 5.0)
        [send] = settled(peer, store)
        assert send.message.sealed

    return {"pool": (before_pool, take_pool), "report": (before_report, report)}


def leak(secret: bool) -> None:
    """The planted difference of every control."""
    if secret:
        ROUND.seal(ROUND.sealing_public, b"0", info=b"")


def with_control(
    count: int, prepare: Callable[[bool], Any], work: Callable[[Any], object], clock: Clock = time.perf_counter_ns
) -> tuple[Pairs, Pairs]:
    """Returns the times of a step, and those of the same step with a leak."""
    leaking = (lambda secret: (prepare(secret), secret)), (lambda two: (work(two[0]), leak(two[1])))
    return paired(count, prepare, work, clock), paired(min(count, CONTROL_PAIRS), *leaking, clock)


def difference(pairs: Pairs) -> tuple[int, float, float, float]:
    """Returns the number of undisturbed pairs, their median time, their difference and its standard error, in us."""
    times = np.array(pairs, dtype=float) / 1000
    times = times[(times <= 2 * np.quantile(times, 0.1, axis=0).max()).all(axis=1)]
    gaps = np.sort(times[:, 1] - times[:, 0])
    cut = max(len(gaps) // 10, 1)
    error = np.clip(gaps, gaps[cut], gaps[-cut - 1]).std() / 0.8 / len(gaps) ** 0.5  # that of a trimmed mean
    return len(gaps), float(np.median(times)), float(gaps[cut:-cut].mean()), float(error)


def is_as_expected(name: str, pairs: Pairs, control: Pairs) -> bool:
    """Prints a step's row. Returns whether only its control certainly differs by more than the limit."""
    (count, median, mean, error), (_, _, planted, planted_error) = difference(pairs), difference(control)
    print(
        f"{name:14}{count:7,} pairs, median {median:8.1f} us, difference {mean:+8.3f} +- {error:.3f} us,"
        f" control {planted:+6.1f} +- {planted_error:.1f} us",
        flush=True,
    )
    return abs(mean) - 4 * error <= LIMIT < planted - 4 * planted_error


async def with_a_port(store: Store, *, sockets: int, memory: int) -> dict[str, tuple[Pairs, Pairs]]:
    opened = opened_round()
    setup = setup_of(opened, store, (HERE, 1))
    peer = setup.peer(opened)
    host = Host(key=OWN.signing_key, client=Silent(), sink=lambda _: None, store=store, codec=CODEC)
    host.start(peer, elapsed=0.0)
    channel = give_roster(peer, store)
    host._run_effects_and_set_timer()
    control = await on_sockets(CONTROL_PAIRS, host, channel, leaks=True)
    found = {"socket": (await on_sockets(sockets, host, channel), control)}
    found |= {name: with_control(memory, *step) for name, step in direct_steps(host, peer, channel).items()}
    await host.close()
    return found


def without_a_port(store: Store, *, memory: int, starts: int) -> dict[str, tuple[Pairs, Pairs]]:
    opened = opened_round(mail=120)
    setup = setup_of(opened, store, NOWHERE)
    peer = setup.peer(opened)
    peer.start(0.0)
    channel = give_roster(peer, store)
    settled(peer, store)
    found = {name: with_control(memory, *step) for name, step in letter_steps(peer, channel).items()}
    found["start"] = with_control(starts, *start_step(setup, opened, store), clock=time.thread_time_ns)
    found["selection"] = with_control(memory, *selection_step(peer))
    return found | {name: with_control(memory // 4, *step) for name, step in pool_steps(peer, store).items()}


@contextmanager
def state_file() -> Iterator[Store]:
    with (
        tempfile.TemporaryDirectory() as folder,
        closing(Store(Path(folder, "peer.state"), peer_id=OWN.peer_id.hex())) as store,
    ):
        store._db.execute("PRAGMA synchronous=OFF")
        yield store


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--on-sockets", type=int, default=2000, help="pairs of calls, 100 or more")
    parser.add_argument("--in-memory", type=int, default=10_000, help="pairs of a call's steps; 1/4 for pool, report")
    parser.add_argument("--starts", type=int, default=1000, help="pairs of starts")
    given = parser.parse_args()
    if min(given.on_sockets, given.in_memory // 4, given.starts) < 100:
        parser.error("each step needs at least 100 pairs")
    gc.disable()
    with state_file() as store:
        found = asyncio.run(with_a_port(store, sockets=given.on_sockets, memory=given.in_memory))
    with state_file() as store:
        found |= without_a_port(store, memory=given.in_memory, starts=given.starts)
    wrong = [name for name, times in found.items() if not is_as_expected(name, *times)]
    print(f"steps that differ by more than {LIMIT:g} us, or whose control does not: {', '.join(wrong) or 'none'}")
    return int(bool(wrong))


if __name__ == "__main__":
    sys.exit(main())
