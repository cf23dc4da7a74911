"""A round on the virtual network with late, crashed, silent and malicious peers."""

import random
from collections.abc import Callable, Mapping
from typing import Any, NamedTuple, Self

from p2p_labeldp import events, randomness
from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.engines.interface import LocalRound, local_peer_setup, peer_specs
from p2p_labeldp.engines.virtual import VirtualNetwork, transparent_keys
from p2p_labeldp.errors import ProtocolError, cause
from p2p_labeldp.events import Outcome, Reason
from p2p_labeldp.network.peer_setup import PeerSetup
from p2p_labeldp.protocol import manifest as manifests
from p2p_labeldp.protocol import wire
from p2p_labeldp.protocol.manifest import GRACE_SECONDS
from p2p_labeldp.protocol.messages import Call
from p2p_labeldp.protocol.peer.peer import Peer
from p2p_labeldp.randomness import Stream
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.codec import Message
from p2p_labeldp.runtime.effects import Effect, Send
from p2p_labeldp.runtime.virtual.network import VirtualParty
from p2p_labeldp.user_io.objections import unfit
from support.rounds.recorded_round import Kind
from support.rounds.round_setup import REPORTED, Ending, SignedManifest, sign_manifest


def local_setups(local_round: LocalRound, learner: Address, make_keys: Callable[[bytes], KeyRing]) -> list[PeerSetup]:
    """Returns the setup of each peer of a local round, with the keys that its seed gives."""
    ordinals = range(len(local_round))
    keys = [make_keys(randomness.replay(local_round.seed, ordinal).identity()) for ordinal in ordinals]
    specs = peer_specs(
        local_round,
        secrets=[None] * len(local_round),
        ids=[peer_keys.peer_id for peer_keys in keys],
        places=[(f"peer-{ordinal}", 1) for ordinal in ordinals],
        learner=learner,
    )
    return [local_peer_setup(spec, peer_keys) for spec, peer_keys in zip(specs, keys, strict=True)]


def start_time(local_round: LocalRound, ordinal: int) -> float:
    """Returns when a peer starts, which is within the first second."""
    return randomness.word(local_round.seed, Stream.TIMING, ordinal, 1) / 2**64


class Delivery(NamedTuple):
    """A request that has arrived, with its reply."""

    at: float
    sender: bytes
    to: bytes
    request: Any
    reply: Any


class Wrapper:
    """Behaves like the state machine that it wraps. A subclass overrides the methods that it wants to change."""

    def __init__(self, machine: VirtualParty) -> None:
        self.wrapped = machine

    def __getattr__(self, name: str) -> Any:
        return getattr(self.wrapped, name)


class Watched(Wrapper):
    """Records a party's messages in its scene, and applies the scene's ``deaf`` and ``tamper``."""

    def __init__(
        self, machine: VirtualParty, peer_id: bytes, scene: Scene, is_deaf: Callable[[float], bool] | None = None
    ) -> None:
        super().__init__(machine)
        self.peer_id = peer_id
        self._scene = scene
        self._is_deaf = is_deaf

    def effects(self) -> list[Effect]:
        effects = self.wrapped.effects()
        self._scene.sends += [(self.peer_id, effect) for effect in effects if isinstance(effect, Send)]
        return effects

    def receive(self, request: Message, sender: bytes, now: float) -> Message | None:
        if self._is_deaf is not None and isinstance(request, Call) and self._is_deaf(now):
            self._scene.unheard += 1
            return None
        reply = self.wrapped.receive(request, sender, now)
        if self._scene.tamper is not None:
            reply = self._scene.tamper(self, request, sender, reply)
        self._scene.traffic.append(Delivery(now, sender, self.peer_id, request, reply))
        return reply


