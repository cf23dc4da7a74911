"""The demo's 455 peers report although the learner is slow, or the network loses much.

Rounds against a malicious learner cost far more, so the usual depth has the long ones with two clusters.
"""

import pytest
from support import depth
from support.soak.retry_storms import DEMO, Storm, patient_study, study

from p2p_labeldp.engines import virtual

pytestmark = pytest.mark.slow

PEERS = 455
FEW = 60
TWO_CLUSTERS = [f"data.peers={FEW}", "clusters.count=2"]
LOSSY = ["conditions.message_loss=0.4", "conditions.delay=0.3"]


@pytest.mark.parametrize("adversary", depth.cases(["curious", "malicious"], usual=["curious"]))
def test_a_learner_that_needs_50_ms_for_a_message_only_slows_a_patient_round(adversary):
    assert Storm(patient_study(), "learner", 0.05, adversary).reports == PEERS


def test_with_fixed_deadlines_it_costs_most_reports():
    assert Storm(study(), "learner", 0.05, "malicious").reports < PEERS / 2


def test_two_clusters_with_an_equally_loaded_learner_report_only_in_a_patient_round():
    seconds = 0.05 * PEERS / FEW
    patient = study([DEMO[0], "exchange.patience=86400", *TWO_CLUSTERS])
    assert Storm(patient, "learner", seconds, "malicious").reports == FEW
    assert Storm(study([*DEMO, *TWO_CLUSTERS]), "learner", seconds, "malicious").reports < FEW / 2


@pytest.mark.parametrize("adversary", depth.cases(["curious", "malicious"], usual=["curious"]))
def test_almost_all_report_although_40_percent_of_the_messages_are_lost(adversary):
    lossy = study([f"exchange.adversary={adversary}", *LOSSY])
    assert len(virtual.play(lossy).collected.reports) >= 0.97 * PEERS


def test_almost_all_of_two_clusters_report_to_a_malicious_learner_despite_that_loss():
    """With this seed the learner has to drop a member from a pool. The bound allows only one missing report of 60, so
    it does not hold for every seed."""
    lossy = study(["exchange.adversary=malicious", *LOSSY, *TWO_CLUSTERS], seed=1)
    assert len(virtual.play(lossy).collected.reports) >= 0.97 * FEW
