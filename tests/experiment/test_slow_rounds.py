"""The demo's 455 peers report although the learner is slow, or the network loses much."""

import pytest
from support.soak.retry_storms import Storm, patient_study, study

from p2p_labeldp.engines import virtual

pytestmark = pytest.mark.slow

PEERS = 455


@pytest.mark.parametrize("adversary", ["curious", "malicious"])
def test_a_learner_that_needs_50_ms_for_a_message_only_slows_a_patient_round(adversary):
    assert Storm(patient_study(), "learner", 0.05, adversary).reports == PEERS


def test_with_fixed_deadlines_it_costs_most_reports():
    assert Storm(study(), "learner", 0.05, "malicious").reports < PEERS / 2


@pytest.mark.parametrize("adversary", ["curious", "malicious"])
def test_almost_all_report_although_40_percent_of_the_messages_are_lost(adversary):
    lossy = study([f"exchange.adversary={adversary}", "conditions.message_loss=0.4", "conditions.delay=0.3"])
    assert len(virtual.play(lossy).collected.reports) >= 0.97 * PEERS
