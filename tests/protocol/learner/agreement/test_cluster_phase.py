"""A cluster at the learner changes its state only as the table allows, whatever its members do and despite restarts."""

import random

import pytest
from support.inputs.round_variants import PATIENT_NONCE, PATIENT_ROUND, RELAYED_ROUND, join
from support.rounds.driver import Driver
from support.rounds.hand_driven_exchange import agree_on_pool, pool_bitmap, roster_signed_by, signed_votes
from support.rounds.hand_driven_round import (
    DEADLINES,
    LEARNER,
    MEMBERS,
    OPENED,
    ROUND,
    keys,
    learner_with_roster,
    open_round,
    started_learner,
)

from p2p_labeldp.errors import LocalProtocolError
from p2p_labeldp.events import Pooled
from p2p_labeldp.protocol.learner.agreement.cluster_phase import TRANSITIONS, ClusterPhase, ClusterState
from p2p_labeldp.protocol.learner.collector import Collector
from p2p_labeldp.protocol.learner.context import LearnerRoundContext
from p2p_labeldp.protocol.messages import GetPool, GetRoster, Refusal, Report

TOLERANT_ROUND = open_round(nonce=PATIENT_NONCE, tolerated_loss=0.4)  # can go on without the last reports
ROUNDS = [
    (OPENED, "malicious"),
    (OPENED, "curious"),
    (PATIENT_ROUND, "malicious"),
    (TOLERANT_ROUND, "malicious"),
    (TOLERANT_ROUND, "curious"),
    (RELAYED_ROUND, "malicious"),
]


def state_of(learner):
    return learner.machine._pools.by_cluster[0].phase.state


def restart(learner):
    """Replaces the driver's state machine, so that the driver keeps the stored events of all starts."""
    context = LearnerRoundContext(
        envelope=b"manifest", opened=learner.machine.opened, keys=LEARNER, adversary=roster_signed_by(learner).adversary
    )
    learner.machine = Collector(context, round_keys=ROUND, rng=random.Random(1), log=learner.persisted(object))
    learner.start(learner.now)


def learner_of(opened, adversary) -> Driver:
    if not opened.manifest.mail:
        return learner_with_roster(opened=opened, adversary=adversary)
    learner = started_learner(opened=opened, adversary=adversary)
    for member in MEMBERS:
        join(learner, member)
    learner.run(DEADLINES.join)
    return learner


def act_at_random(learner, roster, rng):
    """Lets time pass, restarts the learner, or sends it any message of a member, however untimely."""
    member = rng.choice(MEMBERS)
    round_id = learner.machine.opened.round_id
    everyone = pool_bitmap(MEMBERS, roster)
    fixed_pool = next((event.pool for event in learner.persisted(Pooled)), everyone)
    match rng.choices(["poll", "vote", "other", "wait", "restart"], weights=[12, 3, 3, 2, 1])[0]:
        case "poll":
            message = GetPool(roster.digest, everyone if rng.random() < 0.9 else pool_bitmap([member], roster))
        case "vote":
            message = GetPool(roster.digest, everyone, *signed_votes(fixed_pool, [member], roster))
        case "other":
            message = rng.choice([Refusal("left"), GetRoster(round_id, 0), Report(round_id, roster.digest, b"")])
        case "wait":
            learner.run(
                learner.now + rng.choice([1, 5, 60] if learner.machine.opened.manifest.grace_period else [1, 3])
            )
            return
        case _:
            restart(learner)
            return
    learner.receive(message, keys(member).peer_id, learner.now)


@pytest.mark.slow
def test_any_order_of_messages_and_restarts_takes_only_the_transitions_of_the_table_and_all_of_them(monkeypatch):
    taken = set()
    go = ClusterPhase.go

    def go_and_note(phase, event):
        taken.add((phase.state, event))
        go(phase, event)

    monkeypatch.setattr(ClusterPhase, "go", go_and_note)
    for seed in range(20):
        rng = random.Random(seed)
        for opened, adversary in ROUNDS:
            learner = learner_of(opened, adversary)
            roster = roster_signed_by(learner)
            for _ in range(100):
                act_at_random(learner, roster, rng)
    assert taken == set(TRANSITIONS)


@pytest.mark.parametrize(("opened", "adversary"), ROUNDS)
def test_a_restarted_learner_finds_the_state_of_a_cluster_again(opened, adversary):
    learner = learner_of(opened, adversary)
    restart(learner)
    assert state_of(learner) is ClusterState.CALLING
    agree_on_pool(learner)
    assert state_of(learner) is ClusterState.REPORTING
    restart(learner)
    assert state_of(learner) is ClusterState.REPORTING


def test_a_fault_of_the_learner_cannot_give_a_cluster_a_second_pool():
    learner = learner_with_roster()
    agree_on_pool(learner)
    story = "'pool proposed' is not allowed in the state REPORTING; last phases: CALLING .* REPORTING$"
    with pytest.raises(LocalProtocolError, match=story):
        learner.machine._pools.recall(*learner.persisted(Pooled))
