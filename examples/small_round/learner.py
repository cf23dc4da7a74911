"""The learner of one round, with the real protocol. Read peer.py first, and then begin with ``run_round``.

    python learner.py features.csv --classes no,yes --out model.pickle

This learner stores nothing, so a crash loses all reports, although their labels are spent. It is NOT FOR REAL LABELS.
It also uses internal modules, which can change in any version.

The learner knows public features, but no label. It tells the peers the settings, lists the members of each cluster,
helps them to agree on who is still there, and trains a model on their reports. The peers check all that it signs, so no
guarantee depends on this program. docs/reference/protocol.md says what a learner must do for a round to finish.

A learner mostly answers requests. So each step says how a kind of request is answered from then on, and waits until the
peers have got that far. A request whose step has not come yet is refused with "not_yet", and its sender repeats it.
Each step has the number of the peer's step that it serves. Steps 5 to 8 are missing, because they need no learner.
"""

import argparse
import asyncio
import pickle
import secrets
import sys
import time
from dataclasses import dataclass, field
from pathlib import Path

import numpy as np
import numpy.typing as npt
from signed_http import RETRY_SECONDS, TIMEOUT_SECONDS, Party, Refused, require
from sklearn.linear_model import LogisticRegression
from sklearn.pipeline import Pipeline, make_pipeline
from sklearn.preprocessing import StandardScaler

from p2p_labeldp.crypto import Keys
from p2p_labeldp.data import kmeans_clusters
from p2p_labeldp.errors import LabelDPError
from p2p_labeldp.protocol import manifest, messages, pool, report, roster_members
from p2p_labeldp.protocol.gossip.directory import PeerEntry, address_of, contact_of, open_record
from p2p_labeldp.protocol.learner.agreement.pool_choice import best_pool
from p2p_labeldp.protocol.manifest import OpenedManifest
from p2p_labeldp.protocol.roster import OpenedRoster, reopen
from p2p_labeldp.protocol.roster import make as sign_roster
from p2p_labeldp.runtime.address import Address

Table = npt.NDArray[np.float64]

EPSILON = 1.0
CLUSTERS = 2
MINIMUM_SIZE = 3  # of a cluster; the package's peers refuse a round that allows fewer members
TOLERATED_LOSS = 0.25  # the share of a roster that may be missing from its pool
# Each step ends as soon as all peers are there, so these times matter only if one is missing.
JOIN_SECONDS = 600.0
STEP_SECONDS = 120.0

NOT_YET = messages.Refusal("not_yet", retry=True)


@dataclass
class Cluster:
    """What the learner knows of a cluster, in the order in which it finds out."""

    roster: OpenedRoster
    reaches: dict[int, int] = field(default_factory=dict)  # by place in the roster: whom that member has reached
    pool_bitmap: bytes = b""
    pool_members: set[bytes] = field(default_factory=set)
    votes: dict[bytes, bytes] = field(default_factory=dict)

    @property
    def size(self) -> int:
        return len(self.roster.members)

    @property
    def certificate(self) -> tuple[bytes, ...]:
        """The votes for the pool once they are a majority, and nothing before."""
        return tuple(self.votes.values()) if len(self.votes) >= pool.majority(self.size) else ()


async def run_round(me: Party, public_features: Table, classes: tuple[str, ...]) -> Pipeline:
    """Runs one round with a peer for each row of ``public_features``, and returns the model."""
    round_keys = Keys(secrets.token_bytes(32))  # labels are sealed for this key, which is forgotten after the round
    opened, state_ids = publish_manifest(me, public_features, classes, round_keys)  # step 1
    records = await collect_records(me, opened, state_ids)  # steps 2 and 3
    clusters = sign_rosters(me, opened, records, state_ids)  # step 4
    await choose_pools(me, clusters)  # step 9
    await collect_votes(me, clusters)  # step 10
    examples = await collect_reports(me, opened, clusters, round_keys)  # step 11
    return train(examples)


