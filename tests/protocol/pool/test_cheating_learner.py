"""Steps 2 to 4 of the proof hold for real peers and sites against a Byzantine learner that acts at random.

Seeds fix every schedule and every secret, so nothing here can fail by chance.
"""

from typing import NamedTuple

import pytest
from support import depth
from support.bugs import selection_leaks
from support.rounds.cheating_learner import CheatedRound

from p2p_labeldp.protocol import pool

pytestmark = pytest.mark.slow

SCHEDULES = 30
# They find each planted fault, and reach every branch that the thirty do. In the last one, no peer is cleared.
USUAL_SCHEDULES = (*range(13), 22)


class Attack(NamedTuple):
    first_round: CheatedRound
    checked_reports: int


def run_attacks(*, study, schedules):
    """Runs each schedule twice, with different labels and secrets, and checks the view and the reports of both."""
    attacks = []
    for schedule in schedules:
        first = CheatedRound(schedule, 0, study=study)
        second = CheatedRound(schedule, 1, study=study)
        has_same_view = first.view == second.view  # outside the assert, so that pytest does not compare long lists
        assert has_same_view, f"schedule {schedule}: the view before clearing depends on secrets"
        attacks.append(Attack(first, first.checked_reports() + second.checked_reports()))
    return attacks


@pytest.mark.parametrize("study", [False, True], ids=["peers", "sites"])
def test_the_learner_sees_no_secret_before_clearing_and_gets_only_the_entries_of_one_pool(study):
    attacks = run_attacks(study=study, schedules=depth.choose(usual=USUAL_SCHEDULES, full=range(SCHEDULES)))

    # The schedules must include reports, failed rounds, and in a study a success after a failed attempt.
    cleared_rounds = [attack.first_round for attack in attacks if attack.first_round.cleared]
    assert sum(attack.checked_reports for attack in attacks) >= len(attacks)
    assert len(cleared_rounds) < len(attacks)
    if study:
        assert any(max(cleared.attempts) > 0 for cleared in cleared_rounds)


def accept_two_endorsements_as_certificate(patch):
    patch.setattr(pool, "is_certificate", lambda endorsements, *_, **__: len(set(endorsements)) >= 2)


@pytest.mark.parametrize(
    ("plant", "finding"),
    [
        (accept_two_endorsements_as_certificate, "two pools"),
        (selection_leaks.call_the_selected_member_first, "depends on secrets"),
        (selection_leaks.publish_the_selection, "depends on secrets"),
    ],
)
def test_this_learner_finds_a_planted_fault(plant, finding, monkeypatch):
    plant(monkeypatch)
    with pytest.raises(AssertionError, match=finding):
        run_attacks(study=False, schedules=depth.choose(usual=USUAL_SCHEDULES, full=range(5 * SCHEDULES)))
