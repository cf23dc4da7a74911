"""Malicious hubs cannot stop a round. Attackers can become hubs, because they can choose an id near the rendezvous
point."""

import pytest
from support.rounds.faulty_peers import Scene
from support.rounds.rules import RULES

from p2p_labeldp.events import Outcome
from p2p_labeldp.legacy import closing_gossip
from p2p_labeldp.protocol.gossip.rendezvous import hubs, meeting_point
from p2p_labeldp.protocol.messages import Digest, Offer, Topic


def nothing(offer):
    return Offer((), b"", (), cluster=offer.cluster)


def one_record(offer):
    return Offer(offer.records[:1], b"", (), cluster=offer.cluster)


def reports_with_lying_hubs(run, says):
    """Returns the number of reports of peers that are not hubs."""

    def tamper(machine, message, sender, reply):
        lies = isinstance(message, Digest) and machine.peer_id in liars and isinstance(reply, Offer)
        return says(reply) if lies and sender != scene.learner else reply

    scene = Scene(run, tamper=tamper)
    round_id = scene.collector.opened.round_id
    members = {}
    for peer_id, cluster in zip(scene.ids, scene.collector.opened.clustering.assign(run.features), strict=True):
        members.setdefault(int(cluster), []).append(peer_id)
    liars = {hub for cluster, ids in members.items() for hub in hubs(ids, meeting_point(round_id, cluster))}
    ends = scene.play().ends()
    assert len(liars) == len(members)
    return sum(ends[i] == (Outcome.REPORTED, None) for i, one in enumerate(scene.ids) if one not in liars)


@pytest.mark.slow
@pytest.mark.parametrize("says", [nothing, one_record])
@pytest.mark.parametrize(("seed", "adversary"), [*((1, rule) for rule in RULES), (2, "curious"), (2, None)])
def test_a_hub_that_sends_few_records_does_not_prevent_reports(round_of, says, seed, adversary):
    assert reports_with_lying_hubs(round_of(seed=seed, sizes=(20, 20, 20), adversary=adversary), says) == 57


def test_without_a_limit_on_visits_such_a_hub_prevents_reports(round_of, monkeypatch):
    """Control, under the rule of 0.2.0: there, members also get the ready records from their hub."""
    monkeypatch.setattr(closing_gossip, "HUB_VISITS", dict.fromkeys(Topic, 100))
    assert reports_with_lying_hubs(round_of(seed=1, sizes=(20, 20, 20), adversary=None), one_record) < 57