def publish_manifest(
    me: Party, public_features: Table, classes: tuple[str, ...], round_keys: Keys
) -> tuple[OpenedManifest, dict[bytes, bytes]]:
    """Step 1. The *manifest* fixes the settings. Its hash is the round's id, so peers with other settings cannot mix.

    Also returns the state id of each peer, which is filled in as the peers ask for the manifest. The learner only
    copies these ids into the rosters; the peer's step 5 says what they are for.
    """
    join, exchange, closing, end = (JOIN_SECONDS + step * STEP_SECONDS for step in range(4))
    settings = manifest.Manifest(
        classes=classes,
        clustering=kmeans_clusters.fit(public_features, count=CLUSTERS, minimum_size=MINIMUM_SIZE, seed=0).to_payload(),
        target_epsilon=EPSILON,
        flip_probability=None,  # each roster gets the smallest one that meets the target
        tolerated_loss=TOLERATED_LOSS,
        minimum_size=MINIMUM_SIZE,
        deadlines=manifest.Deadlines(join=join, exchange=exchange, closing=closing, report=end),
        gossip_period=0.5,
        round_key=round_keys.sealing_public,
        study=False,  # this is not a simulation
        opened=time.time(),
        nonce=secrets.token_bytes(16),
        quorum=len(public_features),  # the number of expected peers; with it, they send their records unasked
    )
    signed_manifest = manifest.sign(settings, me.keys)
    state_ids: dict[bytes, bytes] = {}
    me.set_clock(0.0)
    me.deadline = settings.limit
    me.default_reply = NOT_YET

    @me.answers(messages.GetManifest)
    def hand_out(request: messages.GetManifest, peer: bytes) -> messages.ManifestReply:
        require(len(request.state) == messages.STATE_BYTES, "malformed")  # the roster needs it
        state_ids[peer] = request.state
        return messages.ManifestReply(signed_manifest, elapsed=me.now(), fan_out=1)  # one gossip partner at a time

    # The package's peers ask how to read their values. Ours are plain numbers without names.
    me.answers(messages.GetReading)(lambda _request, _peer: messages.Reading(b""))
    me.answers(messages.GetColumns)(lambda _request, _peer: messages.Columns(()))
    print(f"The learner is {me.address}", flush=True)
    return manifest.open_manifest(signed_manifest, keys=me.keys, learner=me.id), state_ids


async def collect_records(me: Party, opened: OpenedManifest, state_ids: dict[bytes, bytes]) -> list[PeerEntry]:
    """Steps 2 and 3. The learner waits until all peers have sent a signed *record* of cluster, address and key."""
    round_id, deadlines = opened.round_id, opened.manifest.deadlines
    records: dict[bytes, PeerEntry] = {}
    is_joining = True

    @me.answers(messages.CallBack)
    def call_back(request: messages.CallBack, peer: bytes) -> messages.Done:  # shows a peer that its address works
        empty_push = messages.Push(round_id, messages.TOPIC, ())
        me.in_background(me.send(Address(peer, request.host, request.port), empty_push))
        return messages.Done()

    @me.answers(messages.Push)
    def take_record(push: messages.Push, peer: bytes) -> messages.Done:
        require(is_joining or peer in records, "too_late")
        for signed in push.records:
            record = open_record(signed, keys=me.keys, round_id=round_id, expires_by=deadlines.report, now=me.now())
            require(record.signer == peer and peer in state_ids, "bad_record")
            require(record.content.cluster < opened.clustering.count, "bad_record")
            records.setdefault(peer, record)
        return messages.Done()

    @me.answers(messages.Digest)
    def introduce(_digest: messages.Digest, peer: bytes) -> messages.Message:
        if peer not in records:
            return NOT_YET
        cluster = records[peer].content.cluster
        others = [record for record in records.values() if record.content.cluster == cluster and record.signer != peer]
        contacts = tuple(map(contact_of, others[:2]))  # all meet the first members, so gossip connects the cluster
        return messages.Offer(records=(), wanted=b"", contacts=contacts) if contacts else NOT_YET

    await me.wait_until(lambda: len(records) >= opened.manifest.quorum, deadlines.join)
    is_joining = False
    return list(records.values())


def sign_rosters(
    me: Party, opened: OpenedManifest, records: list[PeerEntry], state_ids: dict[bytes, bytes]
) -> list[Cluster]:
    """Step 4. A *roster* lists the members of a cluster, and the flip probability that their number requires."""
    clusters = []
    replies: dict[bytes, messages.RosterReply] = {}
    for number in range(opened.clustering.count):
        joined = roster_members.in_order(record for record in records if record.content.cluster == number)
        if len(joined) < MINIMUM_SIZE:
            continue
        members = [record.signer for record in joined]
        states = b"".join(state_ids[member] for member in members)
        signed, _ = sign_roster(
            opened, cluster=number, members=members, states=states, adversary="malicious", keys=me.keys
        )
        clusters.append(Cluster(reopen(signed, keys=me.keys)))
        reply = messages.RosterReply(signed, records=tuple(record.envelope for record in joined))
        for record in joined:
            replies[record.signer] = reply
            # The package's peers would not ask for their roster before the join deadline, so it is also sent to all.
            me.in_background(me.ask(address_of(record), reply, messages.Done))

    @me.answers(messages.GetRoster)
    def hand_out(_request: messages.GetRoster, peer: bytes) -> messages.Message:
        return replies.get(peer, messages.Refusal("no_roster"))

    return clusters


def cluster_of(peer: bytes, named_digest: bytes, clusters: list[Cluster]) -> Cluster:
    """Returns the cluster of a request's sender. Refuses the request unless it names that cluster's roster."""
    for cluster in clusters:
        if peer in cluster.roster.member_set:
            require(named_digest == cluster.roster.digest, "roster_mismatch")
            return cluster
    raise Refused("not_in_roster")


