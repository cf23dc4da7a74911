"""Engine ``virtual``: runs the state machines of all peers and the learner on an in-memory network.

The clock is virtual and jumps from event to event. The same seed gives the same events in the same order. Messages are
passed as objects, not as bytes. The keys neither encrypt nor sign, which saves most of the time; only in-memory
networks may create them.
"""

from __future__ import annotations

import gc
import hashlib
import heapq
import itertools
import math
import random
import struct
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from typing import Any, Protocol

import msgspec

from p2p_labeldp import randomness
from p2p_labeldp.crypto.envelope import Signed
from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.engines.interface import (
    EngineResult,
    LocalRound,
    PeerSpec,
    coins_of,
    draw_secrets,
    of_study,
    peer_specs,
)
from p2p_labeldp.errors import AuthenticationFailed, MalformedMessage
from p2p_labeldp.events import Event
from p2p_labeldp.protocol import manifest as manifests
from p2p_labeldp.protocol.address import Address
from p2p_labeldp.protocol.effects import Effect, Persist, Send
from p2p_labeldp.protocol.learner.collector import Collector
from p2p_labeldp.protocol.manifest import GRACE_SECONDS, OpenedManifest
from p2p_labeldp.protocol.messages import MAX_ENVELOPE_BYTES, AnyMessage, GetManifest, ManifestReply, Message
from p2p_labeldp.protocol.round_outcome import collected
from p2p_labeldp.protocol.stored_events import encode, exported
from p2p_labeldp.protocol.summing.collector import collector_for
from p2p_labeldp.randomness import Stream

DEFAULT_LATENCY = (0.001, 0.02)  # seconds one way, uniform
_time = struct.Struct(">d").pack


class VirtualParty(Protocol):
    """A party on the in-memory network: a ``StateMachine``, or a wrapper that changes or drops its messages."""

    def start(self, now: float) -> None: ...
    def receive(self, message: AnyMessage, sender: bytes, now: float) -> Message | None: ...  # None: no reply is sent
    def answered(self, send_id: int, reply: AnyMessage, now: float) -> None: ...
    def failed(self, send_id: int, reason: str, now: float) -> None: ...
    def wake(self, now: float) -> None: ...
    def wake_at(self) -> float | None: ...
    def close(self, now: float) -> None: ...
    def effects(self) -> list[Effect]: ...


class _TransparentKeys:
    """Keys of the in-memory network. They only check who signed data and for whom it was sealed."""

    def __init__(self, secret: bytes) -> None:
        self.public = hashlib.sha256(b"transparent" + secret).digest()
        self.peer_id = hashlib.sha256(self.public).digest()
        self.sealing_public = self.public
        self._sealed = 0

    def sign(self, kind: str, payload: bytes) -> bytes:
        return b"%s%s\0%s" % (self.public, kind.encode(), payload)

    @staticmethod
    def verify(kind: str, data: bytes, *, max_bytes: int = MAX_ENVELOPE_BYTES) -> Signed:
        if len(data) > max_bytes:
            raise MalformedMessage("the envelope is too long")
        head = kind.encode() + b"\0"
        if data[32 : 32 + len(head)] != head:
            raise AuthenticationFailed("the envelope is not of the expected kind")
        public = data[:32]
        return Signed(public=public, peer_id=hashlib.sha256(public).digest(), payload=data[32 + len(head) :])

    def seal(self, public: bytes, plaintext: bytes, *, info: bytes) -> bytes:
        self._sealed += 1  # makes all sealed data different, as with real keys, so that sealing twice is noticed
        return public + hashlib.sha256(info).digest() + self._sealed.to_bytes(8, "big") + plaintext

    def open(self, box: bytes, *, info: bytes) -> bytes:
        if box[:32] != self.public or box[32:64] != hashlib.sha256(info).digest():
            raise AuthenticationFailed("the sealed data cannot be decrypted")
        return box[72:]


def transparent_keys(secret: bytes) -> KeyRing:
    """Returns keys for the in-memory network. They give no security."""
    return _TransparentKeys(secret)


class Killed(Exception):
    """Simulates ``kill -9`` of a peer or learner. Its ``store`` callback raises this while it stores an event."""


@dataclass(slots=True, eq=False)
class _Node:
    machine: VirtualParty
    peer_id: bytes
    store: Callable[[Event], None] | None
    next_wake: float = math.inf  # when its next timer fires


