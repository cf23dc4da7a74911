"""A real round of eight peers with default times, on the in-memory network. A test starts and stops its parties.

Unlike in ``one_cluster``, a request must name its recipient's present address, and the peers find each other through
the learner.
"""

import random

import msgspec

from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.data.labels import Example, LabelSpace
from p2p_labeldp.events import Ended
from p2p_labeldp.fault_search.memory_store import MemoryStore
from p2p_labeldp.network.peer_setup import PeerSetup
from p2p_labeldp.protocol import manifest as manifests
from p2p_labeldp.protocol.learner.collector import Collector
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.virtual.faults import LEARNER
from p2p_labeldp.runtime.virtual.network import VirtualNetwork
from support.rounds import one_cluster
from support.rounds.one_cluster import NEXT, SIZE, FixedChoices

__all__ = ["HOUR", "LEARNER", "WaitingRound"]

HOUR, DAY = 3600, 86_400
ROUND_KEYS = Keys(b"r" * 32)


class WaitingRound:
    """Only the learner runs at first. Each method returns the round, so that a story can be told in one line."""

    def __init__(self, *, quorum=SIZE, adversary="malicious", contacts=()):
        ends = Deadlines(join=300.0, exchange=330.0, closing=350.0, report=370.0)
        terms = msgspec.structs.replace(one_cluster.PARAMETERS, deadlines=ends, quorum=quorum, adversary=adversary)
        self.terms, self._contacts = terms.with_patience(DAY, keep_join=False), contacts
        self.keys = dict(enumerate(one_cluster.KEYS)) | {LEARNER: one_cluster.LEARNER}
        manifest = self.terms.manifest(round_key=ROUND_KEYS.sealing_public, opened=0.0)
        manifest = msgspec.structs.replace(manifest, nonce=manifests.nonce_for(DAY, bytes(16)))
        self.envelope = manifests.sign(manifest, self.keys[LEARNER])
        self.opened = manifests.open_manifest(self.envelope, keys=self.keys[LEARNER], learner=self.id(LEARNER))
        self.addresses = {party: Address(self.id(party), f"host-{party}", 1) for party in self.keys}
        self.stores, self.machines = {party: MemoryStore() for party in self.keys}, {}
        self.network = VirtualNetwork(rng=random.Random(0))
        self.network.needs_addresses = True
        self.start(LEARNER)

    def id(self, party):
        return self.keys[party].peer_id

    def start(self, *parties):
        """Starts parties with what they have stored. The learner must be up when a peer starts."""
        for party in parties:
            if party == LEARNER:
                self._begin(party, self._learner())
            else:
                assert self.network.reached(self.id(LEARNER), self._setup(party).manifest_request(), self.id(party))
                self._begin(party, self._setup(party).peer(self.opened, fan_out=1))
        return self

    def _begin(self, party, machine):
        self.machines[party] = machine
        self.network.begin(machine, self.addresses[party], store=self.stores[party])

    def _learner(self):
        return Collector.restore(
            self.stores[LEARNER].facts(),
            envelope=self.envelope,
            opened=self.opened,
            keys=self.keys[LEARNER],
            round_keys=ROUND_KEYS,
            rng=random.Random(0),
            adversary=self.terms.adversary,
            fan_out=1,
        )

    def _setup(self, peer):
        return PeerSetup(
            keys=self.keys[peer],
            coins=FixedChoices(peer, NEXT[peer]),
            example=Example(features=(float(peer),), label=0),
            label_space=LabelSpace(classes=self.terms.classes),
            host=self.addresses[peer].host,
            port=self.addresses[peer].port,
            learner=self.addresses[LEARNER],
            contacts=tuple(self.addresses[contact] for contact in self._contacts),
            store=self.stores[peer],
        )

    def kill(self, *parties):
        for party in parties:
            self.network.kill(self.id(party))
        return self

    def leave(self, *parties):
        """Ends the round for parties, as Ctrl-C does. They exit when they have told the others."""
        for party in parties:
            self.network.close(self.id(party))
        return self.play(0.1).kill(*parties)

    def sleep(self, *parties, seconds):
        for party in parties:
            self.network.sleep(self.id(party), seconds)
        return self

    def move(self, *peers):
        """Gives peers another port for their next start."""
        for peer in peers:
            self.addresses[peer] = Address(self.id(peer), f"host-{peer}", self.addresses[peer].port + 1)
        return self

    def play(self, seconds):
        self.network.at(end := self.network.now + seconds, lambda: None)
        self.network.run(end)
        return self

    def stored(self, party, kind):
        return [event for event in self.stores[party].facts() if isinstance(event, kind)]

    @property
    def learner(self):
        return self.machines[LEARNER]

    @property
    def spent(self):
        return [peer for peer in range(SIZE) if self.stores[peer].ledger().rounds("label")]

    @property
    def reported(self):
        return [peer for peer in range(SIZE) if self.id(peer) in self.learner.reports]

    @property
    def outcomes(self):
        """The last reason or outcome of each peer that has one."""
        peers = {self.id(peer).hex(): peer for peer in range(SIZE)}
        return {peers[one.peer]: one.reason or one.outcome for one in self.network.facts if isinstance(one, Ended)}
