"""Nothing that the learner sees depends on who has called a peer, whatever restarts, outages and losses there are.

Rounds that differ only in their selections and labels must look the same, apart from the content of the reports.
"""

import pytest
from support import depth
from support.bugs import selection_leaks
from support.rounds.every_restart import parameters
from support.rounds.twin_rounds import Absence, Disturbance, TwinRound, draw_disturbance

SECRETS = [
    {"selections": [1, 2, 3, 0], "labels": [0, 0, 0, 0]},
    {"selections": [0, 1, 2, 3], "labels": [1, 1, 1, 1]},
    {"selections": [3, 3, 3, 2], "labels": [0, 1, 0, 1]},
    {"selections": [1, 0, 0, 0], "labels": [1, 0, 0, 0]},
]
ROUNDS = {  # each with a time that is a little after its undisturbed end
    "curious": (parameters(adversary="curious"), 12.0),
    "malicious": (parameters(adversary="malicious"), 4.0),
    "curious, no quorum": (parameters(adversary="curious", quorum=0), 70.0),
    "curious, no grace period": (parameters(0, adversary="curious"), 12.0),
    "malicious, no grace period": (parameters(0, adversary="malicious"), 4.0),
}


def views_differ(round_name, disturbance):
    terms, _ = ROUNDS[round_name]
    first, *others = (TwinRound(terms, disturbance, **secrets).play().view for secrets in SECRETS)
    # Only a learner that is away for a whole round sees nothing. Its twins must then see nothing either.
    assert first or any(absence.party is None for absence in disturbance.absences)
    return any(view != first for view in others)


def seeds_that_show_a_secret(round_name, seeds):
    _, until = ROUNDS[round_name]
    return [seed for seed in seeds if views_differ(round_name, draw_disturbance(seed, until=until))]


@pytest.mark.parametrize(("round_name", "seeds"), [("curious", 20), ("malicious", 8)])
def test_the_learner_sees_the_same_whatever_the_secrets_are(round_name, seeds):
    assert seeds_that_show_a_secret(round_name, range(seeds)) == []


@pytest.mark.slow
@pytest.mark.parametrize("round_name", ROUNDS)
def test_the_same_holds_in_many_more_rounds(round_name):
    assert seeds_that_show_a_secret(round_name, range(depth.choose(usual=60, full=500))) == []


@pytest.mark.parametrize(
    ("plant_leak", "absence"),
    [
        (selection_leaks.poll_when_called, Absence("restart", 0, start=2.6, seconds=10.0)),
        (selection_leaks.ask_for_the_roster_when_called, Absence("outage", 0, start=2.4, seconds=43.0)),
    ],
)
def test_the_comparison_finds_a_peer_that_reacts_to_a_call(plant_leak, absence, monkeypatch):
    assert not views_differ("curious", Disturbance([absence]))
    plant_leak(monkeypatch)
    assert views_differ("curious", Disturbance([absence]))
