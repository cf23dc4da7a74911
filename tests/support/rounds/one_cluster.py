"""One cluster of deployed peers on the in-memory network, with real keys and selections that a test chooses."""

import random
from collections import defaultdict
from functools import partial

import msgspec

from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.data.labels import Example, LabelSpace
from p2p_labeldp.events import Ended
from p2p_labeldp.fault_search.memory_store import MemoryStore
from p2p_labeldp.mechanisms.resampling import mate_index
from p2p_labeldp.network.peer_setup import PeerSetup
from p2p_labeldp.protocol import manifest as manifests
from p2p_labeldp.protocol import stored_events, wire
from p2p_labeldp.protocol.learner.collector import Collector
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.protocol.messages import GetManifest, Report
from p2p_labeldp.protocol.peer import public_events
from p2p_labeldp.protocol.round_parameters import RoundParameters
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.effects import Persist, Send
from p2p_labeldp.runtime.virtual.network import VirtualNetwork

SIZE, MIN_POOL_SIZE = 8, 6
LEARNER, ROUND_KEYS = Keys(b"l" * 32), Keys(b"r" * 32)
KEYS = sorted((Keys(bytes([i]) * 32) for i in range(SIZE)), key=lambda keys: keys.peer_id)  # in the roster's order
IDS = [keys.peer_id for keys in KEYS]
ADDRESSES = tuple(Address(peer_id, f"peer-{i}", 1) for i, peer_id in enumerate(IDS))
LEARNER_ADDRESS = Address(LEARNER.peer_id, "learner", 1)
DEADLINES = Deadlines(join=8.0, exchange=20.0, closing=32.0, report=44.0)
NEXT, SELF = [(i + 1) % SIZE for i in range(SIZE)], list(range(SIZE))
PARAMETERS = RoundParameters(
    classes=("no", "yes"),
    clustering=Clustering(mean=[0.0], scale=[1.0], centroids=[[0.0]], cluster_of_centroid=[0]).to_payload(),
    target_epsilon=None,
    flip_probability=0.25,
    tolerated_loss=0.25,
    minimum_size=3,
    deadlines=DEADLINES,
    gossip_period=1.0,
    study=False,
)


class FixedChoices:
    """Random choices that are fixed, but not those of a seeded run. No label is flipped."""

    def __init__(self, number, selected):
        self._number = number
        self._word = next(word for word in range(2**60, 2**64, 2**60 + 1) if mate_index(word, SIZE) == selected)

    def flip_word(self, **_):
        return 2**64 - 1

    def mate_word(self, **_):
        return self._word

    def gossip(self):
        return random.Random(self._number)

    def report_delay(self):
        return 0.5


def public_form(event):
    """Returns what a real peer's program gets of one of its events, or None."""
    public = stored_events.exported(event)
    return public and public_events.redact_selection(public)


