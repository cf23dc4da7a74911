"""Ten thousand peers agree on their pools through one learner, whose server accepts 400 requests a second."""

import random
from collections import Counter
from typing import NamedTuple

import pytest
from msgspec.structs import replace
from support.rounds.one_cluster import PARAMETERS
from support.rounds.round_setup import clusters_on_a_line, sign_manifest

from p2p_labeldp.data.labels import Example
from p2p_labeldp.engines import virtual
from p2p_labeldp.network.collector_host import TOTAL_RATE
from p2p_labeldp.protocol import roster
from p2p_labeldp.protocol.gossip.directory import PeerRecord, sign_record
from p2p_labeldp.protocol.learner.agreement import pools
from p2p_labeldp.protocol.learner.collector import Collector
from p2p_labeldp.protocol.learner.context import LearnerRoundContext
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.protocol.messages import STATE_BYTES
from p2p_labeldp.protocol.peer import restart
from p2p_labeldp.protocol.peer.peer import Peer
from p2p_labeldp.protocol.peer.settings import PeerSettings
from p2p_labeldp.protocol.stored_events import CommittedTo, JoinedAs, Rostered, SignedRoster
from p2p_labeldp.randomness import Secret
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.garbage_collection import no_collections
from p2p_labeldp.runtime.sockets.http.rate_limit import Limiter, Rate
from p2p_labeldp.runtime.virtual.network import VirtualNetwork

pytestmark = pytest.mark.slow

SIZE = 4  # small, because the calls do not load the learner
LEARNER = virtual.transparent_keys(b"learner")
LEARNER_ADDRESS = Address(LEARNER.peer_id, "learner", 1)
ROSTERS_AT = 1.0


class Load(NamedTuple):
    reports: int
    requests: int
    refused_requests: int  # those above the learner's rate limit


class RepeatableSecret(Secret):
    def gossip(self):
        return random.Random(self._secret)


def manifest_for(peers, scale):
    """Returns a manifest whose phases after the exchange leave time for four polls of each peer."""
    poll_interval = peers / (200 * scale)
    deadlines = Deadlines(
        join=ROSTERS_AT, exchange=31.0, closing=31.0 + 2 * poll_interval, report=31.0 + 4 * poll_interval
    )
    parameters = replace(
        PARAMETERS, clustering=clusters_on_a_line(peers // SIZE), deadlines=deadlines, flip_probability=0.4
    )
    return sign_manifest(parameters, keys=LEARNER, round_keys=virtual.transparent_keys(b"round"))


def member_keys(cluster):
    keys = [virtual.transparent_keys(b"%d %d" % (cluster, number)) for number in range(SIZE)]
    return sorted(keys, key=lambda member: member.peer_id)


def commitment_of(opened, cluster, members):
    """Returns the event that these members store when they accept their roster."""
    ids = [keys.peer_id for keys in members]
    states = bytes(STATE_BYTES * SIZE)
    envelope, _ = roster.make(opened, cluster=cluster, members=ids, keys=LEARNER, adversary="malicious", states=states)
    records = []
    for keys in members:
        record = PeerRecord(
            round_id=opened.round_id,
            cluster=cluster,
            host="peer",
            port=1,
            sealing_key=keys.sealing_public,
            sequence=0,
            expires=opened.manifest.deadlines.report,
            ordinal=0,
        )
        records.append(sign_record(record, keys))
    return CommittedTo(peer="", at=ROSTERS_AT, cluster=cluster, size=SIZE, roster=envelope, records=tuple(records))


def start_committed_peer(network, opened, keys, commitment):
    cluster = commitment.cluster
    joined = JoinedAs(
        peer="", round_id=opened.round_id, host="peer", port=1, sequence=0, over_by=1e9, label_id="", cluster=cluster
    )
    address = Address(keys.peer_id, "peer", 1)
    settings = PeerSettings(
        example=Example(features=(float(cluster),), label=0, label_id=""),
        label_space=opened.label_space,
        keys=keys,
        coins=RepeatableSecret(keys.peer_id),
        host=address.host,
        port=address.port,
        learner=LEARNER_ADDRESS,
        contacts=(),
    )
    network.begin(Peer(settings, opened, past=restart.read([joined, commitment])), address)


def measure_load(peers, *, missing=0, scale=1.0):
    """Runs a round from its rosters on. In each cluster, ``missing`` members never start.

    The learner's server accepts the fraction ``scale`` of its real rate.
    """
    manifest = manifest_for(peers, scale)
    network = VirtualNetwork(rng=random.Random(0))
    rng = random.Random(1)
    rosters = []
    for cluster in range(peers // SIZE):
        members = member_keys(cluster)
        commitment = commitment_of(manifest.opened, cluster, members)
        rosters.append(SignedRoster(cluster, commitment.roster, (0,) * SIZE, ()))
        for keys in members[missing:]:
            network.at(ROSTERS_AT + rng.random(), start_committed_peer, network, manifest.opened, keys, commitment)

    log = [Rostered(peer="learner", at=ROSTERS_AT, rosters=tuple(rosters))]
    context = LearnerRoundContext(
        envelope=manifest.envelope, opened=manifest.opened, keys=manifest.keys, adversary="malicious"
    )
    learner = Collector(context, round_keys=manifest.round_keys, rng=rng, log=log)
    limiter = Limiter(Rate(per_second=scale * TOTAL_RATE.per_second, burst=scale * TOTAL_RATE.burst))
    receive = learner.receive
    requests = Counter()

    def receive_within_rate_limit(request, sender, now):
        if limiter.charge(b"all", now) > 0:
            requests["refused"] += 1
            return None
        requests["served"] += 1
        return receive(request, sender, now)

    learner.receive = receive_within_rate_limit
    network.at(ROSTERS_AT, network.begin, learner, LEARNER_ADDRESS)
    network.run(manifest.opened.manifest.deadlines.report + 5)
    return Load(len(learner.reports), requests.total(), requests["refused"])


# The next test runs this round on a smaller scale, and ``peer/test_polls.py`` checks the reply to an older poll.
@pytest.mark.full_depth
def test_ten_thousand_polling_peers_finish():
    """If the reply to an older poll started the long pause, a refused newer poll would not be repeated in time."""
    with no_collections():
        load = measure_load(10_000)
    assert load.reports == 10_000
    assert load.refused_requests > 0  # the limit was reached


def test_four_hundred_polling_peers_finish_at_a_twenty_fifth_of_the_rate(monkeypatch):
    monkeypatch.setattr(pools, "MAX_POLLS_PER_SECOND", pools.MAX_POLLS_PER_SECOND / 25)
    load = measure_load(400, scale=1 / 25)
    assert load.reports == 400
    assert load.refused_requests > 0  # the limit was reached


def test_peers_that_wait_for_a_missing_member_poll_at_half_of_the_learners_rate(monkeypatch):
    monkeypatch.setattr(pools, "MAX_POLLS_PER_SECOND", 2)  # a hundredth of the peers, and of the rate
    paced = measure_load(100, missing=1)
    monkeypatch.setattr(pools, "MAX_POLLS_PER_SECOND", 1e9)
    unpaced = measure_load(100, missing=1)
    assert paced.requests < unpaced.requests / 4
