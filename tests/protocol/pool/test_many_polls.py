"""Ten thousand peers agree on their pools through one learner, whose server accepts 400 requests a second."""

import random
from collections import Counter

import msgspec
import numpy as np
import pytest
from support.rounds.one_cluster import PARAMETERS

from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.data.labels import Example
from p2p_labeldp.engines import virtual
from p2p_labeldp.network.learner import TOTAL_RATE
from p2p_labeldp.protocol import manifest as manifests
from p2p_labeldp.protocol import roster
from p2p_labeldp.protocol.gossip.directory import PeerRecord, sign_record
from p2p_labeldp.protocol.learner import pools
from p2p_labeldp.protocol.learner.collector import Collector
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.protocol.messages import STATE_BYTES
from p2p_labeldp.protocol.peer.peer import Peer
from p2p_labeldp.protocol.stored_events import CommittedTo, JoinedAs, Rostered, SignedRoster
from p2p_labeldp.randomness import Secret
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.sockets.http.rate_limit import Limiter
from p2p_labeldp.runtime.virtual.network import VirtualNetwork

pytestmark = pytest.mark.slow

SIZE = 4  # small, because the calls do not load the learner
LEARNER, ROUND = virtual.transparent_keys(b"learner"), virtual.transparent_keys(b"round")
AT = Address(LEARNER.peer_id, "learner", 1)


def play(peers, *, gone=0):
    """Runs a round from its rosters on, and returns the number of reports and of requests above the learner's rate.

    In each cluster, ``gone`` members never start. The phases after the exchange have four pauses of the learner.
    """
    clusters, pause = peers // SIZE, peers / 200
    centres = np.arange(clusters, dtype=float)[:, None]
    clustering = Clustering(mean=[0.0], scale=[1.0], centroids=centres, cluster_of_centroid=np.arange(clusters))
    ends = Deadlines(join=1.0, exchange=31.0, closing=31.0 + 2 * pause, report=31.0 + 4 * pause)
    parameters = msgspec.structs.replace(
        PARAMETERS, clustering=clustering.to_payload(), deadlines=ends, flip_probability=0.4
    )
    manifest = parameters.manifest(round_key=ROUND.sealing_public, opened=0.0)
    envelope = manifests.sign(msgspec.structs.replace(manifest, nonce=bytes(16)), LEARNER)  # fixes all random choices
    opened = manifests.open_manifest(envelope, keys=LEARNER, learner=LEARNER.peer_id)
    network, rng, signed = VirtualNetwork(rng=random.Random(0)), random.Random(1), []
    for cluster in range(clusters):
        rings = sorted(
            (virtual.transparent_keys(b"%d %d" % (cluster, i)) for i in range(SIZE)), key=lambda k: k.peer_id
        )
        members, states = [ring.peer_id for ring in rings], bytes(STATE_BYTES * SIZE)
        made, _ = roster.make(
            opened, cluster=cluster, members=members, keys=LEARNER, adversary="malicious", states=states
        )
        signed.append(SignedRoster(cluster, made, (0,) * SIZE, ()))
        records = tuple(
            sign_record(PeerRecord(opened.round_id, cluster, "peer", 1, ring.sealing_public, 0, ends.report, 0), ring)
            for ring in rings
        )
        for ring in rings[gone:]:
            network.at(1.0 + rng.random(), start, network, opened, ring, cluster, made, records)
    learner = Collector.restore(
        [Rostered(peer="learner", at=1.0, rosters=tuple(signed))],
        envelope=envelope,
        opened=opened,
        keys=LEARNER,
        round_keys=ROUND,
        rng=rng,
    )
    limiter, receive, requests = Limiter(TOTAL_RATE), learner.receive, Counter()

    def limited(message, sender, now):
        requests[refused := limiter.charge(b"all", now) > 0] += 1
        return None if refused else receive(message, sender, now)

    learner.receive = limited
    network.at(1.0, network.begin, learner, AT)
    network.run(ends.report + 5)
    return len(learner.reports), requests


def start(network, opened, keys, cluster, signed, records):
    where = {"host": "peer", "port": 1, "sequence": 0, "over_by": 1e9, "label_id": "", "cluster": cluster}
    log = [
        JoinedAs(peer="", round_id=opened.round_id, **where),
        CommittedTo(peer="", at=1.0, cluster=cluster, size=SIZE, roster=signed, records=records),
    ]
    address = Address(keys.peer_id, "peer", 1)
    peer = Peer.restore(
        log,
        opened=opened,
        example=Example(features=(float(cluster),), label=0, label_id=""),
        label_space=opened.label_space,
        keys=keys,
        randomness=Fixed(keys.peer_id),
        address=address,
        learner=AT,
        contacts=(),
    )
    network.begin(peer, address)


class Fixed(Secret):
    def gossip(self):
        return random.Random(self._secret)


def test_ten_thousand_polling_peers_finish():
    """If the reply to an older poll started the long pause, a refused newer poll would not be repeated in time."""
    with virtual._without_garbage_collection():
        reports, requests = play(10_000)
    assert reports == 10_000
    assert requests[True] > 0  # the limit was reached


def test_peers_that_wait_for_a_missing_member_poll_at_half_of_the_learners_rate(monkeypatch):
    monkeypatch.setattr(pools, "MAX_POLLS_PER_SECOND", 2)  # a hundredth of the peers, and of the rate
    _, paced = play(100, gone=1)
    monkeypatch.setattr(pools, "MAX_POLLS_PER_SECOND", 1e9)
    _, unpaced = play(100, gone=1)
    assert paced.total() < unpaced.total() / 4
