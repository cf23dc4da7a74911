"""A round with mail among deployed peers, on the in-memory network, with real keys and encoded messages."""

import hashlib
import random
from collections import Counter, defaultdict

import msgspec
import numpy as np

from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.data.labels import Example, LabelSpace
from p2p_labeldp.events import Away, Ended, Flipped
from p2p_labeldp.fault_search.memory_store import MemoryStore
from p2p_labeldp.network.peer_setup import PeerSetup
from p2p_labeldp.protocol import admission, manifest, pool, wire
from p2p_labeldp.protocol.learner.collector import Collector
from p2p_labeldp.protocol.messages import ManifestReply
from p2p_labeldp.protocol.peer.policy import Policy
from p2p_labeldp.protocol.round_parameters import RoundParameters
from p2p_labeldp.protocol.stored_events import AskedFor, TookPool
from p2p_labeldp.randomness import Replay
from p2p_labeldp.runtime.address import MERGEABLE, NOWHERE, Address
from p2p_labeldp.runtime.virtual.network import VirtualNetwork

HOUR = 3600
LEARNER, ROUND_KEYS, ENROLMENT_KEYS = Keys(b"l" * 32), Keys(b"r" * 32), Keys(b"o" * 32)
LEARNER_ADDRESS = Address(LEARNER.peer_id, "learner", 1)


class Choices:
    """Random choices of a deployed peer. Its flip and selection come from ``secret``, and all others from ``seed``."""

    def __init__(self, seed, secret, number):
        public, private = Replay(seed, number), Replay(secret, number)
        self.flip_word, self.mate_word = private.flip_word, private.mate_word
        self.gossip, self.probes, self.report_delay = public.gossip, public.probes, public.report_delay