class Cluster:
    """Runs a round, and records all that a learner or the operator of a peer can see of it.

    Args:
        selections: The place that each peer selects.
        old: Peers that request the manifest as version 0.2.0 does.
        policies: Limits by peer.
        crash: Called with a party's number (None for the learner) and an effect. It returns ``before`` or ``after`` if
            the party crashes there. The party restarts after ``away`` seconds, or never.
        patience: Seconds by which the round can outlast its deadlines. With a quorum, joining then lasts long too.
        terms: The parameters of the round.
    """

    def __init__(
        self,
        adversary="malicious",
        *,
        selections=NEXT,
        labels=(0,) * SIZE,
        faults=(),
        old=(),
        policies=None,
        crash=lambda _party, _effect: None,
        away=None,
        quorum=0,
        seed=0,
        patience=0,
        terms=PARAMETERS,
    ):
        self.terms = terms
        self.adversary, self.selections, self.labels, self.old = adversary, selections, labels, old
        self.policies, self.crash, self.away = policies or {}, crash, away
        parameters = msgspec.structs.replace(terms, quorum=quorum).with_patience(patience, keep_join=False)
        manifest = parameters.manifest(round_key=ROUND_KEYS.sealing_public, opened=0.0)
        manifest = msgspec.structs.replace(manifest, nonce=manifests.nonce_for(patience, bytes(16)))
        self.envelope = manifests.sign(manifest, LEARNER)
        self.opened = manifests.open_manifest(self.envelope, keys=LEARNER, learner=LEARNER.peer_id)
        self.stores = {party: MemoryStore(f"{party or 0:02}" * 16) for party in (None, *range(SIZE))}
        self.peers, self.messages, self.view = {}, [], []
        self.events = defaultdict(list)
        self._numbers = {LEARNER.peer_id: None} | {peer_id: i for i, peer_id in enumerate(IDS)}
        self._cleared = False
        places = dict(enumerate(IDS)) | {-1: LEARNER.peer_id}
        self.network = VirtualNetwork(rng=random.Random(seed), faults=faults, places=places, watcher=self)
        self.start(None)
        for number in range(SIZE):
            self.network.at(0.1 * number, self.start, number)

    def start(self, party):
        if party is None:
            self.learner = Collector.restore(
                self.stores[None].facts(),
                envelope=self.envelope,
                opened=self.opened,
                keys=LEARNER,
                round_keys=ROUND_KEYS,
                rng=random.Random(0),
                adversary=self.adversary,
            )
            self.network.begin(self.learner, LEARNER_ADDRESS, store=self.stores[None])
            return
        setup = self.setup(party)
        request = GetManifest(setup.host, setup.port) if party in self.old else setup.manifest_request()
        if self.network.reached(LEARNER.peer_id, request, IDS[party]) is None:
            self.network.at(self.network.now + 0.5, self.start, party)
            return
        self.peers[party] = setup.peer(self.opened)
        self.network.begin(self.peers[party], ADDRESSES[party], store=self.stores[party])

    def setup(self, party):
        return PeerSetup(
            keys=KEYS[party],
            coins=FixedChoices(party, self.selections[party]),
            example=Example(features=(float(party),), label=self.labels[party]),
            label_space=LabelSpace(classes=self.terms.classes),
            host=ADDRESSES[party].host,
            port=1,
            learner=LEARNER_ADDRESS,
            contacts=ADDRESSES,
            policy=self.policies.get(party),
            store=self.stores[party],
        )

    def play(self, until=DEADLINES.report + 10):
        self.network.run(until)
        return self

    def change_replies(self, party, change):
        """Lets ``change`` replace the replies of a party. It gets request, sender's number and reply."""
        peer_id = LEARNER.peer_id if party is None else IDS[party]
        self.network.tampers[peer_id] = lambda message, sender, reply: change(message, self._numbers[sender], reply)
        return self

    @property
    def reports(self):
        """The accepted label of each peer."""
        return {self._numbers[peer_id]: report.label for peer_id, report in self.learner.reports.items()}

    def events_of(self, party, kind):
        return [event for event in self.events[party] if isinstance(event, kind)]

    def sent_by(self, party, kind):
        return [message for sender, _, message in self.messages if sender == party and isinstance(message, kind)]

    def reason(self, party):
        return self.events_of(party, Ended)[-1].reason

    # -- called by the network -------------------------------------------------------------------------------------

    def _see(self, *what):
        if not self._cleared:
            self.view.append((self.network.now, *what))

    def dies(self, party, effect):
        number = self._numbers[party]
        if isinstance(effect, Send):
            self._cleared |= isinstance(effect.message, Report)
            self._see(number, "counts", effect.counted)
        else:
            self._cleared |= isinstance(effect.fact, stored_events.ReportedAs)
            length = len(stored_events.encode(effect.fact))
            self._see(number, type(effect.fact), isinstance(effect, Persist), length, public_form(effect.fact))
        return self.crash(number, effect)

    def died(self, party):
        if self.away is not None:
            self.network.at(self.network.now + self.away, partial(self.start, self._numbers[party]))

    def happened(self, party, event):
        self.events[self._numbers[party]].append(event)

    def sent(self, party, to, message, _now):
        self.messages.append((self._numbers[party], self._numbers[to], message))
        self._see(self._numbers[party], self._numbers[to], type(message), len(wire.encode(message)))

    def replied(self, party, to, _message, reply, now):
        self.sent(party, to, reply, now)


def crash_once(party, kind, when="after"):
    """Returns a ``crash`` for ``Cluster``: the party crashes at its first write of this type."""
    pending = [True]

    def crash(number, effect):
        hit = number == party and isinstance(effect, Persist) and isinstance(effect.fact, kind)
        return when if hit and pending and pending.pop() else None

    return crash


def crash_after_roster(*parties):
    """Returns a ``crash`` for ``Cluster``: the parties leave when they have stored their rosters."""

    def crash(number, effect):
        hit = number in parties and isinstance(effect, Persist) and isinstance(effect.fact, stored_events.CommittedTo)
        return "after" if hit else None

    return crash
