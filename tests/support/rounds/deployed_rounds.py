"""Rounds of deployed peers with real keys and state files, on the in-memory network."""

import random
from contextlib import ExitStack, closing

import msgspec

from p2p_labeldp import config, experiment
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.data.labels import Example, LabelSpace
from p2p_labeldp.data.user_tables import TableReading
from p2p_labeldp.data.user_tables.column_readings import NumberColumn
from p2p_labeldp.engines.virtual import VirtualNetwork
from p2p_labeldp.events import Accepted, Ended, Listed
from p2p_labeldp.experiment.deployed_result import learn_from_sites
from p2p_labeldp.network.peer_setup import PeerSetup
from p2p_labeldp.network.store import Store
from p2p_labeldp.protocol import manifest as manifests
from p2p_labeldp.protocol.manifest import Deadlines, Masking
from p2p_labeldp.protocol.parties import collector_for
from p2p_labeldp.protocol.round_outcome import collected, evidence_of
from p2p_labeldp.protocol.round_parameters import RoundParameters
from p2p_labeldp.randomness import Secret
from p2p_labeldp.results.run_directory import claimed
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.sockets.http.client import TrafficCount

CLASSES = ("no", "yes")
LEARNER, ROUND_KEYS = Keys(b"l" * 32), Keys(b"r" * 32)
SECRETS = [Secret(bytes([number]) * 32) for number in range(3)]
KEYS = [Keys(secret.identity()) for secret in SECRETS]
ADDRESSES = tuple(Address(keys.peer_id, f"peer-{number}", 1) for number, keys in enumerate(KEYS))
SUM = {"masking": Masking(colluding_share=0.05, one_group=True)}
TERMS = RoundParameters(
    classes=CLASSES,
    clustering=Clustering(mean=[0.0], scale=[1.0], centroids=[[0.0]], cluster_of_centroid=[0]).to_payload(),
    target_epsilon=1.0,
    flip_probability=None,
    tolerated_loss=0.05,
    minimum_size=3,
    deadlines=Deadlines(join=15.0, exchange=23.0, closing=31.0, report=35.0),
    gossip_period=1.0,
    study=False,
    adversary=None,
)


class DeployedRound:
    """A new round of three peers with the labels 0, 1 and 0, or the round of ``envelope`` with the learner's log.

    It follows the rule of 0.2.0, like the stored rounds of earlier releases, unless ``adversary`` is given.
    """

    def __init__(self, *, envelope=None, log=(), **parameters):
        terms = msgspec.structs.replace(TERMS, **parameters)
        manifest = terms.manifest(round_key=ROUND_KEYS.sealing_public, opened=0)
        self.envelope = envelope = envelope or manifests.sign(manifest, LEARNER)
        self.opened = manifests.open_manifest(envelope, keys=LEARNER, learner=LEARNER.peer_id)
        self.network = VirtualNetwork(rng=random.Random(0))
        self.learner = collector_for(self.opened).restore(
            log,
            envelope=envelope,
            opened=self.opened,
            keys=LEARNER,
            round_keys=ROUND_KEYS,
            rng=random.Random(0),
            adversary=terms.adversary,
        )
        self.address = Address(LEARNER.peer_id, "learner", 1)

    def peer(self, number, **more):
        return self.setup(number, **more).peer(self.opened)

    def setup(self, number, **more):
        return PeerSetup(
            keys=KEYS[number],
            coins=SECRETS[number],
            example=Example(features=(float(number),), label=number % 2),
            label_space=LabelSpace(classes=CLASSES),
            host=ADDRESSES[number].host,
            port=1,
            learner=self.address,
            contacts=ADDRESSES,
            **more,
        )

    def play(self, *states, policy=None, since=0.0, stored=lambda store, event: None, **allowed):
        """Runs the round from the time ``since``. The first peers have state files. Returns how peer 0 ends.

        ``policy`` has the limits of peer 0, and ``stored`` is called after each event that peer 0 stores.
        """
        with ExitStack() as stack:
            stores = {
                number: stack.enter_context(closing(Store(path, peer_id=KEYS[number].peer_id.hex(), **allowed)))
                for number, path in enumerate(states)
            }

            def first_store(event):
                stores[0](event)
                stored(stores[0], event)

            def start():
                self.network.add(self.learner, self.address)
                for number, address in enumerate(ADDRESSES):
                    setup = self.setup(number, store=stores.get(number), policy=None if number else policy)
                    self.network.request(LEARNER.peer_id, setup.manifest_request(), address.peer_id)
                    peer = setup.peer(self.opened)
                    self.network.add(peer, address, store=first_store if stores and not number else stores.get(number))

            self.network.at(since, start)
            self.network.run(until=45.0)
        [ended] = self.first_peer_events(Ended)
        return ended.reason or ended.outcome

    def first_peer_events(self, kind):
        """Returns the events of peer 0 that have this type."""
        return [one for one in self.network.facts if isinstance(one, kind) and one.peer == KEYS[0].peer_id.hex()]

    def save(self, path):
        """Saves a round of resampling at epsilon 1, as its learner would."""
        settings = config.from_mapping({"data": {"csv": "t", "label": "y"}, "mechanism": {"target_epsilon": 1.0}})
        reading = TableReading(label="y", classes=CLASSES, columns=(NumberColumn(name="x", median=0.0),))
        found = msgspec.structs.replace(collected(self.learner), evidence=evidence_of(self.learner))
        seen = [one for one in self.network.facts if one.peer == "learner" or isinstance(one, Listed | Accepted)]
        run = learn_from_sites(settings, reading, found, seen, keys=LEARNER, sent=TrafficCount(), relay=False, notes=[])
        with claimed(path) as directory:
            experiment.save_run(run, directory)
        return path
