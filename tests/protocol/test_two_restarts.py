"""Two restarts cost no report either, although the second one can hit a round while it recovers from the first.

``support.rounds.every_restart`` has the rounds. These tolerate no loss, so that the learner never goes on without
a member, and each member is selected once.
"""

from functools import partial

import pytest
from support import depth
from support.rounds.every_restart import PEERS, SIZE, LabelRound, parameters
from support.rounds.recorded_round import THE_LEARNER

from p2p_labeldp.protocol.learner.agreement import ready_pool
from p2p_labeldp.protocol.peer.rules.curious_learner_rule import CuriousLearnerRule
from p2p_labeldp.protocol.peer.rules.pool_rule import PoolRule

NEXT = [(peer + 1) % SIZE for peer in PEERS]
CURIOUS = parameters(adversary="curious", tolerated_loss=0.0)
ROUNDS = {
    "curious": partial(LabelRound, CURIOUS, selections=NEXT),
    "curious, own labels": partial(LabelRound, CURIOUS, selections=list(PEERS)),
    "curious, new addresses": partial(LabelRound, CURIOUS, selections=NEXT, moved=True),
    "malicious": partial(LabelRound, parameters(tolerated_loss=0.0), selections=NEXT),
    "some ports": partial(LabelRound, parameters(tolerated_loss=0.0, mail=120), selections=NEXT, without_port=2),
}
RESTARTS = {  # the seconds for which each party is away
    "one": lambda party: {party: 12.0},
    "peer 0": lambda _party: {0: 3.0},
    "first half": lambda _party: {0: 100.0, 1: 100.0},
    "second half": lambda _party: {2: 70.0, 3: 70.0},
    "reboot": lambda _party: {THE_LEARNER: 300.0, 0: 300.0, 1: 300.0, 2: 310.0, 3: 320.0},
}


def moments_of_each_kind(steps, *, after):
    """Returns the first and the last moment after another one at which a peer, or the learner, stores or polls."""
    moments = {}
    for moment, step in enumerate(steps):
        if moment > after and step.what.startswith(("Persist", "Send GetPool", "Send ReadyAgain", "Send Post")):
            moments.setdefault((step.party is THE_LEARNER, step.what), []).append(moment)
    return sorted({moment for same in moments.values() for moment in (same[0], same[-1])})


def faults_after(round_name, first, second, moment):
    """Returns the faults for each moment of the ``second`` restart, if the ``first`` is at this moment."""
    new_round = ROUNDS[round_name]
    steps = new_round({moment: RESTARTS[first]}).play().steps
    faults = {}
    for later in moments_of_each_kind(steps, after=moment):
        if found := new_round({moment: RESTARTS[first], later: RESTARTS[second]}).play().faults():
            faults[steps[moment], steps[later]] = found
    return faults


def faults_after_a_restart_before_the_calls(round_name, first="first half", second="second half"):
    steps = [step.what for step in ROUNDS[round_name]().play().steps]
    return faults_after(round_name, first, second, steps.index("Send Call") - 1)


@pytest.mark.parametrize(("first", "second"), [("one", "one"), ("first half", "second half")])
@pytest.mark.parametrize("round_name", ["curious", "malicious"])
def test_a_restart_before_the_calls_and_a_later_one_cost_no_report(round_name, first, second):
    assert faults_after_a_restart_before_the_calls(round_name, first, second) == {}


PAIRS = [("one", "one"), ("one", "peer 0"), ("first half", "second half"), ("first half", "reboot"), ("reboot", "one")]
SWEEPS = [(name, *pair) for name in ROUNDS for pair in PAIRS]
USUAL_SWEEPS = [("curious", "one", "one"), ("curious, new addresses", "one", "peer 0"), ("malicious", "one", "one")]


@pytest.mark.slow
@pytest.mark.parametrize(("round_name", "first", "second"), depth.cases(SWEEPS, usual=USUAL_SWEEPS))
def test_two_restarts_after_each_kind_of_write_cost_no_report(round_name, first, second):
    steps = ROUNDS[round_name]().play().steps
    for moment in moments_of_each_kind(steps, after=-1):
        assert faults_after(round_name, first, second, moment) == {}


def test_peers_that_store_nothing_in_a_repeated_exchange_lose_reports(monkeypatch):
    monkeypatch.setattr(CuriousLearnerRule, "_claims_more", PoolRule._claims_more)
    assert faults_after_a_restart_before_the_calls("curious")


def test_a_learner_that_takes_a_member_that_is_behind_for_ready_loses_reports(monkeypatch):
    monkeypatch.setattr(ready_pool.ReadyPool, "_is_final", lambda _pool, _reach: True)
    assert faults_after_a_restart_before_the_calls("curious")
