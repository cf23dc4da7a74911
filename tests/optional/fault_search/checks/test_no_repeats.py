"""The checker detects each action that happened twice, and reports nothing after a correct round."""

import msgspec
import pytest
from support.inputs.faultless_events import REPORTS, WELL, asked, ended, flipped

from p2p_labeldp.events import Accepted, Answered, Outcome, Reason
from p2p_labeldp.optional.fault_search.checks.no_repeats import violations


def test_correct_round_has_no_violations():
    assert violations(WELL, reports=REPORTS) == []


def test_event_repeated_after_a_restart_counts_once():
    later = [msgspec.structs.replace(event, at=99.0) for event in WELL]
    assert violations([*WELL, *later], reports=REPORTS) == []


@pytest.mark.parametrize(
    ("more", "found"),
    [
        (asked(0, 0), "0 selected a second member: 1, 0"),
        (flipped(0, 0), "0 flipped its label a second time"),
        (flipped(0, 1, flip_probability=0.2), "0 flipped its label a second time"),
        (flipped(0, 1, roster="cc" * 32), "0 released its label in a second roster"),
        (ended(0, Outcome.ABSTAINED, Reason.CRASHED), "0 ended the round twice"),
        (Accepted(peer=0, cluster=0, label=1), "0 had two reports accepted: 0, 1"),
        (Answered(peer=2, asker=0), "2 answered although no flipped label of it is recorded as spent"),
    ],
)
def test_each_violation_is_detected(more, found):
    assert any(line.startswith(found) for line in violations([*WELL, more], reports=REPORTS))


@pytest.mark.parametrize(
    ("reports", "found"),
    [
        ({1: 0}, ["0 has a receipt, but the learner has no report of it", "the accepted report of 0 is lost"]),
        ({0: 1, 1: 0}, ["0 reported another label than 1, its selected member, released"]),
        (
            {**REPORTS, 2: 1},
            ["2 reported without having sent a request", "the learner has a report of 2 that it did not accept"],
        ),
    ],
)
def test_final_reports_are_compared_with_accepted_ones(reports, found):
    assert violations(WELL, reports=reports) == found
