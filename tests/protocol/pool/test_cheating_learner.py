"""Steps 2 to 4 of the proof hold for real peers and sites against a learner that cheats at random.

Seeds fix every schedule and every secret, so nothing here can fail by chance.
"""

import pytest
from support.rounds.cheating_learner import CheatedRound

from p2p_labeldp.protocol import pool
from p2p_labeldp.protocol.peer import calls, public_events

pytestmark = pytest.mark.slow

SCHEDULES = 30


def attacked(*, study, schedules=SCHEDULES):
    """Runs each schedule in two worlds with other labels and secrets, checks both, and yields the first."""
    for schedule in range(schedules):
        first, second = (CheatedRound(schedule, world, study=study) for world in range(2))
        same_view = first.view == second.view
        assert same_view, f"schedule {schedule}: the view before clearing depends on secrets"
        yield first, first.checked_reports() + second.checked_reports()


@pytest.mark.parametrize("study", [False, True], ids=["peers", "sites"])
def test_the_learner_sees_no_secret_before_clearing_and_gets_only_the_entries_of_one_pool(study):
    rounds, reports = zip(*attacked(study=study), strict=True)
    assert sum(reports) >= 30  # otherwise too little would have been checked
    assert not all(one.cleared for one in rounds)
    assert not study or any(one.cleared and max(one.attempts) for one in rounds)  # cleared after a void round


def two_endorsements_are_enough(patch):
    patch.setattr(pool, "is_certificate", lambda endorsements, *_, **__: len(set(endorsements)) >= 2)


def the_selected_member_is_called_first(patch):
    usual = calls.Calls._whom_to_call
    patch.setattr(
        calls.Calls, "_whom_to_call", lambda self: sorted(usual(self), key=lambda one: one != self._exchange.mate)
    )


def the_selection_is_published(patch):
    patch.setattr(public_events, "redact_selection", lambda event: event)


@pytest.mark.parametrize(
    ("plant", "found"),
    [
        (two_endorsements_are_enough, "two pools"),
        (the_selected_member_is_called_first, "depends on secrets"),
        (the_selection_is_published, "depends on secrets"),
    ],
)
def test_this_learner_finds_a_planted_fault(plant, found, monkeypatch):
    plant(monkeypatch)
    with pytest.raises(AssertionError, match=found):
        list(attacked(study=False, schedules=5 * SCHEDULES))
