"""In a round with relaying, the learner refuses records with which the members could not call each other."""

import pytest
from support.inputs.round_variants import OUTBOUND_ONLY, RELAYED_ROUND, join
from support.rounds.hand_driven_round import started_learner

from p2p_labeldp.protocol.learner.discovery import peer_records
from p2p_labeldp.protocol.messages import Done, Refusal


@pytest.mark.parametrize(("before", "after"), [(OUTBOUND_ONLY, {}), ({}, OUTBOUND_ONLY)], ids=["gain", "lose"])
def test_a_peer_cannot_gain_or_lose_its_port(before, after):
    learner = started_learner(opened=RELAYED_ROUND)
    assert join(learner, 1, **before) == Done()
    assert join(learner, 1, sequence=1, **before) == Done()
    assert join(learner, 1, sequence=2, **after) == Refusal("bad_record")
    assert "cannot gain or lose its port" in learner.rejections[-1]
    assert learner.machine.records == 1


def test_a_full_cluster_turns_away_only_new_outbound_only_peers(monkeypatch):
    monkeypatch.setattr(peer_records, "MAX_MEMBERS", 2)
    learner = started_learner(opened=RELAYED_ROUND)
    for member in (1, 2):
        assert join(learner, member, **OUTBOUND_ONLY) == Done()
    assert join(learner, 3, **OUTBOUND_ONLY) == Refusal("cluster_full")
    assert join(learner, 2, sequence=1, **OUTBOUND_ONLY) == Done()
    assert join(learner, 4) == Done()