class Scene:
    """The peers and the learner of a local round on their own virtual network. Peers are named by their ordinals.

    Args:
        local_round: As for ``virtual.play``. Its ``terms.adversary`` selects the rule.
        deaf: For some peers, a function of the time that says whether they ignore calls, like a suspended process.
        joins: For some peers, the time at which they start. The others start within the first second.
        tamper: Gets the replying party, a request, its sender and the reply. Returns the reply that arrives.
        nonce: Distinguishes rounds with the same peers and parameters.
        change_setup: Gets the ordinal and the setup of each peer. Returns the setup that the peer uses.
        change_peer: Gets the ordinal and the state machine of each peer before its start, to make it malicious.
            It can return another state machine as a replacement.
        make_keys: Makes a party's keys from a secret. ``Keys`` makes real ones, which are slower.
        impostor: Keys that sign in place of the learner that the peers expect.
        forge: Gets the signed manifest. Returns the manifest that the learner sends.
        fan_out: As for ``Collector``. By default the learner does not wait for gossip.

    Attributes:
        traffic: The requests that have arrived.
        sends: Sender and effect of every request, whether it has arrived or not.
        unheard: The number of calls that deaf peers have ignored.
    """

    def __init__(
        self,
        local_round: LocalRound,
        *,
        deaf: Mapping[int, Callable[[float], bool]] | None = None,
        joins: Mapping[int, float] | None = None,
        tamper: Callable[[Watched, Any, bytes, Any], Message | None] | None = None,
        nonce: bytes = bytes(16),
        change_setup: Callable[[int, PeerSetup], PeerSetup] | None = None,
        change_peer: Callable[[int, Peer], VirtualParty | None] | None = None,
        make_keys: Callable[[bytes], KeyRing] = transparent_keys,
        impostor: KeyRing | None = None,
        forge: Callable[[bytes], bytes] | None = None,
        fan_out: int = 0,
    ) -> None:
        self.local_round = local_round
        self.tamper = tamper
        self._deaf = deaf or {}
        self._change_setup = change_setup
        self._change_peer = change_peer
        self.traffic: list[Delivery] = []
        self.sends: list[tuple[bytes, Send]] = []
        self.unheard = 0
        self.network = VirtualNetwork(rng=random.Random(local_round.seed))

        learner_keys = make_keys(b"learner".ljust(32))
        round_keys = make_keys(b"round".ljust(32))
        manifest = sign_manifest(local_round.terms, keys=impostor or learner_keys, round_keys=round_keys, nonce=nonce)
        if forge is not None:
            manifest = _with_envelope(manifest, forge(manifest.envelope))
        self.learner = learner_keys.peer_id
        self.collector = manifest.new_learner(local_round.terms.adversary, seed=local_round.seed + 1, fan_out=fan_out)
        learner_address = Address(self.learner, "learner", 1)
        self.network.begin(Watched(self.collector, self.learner, self), learner_address)

        setups = local_setups(local_round, learner_address, make_keys)
        self.keys = [setup.keys for setup in setups]
        self.ids = [keys.peer_id for keys in self.keys]
        self.peers: dict[int, Peer] = {}
        joins = joins or {}
        for ordinal, setup in enumerate(setups):
            self.network.at(joins.get(ordinal, start_time(local_round, ordinal)), self._join, ordinal, setup)

    def _join(self, ordinal: int, setup: PeerSetup) -> None:
        address = Address(self.ids[ordinal], setup.host, setup.port)
        if self._change_setup is not None:
            setup = self._change_setup(ordinal, setup)
        reply = self.collector.receive(setup.manifest_request(), address.peer_id, self.network.now)
        try:
            opened = manifests.open_manifest(reply.manifest, keys=setup.keys, learner=setup.learner.peer_id)
        except ProtocolError as exc:  # the process of a peer records the same events
            self.network.events.append(events.Rejected(peer=ordinal, about=unfit(f"manifest: {cause(exc)}")))
            self.network.events.append(events.Ended(peer=ordinal, outcome=Outcome.REFUSED, reason=Reason.POLICY))
            return
        machine = setup.peer(opened, fan_out=reply.fan_out)
        self.peers[ordinal] = machine
        if self._change_peer is not None:
            machine = self._change_peer(ordinal, machine) or machine
        self.network.begin(Watched(machine, address.peer_id, self, self._deaf.get(ordinal)), address)

    def lose(self, ordinal: int, when: float) -> None:
        """Lets a peer crash at this time."""
        self.network.at(when, self._crash, self.ids[ordinal])

    def lose_learner(self, when: float) -> None:
        self.network.at(when, self._crash, self.learner)

    def _crash(self, peer_id: bytes) -> None:
        assert self.network.alive(peer_id), "the party that should crash is not running"
        self.network.kill(peer_id)

    def play(self) -> Self:
        """Runs the round to its end."""
        self.network.run(self.local_round.terms.deadlines.report + GRACE_SECONDS + 1)
        return self

    # -- what happened ----------------------------------------------------------------------------------------------

    def facts(self, kind: Kind) -> list[Any]:
        """Returns the public events of this kind, of all parties."""
        return [event for event in self.network.events if isinstance(event, kind)]

    def ends(self) -> dict[int, Ending]:
        """Returns how each peer ended, and checks that none ended twice."""
        endings = {}
        for event in self.facts(events.Ended):
            assert event.peer not in endings
            endings[event.peer] = Ending(event.outcome, event.reason)
        return endings

    def selections(self) -> dict[int, int]:
        """Returns the selected member of each peer, and checks that none selected twice."""
        selections = {}
        for event in self.facts(events.Asked):
            assert event.peer not in selections
            selections[event.peer] = event.mate
        return selections

    def peers_that_selected(self, member: int) -> set[int]:
        return {peer for peer, selected in self.selections().items() if selected == member}

    def most_selected_member(self) -> int:
        """Returns the peer that most others have selected, and checks that the round had no fault."""
        assert set(self.ends().values()) == {REPORTED}
        return max(sorted(self.peers), key=lambda member: len(self.peers_that_selected(member) - {member}))

    def members_of(self, cluster: int) -> list[int]:
        """Returns the peers whose features belong to this cluster, even before they have started."""
        clusters = self.collector.opened.clustering.assign(self.local_round.features)
        return [peer for peer, own_cluster in enumerate(clusters) if own_cluster == cluster]

    def deliveries(self) -> list[tuple[object, ...]]:
        """Returns time, sender, recipient, kinds and lengths of all requests and replies, without their content."""
        return [
            (at, sender, to, type(request), type(reply), len(wire.encode(request)), len(wire.encode(reply)))
            for at, sender, to, request, reply in self.traffic
        ]


def _with_envelope(manifest: SignedManifest, envelope: bytes) -> SignedManifest:
    """Returns the manifest of a learner that sends a forged envelope. If that is invalid, it follows its real one."""
    try:
        opened = manifests.open_manifest(envelope, keys=manifest.keys, learner=manifest.keys.peer_id)
    except ProtocolError:
        opened = manifest.opened
    return manifest._replace(envelope=envelope, opened=opened)
