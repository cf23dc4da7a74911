"""Malicious hubs cannot stop a round. Attackers can become hubs, because they can choose an id near the rendezvous
point."""

import pytest
from support.rounds.faulty_peers import Scene
from support.rounds.round_setup import REPORTED
from support.rounds.rules import RULE_OF_0_2_0

from p2p_labeldp.legacy import closing_gossip, ready_records
from p2p_labeldp.protocol.gossip.rendezvous import hubs, meeting_point
from p2p_labeldp.protocol.messages import Digest, Offer, Topic

SIZES = (20, 20, 20)
HONEST_PEERS = sum(SIZES) - len(SIZES)


def hub_ids(scene):
    opened = scene.collector.opened
    clusters = opened.clustering.assign(scene.local_round.features)
    ids = set()
    for cluster in range(len(SIZES)):
        members = [peer_id for ordinal, peer_id in enumerate(scene.ids) if clusters[ordinal] == cluster]
        [hub] = hubs(members, meeting_point(opened.round_id, cluster))
        ids.add(hub)
    return ids


def count_honest_reports(local_round, *, max_records):
    """Runs a round whose hubs offer their members at most so many records, and counts the reports of the others.

    A hub always offers its own ready record. Any member could withhold that, hub or not, and the peers that have
    selected it would then be right to abstain.
    """
    scene = Scene(local_round)
    malicious_ids = hub_ids(scene)

    def is_signed_by(party, record):
        return scene.keys[0].verify(ready_records.KIND, record).peer_id == party.peer_id

    def withhold_records(party, request, sender, reply):
        is_offer = isinstance(request, Digest) and isinstance(reply, Offer)
        if is_offer and party.peer_id in malicious_ids and sender != scene.learner:
            own_ready_records = tuple(
                record for record in reply.records if request.topic is Topic.CLOSING and is_signed_by(party, record)
            )
            return Offer(reply.records[:max_records] or own_ready_records, b"", (), cluster=reply.cluster)
        return reply

    scene.tamper = withhold_records
    endings = scene.play().ends()
    honest = [ordinal for ordinal, peer_id in enumerate(scene.ids) if peer_id not in malicious_ids]
    return sum(endings[ordinal] == REPORTED for ordinal in honest)


@pytest.mark.slow
@pytest.mark.parametrize("max_records", [0, 1])
@pytest.mark.parametrize(
    ("seed", "adversary"), [(1, "malicious"), (1, "curious"), (1, RULE_OF_0_2_0), (2, "curious"), (2, RULE_OF_0_2_0)]
)
def test_a_hub_that_sends_few_records_does_not_prevent_reports(round_of, max_records, seed, adversary):
    local_round = round_of(seed=seed, sizes=SIZES, adversary=adversary)
    assert count_honest_reports(local_round, max_records=max_records) == HONEST_PEERS


@pytest.mark.medium
def test_without_a_limit_on_visits_such_a_hub_prevents_reports(round_of, monkeypatch):
    """Control, under the rule of 0.2.0: there, members also get the ready records from their hub."""
    monkeypatch.setattr(closing_gossip, "HUB_VISITS", dict.fromkeys(Topic, 100))
    local_round = round_of(seed=1, sizes=SIZES, adversary=RULE_OF_0_2_0)
    assert count_honest_reports(local_round, max_records=1) < HONEST_PEERS