class VirtualNetwork:
    """In-memory network with a virtual clock and a heap of future events.

    Args:
        rng: Source of the latencies.
        latency: Minimum and maximum seconds that a message takes in one direction.
    """

    def __init__(self, *, rng: random.Random, latency: tuple[float, float] = DEFAULT_LATENCY) -> None:
        self.now = 0.0
        self.facts: list[Event] = []
        self.messages = 0
        self._rng = rng
        self._least, self._spread = latency[0], latency[1] - latency[0]
        self._nodes: dict[bytes, _Node] = {}
        self._heap: list[tuple[float, int, Callable[..., None], tuple[Any, ...]]] = []
        self._count = itertools.count()  # events of the same time happen in the order of their scheduling
        self._trace = hashlib.sha256()

    def at(self, when: float, action: Callable[..., None], *given: Any) -> None:
        """Calls ``action(*given)`` at the virtual time ``when``."""
        heapq.heappush(self._heap, (when, next(self._count), action, given))

    def add(self, machine: VirtualParty, address: Address, *, store: Callable[[Event], None] | None = None) -> None:
        """Adds a state machine and starts it now.

        Args:
            machine: The state machine.
            address: Its address.
            store: Gets each event that it persists. By raising ``Killed``, the store crashes it before its next effect.
        """
        self._nodes[address.peer_id] = node = _Node(machine, address.peer_id, store)
        machine.start(self.now)
        self._apply_effects(node)

    def remove(self, peer_id: bytes) -> None:
        """Removes a state machine, as after a crash. Messages on their way to it are lost."""
        del self._nodes[peer_id]

    def request(self, to: bytes, message: AnyMessage, sender: bytes) -> Message | None:
        """Delivers a request of a peer that is not yet on the network, and returns the reply, without latency."""
        node = self._nodes[to]
        reply = node.machine.receive(message, sender, self.now)
        self.messages += 2
        return reply if self._apply_effects(node) else None

    def run(self, until: float) -> None:
        """Handles all events up to the virtual time ``until``."""
        heap = self._heap
        while heap and heap[0][0] <= until:
            self.now, _, action, given = heapq.heappop(heap)
            action(*given)

    @property
    def trace_hash(self) -> str:
        """Digest of all deliveries and events so far, in order. It does not depend on ciphertexts."""
        return self._trace.hexdigest()

    def _trace_delivery(self, to: bytes, message: Message) -> None:
        self._trace.update(_time(self.now) + to + type(message).__name__.encode())

    def _record_event(self, event: Event) -> None:
        public = exported(event)
        if public is not None:
            self._trace.update(encode(public))
            self.facts.append(public)

    def _apply_effects(self, node: _Node) -> bool:
        """Carries out the effects of a state machine in order and sets its next timer. False if it crashed."""
        machine = node.machine
        for effect in machine.effects():
            if isinstance(effect, Send):
                self._deliver(node, effect)
            else:
                if node.store is not None and isinstance(effect, Persist):
                    try:
                        node.store(effect.fact)
                    except Killed:
                        self.remove(node.peer_id)
                        return False
                self._record_event(effect.fact)
        due = machine.wake_at()
        if due is not None and due < node.next_wake:
            node.next_wake = due
            self.at(max(due, self.now), self._wake, node, due)
        return True

    def _wake(self, node: _Node, due: float) -> None:
        if node.next_wake != due or self._nodes.get(node.peer_id) is not node:
            return  # replaced by an earlier timer, or the state machine was removed
        node.next_wake = math.inf
        node.machine.wake(self.now)
        self._apply_effects(node)

    def _delay(self) -> float:
        return self._least + self._spread * self._rng.random()

    def _deliver(self, node: _Node, send: Send) -> None:
        """Delivers a request and its reply. The sender gets the reply or a failure, at the latest after its timeout."""
        self.messages += 1
        arrival, expiry = self.now + self._delay(), self.now + send.timeout
        self.at(arrival, self._reach, node, send, expiry)
        if arrival >= expiry:
            self.at(expiry, self._fail, node, send.send_id, "timeout")

    def _reach(self, node: _Node, send: Send, expiry: float) -> None:
        given_up = self.now >= expiry
        back = self.now + self._delay()
        to, send_id = send.to.peer_id, send.send_id
        target, reply = self._nodes.get(to), None
        if target is not None:
            self._trace_delivery(to, send.message)
            reply = target.machine.receive(send.message, node.peer_id, self.now)  # type: ignore[arg-type]  # machines send known ones
            if not self._apply_effects(target):
                target = None
            elif reply is not None:
                self.messages += 1
        if given_up:
            return
        if back >= expiry or (target is not None and reply is None):
            self.at(expiry, self._fail, node, send_id, "timeout")
        elif target is None:
            self.at(back, self._fail, node, send_id, "unreachable")
        else:
            self.at(back, self._answer, node, send_id, reply)

    def _answer(self, node: _Node, send_id: int, reply: Message) -> None:
        if self._nodes.get(node.peer_id) is node:
            node.machine.answered(send_id, reply, self.now)  # type: ignore[arg-type]  # one of AnyMessage
            self._apply_effects(node)

    def _fail(self, node: _Node, send_id: int, reason: str) -> None:
        if self._nodes.get(node.peer_id) is node:
            node.machine.failed(send_id, reason, self.now)
            self._apply_effects(node)


