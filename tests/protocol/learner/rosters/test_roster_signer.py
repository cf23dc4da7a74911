"""How the learner replies to peers that come back after it has signed the rosters of a round with a grace period."""

import pytest
from support.inputs.round_variants import OUTBOUND_ONLY, PATIENT_ROUND, RELAYED_ROUND, join
from support.rounds.hand_driven_round import DEADLINES, keys, learner_with_roster, started_learner

from p2p_labeldp.protocol.messages import Done, GetRoster, Refusal
from p2p_labeldp.protocol.stored_events import Departed


def test_only_a_known_peer_can_join_again_and_only_until_the_round_is_over():
    learner = learner_with_roster(opened=PATIENT_ROUND)
    assert join(learner, 9) == Refusal("too_late")
    assert join(learner, 1) == Done()
    learner.close(learner.now)
    assert join(learner, 1) == Refusal("too_late")


def test_a_member_that_has_lost_the_key_for_its_relayed_calls_is_refused_and_counts_as_gone():
    learner = learner_with_roster(opened=RELAYED_ROUND)
    assert join(learner, 1, sequence=1) == Done()
    assert not learner.persisted(Departed)
    assert join(learner, 1, sequence=1, sealing_key=keys(9).sealing_public) == Refusal("too_late")
    assert len(learner.persisted(Departed)) == 1


@pytest.mark.parametrize(("has_left", "reason"), [(True, "too_late"), (False, "no_roster")])
def test_a_peer_that_was_left_out_is_too_late_even_if_its_cluster_has_no_roster(has_left, reason):
    learner = started_learner(opened=RELAYED_ROUND)
    join(learner, 1, **OUTBOUND_ONLY)
    if has_left:
        learner.receive(Refusal("left"), keys(1).peer_id, learner.now)
    learner.run(DEADLINES.join)
    assert learner.receive(GetRoster(RELAYED_ROUND.round_id, 0), keys(1).peer_id, learner.now) == Refusal(reason)
