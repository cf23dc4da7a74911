"""A round on the virtual network with late, crashed, silent and malicious peers."""

import random
from functools import partial

import msgspec

from p2p_labeldp import events, randomness
from p2p_labeldp.engines.interface import of_study, peer_specs
from p2p_labeldp.engines.virtual import VirtualNetwork, transparent_keys
from p2p_labeldp.errors import ProtocolError, cause
from p2p_labeldp.protocol import manifest as manifests
from p2p_labeldp.protocol import wire
from p2p_labeldp.protocol.learner.collector import Collector
from p2p_labeldp.protocol.manifest import GRACE_SECONDS
from p2p_labeldp.protocol.messages import Ask, Call
from p2p_labeldp.randomness import Stream
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.effects import Send

ADVERSARIES = "curious", "malicious"
RULES = *ADVERSARIES, None  # None selects the rule of 0.2.0


def only_the_label_request(roster, *, me, randomness, selected):
    """Replaces ``probes.draw`` to switch probes off."""
    return [] if selected == me else [selected]


class Watched:
    """Wraps a state machine and records its messages. It can ignore calls for some time."""

    def __init__(self, machine, scene, deaf):
        self._machine, self._scene, self._deaf = machine, scene, deaf

    def __getattr__(self, name):
        return getattr(self._machine, name)

    def effects(self):
        effects = self._machine.effects()
        self._scene.sends += [(self.peer_id, effect) for effect in effects if isinstance(effect, Send)]
        return effects

    def receive(self, message, sender, now):
        if isinstance(message, Ask | Call) and self._deaf(now):
            self._scene.unheard += 1
            return None
        reply = self._machine.receive(message, sender, now)
        if self._scene.tamper is not None:
            reply = self._scene.tamper(self, message, sender, reply)
        self._scene.traffic.append((now, sender, self.peer_id, message, reply))
        return reply


class Scene:
    """The peers and the learner of a local round on their own virtual network.

    Args:
        study: As for ``virtual.play``. Its ``terms.adversary`` selects the rule.
        deaf: Ordinal -> function of ``now``: whether that peer ignores calls, like a suspended process.
        joins: Ordinal -> seconds after the opening; within the first second if not given.
        tamper: Function of the replying state machine, message, sender and reply. Returns the reply that arrives.
        nonce: Distinguishes rounds with the same peers and parameters.
        change_setup: Function of ordinal and peer setup. Returns the setup that the peer uses.
        change_peer: Function of ordinal and state machine, called before the start to make a peer malicious.
            It can return another state machine as a replacement.
        make_keys: Makes the key rings; ``Keys`` makes real ones.
        impostor: Keys that sign in place of the learner that the peers expect.
        forge: Function of the signed manifest. Returns the manifest that the learner sends.
        fan_out: As for ``Collector``. By default the learner does not wait for gossip.
    """

    def __init__(
        self,
        study,
        *,
        deaf=None,
        joins=None,
        tamper=None,
        nonce=bytes(16),
        change_setup=None,
        change_peer=None,
        make_keys=transparent_keys,
        impostor=None,
        forge=lambda envelope: envelope,
        fan_out=0,
    ):
        self._own, self._made = change_setup or (lambda _, party: party), change_peer or (lambda *_: None)
        self.tamper = tamper
        self.local_round = study
        self.traffic = []  # (when, sender, receiver, message, reply)
        self.sends = []  # (sender, effect), delivered or not
        self.unheard = 0
        self.deaf = deaf or {}
        self.network = VirtualNetwork(rng=random.Random(study.seed))
        learner_keys, round_keys = make_keys(b"learner".ljust(32)), make_keys(b"round".ljust(32))
        signing_keys = impostor or learner_keys
        parameters = study.terms.manifest(round_key=round_keys.sealing_public, opened=0.0)
        signed = manifests.sign(msgspec.structs.replace(parameters, nonce=nonce), signing_keys)
        envelope = forge(signed)
        try:
            opened = manifests.open_manifest(envelope, keys=learner_keys, learner=signing_keys.peer_id)
        except ProtocolError:  # a forged manifest; the malicious learner continues
            opened = manifests.open_manifest(signed, keys=learner_keys, learner=signing_keys.peer_id)
        self.learner = learner_keys.peer_id
        self.collector = Collector(
            envelope=envelope,
            opened=opened,
            keys=signing_keys,
            round_keys=round_keys,
            rng=random.Random(study.seed + 1),
            adversary=study.terms.adversary,
            fan_out=fan_out,
        )
        where = Address(self.learner, "learner", 1)
        self._add(self.collector, where.address(), lambda _: False)
        self.keys = [make_keys(randomness.replay(study.seed, i).identity()) for i in range(len(study))]
        self.ids = [ring.peer_id for ring in self.keys]
        specs = peer_specs(
            study,
            secrets=[None] * len(study),
            ids=self.ids,
            places=[(f"peer-{i}", 1) for i in range(len(study))],
            learner=where,
        )
        self.peers = {}
        for i, spec in enumerate(specs):
            spread = randomness.word(study.seed, Stream.TIMING, i, 1) / 2**64
            self.network.at((joins or {}).get(i, spread), partial(self._join, i, spec))

    def _add(self, machine, address, deaf):
        watched = Watched(machine, self, deaf)
        watched.peer_id = address.peer_id
        self.network.add(watched, address)

    def _join(self, ordinal, spec):
        party = self._own(ordinal, of_study(spec, self.keys[ordinal]))
        reply = self.collector.receive(party.manifest_request(), self.ids[ordinal], self.network.now)
        try:
            opened = manifests.open_manifest(reply.manifest, keys=party.keys, learner=party.learner.peer_id)
        except ProtocolError as exc:  # as a peer process has it
            about = f"policy: manifest: {cause(exc)}"
            end = events.Ended(peer=ordinal, outcome=events.Outcome.REFUSED, reason=events.Reason.POLICY)
            self.network.facts += [events.Rejected(peer=ordinal, about=about), end]
            return
        peer = self.peers[ordinal] = party.peer(opened, fan_out=reply.fan_out)
        peer = self._made(ordinal, peer) or peer
        me = Address(self.ids[ordinal], spec.host, spec.port).address()
        self._add(peer, me, self.deaf.get(ordinal, lambda _: False))

    def lose(self, ordinal, when):
        """Crashes a peer."""
        self.network.at(when, partial(self.network.remove, self.ids[ordinal]))

    def lose_learner(self, when):
        self.network.at(when, partial(self.network.remove, self.learner))

    def play(self):
        self.network.run(self.local_round.terms.deadlines.report + GRACE_SECONDS + 1)
        return self

    # -- what happened ----------------------------------------------------------------------------------------------

    def facts(self, kind):
        return [event for event in self.network.facts if isinstance(event, kind)]

    def ends(self):
        """Returns outcome and reason of each peer, and checks that each ended once."""
        found = {}
        for event in self.facts(events.Ended):
            assert event.peer not in found
            found[event.peer] = (event.outcome, event.reason)
        return found

    def selections(self):
        """Returns the selected member of each peer, and checks that each selected once."""
        found = {}
        for event in self.facts(events.Asked):
            assert event.peer not in found
            found[event.peer] = event.mate
        return found

    def deliveries(self):
        """Returns sender, recipient, time and length of all messages, without their content."""
        return [
            (now, sender, receiver, type(message), type(reply), len(wire.encode(message)), len(wire.encode(reply)))
            for now, sender, receiver, message, reply in self.traffic
        ]
