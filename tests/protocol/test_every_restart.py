"""A restart at any moment costs no report, and makes no party do anything twice.

``support.rounds.every_restart`` has the rounds. The parties come back before the learner may go on without a member,
which it does after 30 s of silence if the others are enough.
"""

from functools import cache, partial

import pytest
from support import depth
from support.rounds.every_restart import PEERS, SIZE, LabelRound, UpdateRun, parameters
from support.rounds.recorded_round import THE_LEARNER

from p2p_labeldp.protocol.manifest import Masking
from p2p_labeldp.protocol.peer.rules.curious_learner_rule import CuriousLearnerRule
from p2p_labeldp.protocol.peer.rules.pool_rule import PoolRule

RULES = {
    "malicious": {},
    "curious": {"adversary": "curious"},
    "masked": {
        "masking": Masking(colluding_share=0.0, one_group=True),
        "target_epsilon": 1.0,
        "flip_probability": None,
    },
}
USUAL_ROUNDS = {
    **{rule: partial(LabelRound, parameters(**changes)) for rule, changes in RULES.items()},
    "no ports": partial(LabelRound, parameters(mail=120), without_port=SIZE),
    "some ports": partial(LabelRound, parameters(mail=120), without_port=2),
    "visits": partial(LabelRound, parameters(mail=120), without_port=SIZE, once=True),
    "updates": UpdateRun,
}
WITHOUT_QUORUM = {
    f"{rule}, no quorum": partial(LabelRound, parameters(quorum=0, **changes)) for rule, changes in RULES.items()
}
WITHOUT_GRACE = {
    f"{rule}, no grace period": partial(LabelRound, parameters(0, **changes)) for rule, changes in RULES.items()
}
FIXED_TIMES = {
    f"{rule}, fixed times": partial(LabelRound, parameters(0, quorum=0, **changes)) for rule, changes in RULES.items()
}
ROUNDS = USUAL_ROUNDS | WITHOUT_QUORUM | WITHOUT_GRACE | FIXED_TIMES


def of_all(learner, *peers):
    return lambda _party: {THE_LEARNER: learner} | dict(zip(PEERS, peers, strict=True))


RESTARTS = {  # the seconds for which each party is away
    "one": lambda party: {party: 1.0},
    "one, slowly": lambda party: {party: 20.0},
    "one, at a new address": lambda party: {party: 1.0},
    "all": of_all(1.0, 1.0, 1.0, 1.0, 1.0),
    "all, at new addresses": of_all(1.0, 1.0, 1.0, 1.0, 1.0),
    "all peers": lambda _party: dict(zip(PEERS, (0.5, 0.5, 10.0, 10.0), strict=True)),
    "reboot": of_all(300.0, 300.0, 300.0, 345.0, 345.0),
    "reboot, the learner last": of_all(300.0, 1.0, 12.0, 25.0, 290.0),
}


@cache
def steps_of(round_name):
    undisturbed = ROUNDS[round_name]().play()
    assert undisturbed.faults() == []
    assert undisturbed.steps == ROUNDS[round_name]().play().steps  # otherwise a sweep could skip a moment
    return undisturbed.steps


def first_moments(round_name):
    """Returns the first moment at which any peer, or the learner, stores or polls each kind of thing."""
    firsts = {}
    for moment, step in enumerate(steps_of(round_name)):
        if step.what.startswith("Persist") or step.what in ("Send GetPool", "Send Post"):
            firsts.setdefault((step.party is THE_LEARNER, step.what), moment)
    return list(firsts.values())


def every_moment(round_name):
    """Without a quorum, joining ends at a fixed time. A peer must have got through to the learner by then."""
    steps = steps_of(round_name)
    if round_name not in WITHOUT_QUORUM:
        return range(len(steps))
    last_to_join = max(moment for moment, step in enumerate(steps) if step.what == "Persist Recorded")
    return range(last_to_join, len(steps))


def faults_of(round_name, restart, moments):
    """Returns the faults after each of the moments that has any, by the moment and what has happened at it."""
    faults = {}
    for moment in moments:
        played = ROUNDS[round_name]({moment: RESTARTS[restart]}, moved="new address" in restart).play()
        if found := played.faults():
            faults[moment, played.steps[moment]] = found
    return faults


@pytest.mark.parametrize("restart", ["one, slowly", "reboot"])
@pytest.mark.parametrize("round_name", USUAL_ROUNDS)
def test_a_restart_after_each_kind_of_write_costs_no_report(round_name, restart):
    assert faults_of(round_name, restart, first_moments(round_name)) == {}


SWEEPS = [
    *((name, restart) for name in USUAL_ROUNDS for restart in RESTARTS),
    *((name, restart) for name in WITHOUT_QUORUM for restart in ("one, slowly", "all", "reboot")),
    *((name, restart) for name in WITHOUT_GRACE | FIXED_TIMES for restart in ("one", "all", "all peers")),
]
USUAL_SWEEPS = [
    *((name, restart) for name in USUAL_ROUNDS for restart in ("one, slowly", "reboot")),
    ("curious", "all, at new addresses"),
    ("masked", "one, at a new address"),
    ("curious, no quorum", "reboot"),
    ("malicious, no grace period", "one"),
    ("malicious, no grace period", "all"),
    ("curious, no grace period", "all peers"),
    ("malicious, fixed times", "all peers"),
]


@pytest.mark.slow
@pytest.mark.parametrize(("round_name", "restart"), depth.cases(SWEEPS, usual=USUAL_SWEEPS))
def test_a_restart_after_any_effect_costs_no_report(round_name, restart):
    assert faults_of(round_name, restart, every_moment(round_name)) == {}


@pytest.mark.parametrize("round_name", ["malicious", "some ports", "curious"])
def test_peers_that_do_not_store_their_claims_lose_reports(round_name, monkeypatch):
    monkeypatch.setattr(PoolRule, "_store_claim", lambda *_: None)
    monkeypatch.setattr(PoolRule, "may_be_late", False)
    steps = [step.what for step in ROUNDS[round_name]().play().steps]
    played = ROUNDS[round_name]({steps.index("Persist Pooled"): of_all(1.0, 1.0, 1.0, 1.0, 10.0)}).play()
    assert any("label spent" in fault for fault in played.faults())


def test_peers_that_may_not_be_late_lose_reports(monkeypatch):
    moment = [step.what for step in steps_of("curious")].index("Send Call")
    monkeypatch.setattr(CuriousLearnerRule, "may_be_late", False)
    assert faults_of("curious", "reboot", [moment])