class MailRound:
    """Runs a round, and records all messages and events. Peers have numbers, and the learner is None.

    In a round with one cluster, a peer's number is its place in the roster.

    Args:
        without_port: The number of peers without a port, which are the first ones. Default: all.
        seed: Decides the delays of messages and all public choices.
        secret: Decides labels, flips and selections.
        enrolled: Whether the round needs enrolments.
        terms: Replaces fields of the round's parameters.

    Attributes:
        change: Gets sender, recipient and each message on its way. It returns what arrives, or None.
        crash: Gets a party and an effect. It returns ``before`` or ``after`` if the party crashes there.
        on_crash: Gets each party that has crashed.
    """

    def __init__(self, size=6, without_port=None, *, seed=0, secret=0, clusters=1, enrolled=False, join=600.0, **terms):
        self.size, self.without_port = size, size if without_port is None else without_port
        self.seed, self.secret, self.clusters, self.enrolled = seed, secret, clusters, enrolled
        centres = np.arange(clusters, dtype=float)[:, None]
        clustering = Clustering(mean=[0.0], scale=[1.0], centroids=centres, cluster_of_centroid=np.arange(clusters))
        usual = RoundParameters(
            classes=("no", "yes"),
            clustering=clustering.to_payload(),
            target_epsilon=None,
            flip_probability=0.1,
            tolerated_loss=0.25,
            minimum_size=3,
            deadlines=manifest.Deadlines(join=join, exchange=join + 10, closing=join + 20, report=join + 30),
            gossip_period=1.0,
            study=False,
            enrolment_key=ENROLMENT_KEYS.peer_id if enrolled else None,
            quorum=size,
            patience=24 * HOUR,
            mail=120,
        )
        self.terms = msgspec.structs.replace(usual, **terms)
        self.adversary = self.terms.adversary
        made = self.terms.manifest(round_key=ROUND_KEYS.sealing_public, opened=0.0)
        made = msgspec.structs.replace(made, nonce=manifest.nonce_for(made.patience, bytes(16)))
        self.envelope = manifest.sign(made, LEARNER)
        self.opened = manifest.open_manifest(self.envelope, keys=LEARNER, learner=LEARNER.peer_id)
        rings = (Keys(hashlib.sha256(b"%d" % number).digest()) for number in range(size))
        self.keys = sorted(rings, key=lambda keys: keys.peer_id)
        self.ids = {None: LEARNER.peer_id} | {number: keys.peer_id for number, keys in enumerate(self.keys)}
        self.numbers = {peer_id: number for number, peer_id in self.ids.items()}
        self.labels = random.Random(secret).choices((0, 1), k=size)
        self.stores = {party: MemoryStore() for party in self.ids}
        self.peers, self.messages, self.events, self.visits = {}, [], defaultdict(list), Counter()
        self.change = lambda _sender, _to, message: message
        self.crash, self.on_crash = lambda _party, _effect: None, lambda _party: None
        self._visitors = set()
        self.rng = random.Random(seed)
        self.network = VirtualNetwork(rng=random.Random(seed), watcher=self, traced=False)
        self.network.taps.append(self._carry)
        self.start(None)

    def address(self, peer):
        return Address(self.ids[peer], *(NOWHERE if peer < self.without_port else (f"peer-{peer}", 1)))

    def setup(self, peer, **changes):
        address = self.address(peer)
        fields = {
            "keys": self.keys[peer],
            "coins": Choices(self.seed, self.secret, peer),
            "example": Example(features=(float(peer % self.clusters),), label=self.labels[peer]),
            "label_space": LabelSpace(classes=self.terms.classes),
            "host": address.host,
            "port": address.port,
            "learner": LEARNER_ADDRESS,
            "contacts": (self.address(peer - 1),) if peer > self.without_port else (),
            "store": self.stores[peer],
            "sequence": int(1000 * self.network.now),
            "policy": Policy(enrolment_key=self.terms.enrolment_key),
            "enrolment": admission.enrol(self.ids[peer], ENROLMENT_KEYS) if self.enrolled else b"",
        }
        return PeerSetup(**fields | changes)

    def start(self, party, once=False):
        """Starts a new process of a party from its stored state. A visit ends when the peer says so."""
        if party is None:
            self.learner = Collector.restore(
                self.stores[None].facts(),
                envelope=self.envelope,
                opened=self.opened,
                keys=LEARNER,
                round_keys=ROUND_KEYS,
                rng=random.Random(0),
                adversary=self.adversary,
                fan_out=1,
                ends_joining=self.terms.ends_joining,
            )
            self.network.begin(self.learner, LEARNER_ADDRESS, store=self.stores[None])
            return
        if self.events_of(party, Ended):
            return
        setup = self.setup(party, once=once)
        reply = self.network.reached(LEARNER.peer_id, setup.manifest_request(), self.ids[party])
        if not isinstance(reply, ManifestReply):
            if not once:
                self.network.at(self.network.now + 1, self.start, party)
            return
        self.messages += [
            (self.network.now, party, None, setup.manifest_request()),
            (self.network.now, None, party, reply),
        ]
        self.visits[party] += 1
        self.peers[party] = peer = setup.peer(self.opened, fan_out=reply.fan_out)
        self.network.begin(peer, self.address(party), store=self.stores[party], skew=reply.elapsed - self.network.now)

    def visit(self, *peers):
        """Lets these peers visit one after the other, ten seconds apart."""
        for peer in peers:
            self.start(peer, once=True)
            self.wait(10.0)
            assert not self.network.alive(self.ids[peer]), "the visit has not ended"
        return self

    def wait(self, seconds):
        end = self.network.now + seconds
        self.network.run(end)
        self.network.now = end
        return self

    def play(self, seconds=HOUR, *, peers=None):
        """Starts peers within a second, by default all, and lets them stay online."""
        for peer in range(self.size) if peers is None else peers:
            self.network.at(self.network.now + self.rng.random(), self.start, peer)
        return self.wait(seconds)

    def events_of(self, party, kind):
        return [event for event in self.events[party] if isinstance(event, kind)]

    def sent_by(self, party, kind):
        return [message for _, sender, _, message in self.messages if sender == party and isinstance(message, kind)]

    def selected(self, peer):
        [asked] = self.events_of(peer, AskedFor)
        return self.numbers[asked.mate_id]

    def flipped(self, peer):
        [release] = self.events_of(peer, Flipped)
        return release.flipped_label

    @property
    def reports(self):
        """The accepted label of each peer. Each must be an entry of the ideal experiment, for one pool a cluster."""
        found, pools = {}, {}
        for peer_id, report in self.learner.reports.items():
            peer, members = self.numbers[peer_id], self.learner.rosters[report.cluster].members
            [took] = self.events_of(peer, TookPool)
            inside, reach = (pool.decode_bitmap(bits, len(members)) for bits in (took.pool, took.reach))
            assert pools.setdefault(report.cluster, inside) == inside
            assert not inside & ~reach
            assert inside >> members.index(self.ids[self.selected(peer)]) & 1
            assert report.label == self.flipped(self.selected(peer))
            found[peer] = report.label
        return found

    # -- called by the network -------------------------------------------------------------------------------------

    def _carry(self, sender_id, to_id, message):
        sender, to = self.numbers[sender_id], self.numbers[to_id]
        assert None in (sender, to) or min(sender, to) >= self.without_port, "a peer without a port met a member"
        if (message := self.change(sender, to, message)) is None:
            return None
        self.messages.append((self.network.now, sender, to, message))
        return wire.decode(wire.encode(message))

    def sent(self, _party, to, _message, _now):
        assert self.numbers[to] is None or self.numbers[to] >= self.without_port, "a request to a peer without a port"

    def replied(self, *_):
        pass

    def dies(self, party, effect):
        number = self.numbers[party]
        if number is not None and isinstance(getattr(effect, "fact", None), Away | Ended):
            self._visitors.add(number)
            self.network.at(self.network.now + 0.5, self._exit, number, self.peers[number])
        return self.crash(number, effect)

    def _exit(self, number, peer):
        if self.peers[number] is peer and number < self.without_port:
            self.network.kill(self.ids[number])

    def died(self, party):
        if (number := self.numbers[party]) in self._visitors:
            self._visitors.remove(number)
        else:
            self.on_crash(number)

    def happened(self, party, event):
        self.events[self.numbers[party]].append(event)


class SparseRound(MailRound):
    """Peer i is in the cluster ``homes[i]``, a digit. The ``old`` peers have the address that version 0.6.0 gives."""

    def __init__(self, homes, *, old=(), **terms):
        self.homes = homes
        self.old = old
        super().__init__(len(homes), **{"clusters": 5, "quorum": 100, "minimum_size": 4} | terms)

    def address(self, peer):
        if peer in self.old or peer >= self.without_port:
            return super().address(peer)
        return Address(self.ids[peer], *MERGEABLE)

    def setup(self, peer, **changes):
        example = Example(features=(float(self.homes[peer]),), label=self.labels[peer])
        return super().setup(peer, example=example, **changes)

    def restart_learner(self):
        self.network.kill(self.ids[None])
        self.start(None)
        return self

    @property
    def roster_homes(self):
        """The clusters of the members of each roster that is large enough, such as ``["0011", "2233"]``."""
        rosters = (roster.members for roster in self.learner.rosters.values())
        usable = (members for members in rosters if len(members) >= self.terms.minimum_size)
        return sorted("".join(sorted(self.homes[self.numbers[member]] for member in members)) for members in usable)