JOIN_SPREAD_SECONDS = 1.0  # all peers start within this time


@dataclass(frozen=True, slots=True, kw_only=True)
class Cast:
    """Keys, addresses and manifest of a round on an in-memory network.

    Args:
        learner: Id and address of the learner.
        learner_keys: Keys with which the learner signs.
        round_keys: Keys with which the learner opens reports.
        envelope: The signed manifest.
        opened: The verified manifest.
        rings: Keys of the peers, in their order.
        specs: Settings of the peers, in their order.
        stranger: Keys that belong to no peer of the round.
    """

    learner: Address
    learner_keys: KeyRing
    round_keys: KeyRing
    envelope: bytes
    opened: OpenedManifest
    rings: list[KeyRing]
    specs: list[PeerSpec]
    stranger: KeyRing


def cast(study: LocalRound) -> Cast:
    """Creates keys and addresses for a local run. They are the same in any process."""
    learner_keys, round_keys = transparent_keys(b"learner"), transparent_keys(b"round")
    manifest = study.terms.manifest(round_key=round_keys.sealing_public, opened=0.0)
    if study.seed is not None:
        # so that a seed determines the trace
        manifest = msgspec.structs.replace(manifest, nonce=study.seed.to_bytes(16, "big"))
    envelope = manifests.sign(manifest, learner_keys)
    learner = Address(learner_keys.peer_id, "learner", 1)
    secrets = draw_secrets(study)
    rings = [transparent_keys(coins_of(study.seed, i, secret).identity()) for i, secret in enumerate(secrets)]
    specs = peer_specs(
        study,
        secrets=secrets,
        ids=[ring.peer_id for ring in rings],
        places=[(f"peer-{i}", 1) for i in range(len(study))],
        learner=learner,
    )
    return Cast(
        learner=learner,
        learner_keys=learner_keys,
        round_keys=round_keys,
        envelope=envelope,
        opened=manifests.open_manifest(envelope, keys=learner_keys, learner=learner_keys.peer_id),
        rings=rings,
        specs=specs,
        stranger=transparent_keys(b"stranger"),
    )


def joins_at(seed: int | None, ordinal: int) -> float:
    """Returns when a peer starts, in seconds since the round opened."""
    return JOIN_SPREAD_SECONDS * randomness.study_word(seed, Stream.TIMING, ordinal, 1) / 2**64


@contextmanager
def _without_garbage_collection() -> Iterator[None]:
    """Disables the cyclic garbage collector, which takes a fifth of the time of a round and finds almost nothing.

    In a round of 2,000 peers it freed 10 objects. Reference counting frees the others.
    """
    was_enabled = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if was_enabled:
            gc.enable()


def play(study: LocalRound, *, latency: tuple[float, float] = DEFAULT_LATENCY) -> EngineResult:
    """Runs one round on an in-memory network without faults."""
    rng = random.Random(randomness.study_word(study.seed, Stream.FAULTS, 0))  # noqa: S311  latencies are no secret
    network = VirtualNetwork(rng=rng, latency=latency)
    parties = cast(study)
    collector = collector_for(parties.opened)(
        envelope=parties.envelope,
        opened=parties.opened,
        keys=parties.learner_keys,
        round_keys=parties.round_keys,
        rng=random.Random(randomness.study_word(study.seed, Stream.FAULTS, 1)),  # noqa: S311  which peers to ask for records is no secret
    )
    network.add(collector, parties.learner)
    for spec, ring in zip(parties.specs, parties.rings, strict=True):
        network.at(joins_at(study.seed, spec.ordinal), partial(_join, network, collector, spec, ring))
    end = study.terms.deadlines.report + GRACE_SECONDS
    with _without_garbage_collection():
        network.run(until=end + 1.0)
    d = study.terms.deadlines
    return EngineResult(
        facts=network.facts,
        collected=collected(collector),
        messages=network.messages,
        seconds={
            "join": d.join,
            "exchange": d.exchange - d.join,
            "closing": d.closing - d.exchange,
            "report": d.report - d.closing,
        },
    )


def _join(network: VirtualNetwork, collector: Collector, spec: PeerSpec, keys: KeyRing) -> None:
    reply = network.request(collector.opened.learner, GetManifest(spec.host, spec.port), keys.peer_id)
    assert isinstance(reply, ManifestReply)
    assert reply.manifest == collector.envelope  # verified once for all peers, because these keys have no secrets
    party = of_study(spec, keys)
    network.add(party.peer(collector.opened), Address(keys.peer_id, spec.host, spec.port))