async def choose_pools(me: Party, clusters: list[Cluster]) -> None:
    """Step 9. The members call each other, and say who has answered. From that, the learner chooses each *pool*.

    A peer stops calling when it gets a pool, so the replies have none until all members have reached each other. If
    some stay missing, the learner takes the pool that gives the most reports.
    """

    @me.answers(messages.GetPool)
    def take_reach(poll: messages.GetPool, peer: bytes) -> messages.PoolReply:
        cluster = cluster_of(peer, poll.roster, clusters)
        cluster.reaches[cluster.roster.places[peer]] = pool.decode_bitmap(poll.reach, cluster.size)
        return messages.PoolReply(pause=RETRY_SECONDS)

    def all_reach_all(cluster: Cluster) -> bool:
        return all(cluster.reaches.get(place) == pool.everyone(cluster.size) for place in range(cluster.size))

    await me.wait_until(lambda: all(map(all_reach_all, clusters)), me.now() + STEP_SECONDS)
    for cluster in clusters:
        choice = best_pool(cluster.reaches, size=cluster.size, minimum=cluster.roster.holding_minimum)
        if choice is not None:
            cluster.pool_bitmap = pool.bitmap(choice.members, cluster.size)
            places = cluster.roster.places
            cluster.pool_members = {member for member in places if (choice.members >> places[member]) & 1}


async def collect_votes(me: Party, clusters: list[Cluster]) -> None:
    """Step 10. The learner passes on the votes of a majority, which show each member that all have the same pool."""

    @me.answers(messages.GetPool)  # the peers go on polling, but now they get the pool, and send their vote
    def take_vote(poll: messages.GetPool, peer: bytes) -> messages.PoolReply:
        cluster = cluster_of(peer, poll.roster, clusters)
        require(cluster.pool_bitmap, "no_pool")
        if poll.endorsement and not cluster.certificate:  # one invalid vote would spoil the certificate for all
            pool.check_senders_endorsement(poll.endorsement, peer, poll.roster, cluster.pool_bitmap, keys=me.keys)
            cluster.votes[peer] = poll.endorsement
        return messages.PoolReply(pause=RETRY_SECONDS, pool=cluster.pool_bitmap, endorsements=cluster.certificate)

    with_pool = [cluster for cluster in clusters if cluster.pool_bitmap]
    await me.wait_until(lambda: all(cluster.certificate for cluster in with_pool), me.now() + STEP_SECONDS)


async def collect_reports(
    me: Party, opened: OpenedManifest, clusters: list[Cluster], round_keys: Keys
) -> list[report.AcceptedReport]:
    """Step 11. A *report* has its sender's features, and the flipped label of a member unknown to the learner."""
    reports: dict[bytes, messages.Report] = {}
    examples: dict[bytes, report.AcceptedReport] = {}

    @me.answers(messages.Report)
    def take_report(sent: messages.Report, peer: bytes) -> messages.Message:
        cluster = cluster_of(peer, sent.roster, clusters)
        if not cluster.certificate:
            return NOT_YET
        first = reports.setdefault(peer, sent)  # a peer has one try, even if its report is invalid
        require(sent == first, "second_report")  # the same report may come again, if its receipt was lost
        if not sent.sealed:  # the peer abstains
            return messages.Done()
        require(peer in cluster.pool_members, "not_in_pool")
        dimension = opened.clustering.dimension
        examples[peer] = report.open_report(sent, peer, keys=round_keys, dimension=dimension, num_classes=2)
        return messages.Receipt(report.sign_receipt(sent, peer, keys=me.keys))

    expected = {member for cluster in clusters for member in cluster.pool_members}
    await me.wait_until(lambda: expected <= reports.keys(), me.now() + STEP_SECONDS)
    return list(examples.values())


def train(examples: list[report.AcceptedReport]) -> Pipeline:
    """The round is over. Its reports are private, so any model will do. With few of them, a strong penalty helps."""
    labels = [example.label for example in examples]
    require(len(set(labels)) == 2, f"the {len(labels)} reports do not have both classes")
    model = make_pipeline(StandardScaler(), LogisticRegression(alpha=100, class_weight="balanced"))
    return model.fit([example.features for example in examples], labels)


async def main(features_file: Path, classes: tuple[str, ...], model_file: Path) -> None:
    require(len(classes) == 2, "--classes needs two names")
    async with Party() as me:
        model = await run_round(me, np.loadtxt(features_file, delimiter=",", ndmin=2), classes)
        await asyncio.to_thread(model_file.write_bytes, pickle.dumps(model))
        print(f"The learner has trained a model on {model[0].n_samples_seen_:.0f} reports.", flush=True)
        await asyncio.sleep(2 * TIMEOUT_SECONDS)  # a peer whose receipt was lost asks again


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description="Run one round on this computer. Not for real labels.")
    parser.add_argument("features", type=Path, help="a CSV file without a header, with the features of each peer")
    parser.add_argument("--classes", required=True, metavar="A,B")
    parser.add_argument("--out", required=True, type=Path, help="the file for the model")
    options = parser.parse_args()
    try:
        asyncio.run(main(options.features, tuple(options.classes.split(",")), options.out))
    except (LabelDPError, OSError) as error:
        sys.exit(f"The learner has no model: {error}")
